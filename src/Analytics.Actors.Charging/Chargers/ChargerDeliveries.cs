using Analytics.Actors.Charging.Metering;
using Analytics.Actors.Charging.Reliability;
using Analytics.Actors.Core.Charging.Reliability;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Windows.Samples;
using static Analytics.Actors.Core.Times.Milliseconds;

namespace Analytics.Actors.Charging.Chargers;

/// <summary>Detects energy that a gun has delivered while it was down, unknown or silent. Such a delivery shows that it worked.</summary>
internal readonly struct ChargerDeliveries(Charger charger, ChargerReliability views)
{
    // Few guns deliver more, so more energy than this power allows before a status must have flowed after it.
    private const double UsualPowerMaxKw = 400;

    // A register can lag, count whole kWh, or be updated rarely. It then catches up after the charging has ended.
    private const long RegisterLagMaxMs = 5 * MinuteMs, UsualRegisterLagMs = 2 * MinuteMs;
    private const int CatchUpSamplesMax = 2;

    private ReliabilityState State => views.State;

    /// <summary>Applies a sample of the corrected register.</summary>
    public void OnSample(string gun, in GridSample sample)
    {
        if (!charger.Items.HasAvailability || !IsNewEnergyOrStart(gun, sample)) return;
        if (IsProvisional(gun, sample)) return;
        var last = LastSampleOf(gun);
        var kwh = double.IsNaN(sample.Kwh) ? sample.IntervalKwh : sample.Kwh - last.Kwh;
        // NaN is an unknown power, for which every comparison is false.
        var kw = IsSameSession(last, sample) ? kwh * HourMs / (sample.TimeMs - last.TimeMs) : double.NaN;
        var wasCharging = last.Kw >= MeteringLimits.ChargingKw;
        if (!wasCharging) last.ActiveFromMs = last.TimeMs;
        // A register in whole kWh stands still between its rises.
        var continuesEvidence = wasCharging || last.RiseCount > 0;
        if (!continuesEvidence || sample.Phase == SamplePhase.Start) ForgetEvidence(last);

        if (EndOfDelivery(last, sample.TimeMs, kwh, kw) is { } untilMs && untilMs > last.TimeMs) OnEnergy(last, untilMs, kwh);
        last.TimeMs = sample.TimeMs;
        last.Kwh = sample.Kwh;
        last.Kw = kw;
    }

    /// <summary>Warns if the readings that end a down status have arrived before that status.</summary>
    public void OnDownStatus(ChargerEvent status)
    {
        if (NewestDeliveryOf(status.Gun) is { } delivery && delivery.TimeMs >= status.TimeMs)
            Warn(status.Gun, delivery.TimeMs, status.Status == GunStatus.Faulted ? Availability.Faulted : Availability.Unavailable);
    }

    /// <summary>Applies a session with energy. It ends an earlier down status, unless a lagging register can explain its energy.</summary>
    public void OnSession(ChargerEvent session)
    {
        if (!MayCatchUpFromStart(session.Gun, session.TimeMs))
            EndDownState(session.Gun, session.TimeMs, session.UntilMs);
        else if (DownStateThroughout(session.Gun, session.TimeMs, session.UntilMs) is { } kept)
            WarnAboutRise(session.Gun, session.TimeMs, kept);

        if (State.Samples.FirstOrDefault(known => known.Gun == session.Gun) is not { NotUpKwh: >= GunVisits.SuccessKwh } last) return;
        var (state, downMs) = GunEvidence.Before(State.Events, session.Gun, last.RiseMs);
        if (state.IsDown() && last.RiseMs - downMs >= UsualRegisterLagMs) WarnAboutRise(session.Gun, downMs, state);
    }

    /// <summary>True if a session starts so soon after one with energy that the register may still catch up.</summary>
    public bool FollowsSession(string gun, long startMs) => State.Events
        .Where(known => known is { Kind: ChargerEventKind.Transaction, Kwh: >= GunVisits.SuccessKwh } && known.Gun == gun)
        .Any(known => known.TimeMs < startMs && startMs - known.UntilMs <= RegisterLagMaxMs);

    private bool MayCatchUpFromStart(string gun, long startMs) =>
        FollowsSession(gun, startMs) || GunEvidence.IsInterruptedAtStart(State.Events, gun, startMs);

    private bool IsInterrupted(string gun, long downMs, long timeMs)
    {
        if (charger.Timelines.Find(gun, timeMs - 1)?.State.StartMs is not { } startMs) return false;
        return downMs > startMs || MayCatchUpFromStart(gun, startMs);
    }

    private Availability? DownStateThroughout(string gun, long fromMs, long untilMs)
    {
        var state = GunEvidence.Before(State.Events, gun, fromMs + 1).State;
        return state.IsDown() && GunEvidence.Before(State.Events, gun, untilMs).UpUntilMs <= fromMs ? state : null;
    }

    // Ends the down state that a gun had throughout a delivery, if any.
    private void EndDownState(string gun, long fromMs, long untilMs)
    {
        if (DownStateThroughout(gun, fromMs, untilMs) is not { } state) return;
        new ChargerStatuses(charger).ForgetOwnStatusOfEvse(gun, fromMs + 1);
        Warn(gun, fromMs, state);
    }

    private bool IsNewEnergyOrStart(string gun, in GridSample sample)
    {
        if (sample.Kwh == SampleLayout.Withdrawn) return false;
        var isStart = sample.Phase == SamplePhase.Start;
        var hasEnergy = !double.IsNaN(sample.Kwh) || !double.IsNaN(sample.IntervalKwh);
        if (hasEnergy) return isStart || sample.TimeMs > LastSampleOf(gun).TimeMs;
        // The start of the export register can follow the first readings of the import register.
        var isImportStart = isStart && double.IsNaN(sample.ExportKwh);
        return isImportStart && sample.TimeMs != LastSampleOf(gun).TimeMs;
    }

    // The samples of a queue can alternate with those of a newer session.
    private bool IsSameSession(RegisterSample last, in GridSample sample)
    {
        if (sample.Phase == SamplePhase.Start || last.TimeMs <= 0) return false;
        return last.TimeMs >= charger.Timelines.Find(last.Gun, sample.TimeMs - 1)?.State.StartMs;
    }

    private static long? EndOfDelivery(RegisterSample last, long timeMs, double kwh, double kw)
    {
        var followsGap = timeMs - last.TimeMs > Plausibility.DenseMs;
        var hasPowerCollapsed = kw < last.Kw / 2;
        // After a power failure, the stop has the energy of the few minutes before the failure.
        if (followsGap && hasPowerCollapsed) return last.TimeMs + (long)(kwh / last.Kw * HourMs);
        return kw >= MeteringLimits.ChargingKw ? timeMs : null;
    }

    // A status can end a session before an offline queue brings its remaining readings, which then replace the estimated end.
    private bool IsProvisional(string gun, in GridSample sample)
    {
        if (sample.Phase == SamplePhase.Start || double.IsNaN(sample.Kwh)) return false;
        return charger.Timelines.Find(gun, sample.TimeMs - 1)?.MeteredUntilMs() < sample.TimeMs;
    }

    private void OnEnergy(RegisterSample last, long untilMs, double kwh)
    {
        var (state, upUntilMs) = GunEvidence.Before(State.Events, last.Gun, untilMs);
        if (upUntilMs > last.TimeMs) ForgetEvidence(last);
        if (upUntilMs < untilMs) last.NotUpKwh += EnergySince(upUntilMs, last, kwh);
        var isInterrupted = state.IsDown() && IsInterrupted(last.Gun, upUntilMs, untilMs);
        if (isInterrupted) CountRise(last, upUntilMs, untilMs, kwh);

        var isConclusive = isInterrupted ? ExceedsCatchUp(last, upUntilMs) : last.NotUpKwh >= GunVisits.SuccessKwh;
        // A delivery that begins after a down status would end that status.
        var followsDownStatus = isInterrupted && upUntilMs <= last.TimeMs;
        if (isConclusive) RefuteStatus(last, state, upUntilMs, untilMs);
        else if (!followsDownStatus) RefuteSilence(last, untilMs);
    }

    private static void CountRise(RegisterSample last, long downMs, long untilMs, double kwh)
    {
        // The readings of an offline queue can arrive before the status.
        if (last.RiseCount == 0 && last.TimeMs - Math.Max(downMs, last.ActiveFromMs) is > 0 and var chargedMs)
        {
            last.NotUpKwh += last.Kw * chargedMs / HourMs;
            last.RiseCount = 1;
        }

        var kw = Plausibility.RateOf(kwh, untilMs - last.TimeMs);
        last.RiseCount++;
        last.RisePeakKw = Math.Max(last.RisePeakKw, double.MaxNumber(kw, last.Kw));
        last.RiseMs = untilMs;
    }

    private static bool ExceedsCatchUp(RegisterSample last, long downMs)
    {
        var lagKwh = last.RisePeakKw * RegisterLagMaxMs / HourMs;
        var standbyKwh = MeteringLimits.ChargingKw * (last.RiseMs - downMs) / HourMs;
        return last.RiseCount > CatchUpSamplesMax && last.NotUpKwh > Plausibility.ResolutionKwh + lagKwh + standbyKwh;
    }

    private static void ForgetEvidence(RegisterSample last)
    {
        last.NotUpKwh = 0;
        last.RiseCount = 0;
        last.RisePeakKw = 0;
        last.RiseMs = 0;
    }

    private void RefuteStatus(RegisterSample last, Availability state, long upUntilMs, long untilMs)
    {
        ForgetEvidence(last);
        var fromMs = Math.Max(last.ActiveFromMs, upUntilMs);
        EndDownState(last.Gun, fromMs, untilMs);
        var continues = !state.IsDown() && NewestDeliveryOf(last.Gun)?.UntilMs == upUntilMs;
        if (continues) Extend(last.Gun, fromMs, untilMs);
        else Add(last.Gun, fromMs, untilMs);

        // The charger may have repeated its status while the evidence grew.
        while (GunEvidence.Before(State.Events, last.Gun, untilMs).UpUntilMs is var againMs && againMs > fromMs)
        {
            if (againMs > last.TimeMs) return;
            fromMs = againMs;
            EndDownState(last.Gun, fromMs, untilMs);
            Add(last.Gun, fromMs, untilMs);
        }
    }

    private static double EnergySince(long upUntilMs, RegisterSample last, double kwh)
    {
        if (upUntilMs <= last.TimeMs) return kwh;
        // A status between two readings may have ended the charging, unless the energy cannot have flowed before it.
        var maxKw = Math.Max(UsualPowerMaxKw, last.Kw > 0 ? Plausibility.PowerMargin * last.Kw : 0);
        return Math.Max(0, kwh - maxKw * (upUntilMs - last.TimeMs) / HourMs);
    }

    private void RefuteSilence(RegisterSample last, long untilMs)
    {
        // A boot between two distant readings can follow a power failure, which leaves the time of the energy unknown.
        var isGapWithoutPower = double.IsNaN(last.Kw) && untilMs - last.TimeMs > Plausibility.DenseMs;
        var hasBooted = charger.State.BootMs > last.TimeMs && charger.State.BootMs <= untilMs + MinuteMs;
        if (isGapWithoutPower && hasBooted) return;

        var silentFromMs = long.MaxValue;
        for (var index = State.Silences.Count - 1; index >= 0 && State.Silences[index].UntilMs > last.TimeMs; index--)
            silentFromMs = State.Silences[index].FromMs;
        // A clock that is ahead dates the last reading before a silence into that silence.
        var isAhead = last.ActiveFromMs <= silentFromMs && last.TimeMs - silentFromMs is > 0 and <= ChargerClock.ToleranceMs;
        if (silentFromMs < untilMs) Extend(last.Gun, isAhead ? silentFromMs : last.TimeMs, untilMs);
    }

    private void Add(string gun, long fromMs, long untilMs) => views.Recorder.TryInsert(
        new ChargerEvent { Kind = ChargerEventKind.Delivery, Gun = gun, TimeMs = fromMs, UntilMs = untilMs }, mayBeOld: false);

    private void Extend(string gun, long fromMs, long untilMs)
    {
        var previous = NewestDeliveryOf(gun);
        var isAdjacent = previous?.TimeMs <= fromMs && fromMs <= previous.UntilMs;
        if (!isAdjacent) Add(gun, fromMs, untilMs);
        else if (previous!.UntilMs < untilMs) views.Change(previous, fromMs, () => previous.UntilMs = untilMs);
    }

    private ChargerEvent? NewestDeliveryOf(string gun) => views.Events.Newest(ChargerEventKind.Delivery, gun);

    private RegisterSample LastSampleOf(string gun)
    {
        var samples = views.Edit().Samples;
        for (var index = 0; index < samples.Count; index++)
            if (samples[index].Gun == gun) return samples[index];
        samples.Add(new RegisterSample { Gun = gun });
        return samples[^1];
    }

    private void WarnAboutRise(string gun, long timeMs, Availability state) => views.Warn(ChargerWarningKind.MeterAfterFault, gun, timeMs,
        $"The register still rose after the connector had become {ReliabilityJson.NameOf(state)}. "
        + "A meter that lags can explain the rise, so the connector counts as down.");

    private void Warn(string gun, long timeMs, Availability state) => views.Warn(ChargerWarningKind.ChargingWhileDown, gun, timeMs,
        $"The connector delivered energy while it was {ReliabilityJson.NameOf(state)}. That state has ended. "
        + "The connector counts as occupied, and afterwards as unknown until it reports a status.");
}
