using System.Text;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Outputs;
using FsCheck;
using FsCheck.Fluent;
using static Analytics.Actors.Tests.Engine.SmallPipelines;

namespace Analytics.Actors.Tests.Engine.Stations;

/// <summary>Checks that a tombstone removes the data that its key names, and nothing else.</summary>
public class TombstoneTests
{
    private const string Modules = """ "m": { "topics": ["METERS", "PARAMS", "CALENDAR"], "requires": ["METERS"] } """;

    private static string Topics(string keyed) => Build(
        $$"""
        "METERS": { "envelope": "list", "fields": ["value"], "keyed": {{keyed}} },
        "PARAMS": { "envelope": "list", "fields": ["capacity"] },
        "ORDERS": { "envelope": ["object", "list"], "mode": "second", "window": 2, "shape": { "kind": "orders", "member": "car_order" } },
        "CALENDAR": { "scope": "global", "envelope": "object", "fields": ["day"], "triggers": false }
        """, Modules);

    [Theory]
    [InlineData("false", 1, "S1")]
    [InlineData("false", 4, "\"S1\"")]
    [InlineData("false", 4, """{"stationId":"S1"}""")]
    [InlineData("false", 4, """{"schema":{"type":"string"},"payload":"S1"}""")]
    [InlineData("false", 4, """{"schema":{"type":"struct"},"payload":{"StationID":"S1"}}""")]
    [InlineData("true", 1, "S1")]
    public void A_tombstone_empties_the_station_window_of_its_topic(string keyed, int shards, string key)
    {
        var node = new CoreNode(Topics(keyed), new CoreNodeOptions { Shards = shards });
        node.Produce(Params, """[{"stationId":"S1","capacity":5},{"stationId":"S2","capacity":6}]""");
        node.Produce(Meters, Values(1, "S1", "S2"));
        var calls = node.Calls.Count;
        node.WriteTombstone(Meters, key);
        node.Run();
        node.Calls.Count.ShouldBe(calls, "it calls no module");
        node.DeadLetters.ShouldBeEmpty();
        node.Events.OfType<EventApplied>().Last()
            .ShouldSatisfyAllConditions(applied => applied.Station.ShouldBe("S1"), applied => applied.IsRemoval.ShouldBeTrue());
        Windows(node).ShouldBe(["S1 PARAMS", "S2 METERS", "S2 PARAMS"]);
    }

    [Fact]
    public void A_tombstone_without_a_station_is_counted_and_not_dead_lettered()
    {
        var node = new CoreNode(Topics("false"), new CoreNodeOptions { Shards = 4 });
        node.Produce(Meters, Values(1, "S1"));
        foreach (var key in new[] { null, "", "0", "{}", "[]\n" }) node.WriteTombstone(Meters, key);
        node.WriteTombstone(Meters, "S9");
        node.Run();
        node.Events.OfType<TombstoneIgnored>().Count().ShouldBe(5);
        node.DeadLetters.ShouldBeEmpty();
        Enumerable.Range(0, 4).Sum(shard => node.Core.Find(new(shard))!.StationCount).ShouldBe(1, "a station that nobody knows does not come into being");
        Windows(node).ShouldBe(["S1 METERS"]);
    }

    [Fact]
    public void A_tombstone_on_a_global_topic_removes_the_data_for_all_stations()
    {
        var node = new CoreNode(Topics("false"), new CoreNodeOptions { Shards = 3 });
        node.Produce(Calendar, """{"day":"Monday"}""");
        node.Produce(Meters, Values(1, "S1", "S2", "S3", "S4"));
        node.Calls.ShouldAllBe(call => (string)call.Input["day"]! == "Monday");
        node.WriteTombstone(Calendar, null);
        node.Run();
        node.Restart();
        var calls = node.Calls.Count;
        node.Produce(Meters, Values(2, "S1", "S2", "S3", "S4"));
        node.Calls.Skip(calls).Count().ShouldBe(4);
        node.Calls.Skip(calls).ShouldAllBe(call => !call.Input.ContainsKey("day"));
    }

    [Fact]
    public void Times_of_a_global_topic_are_still_validated_after_a_tombstone()
    {
        var node = new CoreNode(Build(
            """ "METERS": { "envelope": "list", "fields": ["value"] }, "CALENDAR": { "scope": "global", "envelope": "object", "fields": ["day"], "time": "at", "triggers": false } """,
            """ "m": { "topics": ["METERS", "CALENDAR"], "requires": ["METERS"] } """));
        node.Produce(Calendar, """{"day":"Monday"}""");
        AssertAheadWarning(1);
        node.WriteTombstone(Calendar, null);
        node.Run();
        AssertAheadWarning(2);

        void AssertAheadWarning(int times)
        {
            node.Produce(Calendar, """{"day":"Tuesday","at":"2099-01-01 00:00:00"}""");
            node.Events.OfType<WarningsRaised>().Select(raised => raised.Warnings.Ahead).ShouldBe(Enumerable.Repeat(1, times));
        }
    }

    [Fact]
    public void A_pending_call_keeps_its_input_after_a_tombstone_and_a_restart()
    {
        var node = new CoreNode(Topics("false")).Hold("m");
        node.Produce(Calendar, """{"day":"Monday"}""");
        node.Produce(Params, """[{"stationId":"S1","capacity":5}]""");
        node.Produce(Meters, Values(1, "S1"));
        foreach (var topic in new[] { Meters, Params, Calendar }) node.WriteTombstone(topic, "S1");
        node.Run();
        node.Restart();
        var input = node.WaitingCalls.Last(call => call.Input.ContainsKey("value")).Input;
        ((int)input["value"]!, (int)input["capacity"]!, (string)input["day"]!).ShouldBe((1, 5, "Monday"));
    }

    [Fact]
    public void Orders_of_an_open_second_end_without_a_result_after_a_tombstone()
    {
        var node = new CoreNode(With(""" "m": { "topics": ["ORDERS"] } """));
        node.Produce(Orders, Order("S1", 1));
        node.WriteTombstone(Orders, "S1");
        node.Run();
        node.Advance(10_000);
        node.Calls.ShouldBeEmpty();
        node.Uploads("m").ShouldBeEmpty();
        node.Events.OfType<BatchTimedOut>().ShouldBeEmpty("it had its answer");
    }

    /// <summary>Checks that every value after the last tombstone survives any crash point and any amount of reprocessing.</summary>
    [Fact]
    public void A_crash_never_removes_data_that_arrived_after_a_tombstone() => Prop.ForAll(
        Gen.Choose(0, int.MaxValue).ToArbitrary(), seed =>
        {
            var random = new Random(seed);
            var keyed = random.Next(2) == 0 ? "true" : "false";
            var shards = keyed == "true" ? 1 : random.Next(1, 4);
            var steps = Enumerable.Range(0, random.Next(1, 12))
                .Select(_ => (Station: $"S{random.Next(1, 4)}", Value: random.Next(3) == 0 ? (int?)null : random.Next(100))).ToList();
            var node = new CoreNode(Topics(keyed),
                new CoreNodeOptions { Shards = shards, CrashAtSteps = new HashSet<int> { random.Next(1, 120), random.Next(1, 240) } });
            var expected = new SortedDictionary<string, int>(StringComparer.Ordinal);
            foreach (var (station, value) in steps)
            {
                if (value is { } number)
                    node.Append(new(Meters, 0), Encoding.UTF8.GetBytes(station), Encoding.UTF8.GetBytes(Values(number, station)), null, node.NowMs);
                else node.WriteTombstone(Meters, station);
                if (value is { } known) expected[station] = known;
                else expected.Remove(station);
                for (var count = random.Next(8); count > 0 && node.Step(); count--) { }
            }

            node.Run();
            Windows(node).ShouldBe(expected.Keys.Select(station => $"{station} METERS"), $"seed {seed}");
        }).Check(TestSeed.Config.WithMaxTest(60));

    // Reads the windows from the store. This takes over the shards, so call it last.
    private static IEnumerable<string> Windows(CoreNode node)
    {
        node.Advance(2_000);
        return [.. node.TakeOverAll().SelectMany(shard => shard.Entities).Where(entity => entity.Kind == EntityKind.Window && entity.State is not null)
            .Select(entity => entity.Key.Replace('\u001f', ' ')).Where(key => !key.Contains("MODULE-OUTPUT", StringComparison.Ordinal))
            .Order(StringComparer.Ordinal)];
    }
}
