using System.Runtime.InteropServices;
using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Timestamps;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Core.Windows.Grids;
using Google.Protobuf;

namespace Analytics.Actors.Core.Windows.Samples;

/// <summary>
/// A grid that is computed from samples, for a topic whose series have a <c>kind</c>. The station's watermark is the time of its newest
/// sample, and advances with processing time while the station is idle. A period closes when the watermark has passed its end, and no
/// key is awaited (<see cref="PeriodWait"/>).
/// </summary>
/// <remarks>Invariants: Within the allowed lateness, the grid does not depend on the order or on repeats of samples. The increases of a
/// counter add up to its growth. The input holds closed periods only. A sample is journaled, so that a checkpoint does not rewrite the
/// window.</remarks>
internal sealed class SampleWindow : TopicWindow
{
    /// <summary>A window that keeps this many samples rejects further records.</summary>
    public const int SamplesMax = 2_000_000;

    private const long Never = long.MinValue;

    // How long the clock closes the periods of a silent station if the topic has no ttl.
    private const long SilenceMaxMs = 30 * Milliseconds.DayMs;

    private static readonly WindowTimer CloseTimer = new("period", WaitsForSources: true);

    private static readonly Rejection TooManySamples = new("too-many-samples", FormattableString.Invariant(
        $"The station has reached the limit of {SamplesMax:N0} samples within \"lateness\". Reduce \"lateness\", or send fewer samples."));

    private readonly SampleJournal journal = new();
    private SampleSet samples;
    private IncrementalGrid grid;
    private Periods periods;
    private long newestMs = Never, oldestMs = long.MaxValue, arrivedMs, closedUntilMs = Never;
    private long[] reported = [];

    // The watermark until which the next period waits for a key. The key is not stored, and only saves repeated searches.
    private long awaitedUntilMs = Never;
    private string? awaitedKey;

    // A late sample has changed a closed period since the last period closed.
    private bool isCorrected;

    // The newest sample is from a warm record, and no live sample has arrived since. The timer then calls no module.
    private bool isWarm;

    // For a grid with a counter, the time between the newest sample and the previous sample of its key. It is at most one period.
    private int intervalSeconds;

    public SampleWindow(WindowContext context) : base(context)
    {
        samples = new SampleSet(context.Samples.Buffers);
        periods = new Periods(context.Axis);
    }

    /// <summary>
    /// The number of rows that the window stores in addition to its first row: the older journal levels and the snapshot.
    /// </summary>
    public static int ExtraRowCount => SampleJournal.LevelCount;

    public override bool IsEmpty => newestMs == Never;
    public override long? NewestTimeMs => IsEmpty ? null : newestMs;
    public override long SizeBytes => samples.SizeBytes + journal.SizeBytes;

    /// <summary>True if the input has a period that a sample belongs to.</summary>
    public override bool HasInput => !IsEmpty && (Topic.IncludesOpenPeriod || oldestMs < closedUntilMs);

    public override long? ClosedPeriodEndMs => closedUntilMs;

    public override WindowTimer TimerKind => CloseTimer;

    public override long DueMs =>
        IsEmpty || closedUntilMs >= ClosableUntilMs ? DueTimes.Never : IdleSinceMs + WindowTimer.IdleDelayMs + Math.Max(IdleWaitMs, AwaitedMs);

    private SampleLayout Layout => Context.Samples.Buffers.Layout;

    // A key takes far more memory than its cells, and inserting it takes linear time, so a short window must not allow millions of keys.
    private int KeysMax => Math.Min(Plan.KeysMax, 10_000);

    // An idle station closes only the periods that its samples describe, and one more to deliver a correction. A state holds without limit,
    // but fills the window only once.
    private long DescribedUntilMs => Math.Max(
        periods.StartOf(periods.IndexOf(newestMs + Layout.HoldMs - 1) + (Layout.HasState ? Topic.Window : 1)),
        isCorrected ? NextEndMs : Never);

    private long ClosableUntilMs => IsOnClock ? Math.Max(DescribedUntilMs, periods.Floor(SilentUntilMs)) : DescribedUntilMs;

    private long SilentUntilMs => newestMs + (Topic.TtlMs ?? SilenceMaxMs);

    // Samples that are already too old on arrival come from a replay, whose next samples the clock must not overtake.
    private bool IsOnClock => Topic.ClosesByClock && arrivedMs <= SilentUntilMs;

    // The processing time at which the watermark was at the newest sample.
    private long IdleSinceMs => IsOnClock ? newestMs : arrivedMs;

    // The end of the periods that are final for labels and scores. It is unlimited for a grid without sessions.
    private long FinalUntilMs => Layout.SessionColumns.Length == 0 ? long.MaxValue
        : closedUntilMs == Never ? Never : periods.StartOf(Shown.First + Topic.Window - SessionSeries.ProvisionalPeriodsOf(Topic));

    private long AwaitedMs => awaitedUntilMs == Never ? Never : awaitedUntilMs - newestMs;

    private Horizon Horizon => new(newestMs, periods.StartOf(Shown.First), Topic.LatenessMs);

    // The periods of the input.
    private Periods Shown => periods with
    {
        First = (Topic.IncludesOpenPeriod
            ? Math.Max(periods.IndexOf(newestMs), periods.IndexOf(closedUntilMs) - 1) + 1 : periods.IndexOf(closedUntilMs))
            - Topic.Window,
    };

    public override WindowChange Apply(ReadOnlySpan<ReadOnlyMemory<byte>> items, long recordTimeMs, long nowMs) =>
        Apply(new WindowEvent(items, recordTimeMs), nowMs);

    private WindowChange Apply(in WindowEvent input, long nowMs)
    {
        var recordTimeMs = input.TimestampMs;
        UseAxis();
        Context.Times.Begin(recordTimeMs, nowMs);
        List<RejectedItem>? rejected = null;
        // All items of a record are judged by the watermark before it, so that a record can hold a long history in any order.
        Horizon? horizon = IsEmpty ? null : Horizon;
        // A full window keeps nothing for the keys that have fallen behind.
        if (samples.Count >= SamplesMax) Settle(FinalUntilMs, Horizon with { WindowStartMs = newestMs });
        var isFull = samples.Count >= SamplesMax;
        var isChanged = false;
        var keepsInput = HasCachedShape && !isFull;
        var reader = Context.Samples;
        reader.Horizons.Clear();
        for (var index = 0; index < input.Count; index++)
        {
            var reason = input.Samples.IsEmpty
                ? reader.Read(input.Items[index].Span, recordTimeMs, isFirst: index == 0) : reader.Read(input.Samples[index], recordTimeMs);
            reason ??= Check(reader, horizon);
            if (reason is null && isFull && !reader.IsHandover)
            {
                isChanged |= AdvanceWatermark(reader, nowMs);
                if (reader.Keys.Count > 0) reason = TooManySamples;
            }
            else if (reason is null)
            {
                for (var sample = 0; sample < reader.Keys.Count; sample++)
                {
                    keepsInput = keepsInput && !reader.IsHandover && IsAfterInput(reader.Keys[sample], reader.Samples[sample]);
                    isChanged |= Add(reader, sample, nowMs);
                }
            }

            if (reason is { } why) (rejected ??= []).Add(new RejectedItem(index, why, input.JsonOf(index)));
        }

        if (isChanged)
        {
            if (!keepsInput) MarkChanged();
            var isAwaited = awaitedKey is not null && newestMs < awaitedUntilMs;
            if (newestMs >= NextEndMs && !isAwaited) CloseComplete(IsComplete(newestMs) ? newestMs : newestMs - 1, limitMs: long.MaxValue);
            // An outdated grid would occupy memory for the rest of the period.
            else if (!keepsInput && Topic.TriggersOnPeriod) grid.Clear();
        }

        return new WindowChange(isChanged, rejected ?? (IReadOnlyList<RejectedItem>)[]);
    }

    public override WindowChange Fire(long clockMs)
    {
        // The last period can be due after the ttl. A call for it would have no input.
        if (Expire(clockMs)) return new WindowChange(true, []);
        var idleMs = clockMs - IdleSinceMs - WindowTimer.IdleDelayMs;
        var closedBeforeMs = closedUntilMs;
        CloseComplete(newestMs + idleMs, ClosableUntilMs);
        return new WindowChange(true, []) { Triggers = closedUntilMs != closedBeforeMs && HasInput && (!isWarm || IsOnClock) };
    }

    public override bool MayBeOutdated(long nowMs) => !IsEmpty && nowMs - newestMs > Topic.TtlMs;

    public override bool Expire(long nowMs)
    {
        if (!MayBeOutdated(nowMs)) return false;
        Clear();
        return true;
    }

    // A settled sample stays in its period.
    internal override bool TryRetract(ReadOnlyMemory<byte> item, long recordMs, long nowMs)
    {
        if (IsEmpty) return true;
        UseAxis();
        Context.Times.Begin(recordMs, nowMs);
        var reader = Context.Samples;
        reader.ReadIdentities(item.Span, recordMs);
        Context.Times.TakeWarnings();
        var (isRemoved, isSettled) = (false, false);
        for (var index = 0; index < reader.Keys.Count; index++)
        {
            var (key, sample) = (reader.Keys[index], reader.Samples[index]);
            var reachMs = reader.Buffers.ReachOf(sample, reader.Samples.ValuesOf(index));
            if (samples.Remove(key, sample)) isRemoved = true;
            else isSettled |= reachMs <= samples.Find(key)?.SettledMs && reachMs >= periods.StartOf(Shown.First);
        }

        if (isRemoved) FollowRemoval(nowMs);
        return !isSettled;
    }

    // The watermark stays, because periods do not reopen.
    private void FollowRemoval(long nowMs)
    {
        if (samples.Tracks.Count == 0)
        {
            Clear();
            return;
        }

        if (samples.Tracks.Values.All(track => track.SettledMs == long.MinValue)) oldestMs = samples.Tracks.Values.Min(track => track.Recent.OldestMs);
        grid.Clear();
        journal.RequireSnapshot();
        MarkCorrected(nowMs);
        MarkChanged();
    }

    private void Clear()
    {
        samples = new SampleSet(Context.Samples.Buffers);
        newestMs = Never;
        oldestMs = long.MaxValue;
        closedUntilMs = Never;
        StopWaiting();
        reported = [];
        grid.Clear();
        journal.RequireSnapshot();
        MarkChanged();
    }

    public override SmallList<(int Number, byte[]? State)> TakeChangedRows()
    {
        SmallList<(int, byte[]?)> rows = default;
        if (IsEmpty)
        {
            for (var number = 0; number <= ExtraRowCount; number++) rows.Add((number, null));
            return rows;
        }

        if (journal.NeedsSnapshot)
        {
            journal.Restart(periods.Floor(newestMs));
            var snapshot = samples.Save(journal.EpochMs, periods, Context.PrecedesUpgrade).ToByteArray();
            journal.ScaleTo(snapshot.Length);
            rows.Add((ExtraRowCount, snapshot));
        }

        for (var level = journal.TakeChangedLevels() - 1; level > 0; level--)
            rows.Add((level, journal[level].Length == 0 ? null : journal[level]));
        rows.Add((0, FirstRow(journal.First, null)));
        return rows;
    }

    /// <summary>Restores the window. Without its extra rows, it knows only its times.</summary>
    /// <param name="extraRow">Returns the extra row with a number, or null.</param>
    internal void Restore(SampledState state, Func<int, byte[]?>? extraRow)
    {
        newestMs = state.NewestMs;
        arrivedMs = state.ArrivedMs;
        oldestMs = state.NewestMs + state.OldestMs;
        closedUntilMs = periods.Floor(state.NewestMs + state.ClosedUntilMs);
        reported = [.. state.Reported];
        awaitedUntilMs = state.HasAwaitedUntilMs ? state.NewestMs + state.AwaitedUntilMs : Never;
        isCorrected = state.Corrected;
        intervalSeconds = state.IntervalSeconds;
        isWarm = state.Warm;
        if ((state.Snapshot
            ?? (extraRow?.Invoke(ExtraRowCount) is { } row ? SampleSnapshot.Parser.ParseFrom(row) : null)) is not { } snapshot) return;
        var levels = Enumerable.Range(0, SampleJournal.LevelCount)
            .Select(level => level == 0 ? state.Journal.ToByteArray() : extraRow?.Invoke(level) ?? []);
        samples.Restore(snapshot, levels, journal, periods);
        journal.ScaleTo(snapshot.CalculateSize());
        Settle(FinalUntilMs, Horizon);
        MarkChanged();
    }

    internal override void LimitTimers(long nowMs) => arrivedMs = Math.Min(arrivedMs, nowMs);

    internal override void Skip(BacklogGap gap) => arrivedMs = gap.Skip(arrivedMs);

    internal override MeasuredSeries? FindMeasured(string name)
    {
        var shown = base.FindMeasured(name);
        return Layout.SessionColumns.Length == 0 || !SessionSeries.Is(Topic, name) ? shown
            : shown?.WithHistory(SessionSeries.ProvisionalPeriodsOf(Topic), (fromMs, count) =>
            {
                var first = fromMs / periods.Axis.PeriodMs;
                var range = new Periods(periods.Axis, first, first + count - 1);
                return FragmentOf(SampledGrid.Compute(Aggregate(range), range, count, IsEmpty ? range.StartOf(range.Last + 1) : oldestMs))
                    .FindMeasured(name)!;
            });
    }

    protected override WindowChange ReceiveCore(in WindowEvent input, long nowMs)
    {
        var closedBeforeMs = closedUntilMs;
        var newestBeforeMs = newestMs;
        var change = Apply(input, nowMs);
        if (!change.Changed) return change;
        isWarm = input.IsWarm && (isWarm || newestMs != newestBeforeMs);
        var isDue = !Topic.TriggersOnPeriod || closedUntilMs != closedBeforeMs;
        return change with { Triggers = isDue && HasInput && !input.IsWarm };
    }

    protected override InputFragment? ShapeCore() => HasInput ? InputOf(Aggregate(Shown)) : null;

    private protected override void Save(StateWriter state) => state.Raw(FirstRow(default, samples.Save(0, periods, Context.PrecedesUpgrade)));

    private long NextEndMs => closedUntilMs == Never ? Never : periods.StartOf(periods.IndexOf(closedUntilMs) + 1);

    // Only the first reading after the end of a period completes a counter's growth, so the timer waits until that reading is overdue.
    private long IdleWaitMs => NextEndMs > newestMs ? Math.Max(NextEndMs - newestMs, intervalSeconds * 1_100L) : NextEndMs - newestMs;

    // Most samples only extend the open period. The cached input then stays valid, and checkpoints need not store it for pending calls.
    private bool IsAfterInput(string key, in Sample sample) =>
        HasInput && !Topic.IncludesOpenPeriod && Layout.SessionColumns.Length == 0 && sample.Id == 0
        && samples.Find(key) is { } track && sample.TimeMs > Math.Max(closedUntilMs, track.NewestMs)
        && track.OpenFromMs > closedUntilMs;

    // A refused sample still advances the watermark. Otherwise no sample would ever leave a full window.
    private bool AdvanceWatermark(SampleReader reader, long nowMs)
    {
        var beforeMs = newestMs;
        for (var index = 0; index < reader.Keys.Count; index++)
            AdvanceWatermark(reader.Buffers.ReachOf(reader.Samples[index], reader.Samples.ValuesOf(index)), nowMs);
        return newestMs != beforeMs;
    }

    private void AdvanceWatermark(long timeMs, long nowMs)
    {
        if (timeMs <= newestMs) return;
        newestMs = timeMs;
        arrivedMs = nowMs;
    }

    // Adds one sample of the item that the reader holds. Returns true if the window has changed.
    private bool Add(SampleReader reader, int index, long nowMs)
    {
        var key = reader.Keys[index];
        var values = reader.Samples.ValuesOf(index);
        var sample = samples.Inherit(reader.Samples[index], values);
        if (reader.IsHandover) sample = AfterSettled(key, sample);

        var reachMs = reader.Buffers.ReachOf(sample, values);
        if (sample.Phase == SamplePhase.Suspend)
        {
            // The end of an entry can be far ahead of the samples, and must not make them late.
            if (IsEmpty) return false;
            reachMs = Math.Min(reachMs, newestMs);
        }

        if (!reader.IsHandover && Context.Times.IsTooOld(reachMs)) return false;
        if (key == awaitedKey) awaitedKey = null;
        var isNewest = reachMs > newestMs;
        if (isNewest && Layout.HasCounter) intervalSeconds = SecondsSincePrevious(key, reachMs);

        grid.NoteSample(samples.Find(key), sample);
        var isStored = samples.Add(key, sample, values);
        if (isStored) journal.Add(key, sample, values, reader.Buffers);

        // An outdated version moves the watermark and the oldest time as it would have done if it had arrived first.
        if (!isStored && !isNewest && sample.TimeMs >= oldestMs) return false;
        oldestMs = Math.Min(oldestMs, sample.TimeMs);
        AdvanceWatermark(reachMs, nowMs);
        if (sample.TimeMs > closedUntilMs) return true;
        MarkCorrected(nowMs);
        if (isStored && ChangesFinalLabels(sample, values)) Context.Times.Warn().LateSessions++;
        return true;
    }

    private bool ChangesFinalLabels(in Sample sample, ReadOnlySpan<double> values)
    {
        foreach (var column in Layout.SessionColumns)
            if (values[column] is not (0 or double.NaN)) return sample.TimeMs < FinalUntilMs;
        return false;
    }

    // A handover may repeat an old sample. It must not be lost, and it cannot precede settled samples. An end follows the
    // readings of its own time anyway, so its result does not depend on whether they are settled.
    private Sample AfterSettled(string key, Sample sample)
    {
        var earliestMs = samples.Find(key)?.SettledMs + (sample.Phase == SamplePhase.End ? 0 : 1) ?? Never;
        return sample with { TimeMs = Math.Max(sample.TimeMs, earliestMs) };
    }

    private void MarkCorrected(long nowMs)
    {
        if (isCorrected) return;
        // The watermark had stopped at the last closed period, and resumes from there.
        if (closedUntilMs >= ClosableUntilMs) arrivedMs = Math.Max(arrivedMs, nowMs - Math.Max(0, closedUntilMs - newestMs));
        isCorrected = true;
    }

    private int SecondsSincePrevious(string key, long timeMs) =>
        (int)((timeMs - Math.Max(samples.Find(key)?.NewestMs ?? Never, timeMs - periods.Axis.PeriodMs)) / 1_000);

    private Rejection? Check(SampleReader read, Horizon? horizon)
    {
        var keyCount = samples.Tracks.Count;
        for (var index = 0; index < read.Keys.Count; index++)
        {
            if (keyCount + read.Keys.Count > KeysMax && !samples.Tracks.ContainsKey(read.Keys[index]) && ++keyCount > KeysMax)
                return new Rejection("too-many-keys", $"The grid would have more than {KeysMax} keys.");
            if (read.IsHandover) continue;
            var values = read.Samples.ValuesOf(index);
            // Only amounts can be added to periods whose other samples are settled.
            var reachMs = read.Buffers.ReachOf(
                Layout.HasOnlyAmounts(values) ? samples.Inherit(read.Samples[index], values) : read.Samples[index], values);
            var track = samples.Find(read.Keys[index]);
            ref var horizonMs = ref CollectionsMarshal.GetValueRefOrAddDefault(read.Horizons, read.Keys[index], out var isKnown);
            if (!isKnown) horizonMs = horizon?.Of(track) ?? Never;
            if (reachMs < horizonMs)
            {
                var excess = Topic.LatenessMs > 0 ? $"more than {DurationText.Of(Topic.LatenessMs)} " : "";
                var reference = RecordTimestamp.Format(horizonMs + Topic.LatenessMs);
                return Late(reachMs, $"is {excess}older than the newest sample of its key, or than the window ({reference}). "
                    + "Increase \"lateness\" to accept such samples.");
            }

            if (reachMs <= track?.SettledMs)
                return Late(reachMs, "belongs to a period that was finalized before \"lateness\" was increased.");
        }

        return null;

        static Rejection Late(long timeMs, string why) => new("late-sample", $"The sample of {RecordTimestamp.Format(timeMs)} {why}");
    }

    // Keys that report on the boundary do so one after another. The period stays open until the last one has reported, or until the timer
    // fires.
    private bool IsComplete(long timeMs) => periods.Floor(timeMs) != timeMs || samples.Tracks.Values.All(track => track.NewestMs >= timeMs);

    private void CloseComplete(long watermarkMs, long limitMs)
    {
        // The window is empty before its first record, so that record closes at least the periods before its oldest sample.
        var closedMs = closedUntilMs == Never ? periods.Floor(Math.Min(oldestMs, watermarkMs)) : closedUntilMs;
        var kept = periods with { First = periods.IndexOf(closedMs) - Topic.Window };
        var wait = Topic.ClosesByClock ? new PeriodWait(watermarkMs) : PeriodWait.Of(samples, kept, closedMs, newestMs, watermarkMs);
        // A period that has waited gets its own call, because a module may look only at the newest period.
        if (awaitedUntilMs != Never) limitMs = Math.Min(limitMs, NextEndMs);
        CloseUntil(Math.Min(wait.CompleteUntilMs, limitMs));
        var waitedUntilMs = Math.Min(awaitedUntilMs, watermarkMs);
        StopWaiting();
        if (wait.CompleteUntilMs <= closedUntilMs) (awaitedUntilMs, awaitedKey) = (wait.OverdueMs, wait.Key);
        else if (NextEndMs <= waitedUntilMs) awaitedUntilMs = waitedUntilMs;
    }

    private void StopWaiting()
    {
        awaitedUntilMs = Never;
        awaitedKey = null;
    }

    private void CloseUntil(long watermarkMs)
    {
        var untilMs = periods.Floor(watermarkMs);
        if (untilMs <= closedUntilMs) return;
        // The periods that become final now are read after this step, and may have left the window. Their sessions must stay until the next
        // step.
        var finalUntilMs = FinalUntilMs;
        closedUntilMs = untilMs;
        isCorrected = false;
        Settle(finalUntilMs, Horizon);
        MarkChanged();
        if (Layout.HasCounter && HasInput) ReportAnomalies();
    }

    private void Settle(long finalUntilMs, Horizon horizon)
    {
        if (samples.Settle(horizon, finalUntilMs, Shown)) journal.RequireSnapshot();
        // Earlier periods are no longer stored. If the window is enlarged, they must be missing values and not idle periods.
        if (Array.Exists(Layout.Series, series => series.IsZeroWhenIdle) && finalUntilMs != Never)
            oldestMs = Math.Max(oldestMs, Math.Min(finalUntilMs, periods.StartOf(Shown.First)));
    }

    private void ReportAnomalies()
    {
        var tracks = Aggregate(Shown);
        CacheShape(InputOf(tracks));
        Span<long> totals = stackalloc long[Aggregator.AnomalyKinds];
        Span<int> added = stackalloc int[Aggregator.AnomalyKinds];
        totals.Clear();
        tracks.CountAnomalies(totals);
        for (var kind = 0; kind < added.Length; kind++) added[kind] = (int)Math.Max(0, totals[kind] - (kind < reported.Length ? reported[kind] : 0));
        // A row without stale steps keeps the three counts of the released format.
        reported = totals[^1] > 0 ? [.. totals] : totals.ContainsAnyExcept(0) ? [.. totals[..^1]] : [];
        if (!added.ContainsAnyExcept(0)) return;
        ref var warnings = ref Context.Times.Warn();
        warnings.CounterGlitches += added[(int)CounterAnomaly.Glitch];
        warnings.CounterResets += added[(int)CounterAnomaly.Reset];
        warnings.CounterJumps += added[(int)CounterAnomaly.Jump];
        warnings.StaleCounter += added[(int)CounterAnomaly.Stale];
    }

    private AggregatedTracks Aggregate(in Periods range) => new(Layout, samples, range, Math.Max(closedUntilMs, newestMs));

    private InputFragment InputOf(in AggregatedTracks tracks) => FragmentOf(grid.Compute(Topic, tracks, Shown, oldestMs, closedUntilMs));

    private InputFragment FragmentOf(GridColumns columns) =>
        new GridFragment(Topic, columns, GridFragment.NamesOf(Plan, columns)).NestUnder(Topic.ShapeField);

    // The station may have reported its own time zone since the last sample.
    private void UseAxis()
    {
        if (Context.Axis.Clock == periods.Axis.Clock) return;
        var other = new Periods(Context.Axis);
        foreach (var track in samples.Tracks.Values) track.Rebase(periods, other);
        periods = other;
        grid.Clear();
        closedUntilMs = IsEmpty ? Never : other.Floor(closedUntilMs);
        MarkChanged();
    }

    private byte[] FirstRow(ReadOnlyMemory<byte> entries, SampleSnapshot? snapshot)
    {
        var state = new SampledState
        {
            NewestMs = newestMs, ArrivedMs = arrivedMs, ClosedUntilMs = closedUntilMs - newestMs, OldestMs = oldestMs - newestMs,
            Reported = { reported },
            Journal = UnsafeByteOperations.UnsafeWrap(entries), Snapshot = snapshot, Corrected = isCorrected,
            IntervalSeconds = intervalSeconds,
            Warm = isWarm,
        };
        if (awaitedUntilMs != Never) state.AwaitedUntilMs = AwaitedMs;
        return new WindowState { Sampled = state }.ToByteArray();
    }
}
