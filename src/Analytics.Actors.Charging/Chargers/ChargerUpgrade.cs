using Analytics.Actors.Charging.Metering;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using static Analytics.Actors.Core.Times.Milliseconds;

namespace Analytics.Actors.Charging.Chargers;

/// <summary>
/// Gives segments to the transactions that release 978e3610 has stored. That release sent registers to the grid on the scale of the
/// transaction's start, so the corrected register continues them. During a rolling upgrade to 0.9 or earlier, such a node may also have changed
/// a state that already had segments.
/// </summary>
internal static class ChargerUpgrade
{
    public static void Adopt(ChargerState state)
    {
        foreach (var transaction in state.Transactions.Where(known => known.HasStartMs).OrderBy(known => known.StartMs).ToList())
        {
            // Without results, the messages that have the id are a separate entry.
            var untilMs = state.Transactions.Where(known => known.Gun == transaction.Gun && known.StartMs > transaction.StartMs)
                .Min(known => (long?)known.StartMs);
            var named = transaction.HasStopMs ? null : state.Transactions.LastOrDefault(known =>
                known.Gun == transaction.Gun && !known.HasStartMs && known.SeenMs >= transaction.StartMs && !(known.SeenMs >= untilMs));
            if (IsReconciled(transaction) && (named is null || IsReconciled(named))) continue;
            var whole = transaction.Clone();
            whole.MergeFrom(named);
            Replace(state, SegmentOf(whole, isOver: whole.IsReported || (untilMs is not null && !whole.HasStopMs)));
            if (whole.Pending is not null) state.LastRecord = whole.Pending;
        }

        foreach (var transaction in state.Transactions)
        {
            transaction.ReconciledMs = Math.Max(transaction.StartMs, transaction.StopMs);
            transaction.Pending = null;
        }
    }

    public static bool IsReconciled(TransactionState transaction) =>
        transaction.ReconciledMs == Math.Max(transaction.StartMs, transaction.StopMs);

    private static void Replace(ChargerState state, GunSegmentState segment)
    {
        if (state.Segments.FirstOrDefault(known => known.Gun == segment.Gun && known.StartMs == segment.StartMs) is { } outdated)
            state.Segments.Remove(outdated);
        state.Segments.Insert(state.Segments.Count(known => known.StartMs <= segment.StartMs), segment);
    }

    private static GunSegmentState SegmentOf(TransactionState transaction, bool isOver)
    {
        var session = new SessionState { BeginMs = transaction.StartMs, HasStart = true, ImportMeter = MeterOf(transaction) };
        var gun = new GunState { HasTransactions = true, HasIntervals = transaction.Samples.Any(sample => sample.HasIntervalKwh) };
        var segment = new GunSegmentState { Gun = transaction.Gun, StartMs = transaction.StartMs, Settled = gun };
        if (transaction.HasStartKwh) segment.StartKwh = transaction.StartKwh;
        gun.TimeMs = Math.Max(session.ImportMeter.TotalMs, session.ImportMeter.PowerMs);
        if (isOver)
        {
            segment.ReportedUntilMs = gun.TimeMs = Math.Max(gun.TimeMs, transaction.StopMs);
            gun.Ended = SessionMeter.RangeOf(session, gun.TimeMs);
            gun.Ended.TotalKwh = transaction.StopKwh;
            return segment;
        }

        gun.Session = session;
        if (!transaction.HasStopMs) return segment;
        var stop = new GunPoint { Kind = PointKind.Stop, TimeMs = transaction.StopMs, StartMs = transaction.StartMs };
        if (transaction.HasStopKwh) stop.Kwh = transaction.StopKwh == 0 ? 0 : transaction.StopKwh - transaction.RegisterOffsetKwh;
        segment.Points.Add(stop);
        var pending = transaction.Pending ?? new HeldItem();
        segment.SessionWait = new WaitState { SinceMs = pending.GuessMs, RecordMs = pending.TimestampMs, EventMs = stop.TimeMs };
        return segment;
    }

    private static MeterState MeterOf(TransactionState transaction)
    {
        var meter = SessionMeter.Create(transaction.StartMs);
        meter.IsAdopted = true;
        if (transaction.HasStartKwh) meter.StartKwh = transaction.StartKwh;
        if (transaction.HasStartKwh || transaction.HasFirstKwh)
        {
            meter.TotalKwh = meter.BaseKwh = transaction.HasStartKwh ? transaction.StartKwh : transaction.FirstKwh;
            meter.OffsetKwh = transaction.RegisterOffsetKwh;
            if (meter.OffsetKwh != 0) meter.OtherOffsetKwh = 0;
        }

        if (meter.HasOffsetKwh && transaction.LastKwh > meter.BaseKwh)
        {
            meter.TotalKwh = transaction.LastKwh;
            meter.TotalMs = meter.GrownMs = transaction.LastMs;
            meter.PeakRateKw = Plausibility.RateOf(meter.EnergyKwh, meter.TotalMs - transaction.StartMs);
            // Later readings may be only in the grid, so this reading alone does not give the session's energy.
            meter.IsKnown = !transaction.IsLastVolatile;
            return meter;
        }

        foreach (var sample in transaction.Samples.Where(sample => sample.HasPowerKw).OrderBy(sample => sample.TimeMs))
        {
            meter.EstimateKwh += sample.EarlierKwh
                + meter.PowerKw * Math.Min(sample.TimeMs - meter.PowerMs, SeriesSampling.None.MaxGapMs) / HourMs;
            meter.PowerKw = sample.PowerKw;
            meter.PowerMs = sample.TimeMs;
            meter.PeakKw = Math.Max(meter.PeakKw, sample.PowerKw);
        }

        return meter;
    }
}
