using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Tool.Cli.Processes;

namespace Analytics.Actors.Tests.Tool.Cli;

public sealed class BrokerCommandTests
{
    [Fact]
    public async Task A_signal_stops_the_broker_while_it_waits_for_console_input()
    {
        using var silence = new ManualResetEventSlim();
        using var stop = new CancellationTokenSource();
        using var output = new StringWriter();
        var run = Task.Run(() => BrokerCommand.RunAsync(1, 0, InputFiles.Pipeline(null), "g", 1, 1, new SilentConsole(silence, stop), output, stop.Token));
        try
        {
            (await run.EventuallyAsync()).ShouldBe(0);
            output.ToString().ShouldStartWith("bootstrap: ");
        }
        finally
        {
            silence.Set();
        }
    }

    [Fact]
    public async Task The_broker_keeps_running_without_standard_input()
    {
        using var stop = new CancellationTokenSource();
        using var output = new FlushedText();
        var run = BrokerCommand.RunAsync(1, 0, InputFiles.Pipeline(null), "g", 1, 1, null, output, stop.Token);
        await output.Flushed.Task.EventuallyAsync();
        run.IsCompleted.ShouldBeFalse();
        await stop.CancelAsync();
        (await run.EventuallyAsync()).ShouldBe(0);
    }

    [Theory]
    [InlineData(BrokerCommand.DefaultPort, "the default address for nodes and commands")]
    [InlineData(18_100, "KAFKA_BOOTSTRAP_SERVERS=127.0.0.1:18100")]
    public void The_address_hint_depends_on_the_port(int port, string expected) =>
        BrokerCommand.DescribeAddress($"127.0.0.1:{port}", port).ShouldContain(expected);

    private sealed class FlushedText : StringWriter
    {
        public TaskCompletionSource Flushed { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public override Task FlushAsync(CancellationToken cancellationToken)
        {
            Flushed.TrySetResult();
            return Task.CompletedTask;
        }
    }

    /// <summary>
    /// A reader that blocks the calling thread and ignores cancellation, as the console's reader does. The stop signal arrives while it blocks.
    /// </summary>
    private sealed class SilentConsole(ManualResetEventSlim silence, CancellationTokenSource stop) : TextReader
    {
        public override string? ReadLine()
        {
            stop.CancelAfter(1);
            silence.Wait();
            return null;
        }

        public override ValueTask<string?> ReadLineAsync(CancellationToken cancellationToken) => ValueTask.FromResult(ReadLine());
    }
}
