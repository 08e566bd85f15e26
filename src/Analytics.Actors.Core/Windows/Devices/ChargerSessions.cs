using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Times;

namespace Analytics.Actors.Core.Windows.Devices;

/// <summary>Reports each transaction once, when it has a start and a stop. A transaction that lacks its start or a register waits briefly.</summary>
internal readonly struct ChargerSessions(Charger charger)
{
    public long DueMs
    {
        get
        {
            var (dueMs, all) = (DueTimes.Never, charger.State.Transactions);
            for (var index = 0; index < all.Count; index++)
                if (all[index].Pending is { } pending) dueMs = Math.Min(dueMs, pending.GuessMs);
            return dueMs;
        }
    }

    /// <summary>Reports a transaction whose start or stop has arrived, or sets its timer.</summary>
    public void Update(TransactionState transaction)
    {
        charger.IsChanged = true;
        if (!transaction.HasStopMs || transaction.IsReported) return;
        if (transaction is { HasStartMs: true, HasStartKwh: true, StopKwh: > 0 })
        {
            Report(transaction, charger.Origin);
            return;
        }

        transaction.Pending = charger.Origin.Hold("", [], charger.NowMs);
        transaction.Pending.GuessMs = charger.NowMs + (new ChargerIntervals(charger).LacksLastInterval(transaction) ? ChargerIntervals.AlignedWaitMs
            : transaction.HasStartMs ? Charger.ReorderWaitMs : charger.GuessWaitMs);
    }

    /// <summary>Sets the timers of the stops that a new start may belong to.</summary>
    public void Started(TransactionState started)
    {
        var waiting = charger.State.Transactions.Where(known => !known.HasStartMs && known.Gun == started.Gun && known.StopMs > started.StartMs);
        foreach (var stopped in waiting.ToList()) Update(stopped);
    }

    /// <summary>Completes the transactions whose timer is due, or that stopped before the given event time.</summary>
    public void Complete(long dueMs, long beforeMs)
    {
        var all = charger.State.Transactions;
        for (var index = 0; index < all.Count; index++)
        {
            var stopped = all[index];
            if (stopped.Pending is not { } pending || (pending.GuessMs > dueMs && stopped.StopMs >= beforeMs)) continue;
            (stopped.Pending, charger.IsChanged) = (null, true);
            if (!stopped.HasStartMs && charger.Transactions.StartBefore(stopped.Gun, stopped.StopMs) is { Id: "", HasStopMs: false } started)
            {
                charger.Transactions.Identify(started, stopped.Id);
                (stopped, index) = (started, index - 1);
            }

            if (stopped is { HasStartMs: true, HasStopMs: true }) Report(stopped, ItemOrigin.Of(pending));
        }
    }

    // A session that is older than a forgotten one may be a repeat, and must not count twice.
    private void Report(TransactionState session, in ItemOrigin origin)
    {
        var (items, times) = (charger.Items, charger.Context.Times);
        if (session.StopMs > charger.State.ForgottenUntilMs)
            items.Session(session, ChargerEnergy.Of(session, items.MaxPowerKw), times.Clock, origin, charger.Output);
        else if (items.HasSessions)
            times.WarnOutdated(session.StopMs);

        (session.IsReported, session.Pending, session.IdTag, session.StopReason, session.FirstMs, session.LastMs) = (true, null, "", "", 0, 0);
        session.Samples.Clear();
        session.ClearFirstKwh();
        session.ClearLastKwh();
    }
}
