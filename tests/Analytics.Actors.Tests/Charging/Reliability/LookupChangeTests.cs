using System.Text;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Charging.Reliability;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Engine.Shards;
using Analytics.Actors.Engine.Stations;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tests.Engine;
using Google.Protobuf;
using static Analytics.Actors.Tests.Charging.Ocpp.OcppFrames;

namespace Analytics.Actors.Tests.Charging.Reliability;

/// <summary>Adds, replaces and removes the lookup of running views. CP1 has a fault and two failed attempts, and CP2 is silent.</summary>
[Trait("Tier", "Gate")]
public sealed class LookupChangeTests
{
    private const string Table = """ "sites": { "entries": { "CP1": "S", "CP2": "S" } } """;
    private const string Registry = """ "sites": { "source": "registry", "transform": "value" } """;
    private const string AtSite = "S CP1/1 faulted, S CP2/1 offline", AtChargers = "CP1 1 faulted, CP2 1 offline";
    private const double Day = 24 * 60, Now = 10 * Day + 60;

    private FleetNode fleet = Observed(new CoreNodeOptions { Shards = 3 });

    private IEnumerable<(string Station, WindowState State)> Stored => fleet.Node.Checkpoints.SelectMany(checkpoint => checkpoint.Entities)
        .Where(row => row.Kind == EntityKind.Window).GroupBy(row => row.Key, (_, versions) => versions.Last())
        .Where(row => row.State is not null && StationRows.NameOf(row.Key) is "A" or "T").OrderBy(row => row.Key, StringComparer.Ordinal)
        .Select(row => (StationRows.StationOf(row.Key), WindowState.Parser.ParseFrom(row.State)));

    private string Guns => string.Join(", ", Stored.SelectMany(row => (row.State.Availability?.Guns ?? [])
        .Select(gun => $"{row.Station} {gun.Gun} {ReliabilityJson.NameOf(gun.Intervals[^1].State)}")));

    private string Counts => string.Join(", ", Stored.SelectMany(row => (row.State.Attempts?.Guns ?? [])
        .Select(gun => $"{row.Station} {gun.Gun} {gun.Failed.Sum()}/{gun.Attempts.Sum()}")));

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void An_added_lookup_moves_all_guns_with_their_history(bool restarts)
    {
        var (timeline, silent, attempts) = (Timeline("1", "CP1"), Timeline("1", "CP2"), fleet.Attempts());
        var days = fleet.Input("attempts")["guns"]![0]!["failed"]!.ToJsonString();

        Apply(Table);
        if (restarts) fleet.Node.Restart();

        (Guns, Counts).ShouldBe((AtSite, "S CP1/1 2/2, S CP2/1 0/0"));
        (Timeline("CP1/1", "S"), Timeline("CP2/1", "S")).ShouldBe((timeline, silent));
        fleet.Attempts("S").Replace("CP1/", "", StringComparison.Ordinal).ShouldBe(attempts);
        fleet.Input("attempts", "S")["guns"]![0]!["failed"]!.ToJsonString().ShouldBe(days);
        fleet.At(Now + 1, Status(Now + 1, 1, "Available"));
        Timeline("CP1/1", "S").ShouldBe($"{timeline}, up {Now + 1}");
        Guns.ShouldBe("S CP1/1 available, S CP2/1 offline");
        fleet.Node.DeadLetters.ShouldBeEmpty();
    }

    [Fact]
    public void A_charger_that_an_earlier_release_has_stored_moves_with_its_history()
    {
        fleet.At(Now, FleetNode.Heartbeat);
        var device = ShardOf("CP1").Stations["CP1"].Device!;
        var topic = device.All.At(0).Topic;
        var state = WindowState.Parser.ParseFrom(device.Of(topic).Save());
        state.Charger.Placements.Clear();
        device.Restore(topic, state.ToByteArray());
        device.Of(topic).IsPlaced = true;
        fleet.At(Now + 1, FleetNode.Heartbeat);

        Apply(Table);

        (Guns, Counts).ShouldBe((AtSite, "S CP1/1 2/2, S CP2/1 0/0"));
    }

    [Fact]
    public void A_crash_at_any_step_of_a_change_gives_the_same_result()
    {
        for (var steps = 1; steps < 100; steps += 3)
        {
            fleet = new FleetNode(nodeOptions: new CoreNodeOptions { Shards = 3, Seed = steps });
            fleet.At(0, Status(0, 1, "Preparing")).At(3, Status(3, 1, "Available")).At(5, Status(5, 1, "Faulted"));
            foreach (var (lookups, station) in new[] { (Table, "S CP1/1"), ("", "CP1 1") })
            {
                fleet.Node.Crash();
                fleet.Node.Start(PipelineWith(lookups));
                for (var step = 0; step < steps; step++) fleet.Node.Step();
                fleet.Node.Restart();
                fleet.Node.Advance(10_000);

                (Guns, Counts).ShouldBe(($"{station} faulted", $"{station} 1/1"), $"after {steps} steps");
            }
        }
    }

    [Fact]
    public void A_charger_without_an_entry_stays_its_own_station_until_it_gets_one()
    {
        Apply(Registry);
        fleet.At(Now + 1, Status(Now + 1, 1, "Preparing")).At(Now + 4, Status(Now + 4, 1, "Available")).Node.Restart();
        (Guns, Counts).ShouldBe(("CP1 1 available, CP2 1 offline", "CP1 1 3/3, CP2 1 0/0"));
        var timeline = Timeline("1", "CP1");

        fleet.Node.Produce("registry", """{"id":"CP1","station":"S"}""");

        (Guns, Counts).ShouldBe(("CP2 1 offline, S CP1/1 available", "CP2 1 0/0, S CP1/1 3/3"));
        Timeline("CP1/1", "S").ShouldBe(timeline);
        fleet.Until(Now + 2 * Day).Node.DeadLetters.ShouldBeEmpty();
    }

    [Fact]
    public void A_site_can_have_the_id_of_one_of_its_chargers()
    {
        var timeline = Timeline("1", "CP1");

        Apply(""" "sites": { "entries": { "CP1": "CP1", "CP2": "CP1" } } """);
        (Guns, Timeline("CP1/1", "CP1")).ShouldBe(("CP1 CP1/1 faulted, CP1 CP2/1 offline", timeline));

        Apply("");
        Guns.ShouldBe(AtChargers);
    }

    [Fact]
    public void A_removed_lookup_returns_the_guns_to_their_chargers()
    {
        Apply(Table);

        Apply("");

        (Guns, Counts).ShouldBe((AtChargers, "CP1 1 1/1, CP2 1 0/0"));
        fleet.At(Now + 1, Status(Now + 1, 1, "Available"));
        Apply(Table);
        Guns.ShouldBe("S CP1/1 available, S CP2/1 offline");
    }

    [Fact]
    public void A_removal_does_not_overtake_an_item_in_flight()
    {
        Apply(Table);
        fleet.Node.LosesMessages = true;
        fleet.At(Now + 1, Status(Now + 1, 1, "Available"));

        Apply("");
        fleet.Node.LosesMessages = false;
        fleet.Node.Advance(60_000);

        Guns.ShouldBe("CP1 1 available, CP2 1 offline");
        fleet.Node.Messages.SelectMany(message => message.Entries).Select(entry => entry.Channel).Distinct()
            .Where(channel => channel.StartsWith(MessageChannel.Events, StringComparison.Ordinal)).ShouldHaveSingleItem();
    }

    [Theory]
    [InlineData(""" "CP1": "T", "CP2": "S" """, "S CP2/1 offline, T CP1/1 faulted", "S CP2/1 0/0, T CP1/1 1/1")]
    [InlineData(""" "CP1": "S", "CP2": "T" """, "S CP1/1 faulted, T CP2/1 offline", "S CP1/1 2/2, T CP2/1 0/0")]
    [InlineData(""" "CP2": "T" """, "S CP1/1 faulted, T CP2/1 offline", "S CP1/1 2/2, T CP2/1 0/0")]
    [Trait("Suite", "scenarios")]
    public void Another_lookup_moves_only_the_guns_whose_site_changes(string entries, string guns, string counts)
    {
        Apply(Table);

        Apply($$""" "others": { "entries": { {{entries}} } } """, "others");

        (Guns, Counts).ShouldBe((guns, counts));
        fleet.At(Now + 1, Status(Now + 1, 1, "Available"));
        Guns.ShouldBe(guns.Replace("faulted", "available", StringComparison.Ordinal));
        fleet.Node.Send(new StationCommandIssued(
            1, ShardOf("CP1").Id, ShardOf("CP1").Epoch, "CP1", StationCommand.Forget, "operator"));
        (Guns + Counts).ShouldNotContain("CP1");
    }

    [Fact]
    public void A_changed_table_moves_silent_chargers_at_once()
    {
        Apply(Table);

        Apply(""" "sites": { "entries": { "CP2": "T" } } """);

        Guns.ShouldBe("S CP1/1 faulted, T CP2/1 offline", "a charger without a row keeps its history");
    }

    [Fact]
    public void A_former_lookup_moves_no_guns()
    {
        Apply(Registry);
        fleet.Node.Produce("registry", """[{"id":"CP1","station":"S"},{"id":"CP2","station":"S"}]""");
        Guns.ShouldBe(AtSite);
        const string Status =
            """ "STATUS": { "source": "frames", "ocpp": "status", "station": { "lookup": "sites", "by": "charger" } }, """;
        Apply("");
        fleet.Node.Restart(PipelineFiles.Valid(
            FleetNode.PipelineOf("", "", Registry).Replace("\"A\": {", Status + "\"A\": {", StringComparison.Ordinal)));

        fleet.Node.Produce("registry", """{"id":"CP1","station":"T"}""");

        Guns.ShouldBe(AtChargers);
    }

    [Theory]
    [InlineData(Table, "1", true, "S CP1/1 3/3, S CP2/1 0/0")]
    [InlineData("", "CP1/1", false, "CP1 1 3/3, CP2 1 0/0")]
    public void An_item_for_an_earlier_station_reaches_the_present_one(string lookups, string gun, bool wasInFlight, string counts)
    {
        Apply(lookups);
        fleet.At(Now, FleetNode.Heartbeat);
        var item = Encoding.UTF8.GetBytes($$"""
            {"charger":"CP1","gunNo":"{{gun}}","start":"{{Time(Now)}}","end":"{{Time(Now)}}","reason":"no-transaction"}
            """);
        var late = new StationEvent(
            new SourcePartition("frames", 0, 0), new EventOffset(0, 0, 0), Ms(Now), new ReadOnlyMemory<byte>[] { item },
            default, default, null);
        var station = ShardOf("CP1").Stations["CP1"];

        station.Context.Derived.Deliver(station, late, ["T"], wasInFlight, Ms(Now));
        fleet.At(Now + 1, FleetNode.Heartbeat);

        Counts.ShouldBe(counts);
    }

    [Fact]
    public void Only_a_change_of_the_lookups_loads_silent_chargers()
    {
        Apply(Table);
        ShardOf("CP2").Stations.Keys.ShouldContain("CP2");

        fleet.Node.Restart();

        ShardOf("CP2").Stations.Keys.ShouldNotContain("CP2");
    }

    [Theory]
    [InlineData("", "sites", "moves to its site, with its history")]
    [InlineData("sites", "", "Older history is lost")]
    [InlineData("sites", "others", "Its older history is lost")]
    public void The_plan_reports_what_happens_to_the_history(string before, string after, string effect)
    {
        ConfigurationPlan.Of(With(before), With(after)).Changes.Single(change => change.What == "topic A").Effect.ShouldContain(effect);

        static PipelineConfiguration With(string name) =>
            PipelineWith(name.Length == 0 ? "" : $$""" "{{name}}": { "entries": { "CP1": "S" } } """, name);
    }

    [Fact]
    public void The_plan_warns_of_changed_sites_and_of_removing_the_last_lookup()
    {
        var table = PipelineWith(""" "sites": { "entries": { "CP1": "S", "CP2": "S" } } """, "sites");
        var edited = PipelineWith(""" "sites": { "entries": { "CP1": "T" } } """, "sites");
        ConfigurationPlan.Of(table, edited).Changes.ShouldHaveSingleItem().Effect.ShouldEndWith("lose their history: 1");
        ConfigurationPlan.Of(table, PipelineWith("", "")).Changes.ShouldContain(change => change.Effect.Contains("only without a backlog"));
    }

    [Fact]
    public void The_plan_warns_of_each_limit_of_a_lookup_change()
    {
        var (none, table, topic) = (PipelineWith("", ""), PipelineWith(Table), PipelineWith(Registry));
        LookupWarnings.Of(table, table).ShouldBeEmpty();
        LookupWarnings.Of(none, topic).First().ShouldContain("lookup sites has entries with different sites");
        LookupWarnings.Of(table, none).First().ShouldContain("count attempts twice");

        LookupWarnings.Of(Power(""), Power(""", "station": { "lookup": "sites", "by": "charger" }"""))
            .ShouldHaveSingleItem().ShouldStartWith("The windows of P do not move.");

        static PipelineConfiguration Power(string station) => PipelineFiles.Valid($$"""
            { "timeZone": "Z", "lookups": { {{Table}} }, "topics": { "P": { "source": "frames", "ocpp": "power"{{station}} } }, "modules": {} }
            """);
    }

    // The timeline is older than the events that the charger keeps, and has more intervals than fit into one item.
    private static FleetNode Observed(CoreNodeOptions options)
    {
        var fleet = new FleetNode(""", "offlineAfter": "3d" """, nodeOptions: options);
        fleet.At(0, Status(0, 1, "Available")).From("CP2", 0, Status(0, 1, "Available"));
        fleet.At(10, Status(10, 1, "Preparing")).At(13, Status(13, 1, "Available"));
        for (var hour = 1; hour < 240; hour++) fleet.At(hour * 60, Status(hour * 60, 1, hour % 2 == 0 ? "Unavailable" : "Available"));
        return fleet.At(Now - 30, Status(Now - 30, 1, "Preparing")).At(Now - 27, Status(Now - 27, 1, "Available"))
            .At(Now - 5, Status(Now - 5, 1, "Faulted", "GroundFailure")).Until(Now - 1);
    }

    private static PipelineConfiguration PipelineWith(string lookups, string name = "sites") => PipelineFiles.Valid(FleetNode.PipelineOf(
        """, "offlineAfter": "3d" """, lookups.Length == 0 ? "" : $$""", "station": { "lookup": "{{name}}", "by": "charger" }""", lookups));

    // A station turns old intervals into "up" once a day, and when it receives a gun.
    private string Timeline(string gun, string station) =>
        $", {fleet.Timeline(gun, station)}".Replace(", available", ", up", StringComparison.Ordinal);

    private Shard ShardOf(string id) => fleet.Node.Core.Find(new ShardId(Murmur2.Partition(id, 3)))!;

    private void Apply(string lookups, string name = "sites")
    {
        fleet.Node.Restart(PipelineWith(lookups, name));
        fleet.Node.Advance(5_000);
    }
}
