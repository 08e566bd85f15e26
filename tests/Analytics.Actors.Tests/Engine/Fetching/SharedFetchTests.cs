using Analytics.Actors.Core;
using Analytics.Actors.Engine.Fetching;
using Analytics.Actors.Engine.Sources;

namespace Analytics.Actors.Tests.Engine.Fetching;

/// <summary>Counts what a shared fetch reads, and how long its readers wait. One step is 10 ms and fetches one run per stream.</summary>
[Trait("Tier", "Component")]
public sealed class SharedFetchTests
{
    private const long StepMs = 10, End = 10_000;
    private const int Executors = 2;

    private readonly CountingLog log = new() { End = End };
    private readonly CountingLog.Consumer consumer;
    private readonly FetchHub hub = new(CountingLog.Limits);
    private readonly SourceOpening opening = CountingLog.Open(0);
    private readonly List<Reader> readers = [];
    private readonly Queue<RunFetched> inFlight = new();
    private readonly List<ReaderReport> starts = [];
    private long nowMs;
    private int deliveries;

    public SharedFetchTests()
    {
        consumer = new CountingLog.Consumer(log);
        Handle(new PartitionOpened(opening));
    }

    [Fact]
    public void The_shards_of_all_executors_share_one_fetch_and_each_executor_gets_a_run_once()
    {
        log.End = 100;
        for (var count = 0; count < 6; count++) Add(0);
        RunUntil(() => readers.All(reader => reader.Position == log.End));
        (log.Fetched, log.Held, deliveries).ShouldBe((100, 0, Executors * 100 / CountingLog.RunLength));
        hub.NextDueMs.ShouldBeNull();
    }

    [Fact]
    public void A_partition_is_paused_only_while_no_shard_is_ready()
    {
        var (one, other) = (Add(0), Add(0));
        one.Allowance = 0;
        other.Allowance = 2;
        RunUntil(() => nowMs > 5_000);
        log.Fetched.ShouldBe(3 * CountingLog.RunLength);
        other.Allowance = 2;
        RunUntil(() => nowMs > 10_000);
        log.Fetched.ShouldBe(5 * CountingLog.RunLength);
    }

    [Fact]
    public void A_slow_reader_is_left_behind_only_for_a_reader_that_cannot_wait()
    {
        var (slow, fast) = (Add(0), Add(0));
        slow.Allowance = 0;
        RunUntil(() => nowMs > 0);
        Report(fast, new ReadinessChanged(fast.Shard, opening.Partition, IsReady: true, CanWait: true));
        RunUntil(() => nowMs > 60_000);
        fast.Position.ShouldBeLessThan(End / 2);

        Report(fast, new ReadinessChanged(fast.Shard, opening.Partition, IsReady: true));
        RunUntil(() => fast.Position == End);
        slow.Position.ShouldBe(0);
    }

    [Fact]
    public void Runs_and_reports_of_an_earlier_opening_are_ignored()
    {
        var reader = Add(0);
        RunUntil(() => reader.Position > 0);
        var late = consumer.Poll().Single();
        Handle(new PartitionOpened(CountingLog.Open(0, incarnation: 1)));
        Handle(late);
        Add(0);
        RunUntil(() => nowMs > 100);
        (reader.Position, consumer.AssignedCount, log.Held).ShouldBe((CountingLog.RunLength, 0, 0));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(8)]
    public void Readers_at_different_positions_of_a_backlog_read_each_record_once(int runsInFlight)
    {
        foreach (var position in new[] { 3_000, 0, 1_500, 700, 2_200 }) Add(position);
        RunUntil(() => readers.All(reader => reader.Position == End), runsInFlight);
        log.Fetched.ShouldBeLessThanOrEqualTo((long)(End * 1.03));
    }

    [Fact]
    public void Readers_that_lag_a_live_reader_share_one_catch_up_fetch()
    {
        var live = Add(End);
        foreach (var position in new[] { 3_000, 0, 1_500, 700 }) Add(position);
        RunUntil(() => readers.All(reader => reader.Position == log.End), each: () =>
        {
            live.Position.ShouldBeGreaterThanOrEqualTo(log.End - 1, "the live reader does not wait");
            log.End++;
        });
        log.Fetched.ShouldBeLessThanOrEqualTo((long)(log.End * 1.15));
    }

    [Fact]
    public void A_reader_near_the_front_does_not_wait_for_one_that_is_far_behind()
    {
        Add(End);
        var far = Add(0);
        RunUntil(() => far.Position > 100);
        var near = Add(End - 90);
        RunUntil(() => near.Position == End);
        far.Position.ShouldBeLessThan(End / 4);
        RunUntil(() => far.Position == End);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void Readers_under_intermittent_backpressure_stay_on_one_fetch(int seed)
    {
        var random = new Random(seed);
        for (var count = 0; count < 4; count++) Add(0);
        RunUntil(() => readers.All(reader => reader.Position == End), runsInFlight: 8, each: () =>
        {
            foreach (var reader in readers) reader.Allowance = random.Next(4) == 0 ? 1 : 0;
        });
        log.Fetched.ShouldBe(End);
    }

    [Fact]
    public void A_stalled_reader_delays_the_others_once_and_catches_up_later()
    {
        var (healthy, stalled) = (Add(0), Add(0));
        stalled.Allowance = 0;
        RunUntil(() => healthy.Position == End);
        nowMs.ShouldBeLessThan((End / CountingLog.RunLength * StepMs) + CountingLog.Limits.WaitMs + 100);
        stalled.Allowance = int.MaxValue;
        RunUntil(() => stalled.Position == End);
        var caughtUpMs = nowMs;
        RunUntil(() => nowMs > caughtUpMs);
        consumer.AssignedCount.ShouldBe(1, "the catch-up fetch has stopped");
        log.Held.ShouldBe(0);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(End)]
    public void A_very_slow_reader_does_not_set_the_pace_of_a_fast_one(long leading)
    {
        Add(leading);
        var (fast, slow) = (Add(0), Add(0));
        RunUntil(() => fast.Position == End, each: () => slow.Allowance = nowMs % 1_500 == 0 ? 1 : 0);
        nowMs.ShouldBeLessThan(5 * End / CountingLog.RunLength * StepMs);
        slow.Position.ShouldBeInRange(1, End / 10);
    }

    [Fact]
    public void A_reader_that_takes_a_run_now_and_then_is_left_behind()
    {
        var (fast, slow) = (Add(0), Add(0));
        RunUntil(() => fast.Position == End, each: () => slow.Allowance = nowMs % 700 == 0 ? 1 : 0);
        fast.ProgressSignals.ShouldBePositive("the fast reader must not take the partition for stalled while the fetch serves the slow one");
        nowMs.ShouldBeLessThan(5 * End / CountingLog.RunLength * StepMs);
    }

    [Fact]
    public void A_reader_that_cannot_keep_up_with_the_input_does_not_make_the_others_lag_for_good()
    {
        log.End = 1_000;
        var (fast, slow) = (Add(0), Add(0));
        RunUntil(() => nowMs > 2_000 && log.End - fast.Position < CountingLog.Limits.BacklogOffsets, each: () =>
        {
            log.End += 2;
            slow.Allowance = nowMs % 100 == 0 ? 1 : 0;
        });
        nowMs.ShouldBeLessThan(60_000);
        (log.End - slow.Position).ShouldBeGreaterThan(1_000);
    }

    [Fact]
    public void A_run_that_never_arrives_is_fetched_again()
    {
        var reader = Add(End - 200);
        RunUntil(() => reader.Position >= End - 100);
        consumer.Poll().Single().Run.Release();
        RunUntil(() => reader.Position == End);
        log.Held.ShouldBe(0);
    }

    [Fact]
    public void Removing_the_last_reader_stops_both_fetches_and_releases_their_runs()
    {
        Add(End - 40).Allowance = 0;
        Add(End - 40);
        Add(0).Allowance = 0;
        var lagging = Add(0);
        RunUntil(() => lagging.Position >= 40);
        log.Held.ShouldBeGreaterThan(4);
        foreach (var reader in readers)
        {
            Report(reader, new ReaderStopped(reader.Shard, opening.Partition));
            while (reader.Runs.TryDequeue(out var run)) run.Release();
        }

        (consumer.AssignedCount, log.Held).ShouldBe((0, 0));
    }

    private Reader Add(long position)
    {
        var reader = new Reader(new ShardId(readers.Count)) { Position = position };
        readers.Add(reader);
        starts.Add(new ReaderStarted(reader.Shard, opening, position));
        return reader;
    }

    private void RunUntil(Func<bool> isDone, int runsInFlight = 0, Action? each = null)
    {
        foreach (var reports in starts.GroupBy(start => start.Shard.Value % Executors)) Handle(new ReadersReported(reports.Key, [.. reports]));
        starts.Clear();
        for (; !isDone(); nowMs += StepMs)
        {
            nowMs.ShouldBeLessThan(600_000, string.Join(' ', readers.Select(reader => reader.Position)));
            each?.Invoke();
            if (hub.NextDueMs <= nowMs) Handle(new HubTimePassed());
            var fetched = consumer.Poll();
            fetched.ForEach(inFlight.Enqueue);
            while (inFlight.Count > (fetched.Count == 0 ? 0 : runsInFlight)) Handle(inFlight.Dequeue());
            readers.ForEach(TakeRuns);
        }
    }

    private void TakeRuns(Reader reader)
    {
        for (; reader.Allowance > 0 && reader.Runs.TryDequeue(out var run); reader.Allowance--)
        {
            reader.Position.ShouldBeInRange(run.From, run.To - 1);
            reader.Position = run.To;
            reader.TakenBytes += run.Weight;
            run.Release();
            if (reader.TakenBytes < CountingLog.Limits.ProgressBytes) continue;
            reader.TakenBytes = 0;
            Report(reader, new ReaderProgressed(reader.Shard));
        }

        if (reader.IsReady == (reader.Runs.Count == 0)) return;
        reader.IsReady = !reader.IsReady;
        Report(reader, new ReadinessChanged(reader.Shard, opening.Partition, reader.IsReady));
    }

    private void Report(Reader reader, ReaderReport report) => Handle(new ReadersReported(reader.Shard.Value % Executors, [report]));

    private void Handle(HubMessage message)
    {
        List<HubEffect> effects = [];
        hub.Handle(message, nowMs, effects);
        foreach (var delivery in effects.Where(effect => !consumer.Execute(effect)).Cast<DeliverRun>())
        {
            deliveries++;
            foreach (var shard in delivery.Shards)
            {
                delivery.Executor.ShouldBe(shard.Value % Executors);
                if (readers[shard.Value] is var reader && delivery.Run.To <= reader.Position)
                {
                    // A run that the reader already has only shows progress, so it must be rare.
                    (++reader.ProgressSignals).ShouldBeLessThanOrEqualTo(2 * nowMs / 10_000);
                    continue;
                }

                delivery.Run.Retain();
                reader.Runs.Enqueue(delivery.Run);
            }

            delivery.Run.Release();
        }
    }

    /// <summary>Stands for a shard, and reports to the hub as <see cref="ShardReader"/> does.</summary>
    private sealed record Reader(ShardId Shard)
    {
        public Queue<RoutedRun> Runs { get; } = new();
        public long Position { get; set; }
        public long TakenBytes { get; set; }
        public long ProgressSignals { get; set; }
        public bool IsReady { get; set; } = true;

        /// <summary>How many more runs the reader takes.</summary>
        public int Allowance { get; set; } = int.MaxValue;
    }
}
