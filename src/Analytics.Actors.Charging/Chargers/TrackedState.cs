using Analytics.Actors.Charging.Metering;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Core.Windows.Devices;

namespace Analytics.Actors.Charging.Chargers;

/// <summary>
/// The stored state of one charger, which marks itself as changed at every write. <see cref="ChargerState"/> documents the fields.
/// To write to a nested message, such as a transaction, pass it through <see cref="Edit"/>.
/// </summary>
internal sealed class TrackedState(ChargerState stored, IGunOwner owner)
{
    /// <summary>True if the current message or timer has written to the state.</summary>
    public bool IsChanged { get; private set; }

    public TrackedList<string> Guns => new(stored.Guns, this);
    public TrackedList<TransactionState> Transactions => new(stored.Transactions, this);
    public TrackedList<TransactionState> EarlyResults => new(stored.EarlyResults, this);
    public TrackedList<HeldItem> Held => new(stored.Held, this);
    public TrackedList<HeldItem> Unsynchronized => new(stored.Unsynchronized, this);
    public TrackedList<FaultState> Faults => new(stored.Faults, this);
    public TrackedList<FaultState> Connectors => new(stored.Connectors, this);
    public TrackedList<uint> RecentStatuses => new(stored.RecentStatuses, this);
    public TrackedList<ViewPlacement> Placements => new(stored.Placements, this);
    public GunTimelines Timelines => field ??= new GunTimelines(stored.Segments, owner);
    public HeldItem? LastRecord => stored.LastRecord;

    /// <summary>Created on first use, so only the views <c>availability</c> and <c>attempts</c> may read it.</summary>
    public ReliabilityState Reliability => stored.Reliability ??= new ReliabilityState { Heartbeat = new Cadence() };

    /// <summary>A silence that has not been judged can still change, even if it is older than the retained events.</summary>
    public long FinalUntilMs => stored.Reliability is not { } known ? 0
        : Math.Min(Math.Min(known.FloorMs, known.LastMs), known.Silences is [var oldest, ..] ? oldest.FromMs : long.MaxValue);

    public int CallsWithoutResult { get => stored.CallsWithoutResult; set => Edit(stored).CallsWithoutResult = value; }
    public ChargerTraits Traits { get => (ChargerTraits)stored.Traits; set => Edit(stored).Traits = (int)value; }
    public long ClockOffsetMs { get => stored.ClockOffsetMs; set => Edit(stored).ClockOffsetMs = value; }
    public long NewestMs { get => stored.NewestMs; set => Edit(stored).NewestMs = value; }
    public long NewestHourMs { get => stored.NewestHourMs; set => Edit(stored).NewestHourMs = value; }
    public long BacklogMinuteMs { get => stored.BacklogMinuteMs; set => Edit(stored).BacklogMinuteMs = value; }
    public long ForgottenUntilMs { get => stored.ForgottenUntilMs; set => Edit(stored).ForgottenUntilMs = value; }
    public long FirstUntimedMs { get => stored.FirstUntimedMs; set => Edit(stored).FirstUntimedMs = value; }
    public long BootMs { get => stored.BootMs; set => Edit(stored).BootMs = value; }
    public long StatusFloorMs { get => stored.StatusFloorMs; set => Edit(stored).StatusFloorMs = value; }
    public long UntimedStatusMs { get => stored.UntimedStatusMs; set => Edit(stored).UntimedStatusMs = value; }
    public long AlignedIntervalMs { get => stored.AlignedIntervalMs; set => Edit(stored).AlignedIntervalMs = value; }
    public long AlignedLengthMs { get => stored.AlignedLengthMs; set => Edit(stored).AlignedLengthMs = value; }
    public int StartTimestampVotes { get => stored.StartTimestampVotes; set => Edit(stored).StartTimestampVotes = value; }

    public bool HasIsLocal => Clock.HasIsLocal;
    public bool IsLocal { get => Clock.IsLocal; set => Edit(Clock).IsLocal = value; }
    public bool WasPrompt { get => Clock.WasPrompt; set => Edit(Clock).WasPrompt = value; }
    public bool IsLive { get => Clock.IsLive; set => Edit(Clock).IsLive = value; }
    public long MeteredMs { get => Clock.MeteredMs; set => Edit(Clock).MeteredMs = value; }
    public long MeteredRecordMs { get => Clock.MeteredRecordMs; set => Edit(Clock).MeteredRecordMs = value; }
    public long OnlineMs { get => Clock.OnlineMs; set => Edit(Clock).OnlineMs = value; }
    public long EarlierOnlineMs { get => Clock.EarlierOnlineMs; set => Edit(Clock).EarlierOnlineMs = value; }
    public long SilentFromMs { get => Clock.SilentFromMs; set => Edit(Clock).SilentFromMs = value; }
    public long SilentUntilMs { get => Clock.SilentUntilMs; set => Edit(Clock).SilentUntilMs = value; }
    public long LagMs { get => Clock.LagMs; set => Edit(Clock).LagMs = value; }
    public long LagSinceMs { get => Clock.LagSinceMs; set => Edit(Clock).LagSinceMs = value; }

    /// <summary>A write causes no checkpoint, because reporting a slot again after a restart is harmless.</summary>
    public long AliveSlot { get => stored.AliveSlot; set => stored.AliveSlot = value; }

    private ClockState Clock => stored.Clock ??= new ClockState();

    private IEnumerable<WaitState> Waits => stored.Segments.SelectMany(segment => new[] { segment.SessionWait, segment.WarningWait }).OfType<WaitState>();

    /// <summary>Returns a part of the state for writing.</summary>
    public T Edit<T>(T part) where T : class
    {
        IsChanged = true;
        return part;
    }

    public ViewPlacement? PlacementOf(TopicConfiguration view)
    {
        for (var index = 0; index < stored.Placements.Count; index++)
            if (stored.Placements[index].View == view.Name) return stored.Placements[index];
        return null;
    }

    /// <inheritdoc cref="GunSegment.Expire"/>
    public void ExpireWaits(long nowMs, long recordMs, long beforeMs) => IsChanged |= Timelines.Expire(nowMs, recordMs, beforeMs);

    /// <summary>
    /// Clamps future processing times to the current time. The next owner would do the same, so this causes no checkpoint.
    /// </summary>
    public void LimitTimers(long nowMs)
    {
        foreach (var held in stored.Held.Concat(stored.Unsynchronized))
        {
            held.HeldMs = Math.Min(held.HeldMs, nowMs);
            held.GuessMs = Math.Min(held.GuessMs, nowMs + Charger.ResultWaitMs);
        }

        foreach (var wait in Waits) wait.SinceMs = Math.Min(wait.SinceMs, nowMs);
    }

    /// <summary>Postpones the waits that began during a backlog. Returns false if nothing waits.</summary>
    public bool Skip(BacklogGap gap)
    {
        foreach (var held in stored.Held.Concat(stored.Unsynchronized))
        {
            var byMs = gap.Skip(held.HeldMs) - held.HeldMs;
            held.HeldMs += byMs;
            if (held.GuessMs > 0) held.GuessMs += byMs;
        }

        foreach (var wait in Waits) wait.SinceMs = gap.Skip(wait.SinceMs);
        return stored.Held.Count + stored.Unsynchronized.Count > 0 || Waits.Any();
    }

    /// <summary>Ends the changes of a message or timer. What a waiting segment emits later is attributed to this record.</summary>
    public void EndChange(in ItemOrigin origin)
    {
        stored.LastRecord = Timelines.DueMs == DueTimes.Never ? null : origin.Hold("", [], 0);
        IsChanged = false;
    }

    // The generated code computes the size of a message once for each level around it, so this method writes the outer level itself.
    public byte[] Save(StateWriter writer)
    {
        writer.Message(WindowState.ChargerFieldNumber, stored);
        return writer.Take();
    }
}
