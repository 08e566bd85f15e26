using System.Text;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Modules;
using Analytics.Actors.Node.Offline;
using Analytics.Actors.Node.Tracing;
using Analytics.Actors.Tool.RecordFiles;
using Analytics.Actors.Tool.Terminal;

namespace Analytics.Actors.Tool.Cli.Authoring;

/// <summary>The <c>trace</c> command: runs recorded records through the core on virtual time and prints each effect as a JSON line.</summary>
internal static class TraceCommand
{
    /// <param name="settle">The virtual time that passes after the last record.</param>
    public static async Task<int> RunAsync(IReadOnlyList<string> files, FileSettings settings, TimeSpan settle, string pipelineFile, TextWriter output)
    {
        var error = settings.Error;
        var pipeline = InputFiles.Pipeline(pipelineFile);
        using var input = RecordInput.Open(pipeline, files, settings);
        var name = string.Join(", ", files);
        if (input.Count == 0) await error.WriteLineAsync($"{name} contains no records.").ConfigureAwait(false);
        await using var modules = LocalModules.Load(pipeline, NodeConfiguration.CodeFor(pipelineFile), error);
        foreach (var module in ModuleCatalog.WithoutCode(pipeline))
            await error.WriteLineAsync(
                $"Module {module} has no code. It returns no results ({CallOutcome.NoCode}) unless the input has \"answer\" lines for it.")
                .ConfigureAwait(false);
        var summary = new OfflineSummary(pipeline, input.Name);
        // On a terminal, the effects themselves show the progress.
        var progress = ProgressLine.ForStderr(Console.IsOutputRedirected ? error : TextWriter.Null);
        var describe = () => FormattableString.Invariant($"{input.Progress():0%} of {input.Count:N0} records");
        await using var buffered = new BlockWriter(output);
        try
        {
            TraceFile.RunTimed(pipeline, modules.ByName, name, input.Lines, buffered, settleMs: (long)settle.TotalMilliseconds, summary: summary, before: () =>
            {
                settings.Cancellation.ThrowIfCancellationRequested();
                progress.Report(describe);
            }, cancellation: settings.Cancellation);
        }
        finally
        {
            progress.Clear();
            buffered.Flush();
        }

        summary.WriteTo(error);
        return CommandRoot.Done;
    }

    /// <summary>Passes text on in blocks, because standard output flushes every write.</summary>
    private sealed class BlockWriter(TextWriter target) : TextWriter
    {
        private const int BlockChars = 16 * 1024;

        private readonly StringBuilder block = new();

        public override Encoding Encoding => target.Encoding;

        public override void Write(char value) => block.Append(value);

        public override void Write(string? value)
        {
            if (block.Length >= BlockChars) Flush();
            block.Append(value);
        }

        public override void Flush()
        {
            target.Write(block.ToString());
            target.Flush();
            block.Clear();
        }
    }
}
