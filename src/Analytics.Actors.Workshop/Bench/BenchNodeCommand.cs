using System.CommandLine;
using System.Runtime;
using Analytics.Actors.Tool.Cli.Processes;
using Analytics.Actors.Tool.Terminal;

namespace Analytics.Actors.Workshop.Bench;

/// <summary>
/// The hidden <c>bench-node</c> command. It runs nodes one after another in one process, in the same way as the <c>node</c> command. A measured node
/// therefore runs JIT-compiled code, like a long-running node. The command reads <c>run FILE</c> and <c>stop</c> from standard input and exits when
/// the input ends.
/// </summary>
internal static class BenchNodeCommand
{
    public const string Name = "bench-node", Run = "run ", Stop = "stop", Stopped = "stopped: ";

    public static Command Command()
    {
        // The command always exits at the end of its input. The option makes it ignore Ctrl-C, like every process that its parent stops.
        var input = new Option<bool>(SelfLauncher.UntilInputEnds);
        var command = new Command(Name, "Run benchmark nodes one after another in this process.") { input };
        command.Hidden = true;
        command.SetAction((_, cancellation) => RunAsync(
            Console.In, Console.Out, (file, until) =>
                NodeCommand.RunAsync(file, [], until, Console.Out, Console.Error, cancellation, BenchScenarios.Modules), cancellation));
        return command;
    }

    /// <param name="runNode">Runs one node with the given configuration file until its input ends.</param>
    private static async Task<int> RunAsync(TextReader input, TextWriter output, Func<string, TextReader, Task<int>> runNode, CancellationToken stop)
    {
        while (!stop.IsCancellationRequested && await Task.Run(input.ReadLine, stop).ConfigureAwait(false) is { } line)
        {
            if (!line.StartsWith(Run, StringComparison.Ordinal)) continue;
            var code = await runNode(line[Run.Length..], new UntilStop(input)).ConfigureAwait(false);
            if (code != 0) return code;
            // Free the node's memory before the next node starts.
            GCSettings.LargeObjectHeapCompactionMode = GCLargeObjectHeapCompactionMode.CompactOnce;
            GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, true, true);
            await output.WriteLineAsync($"{Stopped}{code}").ConfigureAwait(false);
            await output.FlushAsync(stop).ConfigureAwait(false);
        }

        return 0;
    }

    /// <summary>The standard input of one node. It reports end of input at the stop line, and answers requests for a heap reading.</summary>
    private sealed class UntilStop(TextReader input) : TextReader
    {
        public override string? ReadLine()
        {
            var line = input.ReadLine();
            return line == Stop ? null : line;
        }
    }
}
