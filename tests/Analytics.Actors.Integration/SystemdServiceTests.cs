using System.Net.Sockets;
using System.Text;
using System.Threading.Channels;
using Analytics.Actors.Integration.Support;

namespace Analytics.Actors.Integration;

/// <summary>Tests a node under a service manager: its notifications to systemd, and its handling of a reload request.</summary>
[Trait(Tier.Trait, Tier.Full)]
public class SystemdServiceTests
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(120);

    [Fact]
    public async Task It_says_that_it_runs_feeds_the_watchdog_takes_its_pipeline_up_anew_and_says_that_it_stops()
    {
        using var folder = new TestFolder();
        using var socket = new Socket(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified);
        socket.Bind(new UnixDomainSocketEndPoint(folder.File("notify")));
        var told = Channel.CreateUnbounded<string>();
        _ = ListenAsync(socket, told.Writer);

        await using var processes = await NodeProcesses.StartAsync(("NOTIFY_SOCKET", folder.File("notify")), ("WATCHDOG_USEC", "600000"));
        await HearsAsync("READY=1");
        await HearsAsync("WATCHDOG=1");
        await HearsAsync("STATUS=All shards of this node are running.");
        await HearsAsync("WATCHDOG=1");

        await ReloadAsync(processes);
        (await processes.StopNodeAsync()).ShouldBe(0);
        await HearsAsync("STOPPING=1");

        async Task HearsAsync(string state)
        {
            using var patience = new CancellationTokenSource(Limit);
            while (await told.Reader.ReadAsync(patience.Token) != state)
            {
            }
        }
    }

    private static async Task ReloadAsync(NodeProcesses processes)
    {
        processes.ChangePipeline(text => text.Replace("\"10min\"", "\"11min\"", StringComparison.Ordinal));
        var reloaded = processes.Node.LineAsync(line => line.Contains("PipelineReloaded", StringComparison.Ordinal), Limit);
        processes.Node.Send(Signal.HangUp);
        (await reloaded).ShouldContain("applied as configuration version 2");

        processes.ChangePipeline(text => text + "}");
        reloaded = processes.Node.LineAsync(line => line.Contains("PipelineNotReloaded", StringComparison.Ordinal), Limit);
        processes.Node.Send(Signal.HangUp);
        await reloaded;
    }

    private static async Task ListenAsync(Socket socket, ChannelWriter<string> told)
    {
        var buffer = new byte[4096];
        try
        {
            while (true) await told.WriteAsync(Encoding.UTF8.GetString(buffer, 0, await socket.ReceiveAsync(buffer)));
        }
        catch (Exception closed) when (closed is SocketException or ObjectDisposedException)
        {
            told.Complete(closed);
        }
    }
}
