using Analytics.Actors.Core.Modules;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Modules;
using Analytics.Actors.Node.Tracing;

namespace Analytics.Actors.Tool.Cli.Authoring;

/// <summary>The <c>trace</c> command: runs recorded records through the core on virtual time and prints each effect as a JSON line.</summary>
internal static class TraceCommand
{
    /// <param name="settle">So much time passes after the last record.</param>
    public static async Task<int> RunAsync(
        string file, string? encoding, string? topic, TimeSpan settle, string pipelineFile, TextWriter output, TextWriter error)
    {
        var pipeline = InputFiles.Pipeline(pipelineFile);
        var records = InputFiles.Records(file, encoding);
        if (string.IsNullOrWhiteSpace(records)) await error.WriteLineAsync($"{file} contains no records.").ConfigureAwait(false);
        await using var modules = LocalModules.Load(pipeline, NodeConfiguration.CodeFor(pipelineFile), error);
        foreach (var name in ModuleCatalog.WithoutCode(pipeline))
            await error.WriteLineAsync($"Module {name} has no code. It returns no results ({CallOutcome.NoCode}) unless the input has \"answer\" lines for it.")
                .ConfigureAwait(false);
        // One write of what was gathered, instead of a flush per line.
        using var buffered = new StringWriter();
        try
        {
            TraceFile.Run(pipeline, modules.ByName, file, records, buffered, topic: topic, settleMs: (long)settle.TotalMilliseconds);
            return CommandRoot.Done;
        }
        finally
        {
            await output.WriteAsync(buffered.ToString()).ConfigureAwait(false);
            await output.FlushAsync().ConfigureAwait(false);
        }
    }
}
