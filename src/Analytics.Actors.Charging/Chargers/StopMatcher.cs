using Analytics.Actors.Charging.Metering;
using Analytics.Actors.Core.Protocol;
using static Analytics.Actors.Core.Times.Milliseconds;

namespace Analytics.Actors.Charging.Chargers;

/// <summary>
/// Finds the transaction of a <c>StopTransaction</c>, which names no connector and whose id may be absent, foreign or reused.
/// </summary>
internal readonly struct StopMatcher(Charger charger)
{
    /// <summary>What speaks against a gun. A higher flag outweighs all lower ones.</summary>
    [Flags]
    private enum Doubts { None = 0, NoEndingStatus = 1, OtherRegister = 2, OtherTag = 4, JustStarted = 8, OtherId = 16, EndsElsewhere = 32 }

    /// <param name="DistanceKwh">The difference between the message's register and the expected one.</param>
    private sealed record Candidate(string Gun, SessionState Session, Doubts Doubts, double DistanceKwh);

    private ChargerTransactions Transactions => charger.Transactions;

    /// <summary>Returns null if the stop must wait for further messages.</summary>
    /// <param name="gun">The gun if the message names it.</param>
    public TransactionState? Find(string? gun, bool mayGuess)
    {
        var id = charger.Message.TransactionId.ToString();
        var timeMs = charger.TimeMs;
        var kwh = charger.Message.MeterKwh;
        var all = charger.State.Transactions;
        var sameStops = all.Where(known => known.StopMs == timeMs && known.StopKwh == kwh);
        if (sameStops.FirstOrDefault(known => id.Length > 0 ? known.Id == id : kwh > 0) is { } repeated) return repeated;

        var named = FindById(id, gun);
        if (named is not null && IsCertain(named, id, gun))
        {
            if (id == named.FormerId && !named.IsReported)
            {
                named.FormerId = named.Id;
                named.Id = id;
            }

            return named;
        }

        if (gun is null && !mayGuess) return null;
        gun ??= GuessGun(kwh);
        if (gun is null) return named ?? all.FirstOrDefault(known => id.Length == 0 && known.StopMs == timeMs);

        var (started, _) = RunningOn(gun);
        if (started is { Id: "" } && id.Length > 0) Transactions.Identify(started, id);
        var fitsId = id.Length == 0 || started?.Id == id;
        if (started is not null && fitsId) return started;
        return Transactions.Find(id, timeMs, gun) is { HasStopMs: false, HasStartMs: false } alias && !Transactions.IsReused(alias, timeMs)
            ? alias : Transactions.Add(id, gun, timeMs);
    }

    /// <summary>Returns the gun whose running session fits the current message best, or null.</summary>
    public string? GuessGun(double kwh)
    {
        List<Candidate> candidates = [];
        foreach (var gun in charger.State.Guns)
            if (Judge(gun, kwh) is { } candidate) candidates.Add(candidate);
        candidates = [.. candidates.OrderBy(one => one.Doubts).ThenBy(one => one.DistanceKwh).ThenBy(one => one.Session.BeginMs)];
        if (candidates is [{ Session.HasReadings: false } best, var second, ..] && best.Doubts == second.Doubts
            && second.DistanceKwh < Plausibility.BatteryKwh)
            charger.Warn(
                ChargerWarningKind.AmbiguousGun, best.Gun,
                $"A message without a known id also fits connector {second.Gun}.", best.DistanceKwh);
        return candidates.FirstOrDefault()?.Gun;
    }

    private TransactionState? FindById(string id, string? gun)
    {
        var named = Transactions.Find(id, charger.TimeMs, gun);
        if (named is not { HasStartMs: false, HasStopMs: false } || !Transactions.IsReused(named, charger.TimeMs)) return named;
        // Without results, the readings have shown the id of a transaction that stops after the next start.
        if (Transactions.StartOf(named, named.SeenMs + 1) is not { } started) return named;
        Transactions.Identify(started, id);
        return started;
    }

    private bool IsCertain(TransactionState named, string id, string? gun)
    {
        var hasStoppedBefore = named.HasStopMs && charger.TimeMs > named.StopMs;
        var isRetry = named is { StartKwh: > 0, StopKwh: > 0 } && named.StopKwh == charger.Message.MeterKwh;
        if (hasStoppedBefore && !isRetry) return false;
        var running = charger.State.Transactions.Where(known => known is { HasStopMs: false, IsReported: false });
        var runsOnOtherGun = running.Any(known => known.Id == id && known.Gun != named.Gun);
        if (gun is null && runsOnOtherGun) return false;
        return named.HasStartMs || !Transactions.IsReused(named, charger.TimeMs);
    }

    private Candidate? Judge(string gun, double kwh)
    {
        if (RunningOn(gun) is not (var started, { } session)) return null;
        var timeMs = charger.TimeMs;
        var idHash = ChargerTransactions.HashOf(charger.Message.TransactionId.ToString());
        var tagHash = ChargerTransactions.HashOf(charger.Message.IdTag);
        var points = charger.Timelines.Find(gun, Math.Max(session.BeginMs, timeMs - 1))?.State.Points ?? [];
        var meter = session.ImportMeter;
        var growthKwh = kwh - meter.TotalKwh + meter.OffsetKwh;
        if (growthKwh < -Plausibility.RoundingKwh && meter.HasOtherOffsetKwh) growthKwh = kwh - meter.TotalKwh + meter.OtherOffsetKwh;
        var fits = Plausibility.IsPossible(growthKwh, timeMs - meter.TotalMs, charger.Reconciler.Limits);
        var hasId = session.IdHash != 0 || started?.Id.Length > 0;
        var hasOtherId = idHash != 0 && hasId && session.IdHash != idHash;
        var laterPoints = points.Where(point => point.TimeMs > timeMs + MinuteMs && point.IdHash != 0);
        var continues = laterPoints.Any(point => point.StartMs != 0 || point.IdHash == session.IdHash);
        var hasOtherRegister = charger.State.Guns.Count > 1 && kwh > 0 && !fits;
        var isContradicted = continues || hasOtherRegister;
        // The message may be of a transaction whose start was lost, so a transaction with another id needs evidence.
        if (hasOtherId && isContradicted) return null;

        var hasEndedLongAgo = session.IsAvailable && timeMs - session.EndMs > Charger.ResultWaitMs;
        var mayBeOfRefusedStart = idHash == 0 && hasId && Transactions.HasRefusedStart;
        var doubts = Doubts.None;
        if (continues || hasEndedLongAgo) doubts |= Doubts.EndsElsewhere;
        if (hasOtherId || mayBeOfRefusedStart) doubts |= Doubts.OtherId;
        if (session.BeginMs == timeMs) doubts |= Doubts.JustStarted;
        if (tagHash == 0 || started?.IdTagHash != tagHash) doubts |= Doubts.OtherTag;
        if (!fits) doubts |= Doubts.OtherRegister;
        if (!points.Any(point => point.Kind is PointKind.Finishing or PointKind.Available && Math.Abs(point.TimeMs - timeMs) <= MinuteMs))
            doubts |= Doubts.NoEndingStatus;
        return new Candidate(
            gun, session, doubts, fits ? Math.Abs(growthKwh - new PowerIntegral(meter).EstimateAt(timeMs)) : double.MaxValue);
    }

    // A start at the time of the stop belongs to the next transaction, unless the transaction was aborted at once.
    private (TransactionState? Started, SessionState? Session) RunningOn(string gun)
    {
        var timeMs = charger.TimeMs;
        foreach (var segment in (ReadOnlySpan<GunSegment?>)[charger.Timelines.Find(gun, timeMs - 1), charger.Timelines.Find(gun, timeMs)])
        {
            if (segment?.StateAt(timeMs).Session is not { } session) continue;
            var started = charger.State.Transactions.FirstOrDefault(known => known.Gun == gun && known.StartsAt(session.BeginMs));
            if (started is not { HasStopMs: true }) return (started, session);
        }

        return default;
    }
}
