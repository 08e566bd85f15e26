namespace Analytics.Actors.Tool.Demo.Ocpp;

/// <summary>The protocol version that a simulated charger speaks.</summary>
internal enum OcppVersion { V16, V201, V21 }

/// <summary>Behavior of real chargers and central systems that a consumer of their frames must handle.</summary>
[Flags]
internal enum ChargerQuirks
{
    None = 0,

    /// <summary>A sampled value has neither measurand nor unit, so it is the import register in Wh.</summary>
    Defaults = 1 << 0,

    /// <summary>Values are scaled by a power of ten.</summary>
    Multiplier = 1 << 1,

    /// <summary>Energy and power are reported per phase, in kWh and kW, without a total.</summary>
    Phases = 1 << 2,

    /// <summary>Every meter value repeats the register of the transaction's start, with the context Transaction.Begin.</summary>
    BeginRegister = 1 << 3,

    /// <summary>The main meter, which is the sum of all guns, is reported as connector 0.</summary>
    ConnectorZero = 1 << 4,

    /// <summary>The export register is reported before the import register.</summary>
    ExportRegister = 1 << 5,

    /// <summary>Meter values include signed data.</summary>
    SignedValues = 1 << 6,

    /// <summary>Meter values have no transaction id, so only the result of StartTransaction links a stop to its start.</summary>
    IdOnlyInResult = 1 << 7,

    /// <summary>Only the first event of a transaction names the EVSE.</summary>
    EvseOnlyInFirstEvent = 1 << 8,

    /// <summary>Some calls are answered with CALLERROR, and the charger retries them with a new message id.</summary>
    CallErrors = 1 << 9,

    /// <summary>The topic carries the calls of the charger, but not their results.</summary>
    NoResults = 1 << 10,

    /// <summary>The charger is sometimes offline for hours, and sends its queued transaction messages when it reconnects.</summary>
    OfflineQueue = 1 << 11,

    /// <summary>Some calls are delivered twice.</summary>
    Repeats = 1 << 12,

    /// <summary>The charger labels its local time as UTC.</summary>
    ClockAhead = 1 << 13,

    /// <summary>The clock was never set, and starts in the year 2000.</summary>
    ClockNotSet = 1 << 14,
}

/// <summary>A simulated charger model.</summary>
internal sealed record ChargerModel(OcppVersion Version, ChargerQuirks Quirks)
{
    /// <summary>The fleet uses these models in turn. The first three cover all versions, and all six cover all quirks.</summary>
    public static IReadOnlyList<ChargerModel> All { get; } =
    [
        new(OcppVersion.V16, ChargerQuirks.Defaults | ChargerQuirks.IdOnlyInResult | ChargerQuirks.CallErrors | ChargerQuirks.OfflineQueue),
        new(OcppVersion.V201,
            ChargerQuirks.Multiplier | ChargerQuirks.EvseOnlyInFirstEvent | ChargerQuirks.SignedValues | ChargerQuirks.OfflineQueue | ChargerQuirks.Repeats),
        new(OcppVersion.V21, ChargerQuirks.ExportRegister | ChargerQuirks.ConnectorZero | ChargerQuirks.CallErrors | ChargerQuirks.ClockAhead),
        new(OcppVersion.V16,
            ChargerQuirks.Phases | ChargerQuirks.BeginRegister | ChargerQuirks.ConnectorZero | ChargerQuirks.SignedValues | ChargerQuirks.Repeats),
        new(OcppVersion.V16, ChargerQuirks.NoResults | ChargerQuirks.ExportRegister | ChargerQuirks.OfflineQueue | ChargerQuirks.Repeats),
        new(OcppVersion.V201, ChargerQuirks.Defaults | ChargerQuirks.EvseOnlyInFirstEvent | ChargerQuirks.NoResults | ChargerQuirks.ClockNotSet),
    ];

    public bool Has(ChargerQuirks quirk) => (Quirks & quirk) != 0;

    public override string ToString() => $"OCPP {Version switch { OcppVersion.V16 => "1.6", OcppVersion.V201 => "2.0.1", _ => "2.1" }}; {Quirks}";
}
