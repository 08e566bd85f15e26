using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Timestamps;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Core.Windows.Grids;
using Analytics.Actors.Core.Windows.Items;
using Analytics.Actors.Core.Windows.Shaping;
using Google.Protobuf;

namespace Analytics.Actors.Core.Windows.Samples;

/// <summary>
/// A grid that is computed from samples, for a topic whose series have a <c>kind</c>. The station's watermark is the time of its newest sample, and
/// advances with processing time while the station is idle. A period closes when the watermark passes its end.
/// </summary>
/// <remarks>Invariants: Within the allowed lateness, the grid does not depend on the order or on repeats of samples. The increases of a counter add up
/// to its growth. The input holds closed periods only. A sample is journaled, so that a checkpoint does not rewrite the window.</remarks>
internal sealed class SampleWindow : TopicWindow
{
    /// <summary>A window that keeps this many samples rejects further records.</summary>
    public const int SamplesMax = 2_000_000;

    private const long Never = long.MinValue;

    private readonly SampleJournal journal = new();
    private SampleSet samples;
    private Periods periods;
    private long newestMs = Never, oldestMs = long.MaxValue, arrivedMs, closedUntilMs = Never;
    private long[] reported = [];

    // A late sample has changed a closed period since the last period closed.
    private bool isCorrected;

    // For a grid with a counter, the time between the newest sample and the previous sample of its key. It is at most one period.
    private int intervalSeconds;

    public SampleWindow(WindowContext context) : base(context) => (samples, periods) = (new SampleSet(context.Samples.Buffers), new Periods(context.Axis));

    /// <summary>The number of rows that the window stores in addition to its first row: the older journal levels and the snapshot.</summary>
    public static int ExtraRowCount => SampleJournal.LevelCount;

    public override bool IsEmpty => newestMs == Never;
    public override long? NewestTimeMs => IsEmpty ? null : newestMs;
    public override long SizeBytes => samples.SizeBytes + journal.SizeBytes;

    /// <summary>True if the input has a period that a sample belongs to.</summary>
    public override bool HasInput => !IsEmpty && (Topic.IncludesOpenPeriod || oldestMs < closedUntilMs);

    /// <summary>The end of the newest closed period.</summary>
    public long ClosedUntilMs => closedUntilMs;

    /// <summary>True if the newest sample is from a warm record and no live sample has arrived since. The idle timer then calls no module.</summary>
    public bool IsWarm { get; set; }

    private SampleLayout Layout => Context.Samples.Buffers.Layout;

    // A key takes far more memory than its cells, and inserting it takes linear time, so a short window must not allow millions of keys.
    private int KeysMax => Math.Min(Plan.KeysMax, 10_000);

    // An idle station closes only the periods that its samples describe, and one more to deliver a correction. A state holds without limit, but
    // fills the window only once.
    private long ClosableUntilMs => Math.Max(
        periods.StartOf(periods.IndexOf(newestMs + Layout.HoldMs - 1) + (Layout.HasState ? Topic.Window : 1)), isCorrected ? NextEndMs : Never);

    // The periods of the input.
    private Periods Shown => periods with
    {
        First = (Topic.IncludesOpenPeriod ? Math.Max(periods.IndexOf(newestMs), periods.IndexOf(closedUntilMs) - 1) + 1 : periods.IndexOf(closedUntilMs))
            - Topic.Window,
    };

    public override WindowChange Apply(ReadOnlySpan<ReadOnlyMemory<byte>> items, long recordTimeMs, long nowMs)
    {
        UseAxis();
        Context.Times.Begin(recordTimeMs, nowMs);
        List<RejectedItem>? rejected = null;
        // All items of a record are judged by the watermark before it, so that a record can hold a long history in any order.
        var (horizonMs, isChanged) = (IsEmpty ? Never : newestMs - Topic.LatenessMs, false);
        if (samples.Count >= SamplesMax) Settle();
        var isFull = samples.Count >= SamplesMax;
        for (var index = 0; index < items.Length; index++)
        {
            var reason = Context.Samples.Read(items[index].Span, recordTimeMs, isFirst: index == 0) ?? Check(Context.Samples, horizonMs)
                ?? (isFull && !Context.Samples.IsHandover ? Refuse(Context.Samples, nowMs, ref isChanged) : Add(Context.Samples, nowMs, ref isChanged));
            if (reason is { } why) (rejected ??= []).Add(new RejectedItem(index, why, items[index]));
        }

        if (isChanged)
        {
            MarkChanged();
            if (newestMs >= NextEndMs) CloseUntil(IsComplete(newestMs) ? newestMs : newestMs - 1);
        }

        return new WindowChange(isChanged, rejected ?? (IReadOnlyList<RejectedItem>)[]);
    }

    /// <summary>When the next period closes if no sample arrives, or <see cref="DueTimes.Never"/>.</summary>
    public long CloseDueMs => IsEmpty || closedUntilMs >= ClosableUntilMs ? DueTimes.Never : arrivedMs + SpanWindow.IdleMs + IdleWaitMs;

    /// <summary>Closes the periods that are due because the station has been idle until this time.</summary>
    public void CloseIdle(long idleUntilMs) => CloseUntil(Math.Min(ClosableUntilMs, newestMs + idleUntilMs - arrivedMs - SpanWindow.IdleMs));

    public override bool Expire(long nowMs)
    {
        if (IsEmpty || !(nowMs - newestMs > Topic.TtlMs)) return false;
        (samples, newestMs, oldestMs, closedUntilMs, reported) = (new SampleSet(Context.Samples.Buffers), Never, long.MaxValue, Never, []);
        journal.RequireSnapshot();
        MarkChanged();
        return true;
    }

    /// <summary>Returns the rows that have changed, by their number. Row 0 is the first row, and a null state deletes a row.</summary>
    public IEnumerable<(int Number, byte[]? State)> TakeChangedRows()
    {
        if (IsEmpty) return Enumerable.Range(0, 1 + ExtraRowCount).Select(number => (number, (byte[]?)null));
        List<(int, byte[]?)> rows = [];
        if (journal.NeedsSnapshot)
        {
            journal.Restart(periods.Floor(newestMs));
            var snapshot = samples.Save(journal.EpochMs, periods).ToByteArray();
            journal.ScaleTo(snapshot.Length);
            rows.Add((ExtraRowCount, snapshot));
        }

        for (var level = journal.TakeChangedLevels() - 1; level > 0; level--) rows.Add((level, journal[level].Length == 0 ? null : journal[level]));
        rows.Add((0, FirstRow(journal[0], null)));
        return rows;
    }

    /// <summary>Restores the window. Without its extra rows, it knows only its times.</summary>
    /// <param name="extraRow">Returns the extra row with a number, or null.</param>
    internal void Restore(SampledState state, Func<int, byte[]?>? extraRow)
    {
        (newestMs, arrivedMs, oldestMs, reported) = (state.NewestMs, state.ArrivedMs, state.NewestMs + state.OldestMs, [.. state.Reported]);
        (closedUntilMs, isCorrected, intervalSeconds) = (periods.Floor(state.NewestMs + state.ClosedUntilMs), state.Corrected, state.IntervalSeconds);
        IsWarm = state.Warm;
        if ((state.Snapshot ?? (extraRow?.Invoke(ExtraRowCount) is { } row ? SampleSnapshot.Parser.ParseFrom(row) : null)) is not { } snapshot) return;
        var levels = Enumerable.Range(0, SampleJournal.LevelCount).Select(level => level == 0 ? state.Journal.ToByteArray() : extraRow?.Invoke(level) ?? []);
        samples.Restore(snapshot, levels, journal, periods);
        journal.ScaleTo(snapshot.CalculateSize());
        Settle();
        MarkChanged();
    }

    internal override void LimitTimers(long nowMs) => arrivedMs = Math.Min(arrivedMs, nowMs);

    protected override InputFragment? ShapeCore() => HasInput ? FragmentOf(Compute(new long[Aggregator.AnomalyKinds])) : null;

    private protected override void Save(StateWriter state) => state.Raw(FirstRow([], samples.Save(0, periods)));

    private long NextEndMs => closedUntilMs == Never ? Never : periods.StartOf(periods.IndexOf(closedUntilMs) + 1);

    // Only the first reading after the end of a period completes a counter's growth, so the timer waits until that reading is overdue.
    private long IdleWaitMs => NextEndMs > newestMs ? Math.Max(NextEndMs - newestMs, intervalSeconds * 1_100L) : NextEndMs - newestMs;

    // A refused sample still advances the watermark. Otherwise no sample would ever leave a full window.
    private Rejection? Refuse(SampleReader read, long nowMs, ref bool isChanged)
    {
        for (var index = 0; index < read.Keys.Count; index++)
        {
            var reachMs = read.Buffers.ReachOf(read.Samples[index], read.Samples.ValuesOf(index));
            if (reachMs > newestMs) (newestMs, arrivedMs, isChanged) = (reachMs, nowMs, true);
        }

        return read.Keys.Count == 0 ? null : new Rejection("too-many-samples", FormattableString.Invariant(
            $"The station has reached the limit of {SamplesMax:N0} samples within \"lateness\". Reduce \"lateness\", or send fewer samples."));
    }

    private Rejection? Add(SampleReader read, long nowMs, ref bool isChanged)
    {
        for (var index = 0; index < read.Keys.Count; index++)
        {
            var (key, sample) = (read.Keys[index], read.Samples[index]);
            var values = read.Samples.ValuesOf(index);
            sample = samples.Inherit(sample, values);
            // A handover may repeat an old sample. It must not be lost, and it cannot precede settled samples.
            if (read.IsHandover) sample = sample with { TimeMs = Math.Max(sample.TimeMs, samples.Tracks.GetValueOrDefault(key)?.SettledMs + 1 ?? Never) };
            var reachMs = read.Buffers.ReachOf(sample, values);
            // The end of an entry can be far ahead of the samples, and must not make them late.
            if (sample.Phase == SamplePhase.Suspend)
            {
                if (IsEmpty) continue;
                reachMs = Math.Min(reachMs, newestMs);
            }

            if (!read.IsHandover && Context.Times.IsTooOld(reachMs)) continue;
            if (reachMs > newestMs && Layout.HasCounter) intervalSeconds = SecondsSincePrevious(key, reachMs);
            if (samples.Add(key, sample, values)) journal.Add(key, sample, values, read.Buffers);
            // An outdated version moves the watermark as it would have done if it had arrived first.
            else if (reachMs <= newestMs && sample.TimeMs >= oldestMs) continue;
            (oldestMs, isChanged) = (Math.Min(oldestMs, sample.TimeMs), true);
            if (reachMs > newestMs) (newestMs, arrivedMs) = (reachMs, nowMs);
            if (isCorrected || sample.TimeMs > closedUntilMs) continue;
            // The watermark had stopped at the last closed period, and resumes from there.
            if (closedUntilMs >= ClosableUntilMs) arrivedMs = Math.Max(arrivedMs, nowMs - Math.Max(0, closedUntilMs - newestMs));
            isCorrected = true;
        }

        return null;
    }

    private int SecondsSincePrevious(string key, long timeMs) =>
        (int)((timeMs - Math.Max(samples.Tracks.GetValueOrDefault(key)?.NewestMs ?? Never, timeMs - periods.Axis.PeriodMs)) / 1_000);

    private Rejection? Check(SampleReader read, long horizonMs)
    {
        var keyCount = samples.Tracks.Count;
        for (var index = 0; index < read.Keys.Count; index++)
        {
            if (keyCount + read.Keys.Count > KeysMax && !samples.Tracks.ContainsKey(read.Keys[index]) && ++keyCount > KeysMax)
                return new Rejection("too-many-keys", $"The grid would have more than {KeysMax} keys.");
            if (read.IsHandover) continue;
            var values = read.Samples.ValuesOf(index);
            // Only amounts can be added to periods whose other samples are settled.
            var reachMs = read.Buffers.ReachOf(Layout.HasOnlyAmounts(values) ? samples.Inherit(read.Samples[index], values) : read.Samples[index], values);
            if (reachMs < horizonMs)
            {
                var excess = Topic.LatenessMs > 0 ? $"more than {DurationText.Of(Topic.LatenessMs)} " : "";
                return Late(reachMs, $"is {excess}older than the station's newest sample ({RecordTimestamp.Format(newestMs)}). "
                    + "Increase \"lateness\" to accept such samples.");
            }

            if (reachMs <= samples.Tracks.GetValueOrDefault(read.Keys[index])?.SettledMs)
                return Late(reachMs, "belongs to a period that was finalized before \"lateness\" was increased.");
        }

        return null;

        static Rejection Late(long timeMs, string why) => new("late-sample", $"The sample of {RecordTimestamp.Format(timeMs)} {why}");
    }

    // Keys that report on the boundary do so one after another. The period stays open until the last one has reported, or until the timer fires.
    private bool IsComplete(long timeMs) => periods.Floor(timeMs) != timeMs || samples.Tracks.Values.All(track => track.NewestMs >= timeMs);

    private void CloseUntil(long watermarkMs)
    {
        var untilMs = periods.Floor(watermarkMs);
        if (untilMs <= closedUntilMs) return;
        (closedUntilMs, isCorrected) = (untilMs, false);
        Settle();
        MarkChanged();
        if (Layout.HasCounter && HasInput) ReportAnomalies();
    }

    private void Settle()
    {
        if (samples.Settle(newestMs - Topic.LatenessMs, Shown)) journal.RequireSnapshot();
    }

    private void ReportAnomalies()
    {
        var totals = new long[Aggregator.AnomalyKinds];
        CacheShape(FragmentOf(Compute(totals)));
        var added = totals.Select((total, kind) => (int)Math.Max(0, total - reported.ElementAtOrDefault(kind))).ToArray();
        reported = totals.AsSpan().ContainsAnyExcept(0) ? totals : [];
        if (!added.AsSpan().ContainsAnyExcept(0)) return;
        ref var warnings = ref Context.Times.Warn();
        warnings.CounterGlitches += added[(int)CounterAnomaly.Glitch];
        warnings.CounterResets += added[(int)CounterAnomaly.Reset];
        warnings.CounterJumps += added[(int)CounterAnomaly.Jump];
    }

    private GridColumns Compute(long[] anomalies) => SampledGrid.Compute(Topic, samples, Shown, Math.Max(closedUntilMs, newestMs), anomalies);

    private InputFragment FragmentOf(GridColumns grid) => new GridFragment(Topic, grid, GridFragment.NamesOf(Plan, grid)).NestUnder(Topic.ShapeField);

    // The station may have reported its own time zone since the last sample.
    private void UseAxis()
    {
        if (Context.Axis.Clock == periods.Axis.Clock) return;
        var other = new Periods(Context.Axis);
        foreach (var track in samples.Tracks.Values) track.Rebase(periods, other);
        (periods, closedUntilMs) = (other, IsEmpty ? Never : other.Floor(closedUntilMs));
        MarkChanged();
    }

    private byte[] FirstRow(byte[] entries, SampleSnapshot? snapshot) => new WindowState
    {
        Sampled = new SampledState
        {
            NewestMs = newestMs, ArrivedMs = arrivedMs, ClosedUntilMs = closedUntilMs - newestMs, OldestMs = oldestMs - newestMs, Reported = { reported },
            Journal = UnsafeByteOperations.UnsafeWrap(entries), Snapshot = snapshot, Corrected = isCorrected, IntervalSeconds = intervalSeconds,
            Warm = IsWarm,
        },
    }.ToByteArray();
}
