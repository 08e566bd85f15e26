using Analytics.Actors.Core.Charging.Ocpp;
using Analytics.Actors.Core.Charging.Reliability;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Times;

namespace Analytics.Actors.Core.Charging.Chargers;

/// <summary>Finds the silences between the messages that a charger has sent, by their record timestamps.</summary>
/// <remarks>
/// Invariant: a timer only anticipates a silence. The charger's next message replaces it, so the result does not depend on when timers
/// fire.
/// </remarks>
internal readonly struct ChargerContacts(Charger charger, ChargerReliability views)
{
    /// <summary>When a silence begins to count, or must be judged again.</summary>
    public long DueMs
    {
        get
        {
            if (!charger.Items.HasAvailability) return DueTimes.Never;
            var dueMs = IsSilent ? DueTimes.Never : State.LastMs + LimitMs + 1;
            for (var index = 0; index < State.Silences.Count; index++)
                if (State.Silences[index].DueMs > 0) dueMs = Math.Min(dueMs, State.Silences[index].DueMs);
            return dueMs;
        }
    }

    private ReliabilityState State => views.State;
    private long LimitMs => charger.Items.OfflineAfterMs ?? Silences.LimitOf(State.Heartbeat);
    private bool IsSilent => State.Silences is [.., { UntilMs: 0 }];

    /// <summary>Takes the current message. Returns true if it shows that the charger is online, or gives its heartbeat interval.</summary>
    public bool Receive()
    {
        var message = charger.Message;
        var recordMs = charger.RecordMs;
        // A backend also logs its calls to a charger that is offline.
        if (message.Sender == OcppSender.Backend) views.Edit().BackendCall = message.IdHash;
        if (message.HeartbeatMs > 0 && recordMs >= State.LastMs)
        {
            // A charger may refuse a new configuration, so a shorter interval must show in its heartbeats.
            var leastMs = message.Sender == OcppSender.Backend ? State.Heartbeat.IntervalMs : 0;
            views.Edit().Heartbeat = new Cadence { IntervalMs = Math.Max(leastMs, message.HeartbeatMs) };
            return true;
        }

        var isResponse = message is { Action: OcppAction.Result, CurrentTimeMs: null } && message.IdHash == State.BackendCall
            && State.BackendCall != 0;
        if (message.Sender != OcppSender.Charger && !isResponse) return false;

        if (State.FirstMs == 0) Begin(recordMs);
        else if (recordMs < State.LastMs) InsertLate(recordMs);
        else if (IsSilent || recordMs - State.LastMs > LimitMs) EndSilence(recordMs);
        if (message.Action == OcppAction.Heartbeat) State.Heartbeat.Observe(recordMs);
        if (recordMs < State.LastMs) return true;
        if (message.Action == OcppAction.BootNotification) views.Observations.Boot();
        views.Edit().LastMs = recordMs;
        views.NoteWarm(charger.Origin.IsWarm);
        views.Advance(recordMs, charger.PresentMs);
        return true;
    }

    public void TimePassed(long clockMs)
    {
        if (DueMs > clockMs) return;
        if (!IsSilent && clockMs - State.LastMs > LimitMs)
            State.Silences.Add(new ChargerSilence { FromMs = State.LastMs, LimitMs = LimitMs, DueMs = clockMs });
        for (var index = 0; index < State.Silences.Count; index++)
        {
            var silence = State.Silences[index];
            if (silence.DueMs == 0 || silence.DueMs > clockMs) continue;
            var judged = Silences.Judge(silence, ChargerSource.ActivityOf(charger.Context.Topic, charger.Output), clockMs);
            if (judged.IsOffline != silence.IsOffline || !judged.Unknown.Equals(silence.Unknown)) views.BeginChange();
            State.Silences[index] = judged;
        }
    }

    private void Begin(long recordMs)
    {
        views.BeginChange().FirstMs = recordMs;
        State.Source = charger.Origin.Source.Topic;
        State.Partition = charger.Origin.Source.Partition;
    }

    private void EndSilence(long recordMs)
    {
        views.BeginChange();
        var wasOffline = IsSilent && State.Silences[^1].IsOffline;
        if (IsSilent) State.Silences.RemoveAt(State.Silences.Count - 1);
        Insert(State.Silences.Count, State.LastMs, recordMs, LimitMs, wasOffline);
    }

    private void InsertLate(long recordMs)
    {
        for (var index = State.Silences.Count - 1; index >= 0; index--)
        {
            var silence = State.Silences[index];
            if (recordMs <= silence.FromMs || recordMs >= silence.UntilMs) continue;
            views.BeginChange().Silences.RemoveAt(index);
            Insert(index, recordMs, silence.UntilMs, silence.LimitMs);
            Insert(index, silence.FromMs, recordMs, silence.LimitMs);
            return;
        }
    }

    private void Insert(int index, long fromMs, long untilMs, long limitMs, bool wasOffline = false)
    {
        if (untilMs - fromMs <= limitMs || !charger.Items.HasAvailability) return;
        var output = charger.Output;
        var protocol = charger.Context.Topic;
        var silence = new ChargerSilence { FromMs = fromMs, UntilMs = untilMs, LimitMs = limitMs, IsOffline = wasOffline };
        State.Silences.Insert(index, Silences.Judge(silence, ChargerSource.ActivityOf(protocol, output), output.SourceClockMs(protocol)));
    }
}
