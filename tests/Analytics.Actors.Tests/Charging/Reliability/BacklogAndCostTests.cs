using Analytics.Actors.Charging;
using Analytics.Actors.Charging.Chargers;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Windows.Devices;
using Analytics.Actors.Tests.Engine;
using static Analytics.Actors.Tests.Charging.Ocpp.OcppFrames;
using static Analytics.Actors.Tests.Charging.Reliability.FleetNode;

namespace Analytics.Actors.Tests.Charging.Reliability;

/// <summary>Tests that the limits of a charger's state bound the cost of a message, and that they erase no outage.</summary>
[Trait("Tier", "Component")]
public sealed class BacklogAndCostTests
{
    [Fact]
    [Trait("Suite", "scenarios")]
    public void A_silence_that_waits_for_another_partition_outlasts_any_number_of_later_events()
    {
        var options = new CoreNodeOptions { RunLengthMax = 200, Adjust = settings => settings with { ReportsLogEnds = true } };
        var fleet = new FleetNode(""", "offlineAfter": "3h" """, nodeOptions: options).Until(5 * 1_440);
        fleet.Node.Leaderless.Add(new TopicPartition("frames", 1));
        fleet.Append("CP1", Status(0, 1, "Available"), Ms(0));
        for (var minute = 720; minute < 5 * 1_440; minute += 10)
            fleet.Append("CP1", Status(minute, 1, minute % 20 == 0 ? "Preparing" : "Available"), Ms(minute));
        fleet.Node.AdvanceWithEnds(70_000);
        fleet.Timeline().ShouldStartWith("unknown 0, occupied 720, ");

        fleet.Node.Leaderless.Clear();
        fleet.Node.Restart();
        fleet.Node.AdvanceWithEnds(120_000);
        fleet.Timeline().ShouldStartWith("offline 0, occupied 720, available 730, ");
        fleet.Timeline().ShouldEndWith("available 7190");
    }

    [Theory]
    [InlineData("card")]
    [InlineData("status")]
    [InlineData("reprocessed status")]
    [Trait("Suite", "properties")]
    public void The_state_and_the_allocations_of_a_message_stop_growing(string kind)
    {
        var fleet = new FleetNode().At(0, Enumerable.Range(1, 10).Select(gun => Status(0, gun, "Available")));
        if (kind == "reprocessed status") fleet.At(600, Heartbeat);
        var window = fleet.Node.Shard.Stations["CP1"].Device!.All.Values.Single();
        var output = new DiscardingOutput();
        var step = 0;

        Send(50);
        var early = Send(100);
        Send(3_000);

        Send(100).ShouldBeLessThan(early * 3 / 2);
        window.Save().Length.ShouldBeLessThan(100_000);

        // Returns the median of the bytes that a message allocates.
        long Send(int count) => Enumerable.Range(0, count).Select(_ =>
        {
            var minute = ++step / 12.0;
            string[] frames = kind == "card"
                ? [Call("Authorize", "'idTag':'X'", $"a{step}"), $"[3,'a{step}',{{'idTagInfo':{{'status':'Invalid'}}}}]"]
                : [Status(minute, 1, step % 2 == 0 ? "Faulted" : "Unavailable")];
            var bytes = Array.ConvertAll(frames, frame => System.Text.Encoding.UTF8.GetBytes(frame.Replace('\'', '"')));
            var before = GC.GetAllocatedBytesForCurrentThread();
            foreach (var frame in bytes) window.Receive(frame, new(new SourcePartition("frames", 0, 0), step, 0, Ms(minute)), output, Ms(minute));
            return GC.GetAllocatedBytesForCurrentThread() - before;
        }).Order().ElementAt(count / 2);
    }

    [Fact]
    public void A_flood_of_events_raises_a_warning()
    {
        var fleet = new FleetNode();
        for (var step = 0; step < 400; step++) fleet.At(step / 60.0, Status(step / 60.0, 1, step % 2 == 0 ? "Faulted" : "Available"));

        fleet.Node.Events.OfType<ChargerWarned>().Select(warned => warned.Warning.Name).ShouldBe(["too-many-events"]);
    }

    [Fact]
    public void A_message_for_a_gun_beyond_the_limit_is_a_dead_letter()
    {
        var fleet = new FleetNode().At(0, Enumerable.Range(1, Charger.GunsMax + 1).Select(gun => Status(0, gun, "Available")));
        fleet.At(1, Start(1, 1_000, 0), Status(1, Charger.GunsMax, "Faulted"));

        fleet.Node.DeadLetterReasons.ShouldBe(["too-many-guns", "too-many-guns"]);
        fleet.Input("availability")["guns"]!.AsArray().Count.ShouldBe(Charger.GunsMax);
        fleet.Timeline($"{Charger.GunsMax}").ShouldBe("available 0, faulted 1");
    }

    private sealed class DiscardingOutput : IDeviceOutput
    {
        public string Device => "CP1";
        public ShardId Shard => default;

        public TopicConfiguration? FindTopic(string name) => null;

        public void Emit(TopicConfiguration topic, ReadOnlySpan<byte> item, in ItemOrigin origin)
        {
        }

        public void Forward(string station, TopicConfiguration topic, ReadOnlySpan<byte> item, in ItemOrigin origin) =>
            throw new NotSupportedException();

        public void Reject(string topic, Rejection reason, ReadOnlyMemory<byte> item, in ItemOrigin origin) =>
            Assert.Fail(reason.Detail);

        public void Raise(ShardEvent raised)
        {
        }

        public ISourceState SourceOf(TopicConfiguration protocol) => throw new NotSupportedException();

        public long SourceClockMs(TopicConfiguration protocol) => long.MinValue;
    }
}
