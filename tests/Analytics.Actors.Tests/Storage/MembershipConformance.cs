using Analytics.Actors.Engine.Cluster;

namespace Analytics.Actors.Tests.Storage;

// Conformance tests for node discovery, and for deciding which nodes form the cluster.
public abstract partial class CheckpointStoreConformance
{
    private static readonly TimeSpan Lease = TimeSpan.FromSeconds(60);

    [Fact]
    public async Task A_member_entry_is_read_back_unchanged_after_a_restart()
    {
        var entry = new MemberEntry("akka.tcp://analytics@10.0.0.1:8002#-17", new string('A', 64), "akka.tcp://analytics@10.0.0.2:8002#9",
            MemberEntry.CurrentProtocol);
        await Join("a", entry);
        await RestartAsync();
        (await Cluster.ReadNodesAsync(default)).Single().Entry.Member.ShouldBe(entry);
    }

    [Fact]
    public async Task Exactly_one_of_several_starting_nodes_founds_the_cluster()
    {
        string[] nodes = ["a", "b", "c", "d"];
        foreach (var node in nodes) await Join(node, Member(node, ""));
        var others = await Task.WhenAll(nodes.Select(_ => OpenAsync()));
        var found = await Task.WhenAll(
            nodes.Zip(others).Select(pair => Task.Run(async () => await ((IClusterStore)pair.Second).FoundAsync(pair.First, pair.First + "1", [], default))));
        found.Distinct().Count().ShouldBe(1);
        (await Cluster.FoundAsync("a", "a2", [], default)).ShouldBe(found[0] == "a1" ? "a2" : found[0],
            "its founder alone may found it anew while nobody is in it");
    }

    [Fact]
    public async Task A_cluster_exists_as_long_as_it_has_a_live_member()
    {
        await Join("a", Member("a", ""));
        (await Cluster.FoundAsync("a", "a1", [], default)).ShouldBe("a1");
        await Join("b", Member("b", "a1"));
        await Join("a", Member("a", "a1"), NodeState.Left);
        (await Cluster.FoundAsync("c", "c1", [], default)).ShouldBe("a1");
        (await Cluster.FoundAsync("a", "a2", [], default)).ShouldBe("a1");
        var last = (await Cluster.ReadNodesAsync(default)).Single(row => row.Entry.Node == "b").Heartbeat;
        (await Cluster.FoundAsync("c", "c1", [last with { SeenMs = last.SeenMs - 1 }], default)).ShouldBe("a1", "b has sent another heartbeat");
        (await Cluster.FoundAsync("c", "c1", [last], default)).ShouldBe("c1");
    }

    [Fact]
    public async Task A_step_of_the_stores_clock_does_not_end_a_cluster()
    {
        await Join("a", Member("a", "a1"));
        await Cluster.FoundAsync("a", "a1", [], default);
        await AgeNodesAsync(300_000);
        (await Cluster.FoundAsync("b", "b1", [], default)).ShouldBe("a1");
    }

    [Fact]
    public async Task A_report_belongs_to_the_process_that_has_the_row()
    {
        var report = new NodeReport("fd18::11", "Cannot reach \"b\" \0 at ü.", MayJoin: true, ClockAheadSeconds: -180);
        (await Cluster.RegisterAsync(Node("a", "first") with { Report = report }, default)).Single().Entry.Report.ShouldBe(report);
        await Cluster.NoteRivalAsync("a", "a clone", default);
        await RestartAsync();
        var row = (await Cluster.ReadNodesAsync(default)).Single();
        (row.Entry.Report, row.Rival).ShouldBe((report, "a clone"));

        var next = NodeReport.None with { Machine = "10.0.0.2" };
        await Cluster.RegisterAsync(Node("a", "second") with { Report = next }, default);
        (await Cluster.RegisterAsync(Node("a", "first") with { Report = report }, default)).Single().Entry.Report.ShouldBe(next);
    }

    [Fact]
    public async Task A_member_holds_the_lease_until_it_releases_the_lease_or_leaves()
    {
        await Join("a", Member("a", "a1"));
        await Join("b", Member("b", "a1"));
        (await Cluster.LeaseAsync("a1", Lease, default)).ShouldBeTrue();
        (await Cluster.LeaseAsync("b1", Lease, default)).ShouldBeFalse();
        (await Cluster.LeaseAsync("a1", Lease, default)).ShouldBeTrue();
        await Cluster.ReleaseLeaseAsync("b1", default);
        (await Cluster.LeaseAsync("b1", Lease, default)).ShouldBeFalse();
        await Cluster.ReleaseLeaseAsync("a1", default);
        (await Cluster.LeaseAsync("b1", Lease, default)).ShouldBeTrue();
        await Join("b", Member("b", "a1"), NodeState.Left);
        (await Cluster.LeaseAsync("a1", Lease, default)).ShouldBeTrue("who has it is gone");
    }

    [Fact]
    public async Task A_lease_that_ends_too_far_in_the_future_is_free()
    {
        await Join("a", Member("a", "a1"));
        await Join("b", Member("b", "a1"));
        // The store has the same row after its clock was set back by an hour.
        (await Cluster.LeaseAsync("a1", Lease + TimeSpan.FromHours(1), default)).ShouldBeTrue();
        (await Cluster.LeaseAsync("b1", Lease, default)).ShouldBeTrue();
    }

    [Fact]
    public async Task A_removed_member_sees_the_removal_in_its_row_and_cannot_acquire_the_lease()
    {
        await Join("a", Member("a", "a1"));
        await Join("b", Member("b", "a1"));
        (await Cluster.NoteRemovedAsync("a1", ["b1", "nobody"], default)).ShouldBeTrue();
        (await Cluster.NoteRemovedAsync("b1", ["a1"], default)).ShouldBeFalse("a removed member removes no other member");
        (await Cluster.LeaseAsync("b1", Lease, default)).ShouldBeFalse();
        (await Cluster.LeaseAsync("a1", Lease, default)).ShouldBeTrue();
        (await Cluster.ReadNodesAsync(default)).Select(row => row.Removed).ShouldBe(["", "b1"]);
        // The node's next incarnation is a different member.
        var again = await Join("b", Member("b", "") with { Address = "b2" });
        again.Single(row => row.Entry.Node == "b").Removed.ShouldBe("b1");
        await Cluster.ReleaseLeaseAsync("a1", default);
        (await Cluster.LeaseAsync("b2", Lease, default)).ShouldBeTrue();
    }

    [Fact]
    public async Task Of_two_members_that_remove_each_other_at_the_same_time_one_succeeds()
    {
        var other = (IClusterStore)await OpenAsync();
        for (var round = 0; round < 10; round++)
        {
            var (first, second) = ($"a{round}", $"b{round}");
            await Join("a", Member("a", "") with { Address = first });
            await Join("b", Member("b", "") with { Address = second });
            var results = await Task.WhenAll(
                Task.Run(async () => await Cluster.NoteRemovedAsync(first, [second], default)),
                Task.Run(async () => await other.NoteRemovedAsync(second, [first], default)));
            results.Count(isRecorded => isRecorded).ShouldBe(1);
        }
    }

    private static MemberEntry Member(string node, string cluster) => new(node + "1", "", cluster, MemberEntry.CurrentProtocol);

    private async Task<IReadOnlyList<NodeRow>> Join(string node, MemberEntry member, NodeState state = NodeState.Running) =>
        await Cluster.RegisterAsync(Node(node, node) with { State = state, Member = member }, default);
}
