using System.Text;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Fetching;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Shards;
using Analytics.Actors.Engine.Sources;
using Analytics.Actors.Simulation;

namespace Analytics.Actors.Tests.Engine.Fetching;

/// <summary>Tests which runs an executor keeps for a shard, and what it reports to the hub. The shard buffers records until its stations are loaded.</summary>
public sealed class ShardReaderTests
{
    private static readonly ShardId Zero = new(0);

    private readonly MemoryCheckpointStore store = new("c0decafe0123");
    private readonly List<NodeEffect> effects = [];
    private CountingLog log = new() { End = 100 };
    private long nowMs = CoreNode.StartMs;
    private NodeCore core = new(new NodeSettings { Shards = CountingLog.Settings with { MailboxMessages = 2 }, Fetching = CountingLog.Limits });
    private SourceOpening opening = CountingLog.Open(0);

    [Fact]
    public async Task Runs_that_were_on_their_way_to_a_full_shard_wait_and_are_not_fetched_again()
    {
        await StartAsync();
        for (var from = 0; from < 50; from += CountingLog.RunLength) Handle(new RunArrived(log.Read(opening, from), [Zero]));
        TakeReports().ShouldBe([new ReadinessChanged(Zero, opening.Partition, IsReady: false)]);
        await LoadStationsAsync();
        core.Find(Zero)!.PositionOf(opening.Partition).ShouldBe(50);
        TakeReports().ShouldBe([new ReaderProgressed(Zero), new ReadinessChanged(Zero, opening.Partition, IsReady: true)]);
        log.Held.ShouldBe(0);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(Shard.SweepIntervalMs)]
    public async Task Expensive_records_are_applied_in_turns_also_if_they_have_waited_for_new_stations_across_a_sweep(long pauseMs)
    {
        var settings = CountingLog.Settings with { ShardCount = 1 };
        log = new CountingLog(settings) { End = 100 };
        core = new NodeCore(new NodeSettings { Shards = settings, Fetching = CountingLog.Limits, Meter = new ConstantMeter(), TurnCostMax = 1 });
        await StartAsync(settings.ShardCount);
        var shard = core.Find(Zero)!;
        for (var from = 0; from < 50; from += CountingLog.RunLength) Handle(new RunArrived(log.Read(opening, from), [Zero]));
        TakeTurnsUntil(() => shard.ArrivalCount == 50);
        await LoadStationsAsync();
        nowMs += pauseMs;
        TakeTurnsUntil(() => shard.PositionOf(opening.Partition) == 50);

        for (var from = 50; from < 100; from += CountingLog.RunLength) Handle(new RunArrived(log.Read(opening, from), [Zero]));
        core.HasWaitingRuns(Zero).ShouldBeTrue();
        TakeTurnsUntil(() => shard.PositionOf(opening.Partition) == 100);
        (Applied(), log.Held).ShouldBe((100, 0));

        long Applied() => shard.AppliedByTopic.GetValueOrDefault(SmallPipelines.Meters);

        void TakeTurnsUntil(Func<bool> isDone)
        {
            for (var turn = 0; !isDone(); turn++)
            {
                turn.ShouldBeLessThanOrEqualTo(50);
                core.NextDueMs.ShouldNotBeNull().ShouldBeLessThanOrEqualTo(nowMs);
                var before = Applied();
                Handle(new TimePassed());
                (Applied() - before).ShouldBeLessThanOrEqualTo(1);
            }
        }
    }

    [Fact]
    public async Task A_shard_keeps_no_run_that_is_meant_for_another_shard_or_leaves_a_gap()
    {
        await StartAsync();
        Handle(new RunArrived(log.Read(opening, 0), [new ShardId(1)]));
        Handle(new RunArrived(log.Read(opening, 10), [Zero]));
        (core.Find(Zero)!.FetchOffset(opening), log.Held).ShouldBe((0, 0));
        TakeReports().ShouldBe([new ReaderStarted(Zero, opening, 0)], "after a gap, the shard reports its position again");
    }

    [Theory]
    [InlineData("lost")]
    [InlineData("closed")]
    [InlineData("reopened")]
    public async Task Waiting_runs_are_released_when_reading_ends(string reason)
    {
        await StartAsync();
        for (var from = 0; from < 50; from += CountingLog.RunLength) Handle(new RunArrived(log.Read(opening, from), [Zero]));
        log.Held.ShouldBeGreaterThan(1);
        Handle(reason switch
        {
            "lost" => new ShardsLost([Zero]),
            "closed" => new SourceClosed(opening.Partition),
            _ => new SourceOpened(CountingLog.Open(0, incarnation: 1)),
        });
        var reports = TakeReports();
        reports.ShouldContain(new ReaderStopped(Zero, opening.Partition));
        reports.Contains(new ShardEnded(Zero)).ShouldBe(reason == "lost");
        (log.Held, core.HasWaitingRuns(Zero)).ShouldBe((0, false));
    }

    [Fact]
    public async Task A_shard_stops_reading_at_the_resharding_barrier()
    {
        opening = opening with { Barrier = 1 };
        await StartAsync();
        Handle(new RunArrived(log.Read(opening, 0), [Zero]));
        TakeReports().ShouldBe([new ReaderStopped(Zero, opening.Partition)]);
        log.Held.ShouldBe(0);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_run_has_the_digest_of_each_of_its_records(bool isKeyed)
    {
        var run = log.Read(opening with { Reader = isKeyed ? Zero : null }, 0);
        var digests = Enumerable.Range(0, CountingLog.RunLength)
            .Select(offset => (RecordDigest?)RecordDigest.Of(CoreNode.StartMs, Encoding.UTF8.GetBytes(SmallPipelines.Values(1, $"S{offset}"))));
        Enumerable.Range(0, CountingLog.RunLength + 1).Select(offset => run.DigestAt(offset)).ShouldBe(digests.Append(null));
        run.Last.ShouldBe(run.DigestAt(CountingLog.RunLength - 1));
    }

    private async Task StartAsync(int? shards = null)
    {
        await store.OpenAsync(CountingLog.Settings.Group, shards ?? CountingLog.Settings.ShardCount, default);
        Handle(new SourceOpened(opening));
        Handle(new ShardsAssigned([Zero]));
        Handle(new ShardTakenOver(await store.TakeOverAsync(Zero, "node", default)));
        TakeReports().ShouldBe([new ReaderStarted(Zero, opening, 0)]);
    }

    private async Task LoadStationsAsync()
    {
        while (effects.OfType<ShardLoad>().FirstOrDefault() is { } load)
        {
            effects.Remove(load);
            Handle(await store.LoadAsync(load, default));
        }
    }

    private void Handle(NodeMessage message)
    {
        core.Handle(message, nowMs, effects);
        core.Settle(nowMs, effects);
    }

    private List<ReaderReport> TakeReports()
    {
        var reports = effects.OfType<ReportReaders>().SelectMany(effect => effect.Reports).ToList();
        effects.RemoveAll(effect => effect is ReportReaders);
        return reports;
    }

    private sealed class ConstantMeter : IWorkMeter
    {
        public long Step() => 1;
    }
}
