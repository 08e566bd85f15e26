using System.Text;
using Analytics.Actors.Tests.Node.Http;
using Analytics.Actors.Tool.Cli;
using Analytics.Actors.Workshop;

namespace Analytics.Actors.Tests.Tool.Cli;

/// <summary>Runs a command line as a user would, and holds its exit code and output.</summary>
internal sealed record CommandRun(int Code, string Output, string Error)
{
    /// <summary>The lines of standard output.</summary>
    public IReadOnlyList<string> Lines => Output.TrimEnd('\n').Split('\n');

    /// <summary>Returns the words of the first line that starts with this text.</summary>
    public string[] Row(string begins) =>
        (Lines.FirstOrDefault(line => line.TrimStart().StartsWith(begins, StringComparison.Ordinal))
            ?? throw new InvalidOperationException($"no line begins with {begins}: {Output}{Error}")).Split(' ', StringSplitOptions.RemoveEmptyEntries);

    /// <summary>Returns a context in which a command waits for nodes and brokers as long as the tests do.</summary>
    public static CliContext Context(bool isTerminal = false) => new(TimeProvider.System, isTerminal) { MinTimeout = Waiting.Timeout };

    public static Task<CommandRun> AtAsync(LiveNode node, params string[] arguments) => RunAsync([.. arguments, "--address", node.Address]);

    public static Task<CommandRun> RunAsync(params string[] arguments) => RunAsync(null, arguments);

    /// <summary>Runs a command as in a checkout, where the launcher script provides the workshop commands.</summary>
    public static Task<CommandRun> InWorkshopAsync(params string[] arguments) => RunAsync(Workbench.Commands, arguments);

    /// <summary>Runs a command in a terminal whose user gives this reply to every question.</summary>
    public static Task<CommandRun> ReplyingAsync(string reply, LiveNode node, params string[] arguments) =>
        RunAsync(null, [.. arguments, "--address", node.Address], Context() with { IsInteractive = true, ReadLine = () => reply });

    private static async Task<CommandRun> RunAsync(WorkshopCommands? workshop, string[] arguments, CliContext? context = null)
    {
        using var output = new StringWriter();
        using var error = new StringWriter();
        var code = await CommandRoot.RunAsync(arguments, context ?? Context(), output, error, CancellationToken.None, workshop);
        return new CommandRun(code, output.ToString(), error.ToString());
    }

    /// <summary>Runs a command that continues until Ctrl-C, and cancels it once its output satisfies the condition.</summary>
    public static Task<CommandRun> UntilAsync(LiveNode node, bool isTerminal, Func<string, bool> isEnough, params string[] arguments) =>
        UntilAsync(isTerminal, isEnough, [.. arguments, "--address", node.Address]);

    /// <param name="isEnough">Receives the standard output so far, followed by the standard error.</param>
    public static async Task<CommandRun> UntilAsync(bool isTerminal, Func<string, bool> isEnough, params string[] arguments)
    {
        using var stop = new CancellationTokenSource(Waiting.Timeout);
        WatchedWriter? output = null, error = null;
        using (output = new WatchedWriter(Look))
        using (error = new WatchedWriter(Look))
        {
            var code = await CommandRoot.RunAsync(arguments, Context(isTerminal), output, error, stop.Token);
            isEnough(output.Text + error.Text).ShouldBeTrue($"it was stopped for its time; written: {output.Text}{error.Text}");
            return new CommandRun(code, output.Text, error.Text);
        }

        void Look()
        {
            if (isEnough(output!.Text + error!.Text)) stop.Cancel();
        }
    }

    private sealed class WatchedWriter(Action written) : StringWriter
    {
        private readonly StringBuilder text = new();

        public string Text => text.ToString();

        public override Task WriteAsync(string? value)
        {
            text.Append(value);
            return Task.CompletedTask;
        }

        public override Task WriteLineAsync(string? value)
        {
            text.Append(value).Append('\n');
            return Task.CompletedTask;
        }

        public override Task FlushAsync(CancellationToken cancellationToken)
        {
            written();
            return Task.CompletedTask;
        }

        public override Task FlushAsync() => FlushAsync(CancellationToken.None);
    }
}
