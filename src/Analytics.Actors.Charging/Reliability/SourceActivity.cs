using Analytics.Actors.Charging.Ocpp;
using Analytics.Actors.Core.Protocol;

namespace Analytics.Actors.Charging.Reliability;

/// <summary>A time without OCPP messages in a source.</summary>
/// <param name="IsSilence">True if the gap is too long for the heartbeats of the chargers that were online, or if its records were
/// skipped.</param>
/// <param name="IsFinal">False if records that the shard has not read yet may lie in the gap.</param>
internal readonly record struct ActivityGap(long FromMs, long UntilMs, bool IsSilence, bool IsFinal);

/// <summary>
/// Tracks when a source had OCPP messages, to tell a silent charger from a silent backend. It uses only record timestamps, so an outage of
/// the cluster leaves no trace in it.
/// </summary>
/// <remarks>Invariant: the gaps do not depend on the order in which the partitions are read.</remarks>
internal sealed class SourceActivity(SourceActivityState state)
{
    /// <summary>A shorter time without messages is no gap.</summary>
    public const long GapMinMs = 3_000;

    private const int SilencesMax = 128, UnjudgedMax = 1_024;

    private PartitionActivity? current;

    public SourceActivityState State => state;

    public PartitionActivity? Find(int partition)
    {
        if (current?.Partition == partition) return current;
        for (var index = 0; index < state.Partitions.Count; index++)
            if (state.Partitions[index].Partition == partition) return current = state.Partitions[index];
        return null;
    }

    /// <summary>
    /// Begins a range of offsets. <see cref="PartitionActivity.NextOffset"/> of the result is the first offset that is new.
    /// </summary>
    public PartitionActivity Begin(int partition, int incarnation, long fromOffset)
    {
        if (Find(partition) is not { } known)
        {
            state.Partitions.Add(new PartitionActivity { Partition = partition, Incarnation = incarnation, NextOffset = fromOffset });
            return state.Partitions[^1];
        }

        if (known.Incarnation == incarnation && fromOffset <= known.NextOffset) return known;
        known.HasSkipped = true;
        known.Incarnation = incarnation;
        known.NextOffset = fromOffset;
        return known;
    }

    /// <param name="charger">A checksum of the charger id.</param>
    public void Observe(PartitionActivity partition, uint charger, ReadOnlySpan<byte> frame, long timeMs)
    {
        if (ObserveInPartition(partition, charger, frame, timeMs)) Cover(timeMs, timeMs);
    }

    /// <summary>Like <see cref="Observe"/>, but leaves the gaps unchanged. Returns false if the message shows no activity.</summary>
    public bool ObserveInPartition(PartitionActivity partition, uint charger, ReadOnlySpan<byte> frame, long timeMs)
    {
        // A backend also logs its calls to chargers that it cannot reach. One check per second is enough to keep them from closing a gap.
        if (timeMs / 1_000 > partition.NewestMs / 1_000 && OcppReader.IsBackendCall(frame)) return false;
        if (partition.NewestMs > 0 && timeMs - partition.NewestMs > GapMinMs) NotePause(partition, timeMs);
        partition.HasSkipped = false;
        Witnesses.Observe(partition, charger, frame, timeMs);
        partition.NewestMs = Math.Max(partition.NewestMs, timeMs);
        return true;
    }

    /// <summary>Has the effect of <see cref="Observe"/> for each message of a run.</summary>
    public void Apply(PartitionActivity partition, RunActivity run)
    {
        var after = run.After.Partitions[0];
        (partition.NewestMs, partition.HasSkipped) = (after.NewestMs, after.HasSkipped);
        partition.Witnesses.Clear();
        foreach (var witness in after.Witnesses) partition.Witnesses.Add(witness.Clone());
        foreach (var skipped in run.After.Skipped) AddSkipped(skipped.Clone());
        foreach (var witness in run.After.Absent) AddAbsent(witness);
        foreach (var (fromMs, untilMs) in run.Spans) Cover(fromMs, untilMs);
    }

    /// <summary>Returns the gaps between two times, sorted by start. Skipped times can overlap other gaps.</summary>
    /// <param name="clockMs">The time up to which the shard has read all partitions.</param>
    public IEnumerable<ActivityGap> GapsIn(long fromMs, long untilMs, long clockMs)
    {
        var gaps = state.Gaps.Where(Overlaps).Select(gap => Judge(gap, Math.Min(gap.UntilMs, untilMs) <= clockMs));
        var skipped = state.Skipped.Where(Overlaps).Select(gap => new ActivityGap(gap.FromMs, gap.UntilMs, IsSilence: true, IsFinal: true));
        if (untilMs - state.NewestMs > GapMinMs)
            gaps = gaps.Append(Judge(new SourceGap { FromMs = state.NewestMs, UntilMs = untilMs }, untilMs <= clockMs));
        return gaps.Concat(skipped)
            .Select(gap => gap with { FromMs = Math.Max(gap.FromMs, fromMs), UntilMs = Math.Min(gap.UntilMs, untilMs) })
            .OrderBy(gap => gap.FromMs);

        bool Overlaps(SourceGap gap) => gap.FromMs < untilMs && gap.UntilMs > fromMs;
    }

    /// <summary>True if the source has had no message for so long that it counts as silent.</summary>
    public bool IsSilentAt(long clockMs) => clockMs > state.NewestMs + GapMinMs && clockMs - state.NewestMs > LimitAt(state.NewestMs);

    /// <summary>
    /// True if several chargers have missed a message since the newest record, and the source will count as silent by a given time.
    /// </summary>
    public bool MayBeSilent(long clockMs, long byMs) => !IsSilentAt(clockMs) && IsSilentAt(byMs)
        && OnlineAt(state.NewestMs)
            .Count(witness => witness.LimitMs() > state.NewestMs - witness.LastMs && witness.LimitMs() < clockMs - witness.LastMs) > 1;

    /// <summary>Judges the gaps that no unread record can change, and drops the usual ones.</summary>
    /// <param name="found">Receives each gap that is a silence, once.</param>
    public void Settle(long clockMs, Action<SourceGap> found)
    {
        var gaps = state.Gaps;
        var kept = 0;
        var unjudgedMs = state.NewestMs;
        for (var index = 0; index < gaps.Count; index++)
        {
            var gap = gaps[index];
            if (gap.LimitMs == 0 && gap.UntilMs <= clockMs)
            {
                gap.LimitMs = LimitAt(gap.FromMs);
                if (gap.UntilMs - gap.FromMs <= gap.LimitMs) continue;
                found(gap);
            }

            if (gap.LimitMs == 0) unjudgedMs = Math.Min(unjudgedMs, gap.FromMs);
            gaps[kept++] = gap;
        }

        while (gaps.Count > kept) gaps.RemoveAt(gaps.Count - 1);
        while (gaps.Count > SilencesMax && gaps[SilencesMax].LimitMs > 0) gaps.RemoveAt(0);
        var beforeMs = Math.Min(unjudgedMs, clockMs);
        for (var index = state.Absent.Count - 1; index >= 0; index--)
            if (state.Absent[index].LastMs < beforeMs && !state.Absent[index].WasOnlineAt(beforeMs)) state.Absent.RemoveAt(index);
    }

    private ActivityGap Judge(SourceGap gap, bool isFinal) =>
        new(gap.FromMs, gap.UntilMs, gap.UntilMs - gap.FromMs > (gap.LimitMs > 0 ? gap.LimitMs : LimitAt(gap.FromMs)),
            isFinal || gap.LimitMs > 0);

    private long LimitAt(long fromMs) => Witnesses.CommonLimitMs(OnlineAt(fromMs));

    // A partition that has had a record since then has left its witnesses among the absent ones, if its pause was long enough to matter.
    private IEnumerable<Witness> OnlineAt(long timeMs) =>
        state.Partitions.Where(partition => partition.NewestMs <= timeMs).SelectMany(partition => partition.Witnesses).Concat(state.Absent)
            .Where(witness => witness.WasOnlineAt(timeMs));

    private void NotePause(PartitionActivity partition, long timeMs)
    {
        if (partition.HasSkipped) AddSkipped(new SourceGap { FromMs = partition.NewestMs, UntilMs = timeMs });
        for (var index = 0; index < partition.Witnesses.Count; index++)
        {
            var witness = partition.Witnesses[index];
            if (timeMs - partition.NewestMs <= witness.LimitMs() || !witness.WasOnlineAt(partition.NewestMs)) continue;
            AddAbsent(witness);
            witness.ExcusedMs = timeMs;
        }
    }

    private void AddSkipped(SourceGap gap)
    {
        state.Skipped.Add(gap);
        if (state.Skipped.Count > SilencesMax) state.Skipped.RemoveAt(0);
    }

    private void AddAbsent(Witness witness)
    {
        if (state.Absent.Count == UnjudgedMax) state.Absent.RemoveAt(0);
        state.Absent.Add(witness.Clone());
    }

    // The source had messages at both times, and no gap between them.
    private void Cover(long fromMs, long untilMs)
    {
        if (state.NewestMs == 0) state.FirstMs = state.NewestMs = fromMs;
        if (fromMs >= state.NewestMs) AddGap(state.Gaps.Count, state.NewestMs, fromMs);
        else if (untilMs < state.FirstMs) AddGap(0, untilMs, state.FirstMs);
        else Split(fromMs, untilMs);
        state.FirstMs = Math.Min(state.FirstMs, fromMs);
        state.NewestMs = Math.Max(state.NewestMs, untilMs);
    }

    private void Split(long fromMs, long untilMs)
    {
        var gaps = state.Gaps;
        var (low, high) = (0, gaps.Count);
        while (low < high)
        {
            var middle = (low + high) / 2;
            if (gaps[middle].UntilMs <= fromMs) low = middle + 1;
            else high = middle;
        }

        if (low == gaps.Count) return;
        var (firstMs, limitMs) = (gaps[low].FromMs, gaps[low].LimitMs);
        while (low < gaps.Count && gaps[low] is var gap && gap.FromMs < untilMs)
        {
            gap.FromMs = untilMs;
            if (gap.UntilMs - untilMs <= Math.Max(GapMinMs, gap.LimitMs)) gaps.RemoveAt(low);
        }

        AddGap(low, firstMs, fromMs, limitMs);
    }

    private void AddGap(int index, long fromMs, long untilMs, long limitMs = 0)
    {
        if (untilMs - fromMs <= Math.Max(GapMinMs, limitMs)) return;
        state.Gaps.Insert(index, new SourceGap { FromMs = fromMs, UntilMs = untilMs, LimitMs = limitMs });
        if (state.Gaps.Count <= UnjudgedMax + SilencesMax) return;

        // One partition is far ahead of another. The shortest gaps are the least likely to contain a silence.
        List<SourceGap> kept =
            [.. state.Gaps.OrderBy(gap => gap.LimitMs == 0).ThenBy(gap => gap.FromMs - gap.UntilMs).Take(UnjudgedMax / 2)];
        state.Gaps.Clear();
        state.Gaps.AddRange(kept.OrderBy(gap => gap.FromMs));
    }
}
