using Analytics.Actors.Core;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Simulation;

namespace Analytics.Actors.Tests.Simulation;

/// <summary>Tests the simulator itself, so that its findings can be trusted.</summary>
public class SimulatorTests
{
    [Fact]
    [Trait("Tier", "Gate")]
    public void A_seed_produces_the_same_run_each_time()
    {
        var seed = TestSeed.Value;
        var first = Simulator.Run(seed, PlantedBug.None, null);
        var second = Simulator.Run(seed, PlantedBug.None, null, keepsHistory: true);
        second.TraceHash.ShouldBe(first.TraceHash, "with or without a history");
        second.VirtualMs.ShouldBe(first.VirtualMs);
        first.Findings.ShouldBeEmpty();
        first.Checkers.EventsApplied.ShouldBe(second.Checkers.EventsApplied);
        Simulator.Run(seed + 1, PlantedBug.None, null).TraceHash.ShouldNotBe(first.TraceHash);
    }

    [Fact, Trait("Tier", "Gate")]
    public void A_takeover_just_after_an_outage_splits_no_batch() =>
        OutageSimulator.Run(400_859, PlantedBug.None, null, keepsHistory: false).Findings.ShouldBeEmpty();

    [Fact]
    [Trait("Tier", "Gate")]
    public void A_pause_of_reading_splits_no_batch_of_another_module() =>
        OutageSimulator.Run(701_357, PlantedBug.None, null, keepsHistory: false).Findings.ShouldBeEmpty();

    [Theory]
    [InlineData(400_878)]
    [InlineData(601_332)]
    [Trait("Tier", "Gate")]
    public void An_outage_is_transparent_if_it_begins_while_another_node_has_suspended_a_dependency(int seed) =>
        OutageSimulator.Run(seed, PlantedBug.None, null, keepsHistory: false).Findings.ShouldBeEmpty();

    public static TheoryData<int> TortureSeeds => [.. Enumerable.Range(1, TestSeed.Scaled(1))];

    [Theory]
    [MemberData(nameof(TortureSeeds))]
    [Trait("Tier", "Gate")]
    [Trait("Size", "Scaled")]
    public void A_cluster_that_grows_to_six_nodes_and_shrinks_to_one_loses_nothing_and_pauses_no_shard_that_stays(int seed)
    {
        var round = RebalanceTorture.Run(seed);
        round.Findings.ShouldBeEmpty();
        round.Pauses.Count.ShouldBeGreaterThan(5, "shards moved");
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public void Each_node_fetches_a_record_once_in_a_calm_run()
    {
        var calm = Simulator.Run(5, PlantedBug.None, 4);
        calm.Scenario.IsCalm.ShouldBeTrue();
        calm.Findings.ShouldBeEmpty();
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public void A_seed_of_the_telemetry_workload_is_reproducible()
    {
        var telemetry = PlantedBug.None with { Workload = WorkloadKind.Telemetry };
        var first = Simulator.Run(2, telemetry, null);
        first.Findings.ShouldBeEmpty();
        Simulator.Run(2, telemetry, null, keepsHistory: true).TraceHash.ShouldBe(first.TraceHash);
        Simulator.Run(2, PlantedBug.None, null).TraceHash.ShouldNotBe(first.TraceHash);
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public void A_planted_bug_is_found_and_reported_with_the_affected_entities()
    {
        var found = Enumerable.Range(1, 20).Select(seed => Simulator.Run(seed, PlantedBugs.Find("windows-not-stored")!(), null))
            .First(result => result.Verdict != Verdict.Right);
        found.Findings.ShouldContain(finding => finding.Concerns.Count > 0);
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public void A_search_rejects_a_bug_that_no_seed_shows_and_a_failure_that_the_bug_did_not_cause()
    {
        var harmless = new PlantedBug("harmless", "events-once: nothing");
        var neverStarts = harmless with { FavorScenario = scenario => scenario with { Nodes = 0 } };
        using var output = new StringWriter();

        BugSearch.FindAll([() => harmless, () => neverStarts], first: 1, seeds: 1, nodes: null, output).ShouldBe((int)Verdict.WrongData);

        output.ToString().ShouldContain("not found in 1 seeds");
        output.ToString().ShouldContain("also fails without the bug");
        output.ToString().ShouldContain("0 of 2 planted bugs found");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void An_idle_owner_recovers_from_a_late_takeover_by_another_node_only_by_comparing_epochs(bool comparesEpochs)
    {
        var (world, shard) = (new World(1, false), new ShardId(0));
        var scenario = Scenario.Draw(world.Random, 2) with { Shards = 1 };
        var settings = Simulator.SettingsOf(scenario, Workload.Draw(world.Random));
        var bug = PlantedBug.None with { OnMessage = (_, message) => message is EpochsSeen && !comparesEpochs ? [] : [message] };
        var cluster = new Cluster(world, scenario, settings, Faults.None, bug) { Sources = Workload.Sources(settings), Wanted = [0, 1] };
        cluster.Start();
        world.Run(World.StartMs + 20_000);
        var owner = cluster.OwnerOf(shard).ShouldNotBeNull();

        cluster.Store.TakeOver(shard, cluster.Alive.Single(process => process != owner));
        world.Run(world.NowMs + 30_000);

        (owner.Executors.Find(shard).ShouldNotBeNull().Epoch == cluster.Store.EpochOf(shard)).ShouldBe(comparesEpochs);
        cluster.PendingWork.Any(work => work.Contains("runs in epoch", StringComparison.Ordinal)).ShouldBe(!comparesEpochs);
    }

    [Fact]
    public void Planted_bugs_have_unique_names_and_describe_what_they_break()
    {
        var bugs = PlantedBugs.All.Select(make => make()).ToList();
        bugs.Count.ShouldBeGreaterThanOrEqualTo(30);
        bugs.Select(bug => bug.Name).ShouldBeUnique();
        bugs.ShouldAllBe(bug => bug.Breaks.Length > 0);
    }

    [Theory]
    [InlineData("--seeds")]
    [InlineData("--seeds", "none")]
    [InlineData("--bug", "unknown")]
    [InlineData("--what")]
    public void Wrong_arguments_are_refused(params string[] args) => CommandLine.Run(args).ShouldBe(2);
}
