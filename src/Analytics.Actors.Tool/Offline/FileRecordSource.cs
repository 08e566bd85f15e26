using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Modules.Code;
using Analytics.Actors.Node.Tracing;
using Analytics.Actors.Tool.RecordFiles;

namespace Analytics.Actors.Tool.Offline;

/// <summary>Reads the files of <c>--records</c>.</summary>
internal static class FileRecordSource
{
    /// <summary>
    /// Reads and validates the files. The operating system removes their temporary copies when the result is collected or the process ends.
    /// </summary>
    /// <param name="files">Each entry is <c>FILE</c> or <c>TOPIC=FILE</c>.</param>
    public static PastRecords Open(PipelineConfiguration pipeline, CodeOptions code, IReadOnlyList<string> files, FileSettings settings)
    {
        var input = RecordInput.Open(pipeline, files, settings);
        return new PastRecords(pipeline, code, input.Lines)
        {
            File = input.Name, Progress = input.Progress, LookupRecords = RecordedLine.LookupRecords(pipeline, input.Lines),
        };
    }
}
