using System.Globalization;
using Analytics.Actors.Charging.Metering;
using Analytics.Actors.Charging.Ocpp;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Core.Windows.Devices;
using Analytics.Actors.Core.Windows.Samples;

namespace Analytics.Actors.Charging.Chargers;

/// <summary>What the messages of a charger have shown about its behavior. The numbers are persisted, and 16 and 32 are retired.</summary>
[Flags]
internal enum ChargerTraits
{
    None = 0,
    MetersOnGuns = 1,
    MetersOnConnectorZero = 2,
    StatusOnGuns = 4,
    StatusOnConnectorZero = 8,
    PeriodicIntervals = 64,
    OutOfOrder = 128,
    StopsWithAllIntervals = 256,
    StopsWithLastInterval = 512,
}

/// <summary>The state of one charger and the message that is being processed, as all parts of the OCPP protocol share them.</summary>
internal sealed class Charger(WindowContext context) : IGunOwner
{
    /// <summary>The value of <see cref="ChargerState.CallsWithoutResult"/> once a result has been seen.</summary>
    public const int ResultSeen = -1;

    /// <summary>The gun of a status, event or warning that concerns the whole charger.</summary>
    public const string NoGun = "";

    /// <summary>The most guns of a charger. Some of the work for a message grows with their number.</summary>
    public const int GunsMax = 256;

    /// <summary>How long a decision waits for messages that may have been overtaken.</summary>
    public const long ReorderWaitMs = 10_000;

    /// <summary>A topic that carries results rarely loses one, so waiting for it is more reliable than a guess.</summary>
    public const long ResultWaitMs = 15 * 60_000;

    public TrackedState State { get => field ??= new TrackedState(new ChargerState(), this); set; }

    public ItemOrigin Origin { get; set; }
    public IDeviceOutput Output { get; set; } = null!;
    public long NowMs { get; set; }

    /// <summary>A gun of the current message that exceeds <see cref="GunsMax"/>, or null.</summary>
    public int? FurtherGun { get; set; }

    public WindowContext Context => context;
    public OcppItems Items { get; } = (OcppItems)(context.ProtocolBuffers ??= new OcppItems(context.Topic.Views));
    public OcppMessage Message => Items.Reader.Message;
    public ChargerTransactions Transactions => new(State);
    public GunTimelines Timelines => State.Timelines;
    public Reconciler Reconciler => Items.Reconciler;
    public long RecordMs => Origin.TimestampMs;

    /// <summary>Null unless the view <c>availability</c> or <c>attempts</c> is declared.</summary>
    public ChargerReliability? Reliability => field ??= Items.HasAvailability || Items.HasAttempts ? new ChargerReliability(this) : null;

    public ChargerObservations? Observations => Reliability?.Observations;

    /// <summary>The corrected time of the message, or else the charger's present.</summary>
    public long TimeMs => Message.TimeMs ?? PresentMs;

    /// <summary>The timestamp of the record, or the time of the newest message while old messages arrive.</summary>
    public long PresentMs => new ChargerClock(this).IsSendingBacklog ? Math.Max(State.NewestMs, State.NewestHourMs) : RecordMs;

    public bool IsTimeUnknown => Message.CurrentTimeMs is null && new ChargerClock(this).MayBeReplay;

    public bool HasResults => State.CallsWithoutResult == ResultSeen;

    /// <summary>False for a record that the charger's last boot has overtaken.</summary>
    public bool IsAfterBoot => RecordMs >= State.BootMs;

    /// <summary>How long a stop waits for the result that links it to its start.</summary>
    public long GuessWaitMs => HasResults && !Transactions.HasRefusedStart ? ResultWaitMs : ReorderWaitMs;

    public bool Has(ChargerTraits trait) => (State.Traits & trait) != 0;

    public void Learn(ChargerTraits trait)
    {
        if (!Has(trait)) State.Traits |= trait;
    }

    public bool HasCapacityFor(int number)
    {
        if (State.Guns.Count < GunsMax || number == 0 || State.Guns.Contains(NameOf(number))) return true;
        FurtherGun ??= number;
        return false;
    }

    /// <summary>Returns the name of a connector or EVSE, and remembers that the charger has it.</summary>
    public string UseGun(int number)
    {
        var gun = NameOf(number);
        if (!State.Guns.Contains(gun)) State.Guns.Add(gun);
        return gun;
    }

    /// <summary>Returns the gun of a charger that is known to have at most one, or null.</summary>
    public string? UseOnlyGun() => State.Guns.Count switch { 0 => UseGun(1), 1 => State.Guns[0], _ => null };

    public void Add(string gun, GunPoint point)
    {
        point.DelayMs = RecordMs - point.TimeMs;
        State.Edit(Timelines).Add(gun, point);
    }

    /// <summary>Passes a status or a <c>chargingState</c> to the reconciliation of a gun.</summary>
    public void NoteStatus(string gun, string status, long timeMs)
    {
        PointKind? kind = status switch
        {
            "Available" => PointKind.Available,
            "Preparing" => PointKind.Preparing,
            "Occupied" => PointKind.Occupied,
            "Charging" => PointKind.Charging,
            "SuspendedEV" or "SuspendedEVSE" or "EVConnected" or "Idle" => PointKind.Suspended,
            "Finishing" => PointKind.Finishing,
            _ => null,
        };
        if (kind is { } known && !IsTimeUnknown) Add(gun, new GunPoint { Kind = known, TimeMs = timeMs });
    }

    public void Emit(string gun, in GridSample sample)
    {
        Items.Power(gun, sample, Origin, Output);
        Reliability?.Deliveries.OnSample(gun, sample);
    }

    public void Warn(ChargerWarning warning) =>
        Output.Raise(new ChargerWarned(Output.Shard, Output.Device, context.Topic.Views[0].Name, warning));

    /// <summary>Raises a warning about the current message.</summary>
    public void Warn(ChargerWarningKind kind, string gun, string text, double kwh = double.NaN) =>
        Warn(new ChargerWarning(kind, gun, TimeMs, text, kwh));

    long IGunOwner.WaitMsOf(string gun, EndedSession session) => new ChargerSessions(this).WaitMsOf(gun, session);

    void IGunOwner.Report(string gun, EndedSession session) => new ChargerSessions(this).Report(gun, session);

    public bool IsIdle(string gun) => Timelines.ActivityOf(gun).IsIdle;

    /// <summary>Reports that a gun without a transaction draws 0 kW.</summary>
    public void ReportIfIdle(string gun, long timeMs)
    {
        // A sample with the record timestamp would make all of a replayed log late.
        if (!IsTimeUnknown && IsIdle(gun)) Emit(gun, new GridSample(timeMs, SamplePhase.None));
    }

    /// <summary>Raises a warning for each transaction whose readings have ceased.</summary>
    public void CheckOverdue(long timeMs)
    {
        if (timeMs <= Timelines.OverdueAfterMs) return;
        for (var index = 0; index < State.Guns.Count; index++)
        {
            if (timeMs <= Timelines.ActivityOf(State.Guns[index]).OverdueAfterMs) continue;
            Add(State.Guns[index], new GunPoint { Kind = PointKind.Overdue, TimeMs = timeMs });
            Timelines.Commit();
        }
    }

    public static string NameOf(int number) => number.ToString(CultureInfo.InvariantCulture);

    /// <summary>Returns the state of a gun after all of its messages. The caller must not change it.</summary>
    public GunState? NewestOf(string gun) => Timelines.Find(gun, long.MaxValue)?.StateAt(long.MaxValue);
}
