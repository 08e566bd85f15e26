using System.Text;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Modules.Code;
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

    /// <summary>Serves the Python test kit. Each line of the input is a step, and a line with the event <c>step</c> ends its effects.</summary>
    public static async Task<int> RunStepsAsync(string pipelineFile, TextReader input, TextWriter output, TextWriter error, CancellationToken cancellation)
    {
        var pipeline = InputFiles.Pipeline(pipelineFile);
        await using var modules = LocalModules.Load(pipeline, NodeConfiguration.CodeFor(pipelineFile), error);
        var write = TraceFile.WriterTo(output);
        var steps = new TraceSteps(pipeline, new TraceObserver(pipeline, modules.ByName, new HashSet<string>(), write, cancellation));
        write([("event", "step"), ("time", steps.NowMs)]);
        while (await input.ReadLineAsync(cancellation).ConfigureAwait(false) is { } text)
        {
            try
            {
                using var line = new MemoryStream(Encoding.UTF8.GetBytes(text));
                foreach (var step in new RecordedLines("step", form: RecordedForm.Records).Read(line)) steps.Apply(step);
                write([("event", "step"), ("time", steps.NowMs)]);
            }
            catch (TraceInputException wrong)
            {
                write([("event", "step"), ("time", steps.NowMs), ("error", wrong.Message)]);
            }
        }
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
