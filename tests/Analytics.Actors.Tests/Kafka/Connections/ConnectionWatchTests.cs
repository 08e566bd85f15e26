using Analytics.Actors.Kafka;
using Analytics.Actors.Kafka.Connections;

namespace Analytics.Actors.Tests.Kafka.Connections;

/// <summary>Checks on virtual time which connections count as dead. One sample is taken every two seconds.</summary>
public class ConnectionWatchTests
{
    private const string Broker = "10.0.0.2:9092", OtherBroker = "10.0.0.3:9092";

    private static readonly BrokerSocket Consumer = new(1, 11, 1), Producer = new(2, 12, 2), Lookup = new(3, 13, 3);
    private static readonly TcpState Waiting = new(Broker, 100, 100) { AwaitsResponse = true };

    private readonly FakeTimeProvider time = new();
    private ConnectionWatch watch;
    private int sample;

    public ConnectionWatchTests() => watch = Watch(TimeSpan.Zero);

    [Theory]
    [InlineData("fetch.wait.max.ms")]
    [InlineData("socket.timeout.ms")]
    public void A_delay_that_the_user_has_configured_is_no_silence(string option)
    {
        watch = Watch(new KafkaClientOptions { BootstrapServers = Broker, Consumer = new Dictionary<string, string> { [option] = "30000" } }.ExpectedDelay);
        Run(32, () => [(Consumer, Waiting), (Lookup, Responding(Broker))]).ShouldBeEmpty();
        (watch.Problems.Count, watch.FetchStalledFor).ShouldBe((0, TimeSpan.Zero));
        Run(20, () => [(Consumer, Waiting), (Lookup, Responding(Broker))]).ShouldBe([Consumer]);
    }

    [Fact]
    public void A_silent_connection_is_reported_and_then_ended_while_its_broker_responds_to_others()
    {
        Run(10, () => [(Consumer, Waiting), (Producer, Waiting), (Lookup, Responding(Broker))]).ShouldBeEmpty();
        watch.Problems.ShouldBeEmpty();
        Run(10, () => [(Consumer, Waiting), (Producer, Waiting), (Lookup, Responding(Broker))]).ShouldBeEmpty();
        watch.Problems.ShouldHaveSingleItem().ShouldContain($"{Broker} has not responded to this node for 18 s (clients: producer, sources)");
        watch.FetchStalledFor.ShouldBe(TimeSpan.FromSeconds(18));
        Run(2, () => [(Consumer, Waiting), (Producer, Waiting), (Lookup, Responding(Broker))]).ShouldBe([Consumer, Producer]);

        Run(2, () => [(Consumer with { Id = 4 }, Responding(Broker))]);
        (watch.Problems.Count, watch.FetchStalledFor).ShouldBe((0, TimeSpan.Zero));
    }

    [Fact]
    public void Slow_transfers_and_idle_connections_are_no_outage()
    {
        var ended = Run(120, () =>
        [
            (Consumer, Waiting with { Received = sample }), (Producer, Waiting with { Acknowledged = sample, IsSending = true }),
            (Lookup, Waiting with { AwaitsResponse = false }),
        ]);
        ended.ShouldBeEmpty();
        (watch.Problems.Count, watch.FetchStalledFor).ShouldBe((0, TimeSpan.Zero));
    }

    [Fact]
    public void Further_requests_on_a_silent_connection_are_no_progress() =>
        Run(22, () => [(Consumer, Waiting with { Acknowledged = sample }), (Lookup, Responding(Broker))]).ShouldBe([Consumer]);

    [Fact]
    public void A_request_does_not_give_a_dead_connection_a_second_timeout()
    {
        var dead = Waiting with { IsSending = true, UnacknowledgedFor = TimeSpan.FromSeconds(10) };
        Run(2, () => [(Consumer, dead), (Producer, dead with { UnacknowledgedFor = TimeSpan.FromSeconds(6) })]).ShouldBe([Consumer]);
    }

    [Fact]
    public void No_connection_is_ended_while_all_are_slow()
    {
        Run(50, () => [(Consumer, Waiting), (Lookup, Waiting)]).ShouldBeEmpty();
        (watch.Problems.Count, watch.FetchStalledFor).ShouldBe((1, TimeSpan.Zero));
    }

    [Fact]
    public void A_frozen_broker_and_a_slow_write_are_no_reason_to_give_up_shards()
    {
        Run(18, () => [(Consumer, Waiting), (Producer, Waiting with { Peer = OtherBroker }), (Lookup, Responding(OtherBroker))]);
        (watch.Problems.Count, watch.FetchStalledFor).ShouldBe((2, TimeSpan.Zero));
    }

    [Fact]
    public void A_broker_that_accepts_no_connection_is_reported_across_the_attempts()
    {
        var connecting = new TcpState(OtherBroker, 0, 0) { IsConnecting = true };
        Run(40, () => [(Producer with { Id = sample / 2 }, connecting), (Lookup, Responding(Broker))]).ShouldBeEmpty();
        watch.Problems.ShouldHaveSingleItem().ShouldContain($"{OtherBroker} has not responded to this node for 38 s");
    }

    private ConnectionWatch Watch(TimeSpan expectedDelay)
    {
        var created = new ConnectionWatch(time, expectedDelay);
        created.Track(Consumer.Client, "sources", fetches: true);
        created.Track(Producer.Client, "producer");
        created.Track(Lookup.Client, "positions");
        return created;
    }

    private TcpState Responding(string broker) => new(broker, sample, sample);

    private List<BrokerSocket> Run(int seconds, Func<(BrokerSocket, TcpState)[]> read)
    {
        List<BrokerSocket> ended = [];
        for (var elapsed = 0; elapsed < seconds; elapsed += 2)
        {
            time.Advance(TimeSpan.FromSeconds(2));
            sample++;
            ended.AddRange(watch.Review(read()));
        }

        return ended;
    }
}
