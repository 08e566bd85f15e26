using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Cluster;
using Analytics.Actors.Node.Membership;
using Analytics.Actors.Node.Membership.Heartbeats;
using Analytics.Actors.Tests.Node.Hosting;

namespace Analytics.Actors.Tests.Node.Membership.Heartbeats;

/// <summary>Checks that a node is alive exactly while its heartbeat changes, whatever the wall clocks show.</summary>
public class LivenessTests
{
    private readonly Registrars cluster = new();

    [Fact]
    [Trait("Size", "Scaled")]
    public async Task No_step_of_a_wall_clock_hides_a_silent_node_or_a_running_one()
    {
        var random = TestSeed.Random(122);
        var ownClock = new ShiftedClock(cluster.Time);
        var (observer, other) = (cluster.Add("observer", time: ownClock), cluster.Add("other"));
        await cluster.RunAsync(8, other, observer);
        for (var phase = 0; phase < TestSeed.Scaled(100); phase++)
        {
            var silentBeats = random.Next(8);
            for (var beat = 0; beat <= silentBeats; beat++)
            {
                if (random.Next(2) == 0) cluster.DatabaseClock.Shift = TimeSpan.FromMilliseconds(random.Next(-4_000_000, 4_000_000));
                cluster.Time.Advance(ClusterRegistrar.Interval);
                if (beat == 0) await other.RefreshAsync(default);
                if (random.Next(2) == 0) cluster.DatabaseClock.Shift = TimeSpan.FromMilliseconds(random.Next(-4_000_000, 4_000_000));
                if (random.Next(2) == 0) ownClock.Shift = TimeSpan.FromMilliseconds(random.Next(-4_000_000, 4_000_000));
                await observer.RefreshAsync(default);

                var row = RowOf(observer, "other");
                row.AgeMs.ShouldBeInRange(2_000 * beat, 2_000 * (beat + 1));
                if (beat != 3) observer.HasSeenVanish(row).ShouldBe(beat > 3);
            }
        }
    }

    [Fact]
    public async Task An_outage_of_the_store_does_not_count_as_silence()
    {
        var store = new UnreliableStore(cluster.Database);
        var (observer, other) = (cluster.Add("observer", store: store), cluster.Add("other"));
        await cluster.RunAsync(20, other, observer);
        store.IsUnavailable = true;
        await Should.ThrowAsync<StoreUnavailableException>(() => cluster.RunAsync(2, observer));
        await cluster.RunAsync(30);
        store.IsUnavailable = false;

        var limit = TimeSpan.FromSeconds(10);
        await cluster.RunAsync(10, observer);
        observer.HasSeenSilence(RowOf(observer, "other"), limit).ShouldBeFalse();
        await cluster.RunAsync(2, observer);
        observer.HasSeenSilence(RowOf(observer, "other"), limit).ShouldBeTrue();
    }

    [Fact]
    public void A_slow_response_does_not_age_the_heartbeats_that_it_returns()
    {
        var watch = new HeartbeatWatch(cluster.Time);
        var row = new NodeRow(new NodeEntry("other", "session", "", "", [], NodeState.Running, 0, 0, default, 0), AgeMs: 0);
        var sentAt = cluster.Time.GetTimestamp();
        cluster.Time.Advance(TimeSpan.FromSeconds(8));
        watch.Add([row], sentAt);
        watch.Add([row], cluster.Time.GetTimestamp());
        watch.Rows.Single().AgeMs.ShouldBe(0);
    }

    [Theory]
    [InlineData(0, 10, 0)]
    [InlineData(3_000, 3_010, 0)]
    [InlineData(3_600, 3_610, 4)]
    [InlineData(-180_010, -180_000, -180)]
    // A slow request proves no difference.
    [InlineData(-9_000, 9_000, 0)]
    public void Only_a_certain_difference_between_clocks_is_reported(long sentMs, long receivedMs, long aheadSeconds)
    {
        var database = cluster.Time.GetUtcNow();
        ClockSkew.AheadSeconds(database.AddMilliseconds(sentMs), database.ToUnixTimeMilliseconds(), database.AddMilliseconds(receivedMs)).ShouldBe(aheadSeconds);
    }

    [Fact]
    public async Task A_node_publishes_the_difference_of_its_clock_until_the_clock_is_corrected()
    {
        var clock = new ShiftedClock(cluster.Time) { Shift = TimeSpan.FromMinutes(-3) };
        var node = cluster.Add("node", time: clock);
        await cluster.RunAsync(4, node);
        node.ClockWarning.ShouldNotBeNull().ShouldContain("180 s behind");
        RowOf(node, "node").Entry.Report.ClockAheadSeconds.ShouldBe(-180);

        clock.Shift = TimeSpan.Zero;
        await cluster.RunAsync(4, node);
        (node.ClockWarning, RowOf(node, "node").Entry.Report.ClockAheadSeconds).ShouldBe((null, 0));
    }

    private static NodeRow RowOf(ClusterRegistrar observer, string node) => observer.Rows.Single(row => row.Entry.Node == node);
}
