using Analytics.Actors.Charging.Ocpp;
using Analytics.Actors.Charging.Reliability;
using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Times;
using static Analytics.Actors.Core.Times.Milliseconds;

namespace Analytics.Actors.Charging.Chargers;

/// <summary>Finds the silences between the messages that a charger has sent, by their record timestamps.</summary>
/// <remarks>
/// Invariant: a timer only anticipates a silence, and the charger's next message replaces it. A silence is kept until it has been judged,
/// however many events follow. The result therefore depends neither on when timers fire nor on lag.
/// </remarks>
internal readonly struct ChargerContacts(Charger charger, ChargerReliability views)
{
    // A poll can consist of several calls, whose responses arrive within this time.
    private const long PollDurationMaxMs = MinuteMs;

    /// <summary>When a silence begins to count, must be judged again, or needs a warning.</summary>
    public long DueMs
    {
        get
        {
            if (!charger.Items.HasAvailability) return DueTimes.Never;
            var dueMs = Math.Min(DoubtDueMs, IsSilent ? DueTimes.Never : State.LastMs + Limit.Ms + 1);
            for (var index = 0; index < State.Silences.Count; index++)
                if (State.Silences[index].DueMs > 0) dueMs = Math.Min(dueMs, State.Silences[index].DueMs);
            return dueMs;
        }
    }

    private ReliabilityState State => views.State;
    private OfflineLimit Limit => views.Limit;
    private bool IsSilent => State.Silences is [.., { UntilMs: 0 }];

    // The warning is repeated daily until the silence counts as an outage.
    private long DoubtDueMs
    {
        get
        {
            if (Limit.DoubtMs is not { } doubtMs) return DueTimes.Never;
            var dueMs = Math.Max(State.LastMs + doubtMs + 1, views.NextWarningMs(ChargerWarningKind.HeartbeatInterval));
            return dueMs <= State.LastMs + Limit.Ms ? dueMs : DueTimes.Never;
        }
    }

    /// <summary>Applies the current message. Returns true if it shows that the charger is online, or answers its boot.</summary>
    public bool Receive()
    {
        var message = charger.Message;
        var recordMs = charger.RecordMs;
        // A backend also logs its calls to a charger that is offline.
        if (message.Sender == OcppSender.Backend) views.Edit().BackendCall = message.IdHash;
        var isAnnounced = message.HeartbeatMs > 0 && recordMs >= State.LastMs;
        if (isAnnounced) new OfflineLimit(views.Edit(), null).Announce(message.HeartbeatMs, recordMs, isChange: !message.IsBootResult);

        var isResponse = message is { Action: OcppAction.Result, CurrentTimeMs: null } && message.IdHash == State.BackendCall
            && State.BackendCall != 0;
        if (message.Sender != OcppSender.Charger && !isResponse) return isAnnounced || message.IsBootResult;
        if (recordMs < State.LastMs)
        {
            InsertLate(recordMs);
            return true;
        }

        State.AsOfMs = recordMs;
        var replacesHeartbeat = isResponse && Limit.IsHeartbeatOverdue(recordMs);
        var isBoot = message.Action == OcppAction.BootNotification;
        if (State.FirstMs == 0) Begin(recordMs);
        else EndSilence(recordMs, isBoot);
        if (isBoot) new OfflineLimit(views.Edit(), charger.Items.OfflineAfterMs).OnBoot(recordMs);
        views.Edit().LastMs = recordMs;
        var isHeartbeat = message.Action == OcppAction.Heartbeat;
        if (isHeartbeat) ObserveInterval(recordMs, isPoll: false);
        else if (replacesHeartbeat) OnPoll(recordMs);
        if (isHeartbeat || isResponse) WarnAboutInterval();

        views.NoteWarm(charger.Origin.IsWarm);
        views.Advance(recordMs, charger.PresentMs);
        views.Trim();
        if (isBoot) views.Boots.OnBoot(charger.State.BootMs);
        else if (!isResponse && charger.Items.HasAvailability) views.Boots.OnOtherCall();
        return true;
    }

    public void TimePassed(long clockMs)
    {
        if (DueMs > clockMs) return;
        WarnIfInDoubt(clockMs);
        if (!IsSilent && clockMs - State.LastMs > Limit.Ms)
            views.Edit().Silences.Add(new ChargerSilence { FromMs = State.LastMs, LimitMs = Limit.Ms, DueMs = clockMs });
        for (var index = 0; index < State.Silences.Count; index++)
        {
            var silence = State.Silences[index];
            if (silence.DueMs == 0 || silence.DueMs > clockMs) continue;
            var judged = Judge(silence, clockMs);
            if (judged.IsOffline == silence.IsOffline && judged.Unknown.Equals(silence.Unknown)) State.Silences[index] = judged;
            else Replace(index, 1, [judged], new TimelinePart(silence.FromMs, silence.FromMs, Silences.EndOf(silence)));
        }
    }

    private void Begin(long recordMs)
    {
        State.FirstMs = recordMs;
        State.Source = charger.Origin.Source.Topic;
        State.Partition = charger.Origin.Source.Partition;
    }

    private void ObserveInterval(long recordMs, bool isPoll)
    {
        if (Limit.Observe(recordMs) is not var (sinceMs, change)) return;
        State.IsPolled = isPoll;
        // The charger omitted its heartbeats before the first poll too, so the new limit also covers the silence that this poll ended.
        ApplyLimit(isPoll ? sinceMs - PollDurationMaxMs : sinceMs, change);
    }

    // Some chargers stop their heartbeats while the backend polls them. Regular responses then take the place of the heartbeats.
    private void OnPoll(long recordMs)
    {
        if (State.Silences is [.., { IsOffline: true } earlier, { IsOffline: true } last]
            && last.FromMs - earlier.UntilMs <= PollDurationMaxMs)
        {
            views.Warn(ChargerWarningKind.HeartbeatInterval, Charger.NoGun, recordMs,
                "The charger answers the backend's calls, but omits its heartbeats. Unless those calls are regular, "
                + "it counts as offline between them. In that case, set the limit yourself.");
        }

        ObserveInterval(recordMs, isPoll: true);
    }

    private void EndSilence(long recordMs, bool isBoot)
    {
        var limitMs = isBoot ? Limit.AtBootMs : Limit.Ms;
        var wasSilent = IsSilent || recordMs - State.LastMs > Limit.SuspectMs;
        if (!charger.Items.HasAvailability || !wasSilent) return;
        WarnIfInDoubt(recordMs);
        var open = IsSilent ? State.Silences[^1] : null;
        var ended = new ChargerSilence { FromMs = State.LastMs, UntilMs = recordMs, LimitMs = limitMs, IsOffline = open?.IsOffline == true };
        var count = open is null ? 0 : 1;
        Replace(State.Silences.Count - count, count, [Judge(ended)], new TimelinePart(ended.FromMs, ended.FromMs));
    }

    private void InsertLate(long recordMs)
    {
        for (var index = State.Silences.Count - 1; index >= 0 && recordMs > State.FloorMs; index--)
        {
            var silence = State.Silences[index];
            if (recordMs <= silence.FromMs || recordMs >= silence.UntilMs) continue;
            List<ChargerSilence> parts = [];
            foreach (var (fromMs, untilMs) in (ReadOnlySpan<(long, long)>)[(silence.FromMs, recordMs), (recordMs, silence.UntilMs)])
            {
                if (untilMs - fromMs > Math.Min(silence.LimitMs, Limit.SuspectMs))
                    parts.Add(Judge(new ChargerSilence { FromMs = fromMs, UntilMs = untilMs, LimitMs = silence.LimitMs }));
            }

            Replace(index, 1, parts, new TimelinePart(State.FloorMs, silence.FromMs));
            return;
        }
    }

    // The interval that the heartbeats have just shown also decides the silences since it began to apply.
    private void ApplyLimit(long sinceMs, IntervalChange change)
    {
        if (!charger.Items.HasAvailability) return;
        for (var index = State.Silences.Count - 1; index >= 0 && State.Silences[index].UntilMs > sinceMs; index--)
        {
            var silence = State.Silences[index];
            var limitMs = Limit.SettledMs(change, silence.FromMs);
            if (silence.FromMs < State.FloorMs || silence.LimitMs == limitMs) continue;
            var again = new ChargerSilence { FromMs = silence.FromMs, UntilMs = silence.UntilMs, LimitMs = limitMs };
            Replace(index, 1, again.UntilMs - again.FromMs > limitMs ? [Judge(again)] : [],
                new TimelinePart(State.FloorMs, silence.FromMs));
        }
    }

    // The warning is repeated daily, so that it is within every period whose uptime it affects.
    private void WarnAboutInterval()
    {
        var intervalMs = State.Heartbeat.IntervalMs;
        var isSettled = intervalMs > 0 && State.ClaimedAtMs == 0;
        if (!charger.Items.HasAvailability || !isSettled) return;
        if (charger.RecordMs < views.NextWarningMs(ChargerWarningKind.HeartbeatInterval)) return;
        var problem = Limit.Source switch
        {
            LimitSource.Setting => Limit.Ms < intervalMs ? "The value of \"offlineAfter\" is too short." : null,
            LimitSource.Observed when State.AnnouncedMs > 0 => $"The backend has announced an interval of {Format(State.AnnouncedMs)}.",
            _ => Limit.Ms > OfflineLimit.LongMs ? "Shorter outages are missing." : null,
        };
        if (problem is null) return;
        var habit = State.IsPolled ? "omits its heartbeats, answers the backend's calls" : "sends a heartbeat";
        views.Warn(ChargerWarningKind.HeartbeatInterval, Charger.NoGun, charger.RecordMs,
            $"The charger {habit} every {Format(intervalMs)}, and counts as offline after a silence of {Format(Limit.Ms)}. {problem}");
    }

    private void WarnIfInDoubt(long timeMs)
    {
        while (DoubtDueMs is var dueMs && dueMs <= timeMs && dueMs != DueTimes.Never)
        {
            var effect = Limit.IsDecidedByBoot
                ? $"If a boot ends a silence of more than {Format(Limit.AtBootMs)}, that silence counts as offline. Any other silence"
                : "Until then, a silence";
            views.Warn(ChargerWarningKind.HeartbeatInterval, Charger.NoGun, dueMs,
                $"The charger was silent for more than {Format(dueMs - 1 - State.LastMs)}, and no heartbeat has shown its interval so far. "
                + $"{effect} of up to {Format(Limit.Ms)} may be misjudged. If the input has no heartbeats, set the limit yourself.");
        }
    }

    private static string Format(long ms)
    {
        var unitMs = ms switch { < 10 * MinuteMs => 1_000, < 10 * HourMs => MinuteMs, _ => HourMs };
        return DurationText.Of((ms + unitMs / 2) / unitMs * unitMs);
    }

    private ChargerSilence Judge(ChargerSilence silence, long? clockMs = null)
    {
        if (silence.UntilMs > 0 && silence.UntilMs - silence.FromMs <= silence.LimitMs)
            return new ChargerSilence(silence) { IsOffline = false };
        var protocol = charger.Context.Topic;
        return Silences.Judge(
            silence, ChargerSource.ActivityOf(protocol, charger.Output), clockMs ?? charger.Output.SourceClockMs(protocol));
    }

    private void Replace(int index, int count, List<ChargerSilence> added, TimelinePart part)
    {
        var silences = State.Silences;
        views.ChangeTimelines(Charger.NoGun, part, () =>
        {
            for (var removed = 0; removed < count; removed++) silences.RemoveAt(index);
            foreach (var (offset, silence) in added.Index()) silences.Insert(index + offset, silence);
        });
    }
}
