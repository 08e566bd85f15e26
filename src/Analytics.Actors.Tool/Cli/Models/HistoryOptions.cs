using System.CommandLine;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Offline;

namespace Analytics.Actors.Tool.Cli.Models;

/// <summary>The options that select the past records of an offline command.</summary>
internal sealed class HistoryOptions
{
    private readonly Option<string?> records = new("--records") { Description = "Read the records from this file.", HelpName = "FILE" };
    private readonly Option<string?> encoding = CommandRoot.EncodingOption();
    private readonly Option<string?> topic = CommandRoot.TopicOption();
    private readonly Option<string?> pipelineFile = CommandRoot.PipelineOption();

    public HistoryOptions(Command command)
    {
        foreach (var option in (Option[])[records, topic, encoding, pipelineFile]) command.Add(option);
    }

    /// <summary>Returns true if the command line selects records.</summary>
    public bool IsGiven(ParseResult parse) => parse.GetValue(records) is not null;

    /// <summary>Opens the records that the modules and their dependencies read.</summary>
    /// <exception cref="BadArgumentsException">A module is unknown, or the options select no records.</exception>
    public Task<RecordHistory> OpenAsync(ParseResult parse, IReadOnlyList<string> modules, CancellationToken cancellation)
    {
        cancellation.ThrowIfCancellationRequested();
        var path = parse.GetValue(pipelineFile) ?? InputFiles.DefaultPipeline;
        var file = parse.GetValue(records) ?? throw new BadArgumentsException("Pass --records FILE.");
        return Task.FromResult(FileHistory.Open(
            Select(InputFiles.Pipeline(path), modules), NodeConfiguration.CodeFor(path), file, parse.GetValue(encoding), parse.GetValue(topic)));
    }

    private static PipelineConfiguration Select(PipelineConfiguration pipeline, IReadOnlyList<string> modules) =>
        modules.FirstOrDefault(name => !pipeline.Modules.ContainsKey(name)) is { } unknown
            ? throw new BadArgumentsException($"The pipeline has no module {unknown}.{UsageErrors.DidYouMean(unknown, pipeline.Modules.Keys)}")
            : OfflineModules.Only(pipeline, modules);
}
