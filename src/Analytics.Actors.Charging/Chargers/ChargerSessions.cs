using Analytics.Actors.Charging.Metering;
using Analytics.Actors.Core.Protocol;
using static Analytics.Actors.Core.Times.Milliseconds;

namespace Analytics.Actors.Charging.Chargers;

/// <summary>Adds the ids and the interval energy of its transaction to a session that has ended, and reports the session once.</summary>
internal readonly struct ChargerSessions(Charger charger)
{
    // A missing stop may still be in the charger's offline queue, and the next start has the register that the stop would have had.
    private const long MissingStopWaitMs = HourMs;

    public long WaitMsOf(string gun, EndedSession session)
    {
        if (session.Stop is null) return MissingStopWaitMs;
        if (!session.State.HasStart) return Charger.ResultWaitMs;
        var stopped = EntriesOf(gun, session).Find(known => known.StopMs == session.EndMs);
        if (double.IsNaN(session.Kwh) && stopped is not null && new ChargerIntervals(charger).LacksLastInterval(stopped))
            return ChargerIntervals.AlignedWaitMs;
        var isCertain = stopped?.StartMs == session.State.BeginMs && session.Stop.Kwh > 0
            && session.State is { Warnings: 0, ImportMeter.HasStartKwh: true };
        return isCertain ? 0 : Charger.ReorderWaitMs;
    }

    public void Report(string gun, EndedSession session)
    {
        var entries = EntriesOf(gun, session);
        var whole = new TransactionState();
        foreach (var entry in entries.OrderBy(known => known.HasStartMs)) whole.MergeFrom(entry);
        whole.Gun = gun;
        whole.StopMs = session.EndMs;
        var kwh = session.Kwh > 0 ? session.Kwh : ChargerIntervals.TotalOf(whole) ?? session.Kwh;

        // A session that is older than a forgotten one may be a repeat, and must not count twice.
        if (session.EndMs <= charger.State.ForgottenUntilMs)
        {
            if (charger.Items.HasSessions) charger.Context.Times.WarnOutdated(session.EndMs);
        }
        else if (session.State.HasStart || session.Stop is not null || kwh > 0)
        {
            foreach (var (kind, text) in DoubtsOf(session, entries, whole.Id, kwh))
            {
                session.State.Warnings |= ChargerWarning.BitOf(kind);
                charger.Warn(new ChargerWarning(kind, gun, session.EndMs, text, kwh));
            }

            charger.Observations?.RecordSession(gun, session, kwh, whole);
            charger.Items.Session(whole, session, kwh, charger.Context.Times.Clock, charger.Origin, charger.Output);
        }

        foreach (var entry in entries) Close(entry, session);
    }

    private static IEnumerable<(ChargerWarningKind, string)> DoubtsOf(
        EndedSession session, List<TransactionState> entries, string id, double kwh)
    {
        if (session.Stop is null && entries.Count > 0)
            yield return (ChargerWarningKind.MissingStop,
                "The transaction has no stop. Its session ends at the connector's next status or start.");
        if (entries.Find(known => known.Id.Length > 0 && known.Id != id) is { } foreign)
            yield return (ChargerWarningKind.ForeignId,
                $"Messages with the unknown id \"{foreign.Id}\" were assigned to the connector's transaction \"{id}\".");
        if (double.IsNaN(kwh)) yield return (ChargerWarningKind.UnknownEnergy, "No usable reading gives the energy of the session.");
    }

    private static void Close(TransactionState entry, EndedSession session)
    {
        if (session.Stop is not null) entry.ReconciledMs = entry.StopMs = session.EndMs;
        entry.IsReported = true;
        entry.IdTag = entry.StopReason = "";
        entry.Samples.Clear();
    }

    // The start, and each id that messages have used during the session without a link to a start.
    private List<TransactionState> EntriesOf(string gun, EndedSession session) =>
        [.. charger.State.Transactions.Where(known => known.Gun == gun && BelongsTo(known, session))];

    private static bool BelongsTo(TransactionState entry, EndedSession session)
    {
        if (entry.HasStartMs) return entry.StartMs == session.State.BeginMs;
        if (entry.HasStopMs) return entry.StopMs == session.EndMs;
        return entry.SeenMs >= session.State.BeginMs - 1 && entry.SeenMs < session.EndMs;
    }
}
