using System.Globalization;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records.Ocpp;
using Analytics.Actors.Core.Windows.Samples;

namespace Analytics.Actors.Core.Windows.Devices;

/// <summary>What the messages of a charger have shown about its behavior. The numbers are persisted.</summary>
[Flags]
internal enum ChargerTraits
{
    None = 0,
    MetersOnGuns = 1,
    MetersOnConnectorZero = 2,
    StatusOnGuns = 4,
    StatusOnConnectorZero = 8,
    StopsWithRegister = 16,
    StopsWithoutRegister = 32,
    PeriodicIntervals = 64,
    OutOfOrder = 128,
    StopsWithAllIntervals = 256,
    StopsWithLastInterval = 512,
}

/// <summary>The state of one charger and the message that is being processed, as all parts of the OCPP protocol share them.</summary>
internal sealed class Charger(WindowContext context)
{
    /// <summary>The value of <see cref="ChargerState.CallsWithoutResult"/> once a result has been seen.</summary>
    public const int ResultSeen = -1;

    /// <summary>How long a decision waits for messages that may have been overtaken.</summary>
    public const long ReorderWaitMs = 10_000;

    // A topic that carries results rarely loses one, so waiting for it is more reliable than a guess.
    private const long ResultWaitMs = 15 * 60_000;

    public ChargerState State { get; set; } = new();

    /// <summary>True if the state must be checkpointed.</summary>
    public bool IsChanged { get; set; }

    public ItemOrigin Origin { get; set; }
    public IDeviceOutput Output { get; set; } = null!;
    public long NowMs { get; set; }

    public WindowContext Context => context;
    public OcppItems Items => context.Ocpp;
    public OcppMessage Message => Items.Reader.Message;
    public ChargerTransactions Transactions => new(State);

    /// <summary>The corrected time of the message, or else the charger's present.</summary>
    public long TimeMs => Message.TimeMs ?? PresentMs;

    /// <summary>The newest corrected time of a message. Only its hour is persisted.</summary>
    public long NewestMs { get => Math.Max(field, State.NewestHourMs); set; }

    /// <summary>The timestamp of the record, or the time of the newest message while old messages arrive.</summary>
    public long PresentMs => ChargerClock.IsSendingBacklog(State, Origin.TimestampMs) ? NewestMs : Origin.TimestampMs;

    public bool IsTimeUnknown => Message.CurrentTimeMs is null && ChargerClock.MayBeReplay(State, Origin.TimestampMs);

    public bool HasResults => State.CallsWithoutResult == ResultSeen;

    /// <summary>How long a stop waits for the result that links it to its start.</summary>
    public long GuessWaitMs => HasResults && !Transactions.HasRefusedStart ? ResultWaitMs : ReorderWaitMs;

    public bool Has(ChargerTraits trait) => ((ChargerTraits)State.Traits & trait) != 0;

    public void Learn(ChargerTraits trait)
    {
        IsChanged |= !Has(trait);
        State.Traits |= (int)trait;
    }

    /// <summary>Returns the name of a connector or EVSE, and remembers that the charger has it.</summary>
    public string UseGun(int number)
    {
        var gun = NameOf(number);
        if (State.Guns.Contains(gun)) return gun;
        State.Guns.Add(gun);
        IsChanged = true;
        return gun;
    }

    /// <summary>Returns the gun of a charger that is known to have at most one, or null.</summary>
    public string? UseOnlyGun() => State.Guns.Count switch { 0 => UseGun(1), 1 => State.Guns[0], _ => null };

    public void Power(string gun, in MeterReading reading, SamplePhase phase) => Items.Power(gun, reading, phase, Origin, Output);

    /// <summary>Reports that a gun without a transaction draws 0 kW.</summary>
    public void ReportIfIdle(string gun, long timeMs)
    {
        // A sample with the record timestamp would make all of a replayed log late.
        if (IsTimeUnknown) return;
        if (Transactions.LatestOn(gun, long.MaxValue) is not { HasStopMs: false }) Power(gun, new MeterReading(timeMs), SamplePhase.None);
    }

    public static string NameOf(int number) => number.ToString(CultureInfo.InvariantCulture);
}
