using System.Net.Sockets;
using System.Text;
using System.Threading.Channels;
using Analytics.Actors.Integration.Support;

namespace Analytics.Actors.Integration;

/// <summary>Tests a node under a service manager: its notifications to systemd, and its handling of a reload request.</summary>
[Trait(Tier.Trait, Tier.Gate)]
public class SystemdServiceTests
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(120);

    [Fact]
    public async Task A_node_notifies_systemd_of_readiness_feeds_the_watchdog_reloads_its_pipeline_and_reports_stopping()
    {
        using var folder = new TestFolder();
        using var socket = new Socket(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified);
        socket.Bind(new UnixDomainSocketEndPoint(folder.File("notify")));
        var notifications = Channel.CreateUnbounded<string>();
        _ = ListenAsync(socket, notifications.Writer);

        await using var processes = await NodeProcesses.StartAsync(("NOTIFY_SOCKET", folder.File("notify")), ("WATCHDOG_USEC", "600000"));
        await ReceiveAsync("READY=1");
        await ReceiveAsync("WATCHDOG=1");
        await ReceiveAsync("STATUS=All shards of this node are running.");
        await ReceiveAsync("WATCHDOG=1");

        await ReloadAsync(processes);
        (await processes.StopNodeAsync()).ShouldBe(0);
        await ReceiveAsync("STOPPING=1");

        async Task ReceiveAsync(string state)
        {
            using var timeout = new CancellationTokenSource(Limit);
            while (await notifications.Reader.ReadAsync(timeout.Token) != state)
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

    private static async Task ListenAsync(Socket socket, ChannelWriter<string> notifications)
    {
        var buffer = new byte[4096];
        try
        {
            while (true) await notifications.WriteAsync(Encoding.UTF8.GetString(buffer, 0, await socket.ReceiveAsync(buffer)));
        }
        catch (Exception closed) when (closed is SocketException or ObjectDisposedException)
        {
            notifications.Complete(closed);
        }
    }
}
