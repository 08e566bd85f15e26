using Analytics.Actors.Core.Checkpoints;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Relay;
using Analytics.Actors.Node.Relay;
using Analytics.Actors.Tests.CoreRules;
using static Analytics.Actors.Tests.Relay.RelaySamples;
using static Analytics.Actors.Tests.Relay.RelayStreams;

namespace Analytics.Actors.Tests.Relay;

/// <summary>Tests the relay's connections on real sockets without TLS: delivery, limits, faults and the release of runs.</summary>
public sealed class RelayNetworkTests : IDisposable
{
    private readonly LoopbackTransport a = new("a"), b = new("b"), c = new("c");

    public void Dispose()
    {
        a.Dispose();
        b.Dispose();
        c.Dispose();
    }

    [Fact]
    public async Task Messages_arrive_in_order_in_both_directions_and_their_runs_are_released()
    {
        await using RelayEndpoint one = new(a), two = new(b);
        LoopbackTransport.Join(a, b);
        await Task.WhenAll(one.AwaitPeersAsync(a.Name, b.Name), two.AwaitPeersAsync(a.Name, b.Name));
        var random = TestSeed.Random(1);
        List<byte[]> sent = [];
        List<RecordChunk> chunks = [];
        for (var id = 0; id < 300; id++)
        {
            var (run, chunk) = Run(id, Padded(random.Next(id % 50 == 0 ? 2_000_000 : 20_000)));
            chunks.Add(chunk);
            sent.Add(Encode(run));
            one.Network.Send(b.Name, run);
            two.Network.Send(a.Name, new SubscriptionAccepted(id));
        }

        await Task.WhenAll(one.AwaitMessagesAsync(300), two.AwaitMessagesAsync(300));
        two.Messages.Zip(sent).Count(pair => pair.First.AsSpan().SequenceEqual(pair.Second.AsSpan())).ShouldBe(300);
        one.Messages.Select(bytes => RelayCodec.Read(bytes, null)).ShouldBe(Enumerable.Range(0, 300).Select(id => new SubscriptionAccepted(id)));
        chunks.ShouldAllBe(chunk => chunk.Held == 0);
        two.Events.All.Where(seen => seen.Kind != "peers").ShouldAllBe(seen => seen.Kind == "message" && seen.Peer == a.Name);
        var bytes = sent.Sum(frame => frame.Length + 4L);
        two.Metrics.ReceivedBytes.ShouldBe(bytes);
        await Waiting.UntilAsync(() => Task.FromResult(one.Metrics.SentBytes == bytes), () => Task.FromResult($"{one.Metrics.SentBytes} of {bytes} bytes"));
    }

    [Fact]
    public async Task The_largest_record_fits_into_a_frame()
    {
        await using RelayEndpoint one = new(a), two = new(b);
        LoopbackTransport.Join(a, b);
        await one.AwaitPeersAsync(a.Name, b.Name);
        one.Network.Send(b.Name, Run(1, Padded(Settings.RecordBytesMax - 5_000)).Message);
        await two.AwaitMessagesAsync(1);
        two.Messages[0].Length.ShouldBeGreaterThan(Settings.RecordBytesMax - 5_000);
    }

    [Fact]
    public async Task A_run_beyond_the_frame_limit_is_dropped_and_the_connection_stays_open()
    {
        var limits = RelayEndpoint.TestLimits with { FrameBytesMax = 10_000 };
        await using RelayEndpoint one = new(a, limits), two = new(b, limits);
        LoopbackTransport.Join(a, b);
        await one.AwaitPeersAsync(a.Name, b.Name);
        var (large, chunk) = Run(1, Padded(10_000));
        foreach (var message in new RelayMessage[] { new Unsubscribe(1), large, new Unsubscribe(2) }) one.Network.Send(b.Name, message);
        await two.AwaitMessagesAsync(2);
        two.Messages.Select(bytes => RelayCodec.Read(bytes, null)).ShouldBe([new Unsubscribe(1), new Unsubscribe(2)]);
        chunk.Held.ShouldBe(0);
        one.Log.Of("RelayMessageTooLarge").Count.ShouldBe(1);
        two.Events.All.ShouldNotContain(seen => seen.Kind == "disconnected");
    }

    [Fact]
    [Trait("Tier", "Full")]
    public async Task A_peer_that_does_not_read_is_disconnected_when_its_queue_is_full_and_delays_no_other_peer()
    {
        const int QueueBytes = 2 << 20, RunBytes = 200_000;
        await using RelayEndpoint one = new(a, RelayEndpoint.TestLimits with { QueueBytesMax = QueueBytes }), three = new(c);
        b.Attach(() => { }, stream => _ = AnswerHelloAsync(stream));
        LoopbackTransport.Join(a, b, c);
        await one.AwaitPeersAsync(a.Name, b.Name, c.Name);
        await b.Accepted.WaitUntil(streams => streams.Count > 0);
        List<RecordChunk> chunks = [];
        await Waiting.UntilAsync(
            () =>
            {
                for (var count = 0; count < 5; count++)
                {
                    var (run, chunk) = Run(chunks.Count, Padded(RunBytes));
                    chunks.Add(chunk);
                    one.Network.Send(b.Name, run);
                }

                // One more run may be in the encoder.
                (chunks.Count(chunk => chunk.Held > 0) * RunBytes).ShouldBeLessThanOrEqualTo(QueueBytes + RunBytes);
                return Task.FromResult(one.Log.Of("RelayInterrupted").Count > 0);
            },
            () => Task.FromResult($"{chunks.Count} runs were sent"));

        one.Log.Of("RelayInterrupted")[0].ShouldContain("does not read its messages");
        await one.AwaitDisconnectedAsync(b.Name);
        await one.ReachAsync(three);
        LoopbackTransport.Join(a, c);
        await AwaitReleasedAsync(chunks);
    }

    [Fact]
    [Trait("Tier", "Full")]
    public async Task A_write_that_the_peer_does_not_take_times_out()
    {
        await using RelayEndpoint one = new(a, RelayEndpoint.TestLimits with { WriteTimeout = TimeSpan.FromMilliseconds(100) });
        b.Attach(() => { }, stream => _ = AnswerHelloAsync(stream));
        LoopbackTransport.Join(a, b);
        await one.AwaitPeersAsync(a.Name, b.Name);
        // More than the socket buffers hold, and less than the queue's limit.
        var runs = Enumerable.Range(0, 6).Select(id => Run(id, Padded(8 << 20))).ToList();
        foreach (var run in runs) one.Network.Send(b.Name, run.Message);
        (await one.Log.WaitFor("RelayInterrupted")).ShouldContain("did not respond in time");
        await one.AwaitDisconnectedAsync(b.Name);
        await AwaitReleasedAsync([.. runs.Select(run => run.Chunk)]);
    }

    [Fact]
    public async Task Both_nodes_report_a_lost_idle_connection_and_the_sender_reconnects()
    {
        await using RelayEndpoint one = new(a), two = new(b);
        LoopbackTransport.Join(a, b);
        await one.ReachAsync(two);
        await b.Accepted.All.Single().DisposeAsync();
        await Task.WhenAll(one.AwaitDisconnectedAsync(b.Name), two.AwaitDisconnectedAsync(a.Name));
        await one.ReachAsync(two);
        b.Accepted.All.Count.ShouldBe(2);
    }

    [Fact]
    public async Task Messages_for_a_node_that_closes_every_connection_are_reported_as_lost()
    {
        await using RelayEndpoint one = new(a);
        b.Attach(() => { }, stream => stream.Dispose());
        LoopbackTransport.Join(a, b);
        await b.Accepted.WaitUntil(attempts => attempts.Count >= 4);
        var (run, chunk) = Run(1, Padded(10));
        one.Network.Send(b.Name, run);
        await one.AwaitDisconnectedAsync(b.Name);
        chunk.Held.ShouldBe(0);
        one.Log.Of("RelayInterrupted").Count.ShouldBe(1);
    }

    [Fact]
    public async Task The_end_of_a_stable_connection_and_the_failed_reconnects_are_logged_as_one_interruption()
    {
        await using RelayEndpoint one = new(a, RelayEndpoint.TestLimits with { BackoffMin = TimeSpan.Zero, BackoffMax = TimeSpan.Zero });
        var attempts = 0;
        b.Attach(() => { }, stream => _ = AnswerAndCloseAsync(stream));
        LoopbackTransport.Join(a, b);
        await b.Accepted.WaitUntil(streams => streams.Count >= 4);
        one.Events.All.ShouldContain(seen => seen.Kind == "disconnected");
        one.Log.Of("RelayInterrupted").Count.ShouldBe(1);

        async Task AnswerAndCloseAsync(Stream stream)
        {
            if (attempts++ == 0) await AnswerHelloAsync(stream);
            await stream.DisposeAsync();
        }
    }

    [Fact]
    public async Task Runs_for_unknown_and_removed_nodes_and_after_the_end_are_released()
    {
        var runs = Enumerable.Range(0, 4).Select(id => Run(id, SmallPipelines.Values(1, "S1"))).ToList();
        // Nodes b and c never answer a handshake, so their messages stay in the queues.
        var one = new RelayEndpoint(a);
        LoopbackTransport.Join(a, b, c);
        await one.AwaitPeersAsync(a.Name, b.Name, c.Name);
        one.Network.Send("unknown", runs[0].Message);
        one.Network.Send(b.Name, runs[1].Message);
        one.Network.Send(c.Name, runs[2].Message);
        runs.Select(run => run.Chunk.Held).ShouldBe([0, 1, 1, 1]);
        a.See(a, c);
        await one.AwaitPeersAsync(a.Name, c.Name);
        runs.Select(run => run.Chunk.Held).ShouldBe([0, 0, 1, 1]);
        await one.DisposeAsync();
        one.Network.Send(c.Name, runs[3].Message);
        runs.Select(run => run.Chunk.Held).ShouldBe([0, 0, 0, 0]);
    }

    [Fact]
    public async Task Nodes_that_split_differently_do_not_list_each_other_and_log_the_difference_once()
    {
        await using RelayEndpoint one = new(a, null, "store 1\ntraces on"), two = new(b, null, "store 1\ntraces off");
        LoopbackTransport.Join(a, b);
        await Task.WhenAll(one.AwaitPeersAsync(a.Name), two.AwaitPeersAsync(b.Name));
        var (run, chunk) = Run(1, Padded(10));
        one.Network.Send(b.Name, run);
        chunk.Held.ShouldBe(0);
        await b.Accepted.WaitUntil(attempts => attempts.Count >= 4);
        one.Log.All.ShouldHaveSingleItem().ShouldContain($"This node has \"traces on\", but {b.Name} has \"traces off\".");
        two.Messages.ShouldBeEmpty();

        two.Compatibility = one.Compatibility;
        await Task.WhenAll(one.AwaitPeersAsync(a.Name, b.Name), two.AwaitPeersAsync(a.Name, b.Name));
        await one.ReachAsync(two);
    }

    [Fact]
    public void Everything_that_changes_splitting_changes_the_compatibility()
    {
        RoutingRule[] skips = [new("skip T 0 0 1", "0 ann"), new("skip T 0 0 2", "0 ann")];
        string[] all =
        [
            RelayCompatibility.Describe(Settings, skips, false, false),
            RelayCompatibility.Describe(Settings with { StoreId = "other" }, skips, false, false),
            RelayCompatibility.Describe(Settings with { Group = "other" }, skips, false, false),
            RelayCompatibility.Describe(Settings with { ShardCount = 5 }, skips, false, false),
            RelayCompatibility.Describe(Settings with { RecordBytesMax = 1 << 20 }, skips, false, false),
            RelayCompatibility.Describe(Settings, skips[..1], false, false),
            RelayCompatibility.Describe(Settings, skips, true, false),
            RelayCompatibility.Describe(Settings, skips, false, true),
        ];
        all.ShouldBeUnique();
        all[0].ShouldMatch($@"^relay protocol {RelayCodec.Version}\nversion \d+\.\d+\.\d+");
        RelayCompatibility.Describe(Settings with { CallsMax = 1 }, [skips[1], skips[0]], false, false).ShouldBe(all[0]);
    }

    [Fact]
    public async Task A_node_that_learns_of_the_membership_late_receives_the_first_message_after_the_new_list()
    {
        await using RelayEndpoint one = new(a), two = new(b);
        a.See(a, b);
        await one.AwaitPeersAsync(a.Name, b.Name);
        one.Network.Send(b.Name, new Unsubscribe(1));
        await b.Accepted.WaitUntil(streams => streams.Count > 0);
        b.See(a, b);
        await two.AwaitMessagesAsync(1);
        two.Events.All.Last(seen => seen.Kind == "peers").Peers.ShouldBe([a.Name, b.Name]);
        two.Events.All[^1].Kind.ShouldBe("message");
    }

    [Theory]
    [InlineData(true, false)]
    [InlineData(false, true)]
    public async Task A_hello_from_an_unknown_member_or_for_another_incarnation_is_not_answered(bool isFromKnown, bool isToKnown)
    {
        await using RelayEndpoint one = new(a, RelayEndpoint.TestLimits with { HandshakeTimeout = TimeSpan.FromMilliseconds(200) });
        LoopbackTransport.Join(a, b);
        await using var stream = await b.ConnectAsync(a.Name, default);
        await new RelayHello(isFromKnown ? b.Name : c.Name, isToKnown ? a.Name : "earlier", "same").WriteAsync(stream, default);
        (await EndOfAsync(stream)).ShouldBe(0);
    }

    [Theory]
    [InlineData("00000000")]
    [InlineData("FFFFFFFF")]
    [InlineData("7FFFFFFF")]
    [InlineData("000000026302")]
    [InlineData("00000003020400")]
    [InlineData("000000160602074D45544552530308090000000000000002FFFF")]
    public async Task Invalid_data_closes_its_connection_and_has_no_other_effect(string hex)
    {
        await using RelayEndpoint one = new(a), three = new(c);
        LoopbackTransport.Join(a, b, c);
        await using (var early = await b.ConnectAsync(a.Name, default))
        {
            await early.WriteAsync(Convert.FromHexString(hex));
            (await EndOfAsync(early)).ShouldBe(0);
        }

        await using var stream = await ConnectByHandAsync();
        await stream.WriteAsync(Convert.FromHexString(hex + "000000020204"));
        await EndOfAsync(stream);
        await one.AwaitDisconnectedAsync(b.Name);
        one.Messages.ShouldBeEmpty();
        one.Log.All.ShouldHaveSingleItem().ShouldStartWith("RelayDataInvalid: ");
        await three.ReachAsync(one);
    }

    [Fact]
    public async Task A_new_connection_replaces_one_whose_end_was_not_noticed()
    {
        await using RelayEndpoint one = new(a);
        LoopbackTransport.Join(a, b);
        await using var first = await ConnectByHandAsync();
        await first.WriteAsync(Convert.FromHexString("000000020202" + "000000FF02"));
        await one.AwaitMessagesAsync(1);
        await using var second = await ConnectByHandAsync();
        await second.WriteAsync(Convert.FromHexString("000000020204"));
        await EndOfAsync(first);
        await one.AwaitMessagesAsync(2);
        one.Events.All.Select(seen => seen.Kind).Where(kind => kind != "peers").ShouldBe(["message", "disconnected", "message"]);
    }

    private static async Task AnswerHelloAsync(Stream stream)
    {
        var hello = await RelayHello.ReadAsync(new FrameReader(stream), default);
        await new RelayHello(hello.To, hello.From, hello.Compatibility).WriteAsync(stream, default);
    }

    // Connects to node a in the name of node b.
    private async Task<Stream> ConnectByHandAsync()
    {
        var stream = await b.ConnectAsync(a.Name, default);
        await new RelayHello(b.Name, a.Name, "same").WriteAsync(stream, default);
        (await RelayHello.ReadAsync(new FrameReader(stream), default)).ShouldBe(new RelayHello(a.Name, b.Name, "same"));
        return stream;
    }
}
