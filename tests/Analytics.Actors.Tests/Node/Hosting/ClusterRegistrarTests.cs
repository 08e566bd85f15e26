using Analytics.Actors.Core;
using Analytics.Actors.Engine.Cluster;
using Analytics.Actors.Node.Membership;
using Analytics.Actors.Simulation;
using Microsoft.Extensions.Logging.Abstractions;

namespace Analytics.Actors.Tests.Node.Hosting;

/// <summary>Tests the information that nodes exchange through the store, on virtual time.</summary>
public sealed class ClusterRegistrarTests : IAsyncLifetime
{
    private readonly FakeTimeProvider time = new(new DateTimeOffset(2025, 5, 1, 8, 0, 0, TimeSpan.Zero));
    private readonly MemoryCheckpointStore database;
    private readonly List<(ClusterRegistrar Registrar, UnreliableStore Store, NodeTime Time)> nodes = [];

    public ClusterRegistrarTests() => database = new MemoryCheckpointStore("00c0ffee0000", () => time.GetUtcNow().ToUnixTimeMilliseconds());

    public async Task InitializeAsync() => await database.OpenAsync("group", 4, default);

    public async Task DisposeAsync()
    {
        foreach (var (registrar, _, _) in nodes) await registrar.DisposeAsync();
    }

    [Fact]
    public async Task A_node_reports_its_state_from_start_to_stop()
    {
        var (node, _) = Start("node-1");
        await BeatAsync();
        node.SetState(NodeState.Running);
        node.Report(new ClusterEvent("takenOver", "node-1", new ShardId(2), 12, "", ""));
        await BeatAsync();
        var row = node.Rows.Single();
        (row.Entry.Node, row.Entry.State, row.Entry.Address, row.Entry.Shards,
            row.Entry.ConfigurationVersion).ShouldBe(("node-1", NodeState.Running, "http://node-1:8000", 3, 7));
        row.Entry.Load.RecordsPerSecond.ShouldBeGreaterThan(0);
        row.Entry.Load.MemoryBytes.ShouldBeGreaterThan(1_000_000);
        node.SetState(NodeState.Leaving);
        await BeatAsync();
        (await database.ReadNodesAsync(default)).Single().Entry.State.ShouldBe(NodeState.Leaving);
        (await node.LeaveAsync("1 call still ran")).ShouldBeTrue();
        (await database.ReadNodesAsync(default)).Single().Entry.State.ShouldBe(NodeState.Left);
        var events = await EventsAsync();
        events.Select(entry => entry.Kind).ShouldBe(["joined", "takenOver", "left"]);
        events[0].Detail.ShouldBe("version 1.2.3, roles router+shard, http://node-1:8000");
        events[2].Detail.ShouldBe("1 call still ran");
    }

    [Fact]
    public async Task A_node_keeps_running_during_a_store_outage_and_reports_its_events_afterwards()
    {
        var (node, store) = Start("node-1");
        await BeatAsync();
        store.IsUnavailable = true;
        node.Report(new ClusterEvent("lost", "node-1", new ShardId(0), null, "", ""));
        for (var beat = 0; beat < 5; beat++) await BeatAsync();
        node.Dismissed.IsCompleted.ShouldBeFalse();
        node.Age!.Value.ShouldBeGreaterThan(TimeSpan.FromSeconds(8));
        node.Rows.Single().AgeMs.ShouldBeGreaterThan(8_000, "what it shows of the others grows old");
        node.Rows.Single().IsVanished.ShouldBeFalse("nobody can be heard of while the store is away");
        store.IsUnavailable = false;
        await BeatAsync();
        node.Rows.Single().AgeMs.ShouldBeLessThan(1_000);
        var events = await EventsAsync();
        events.Select(entry => entry.Kind).ShouldBe(["joined", "joined", "lost"]);
        events[1].Detail.ShouldMatch("^rejoined after 1[0-9] s without a heartbeat$");
    }

    [Fact]
    public async Task Unsent_events_are_bounded()
    {
        var (node, store) = Start("node-1");
        await BeatAsync();
        store.IsUnavailable = true;
        for (var number = 0; number < 3_000; number++) node.Report(new ClusterEvent("gap", "node-1", null, number, "", ""));
        await BeatAsync();
        store.IsUnavailable = false;
        await BeatAsync();
        var gaps = (await EventsAsync()).Where(entry => entry.Kind == "gap").ToList();
        gaps.Count.ShouldBe(1_000);
        gaps[^1].DurationMs.ShouldBe(2_999);
    }

    [Fact]
    public async Task The_earlier_of_two_processes_with_the_same_id_is_dismissed()
    {
        var (earlier, _) = Start("node-1");
        await BeatAsync();
        var (later, _) = Start("node-1");
        await BeatAsync(later);
        await BeatAsync();
        (await earlier.Dismissed).ShouldContain("another process with the node id \"node-1\" joined after this one (started 2025-05-01 08:00:");
        (await earlier.LeaveAsync("")).ShouldBeTrue("there is nobody to tell it of");
        await BeatAsync(later);
        later.Dismissed.IsCompleted.ShouldBeFalse();
        var row = (await database.ReadNodesAsync(default)).Single();
        (row.Entry.Session, row.Entry.State).ShouldBe((later.Session, NodeState.Starting));
        (await EventsAsync()).Select(entry => entry.Kind).ShouldBe(["joined", "joined"]);
    }

    [Fact]
    public async Task A_node_that_was_declared_down_learns_who_did_it_and_when()
    {
        var (node, _) = Start("node-1");
        await BeatAsync();
        await database.FenceNodeAsync("node-1", "ann", default);
        node.Report(new ClusterEvent("fenced", "node-1", new ShardId(0), null, "", ""));
        await BeatAsync();
        (await node.Dismissed).ShouldMatch("^Node \"node-1\" was declared down by ann at 2025-05-01 08:00:0[0-9]Z[.]$");
        await node.LeaveAsync("");
        (await database.ReadNodesAsync(default)).Single().Entry.State.ShouldBe(NodeState.Down);
        (await EventsAsync()).Select(entry => entry.Kind).ShouldBe(["joined", "down"], "it tells nothing in the name of a node that is down");
    }

    [Fact]
    public async Task A_vanished_node_is_reported_once_regardless_of_which_nodes_remain()
    {
        var first = Start("node-1");
        var second = Start("node-2");
        var third = Start("node-3");
        foreach (var (node, _, _) in nodes) node.SetState(NodeState.Running);
        for (var beat = 0; beat < 4; beat++) await BeatAsync();
        third.Store.IsUnavailable = true;
        for (var beat = 0; beat < 6; beat++) await BeatAsync();
        (await VanishedAsync()).ShouldBe(["node-3"]);

        // The reporting node leaves. The next node checks which events were already reported.
        await first.Node.LeaveAsync("");
        nodes.RemoveAll(node => node.Registrar == first.Node);
        for (var beat = 0; beat < 5; beat++) await BeatAsync();
        (await VanishedAsync()).ShouldBe(["node-3"]);

        // The node returns and vanishes again.
        third.Store.IsUnavailable = false;
        await BeatAsync();
        third.Store.IsUnavailable = true;
        for (var beat = 0; beat < 6; beat++) await BeatAsync();
        (await VanishedAsync()).ShouldBe(["node-3", "node-3"]);
        (await EventsAsync()).Last(entry => entry.Kind == "vanished").Detail.ShouldMatch("^no heartbeat for [0-9]+ s, detected by node-2$");
        second.Node.Rows.Single(row => row.Entry.Node == "node-3").IsVanished.ShouldBeTrue();
    }

    [Fact]
    public async Task No_node_is_reported_as_vanished_after_a_store_outage_that_affected_all_nodes()
    {
        Start("node-1");
        Start("node-2");
        foreach (var (node, _, _) in nodes) node.SetState(NodeState.Running);
        for (var beat = 0; beat < 5; beat++) await BeatAsync();
        foreach (var (_, store, _) in nodes) store.IsUnavailable = true;
        for (var beat = 0; beat < 5; beat++) await BeatAsync();
        foreach (var (_, store, _) in nodes)
        {
            store.IsUnavailable = false;
            await BeatAsync();
        }

        for (var beat = 0; beat < 5; beat++) await BeatAsync();
        (await VanishedAsync()).ShouldBeEmpty();
    }

    private (ClusterRegistrar Node, UnreliableStore Store) Start(string id)
    {
        var store = new UnreliableStore(database);
        var own = new NodeTime(time);
        var applied = 0.0;
        var registrar = new ClusterRegistrar(
            store,
            new NodeIdentity(id, "1.2.3", ["router", "shard"], time.GetUtcNow(), () => $"http://{id}:8000", () =>
            {
                own.IsBeating = true;
                return Task.FromResult(new NodeStats(3, applied += 1_000, 2, 7));
            }),
            own, NullLogger.Instance);
        nodes.Add((registrar, store, own));
        registrar.Start();
        return (registrar, store);
    }

    /// <summary>
    /// Advances the clock by two seconds, and waits until all or the given nodes have attempted a heartbeat and wait for the next one. A node that is not
    /// yet waiting would miss the next advance.
    /// </summary>
    private async Task BeatAsync(params ClusterRegistrar[] only)
    {
        var waited = nodes.Where(node => only.Length == 0 || only.Contains(node.Registrar)).Select(node => node.Time).ToList();
        using var timeout = new CancellationTokenSource(Waiting.Timeout);
        // A heartbeat that began before the test's last change must not count.
        await UntilAsync(node => node.Waits > 0 && !node.IsBeating);
        var before = waited.ToDictionary(node => node, node => node.Waits);
        time.Advance(ClusterRegistrar.Interval);
        await UntilAsync(node => node.Waits > before[node]);

        async Task UntilAsync(Func<NodeTime, bool> condition)
        {
            while (!waited.All(condition))
            {
                timeout.Token.ThrowIfCancellationRequested();
                await Task.Yield();
                time.Advance(TimeSpan.Zero);
            }
        }
    }

    private async Task<List<ClusterEvent>> EventsAsync() => [.. (await database.ReadEventsAsync(0, 10_000, default)).Select(entry => entry.Event)];

    private async Task<List<string>> VanishedAsync() =>
        [.. (await EventsAsync()).Where(entry => entry.Kind == "vanished").Select(entry => entry.Node)];

    /// <summary>
    /// One node's view of the shared clock. It counts how often the node has started to wait for its next heartbeat. The short coalescing delay after
    /// a wake-up expires immediately, because the test cannot tell when that delay starts, and virtual time must not depend on how long a test waits.
    /// </summary>
    private sealed class NodeTime(FakeTimeProvider common) : TimeProvider
    {
        private int waits;
        private volatile bool isBeating;

        public bool IsBeating { get => isBeating; set => isBeating = value; }

        public int Waits => Volatile.Read(ref waits);

        public override long TimestampFrequency => common.TimestampFrequency;

        public override DateTimeOffset GetUtcNow() => common.GetUtcNow();

        public override long GetTimestamp() => common.GetTimestamp();

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            var timer = common.CreateTimer(callback, state, dueTime < TimeSpan.FromSeconds(1) && dueTime > TimeSpan.Zero ? TimeSpan.Zero : dueTime, period);
            if (dueTime != ClusterRegistrar.Interval) return timer;
            Interlocked.Increment(ref waits);
            isBeating = false;
            return timer;
        }
    }
}
