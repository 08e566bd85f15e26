using System.Net;
using System.Net.Sockets;
using Analytics.Actors.Tests.Tool.Cli;
using Analytics.Actors.Workshop.Bench.Live;

namespace Analytics.Actors.Tests.Workshop.Bench;

/// <summary>Tests the parts of <c>bench live</c> that need no cluster.</summary>
public class LiveScenarioTests
{
    private const string Kafka = "127.0.0.1:1", Database = "postgres://postgres@127.0.0.1:1/postgres";

    [Theory]
    [InlineData("\"live\" needs Apache Kafka. Pass --bootstrap HOST:PORT.")]
    [InlineData("Pass --postgres URL.", "--bootstrap", Kafka)]
    [InlineData("Pass --kafka-libs FOLDER, or --cases nodes,distant.", "--bootstrap", Kafka, "--postgres", Database)]
    [InlineData("one TCP host in --postgres", "--bootstrap", Kafka, "--postgres", "Host=/run/postgresql", "--cases", "distant")]
    [InlineData("--kafka-libs absent: The folder does not exist.", "--bootstrap", Kafka, "--cases", "streams", "--kafka-libs", "absent")]
    [InlineData("Available cases: nodes, distant, streams, streams-tuned.", "--cases", "main")]
    public async Task A_missing_requirement_is_refused(string message, params string[] arguments)
    {
        var run = await CommandRun.InWorkshopAsync(["bench", "live", .. arguments]);
        run.Code.ShouldBe(2);
        run.Error.ShouldContain(message);
    }

    [Fact]
    public void Each_baseline_is_the_better_figure_of_Kafka_Streams()
    {
        var figures = LiveScenario.Figures(new()
        {
            ["nodes"] = [Run(wait: 40, cores: 0.2)],
            ["distant"] = [Run(wait: 120, cores: 0.2)],
            ["streams"] = [Run(wait: 320, cores: 0.5)],
            ["streams-tuned"] = [Run(wait: 20, cores: 0.8)],
        });

        figures.Count.ShouldBe(8);
        figures.Where(figure => figure.Limit is not null).Select(figure => (figure.Variant, figure.Limit, figure.Ratio))
            .ShouldBe([("nodes: wait", 20, 2), ("nodes: cores", 0.5, 0.4)]);

        static List<LiveValue> Run(double wait, double cores) => [new("wait", wait, "ms"), new("cores", cores, "cores")];
    }

    [Fact]
    [Trait("Tier", "Component")]
    public async Task The_proxy_forwards_both_directions_and_the_end_of_a_connection()
    {
        using var server = new TcpListener(IPAddress.Loopback, 0);
        server.Start();
        using var proxy = new DelayProxy(new DnsEndPoint("127.0.0.1", ((IPEndPoint)server.LocalEndpoint).Port), TimeSpan.FromMilliseconds(60));
        using var client = new Socket(SocketType.Stream, ProtocolType.Tcp);
        await client.ConnectAsync(IPAddress.Loopback, proxy.Port);
        using var accepted = await server.AcceptSocketAsync();
        var buffer = new byte[1];

        await client.SendAsync(new byte[] { 7 });
        await accepted.ReceiveAsync(buffer);
        await accepted.SendAsync(new[] { (byte)(buffer[0] + 1) });
        await client.ReceiveAsync(buffer);

        buffer.ShouldBe([8]);
        client.Close();
        (await accepted.ReceiveAsync(buffer)).ShouldBe(0);
    }

    [Fact]
    public void A_wait_that_begins_just_before_a_crash_counts_for_the_crash()
    {
        const long Unit = 1_000_000, Join = 0, Crash = 10 * Unit, End = 60 * Unit;
        LiveWait[] waits = [new(9 * Unit, 54 * Unit), new(Unit, 2 * Unit), new(56 * Unit, 58 * Unit)];
        var unitMs = LiveWait.EndingBetween(Join, Crash, waits).ShouldHaveSingleItem();
        LiveWait.EndingBetween(Crash, End, waits).Select(ms => ms / unitMs).ShouldBe([2.0, 45.0], tolerance: 1e-9);
    }
}
