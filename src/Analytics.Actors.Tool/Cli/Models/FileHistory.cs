using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Tracing;

namespace Analytics.Actors.Tool.Cli.Models;

/// <summary>Reads the files of <c>--records</c>.</summary>
internal static class FileHistory
{
    /// <param name="topic">The topic of records that name none. If null, the topic is inferred from the pipeline.</param>
    public static RecordHistory Open(PipelineConfiguration pipeline, CodeOptions code, string file, string? encoding, string? topic)
    {
        using var input = RecordedLines.Edited(file, InputFiles.Records(file, encoding));
        return new RecordHistory(pipeline, code, RecordDefaults.Apply(pipeline, file, [.. new RecordedLines(file, topic).Read(input)]));
    }
}
