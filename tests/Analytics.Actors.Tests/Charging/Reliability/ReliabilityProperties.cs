using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Shards;
using Analytics.Actors.Node.Offline;
using Analytics.Actors.Simulation;
using Analytics.Actors.Tests.Engine;
using static Analytics.Actors.Tests.Charging.Ocpp.OcppFrames;

namespace Analytics.Actors.Tests.Charging.Reliability;

/// <summary>Runs fleets with planted incidents, and with the default <c>offlineAfter</c>.</summary>
[Trait("Tier", "Component")]
public sealed class ReliabilityProperties
{
    private const int Partitions = 3;

    [Fact, Trait("Tier", "Gate")]
    [Trait("Size", "Scaled")]
    public void Planted_incidents_of_many_fleets_are_found_whatever_the_crashes_and_the_lag() => Check(TestSeed.Scaled(5));

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void An_outage_of_the_cluster_or_of_Kafka_of_30_minutes_makes_no_charger_offline(bool isKafka)
    {
        var fleet = Live(shards: 4, seed: 1);
        string[] chargers = [.. Enumerable.Range(0, 12).Select(number => $"C{number}")];
        for (var second = 0; second < 5_400; second += 4)
        {
            var isDown = second is >= 1_800 and < 3_600;
            if (second == 1_800 && !isKafka) fleet.Node.Crash();
            if (second == 3_600 && !isKafka) fleet.Node.Start();
            fleet.Until(second / 60.0);
            // The charger C0 really fails during the outage.
            foreach (var (index, charger) in chargers.Index().Where(charger => second % 300 == 24 * charger.Index && !(isKafka && isDown)))
                if (index > 0 || second < 2_400) fleet.Append(charger, second < 300 ? Status(second / 60.0, 1, "Available") : FleetNode.Heartbeat, fleet.Node.NowMs);
            if (!isDown) ReportEnds(fleet);
        }

        chargers.Where(charger => fleet.StatesSeen(charger).Contains("offline")).ShouldBe(["C0"]);
        fleet.Timeline("1", "C0").ShouldBe(isKafka ? "available 0, unknown 25, offline 60.4" : "available 0, offline 35");
    }

    [Theory]
    [InlineData(2_000, false)]
    [InlineData(2_000, true)]
    [InlineData(40_000, false)]
    public void Old_records_that_a_slow_shard_has_fetched_but_not_applied_make_no_charger_offline(int pauseMs, bool areEndsOutdated)
    {
        var options = new CoreNodeOptions { RunLengthMax = 500, Adjust = settings => settings with { ReportsLogEnds = true, CallsInFlight = 1 } };
        var fleet = new FleetNode(options: """, "offlineAfter": "12min" """, nodeOptions: options);
        fleet.Until(1_440).Node.Hold("availability").Hold("attempts");
        Wait(60_000);
        for (var minute = 0; minute < 200; minute += 5)
        {
            fleet.Append("CP1", minute % 50 == 0 ? Status(minute, 1, minute % 100 == 0 ? "Available" : "Preparing") : FleetNode.Heartbeat, Ms(minute));
            for (var other = 2; other <= 10; other++) fleet.Append($"CP{other}", FleetNode.Heartbeat, Ms(minute) + (other * 25_000));
        }

        fleet.Node.Run();
        var partition = new TopicPartition("frames", 0);
        if (areEndsOutdated) fleet.Node.Send(new LogEndsSeen(new(new Dictionary<TopicPartition, long> { [partition] = 0 }, fleet.Node.NowMs)));
        for (var pauses = 0; fleet.Node.Shard.PositionOf(partition) < fleet.Node.Log("frames").Count / 2; pauses++)
        {
            pauses.ShouldBeLessThan(100);
            Wait(pauseMs);
            var call = fleet.Node.WaitingCalls[0];
            fleet.Node.Complete(call.Module, call.Station, CoreNode.Nothing);
        }

        fleet.StatesSeen("CP1").ShouldContain("available");
        fleet.StatesSeen("CP1").ShouldNotContain("offline");

        void Wait(int ms)
        {
            for (var waited = 0; waited < ms; waited += 2_000)
            {
                fleet.Node.Advance(2_000);
                ReportEnds(fleet);
            }
        }
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(20)]
    public void An_outage_is_reported_within_seconds_of_its_deadline_and_is_never_taken_back(int chargers)
    {
        var fleet = Live(shards: 2, seed: 1);
        for (var second = 0; second <= 1_840; second += 2)
        {
            fleet.Until(second / 60.0);
            for (var index = 0; index < chargers; index++)
            {
                var isDue = second % 300 == 14 * index && (index > 0 || second is <= 900 or >= 1_800);
                if (isDue) fleet.Append($"C{index}", second < 300 ? Status(second / 60.0, 1, "Available") : FleetNode.Heartbeat, fleet.Node.NowMs);
            }

            ReportEnds(fleet);
        }

        var calls = fleet.Node.Calls.Where(call => call is { Module: "availability", Station: "C0" }).Skip(1).ToList();
        (calls[0].Call.Input.TimeMs - Ms(15 + 11)).ShouldBeInRange(0, 10_000);
        calls.ShouldAllBe(call => call.Input.ToJsonString().Contains("offline", StringComparison.Ordinal));
        fleet.Timeline("1", "C0").ShouldBe("available 0, offline 15, available 30");
    }

    private static void Check(int seeds)
    {
        for (var seed = 0; seed < seeds; seed++)
        {
            var random = new Random(seed);
            var planted = new PlantedFleet(random, OriginMs + 1_000, ((int[])[60, 300, 900, 3_600])[seed % 4] * 1_000L, beats: 50, chargers: random.Next(4, 9));
            var windows = RunLive(planted, random, seed);
            foreach (var ((charger, gun), _) in planted.Timelines)
            {
                var attempts = windows[(charger, "T")].Attempts;
                planted.CheckTimeline(charger, gun, windows[(charger, "A")].Availability.Guns.Single(known => known.Gun == gun).Intervals).ShouldBeNull($"seed {seed}");
                planted.CheckAttempts(charger, gun, attempts.Recent.Where(known => known.Gun == gun), attempts.Guns.Single(known => known.Gun == gun))
                    .ShouldBeNull($"seed {seed}");
            }

            foreach (var (charger, offline) in RunOffline(planted))
            {
                Until(offline, planted).ShouldBe(
                    [.. windows[(charger, "A")].Availability.Guns.SelectMany(gun => gun.Intervals).Where(interval => interval.StartMs < planted.EndMs - 3_600_000)
                        .Select(interval => (interval.StartMs, interval.State.ToString().ToUpperInvariant()))], $"seed {seed}, {charger}");
            }
        }
    }

    private static List<(long, string)> Until(System.Text.Json.JsonElement input, PlantedFleet planted) =>
    [
        .. from gun in input.GetProperty("guns").EnumerateArray()
           from interval in gun.GetProperty("intervals").EnumerateArray()
           let startMs = interval.GetProperty("start").GetDateTimeOffset().ToUnixTimeMilliseconds()
           where startMs < planted.EndMs - 3_600_000
           select (startMs, interval.GetProperty("state").GetString()!.ToUpperInvariant()),
    ];

    // The node is often down for a long time, and then reads its partitions in any order.
    private static Dictionary<(string Station, string Topic), WindowState> RunLive(PlantedFleet planted, Random random, int seed)
    {
        var fleet = Live(shards: random.Next(1, 4), seed);
        var downUntil = 0;
        foreach (var (index, record) in planted.Records.Index())
        {
            if (index > downUntil && random.Next(100) == 0)
            {
                fleet.Node.Crash();
                downUntil = index + 1 + random.Next(2) * random.Next(400);
            }

            if (index == downUntil && index > 0) fleet.Node.Start();
            if (record.ProducedMs > fleet.Node.NowMs)
            {
                // A host reports the end offsets every two seconds. Timers need them for longer than the grace time.
                for (var leadMs = random.Next(4) == 0 ? 40_000 : 0; leadMs >= 0; leadMs -= 4_000)
                {
                    fleet.Node.Advance(Math.Max(0, record.ProducedMs - leadMs - fleet.Node.NowMs));
                    if (index >= downUntil) ReportEnds(fleet);
                }
            }

            fleet.Append(record.Charger, record.Frame, record.TimestampMs);
        }

        if (downUntil >= planted.Records.Count) fleet.Node.Start();
        for (var poll = 0; poll < 30; poll++)
        {
            fleet.Node.Advance(2_000);
            ReportEnds(fleet);
        }

        var versions = fleet.Node.Checkpoints.SelectMany(checkpoint => checkpoint.Entities).Where(row => row.Key is [.., '\u001f', 'A']);
        foreach (var gun in versions.SelectMany(row => WindowState.Parser.ParseFrom(row.State).Availability.Guns).Where(gun => gun.Gun != "0"))
            planted.FindFalseOutage(gun.Charger, gun.Gun, gun.Intervals).ShouldBeNull($"seed {seed}");
        return fleet.Node.TakeOverAll().SelectMany(shard => shard.Entities).Where(row => row.Key is [.., '\u001f', _])
            .ToDictionary(row => (StationRows.StationOf(row.Key), StationRows.NameOf(row.Key).ToString()), row => WindowState.Parser.ParseFrom(row.State));
    }

    private static Dictionary<string, System.Text.Json.JsonElement> RunOffline(PlantedFleet planted)
    {
        var observer = new LastInputs();
        var runner = new OfflineRunner(new FleetNode().Node.Settings.Pipeline, observer, OriginMs, skipsIdleWork: true);
        foreach (var (offset, record) in planted.Records.Index())
        {
            runner.AdvanceTo(record.TimestampMs);
            runner.Record(new LogRecord(new TopicPartition("frames", 0), offset, record.TimestampMs, System.Text.Encoding.UTF8.GetBytes(record.Frame),
                Key: System.Text.Encoding.UTF8.GetBytes(record.Charger)));
        }

        return observer.Inputs;
    }

    private static FleetNode Live(int shards, int seed) => new(
        nodeOptions: new CoreNodeOptions
        {
            Shards = shards, Seed = seed, RunLengthMax = 200, Adjust = settings => settings with { ReportsLogEnds = true, PassivateAfterMs = 100_000 },
        },
        partitions: Partitions);

    private static void ReportEnds(FleetNode fleet) => fleet.Node.Send(new LogEndsSeen(new(
        Enumerable.Range(0, Partitions).ToDictionary(number => new TopicPartition("frames", number), number => (long)fleet.Node.Log("frames", number).Count),
        fleet.Node.NowMs)));

    private sealed class LastInputs : IOfflineObserver
    {
        public Dictionary<string, System.Text.Json.JsonElement> Inputs { get; } = [];

        public CallOutcome? OnCall(OfflineRunner runner, ModuleCall call)
        {
            if (call.Module.Name == "availability") Inputs[call.Input.Station] = call.Input.GetElement("availability");
            return CoreNode.Nothing;
        }
    }
}
