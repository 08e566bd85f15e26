using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Cluster;
using Analytics.Actors.Storage;

namespace Analytics.Actors.Tests.Storage;

/// <summary>Tests when a node of a release before 0.9 counts as stopped.</summary>
[Trait("Tier", "Component")]
public sealed class EarlierNodesTests(PostgreSqlServer server) : IClassFixture<PostgreSqlServer>
{
    private const long StartMs = 1_000_000, LongAgoMs = 0;

    [Fact]
    public void A_silent_node_counts_as_running_until_it_has_been_watched() =>
        FirstStoppedMs(new EarlierNodes(), LongAgoMs, StartMs).ShouldBe(StartMs + EarlierNodes.SilenceMs);

    [Fact]
    public void The_silence_counts_from_the_last_heartbeat() =>
        FirstStoppedMs(new EarlierNodes(), seenMs: StartMs + 7_000, StartMs).ShouldBe(StartMs + 7_000 + EarlierNodes.SilenceMs);

    [Fact]
    public void The_watch_starts_again_after_an_outage_of_the_database()
    {
        const long ReturnMs = StartMs + 60_000;
        var nodes = new EarlierNodes();
        nodes.MayBeRunning(StartMs, StartMs).ShouldBeTrue();
        FirstStoppedMs(nodes, seenMs: StartMs, ReturnMs).ShouldBe(ReturnMs + EarlierNodes.SilenceMs);
    }

    [Theory]
    [InlineData("5177b834-killed.db.gz")]
    [InlineData("5177b834-killed.sql.gz")]
    public async Task An_unfinished_upgrade_to_the_last_release_blocks_the_start(string name)
    {
        using var released = new ReleasedStore(name, server);
        released.NodesSeen(DateTimeOffset.UtcNow);
        await OpenAsync(released);

        released.Run("UPDATE cluster_node SET version = '0.9.0'");
        var refusal = await Should.ThrowAsync<MigrationBlockedException>(() => OpenAsync(released));
        refusal.Message.ShouldContain("(node-1)");
        refusal.Message.ShouldContain("Upgrade them to 0.10 first, or stop them.");

        released.Run($"UPDATE cluster_node SET state = {(int)NodeState.Left}");
        await OpenAsync(released);
    }

    [Fact, Trait("Tier", "Gate")]
    public async Task A_killed_node_is_declared_down_when_the_store_opens()
    {
        using var released = new ReleasedStore("7d826edc-killed.sql.gz", server);
        released.NodesSeen(DateTimeOffset.UtcNow.AddMinutes(-10));
        await using var store = released.Connect();
        (await TryOpenAsync(released, store)).ShouldBeFalse();

        await Waiting.UntilAsync(() => TryOpenAsync(released, store), () => Task.FromResult("the store opens"));

        await ShouldBeDeclaredDownAsync((IClusterStore)store);
    }

    // Its machine may only have been paused, and it must not join the new nodes when it resumes.
    [Theory]
    [InlineData("9b3b363-killed.sql.gz")]
    [InlineData("cb597572-killed.db.gz")]
    public async Task A_node_that_has_been_silent_for_hours_is_declared_down_at_once(string name)
    {
        using var released = new ReleasedStore(name, server);
        released.NodesSeen(DateTimeOffset.UtcNow.AddHours(-2));
        await using var store = released.Connect();

        (await TryOpenAsync(released, store)).ShouldBeTrue();

        await ShouldBeDeclaredDownAsync((IClusterStore)store);
    }

    private static async Task ShouldBeDeclaredDownAsync(IClusterStore store)
    {
        var nodes = await store.ReadNodesAsync(default);
        nodes.ShouldNotBeEmpty();
        nodes.ShouldAllBe(node => node.Entry.State == NodeState.Down);
        var events = await store.ReadEventsAsync(null, nodes.Count, default);
        events.Select(stored => (stored.Event.Kind, stored.Event.By)).ShouldAllBe(one => one.Kind == "down" && one.By == EarlierNodes.Author);
    }

    private static long FirstStoppedMs(EarlierNodes nodes, long seenMs, long fromMs) =>
        Enumerable.Range(0, 100).Select(second => fromMs + (1_000 * second)).First(nowMs => !nodes.MayBeRunning(seenMs, nowMs));

    private static async Task OpenAsync(ReleasedStore released)
    {
        await using var store = released.Connect();
        await store.OpenAsync(released.Pins.Group, released.Pins.Shards, default);
    }

    private static async Task<bool> TryOpenAsync(ReleasedStore released, ICheckpointStore store)
    {
        try
        {
            await store.OpenAsync(released.Pins.Group, released.Pins.Shards, default);
            return true;
        }
        catch (MigrationBlockedException)
        {
            return false;
        }
    }
}
