using Analytics.Actors.Core.Nodes;
using Analytics.Actors.Core.Shards;
using Analytics.Actors.Core.Sources;

namespace Analytics.Actors.Tests.Fetching;

/// <summary>Counts what a shared fetch reads, and how long its readers wait. One step is 10 ms and fetches one run per stream.</summary>
public sealed class SharedFetchTests
{
    private const long StepMs = 10, End = 10_000;

    private readonly CountingLog log = new() { End = End };
    private readonly CountingLog.Consumer consumer;
    private readonly SharedFetch fetch = new(CountingLog.Open(0), CountingLog.Limits);
    private readonly List<Reader> readers = [];
    private readonly Queue<RunArrived> inFlight = new();
    private long nowMs;

    public SharedFetchTests() => consumer = new CountingLog.Consumer(log);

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
        List<NodeEffect> effects = [];
        foreach (var reader in readers) fetch.Remove(reader, effects);
        effects.ForEach(effect => consumer.Execute(effect));
        (consumer.AssignedCount, log.Held).ShouldBe((0, 0));
    }

    private Reader Add(long position)
    {
        readers.Add(new Reader { Position = position });
        fetch.Add(readers[^1], nowMs);
        return readers[^1];
    }

    private void RunUntil(Func<bool> isDone, int runsInFlight = 0, Action? each = null)
    {
        for (; !isDone(); nowMs += StepMs)
        {
            nowMs.ShouldBeLessThan(600_000, string.Join(' ', readers.Select(reader => reader.Position)));
            each?.Invoke();
            List<NodeEffect> effects = [];
            fetch.Settle(nowMs, effects);
            effects.ForEach(effect => consumer.Execute(effect));
            var fetched = consumer.Poll();
            fetched.ForEach(inFlight.Enqueue);
            while (inFlight.Count > (fetched.Count == 0 ? 0 : runsInFlight) && inFlight.Dequeue() is var arrived) fetch.Read(arrived.Run, arrived.Stream, nowMs, []);
        }
    }

    private sealed class Reader() : RunReader(new ReaderPace(CountingLog.Limits))
    {
        public long Position { get; set; }

        /// <summary>How many more runs the reader takes.</summary>
        public int Allowance { get; set; } = int.MaxValue;

        public override long? PositionIn(SourceOpening opening) => Position;

        public override bool IsReady(SourceOpening opening) => Allowance > 0;

        public override bool Receive(RoutedRun run, long nowMs, List<NodeEffect> effects)
        {
            Position = run.To;
            Allowance--;
            return true;
        }
    }
}
