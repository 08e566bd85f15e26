using static Analytics.Actors.Core.Times.Milliseconds;

namespace Analytics.Actors.Tool.Suggest.Sessions;

/// <summary>What is wrong with a row of a table of sessions.</summary>
internal enum SessionFault { None, NoStation, NoStart, EndBeforeStart, InvalidEnergy, NoEnergy, NoEnd, NegativeEnergy, TooLong, TooMuchPower }

/// <param name="Currency">Empty if the row names none.</param>
internal readonly record struct SessionCost(double Amount, string Currency);

/// <summary>One row as a session. A value is null if the row does not give it. Times are Unix milliseconds.</summary>
/// <param name="ChargedMs">The end of charging.</param>
internal sealed record TableSession(string? Station, string? Gun, string? Id, long? StartMs, long? EndMs, long? ChargedMs, double? Kwh)
{
    /// <summary>The gun of a row that lacks the gun's id.</summary>
    public const string UnknownGun = "unknown";

    // Above the megawatt chargers for trucks.
    private const double PowerMaxKw = 1_500;

    /// <summary>True if the energy is too large to be a measurement. <see cref="Kwh"/> is then null.</summary>
    public bool HasInvalidEnergy { get; init; }

    /// <summary>True if the start and the end are at midnight. The session may then have lasted up to a day longer.</summary>
    public bool HasOnlyDates { get; init; }

    /// <summary>The amount that the driver has paid. Only a report reads it.</summary>
    public SessionCost? Cost { get; init; }

    /// <summary>The time from the start to the end, or null if the session has only dates or no plausible end.</summary>
    public long? DurationMs =>
        !HasOnlyDates && (EndMs ?? ChargedMs) - StartMs is >= 0 and <= SessionLayout.PlausibleMs ? PlausibleEndMs - StartMs : null;

    /// <summary>False if the row cannot be assigned to a station and a time.</summary>
    public bool IsUsable => Fault is not (SessionFault.NoStation or SessionFault.NoStart or SessionFault.EndBeforeStart);

    /// <summary>The end of charging of a usable session.</summary>
    public long PlausibleChargedMs => Plausible(ChargedMs);

    /// <summary>The end of a usable session.</summary>
    public long PlausibleEndMs => Math.Max(Plausible(EndMs), PlausibleChargedMs);

    public SessionFault Fault =>
        Station is null ? SessionFault.NoStation
        : StartMs is null ? SessionFault.NoStart
        : ChargedMs < StartMs ? SessionFault.EndBeforeStart
        : HasInvalidEnergy ? SessionFault.InvalidEnergy
        : Kwh is null ? SessionFault.NoEnergy
        : Kwh < 0 ? SessionFault.NegativeEnergy
        : ChargedMs is null ? SessionFault.NoEnd
        : ChargedMs - StartMs > SessionLayout.PlausibleMs ? SessionFault.TooLong
        : Kwh > PowerMaxKw * Math.Max(ChargedMs.Value - StartMs.Value, HasOnlyDates ? DayMs : 2 * MinuteMs) / HourMs ? SessionFault.TooMuchPower
        : SessionFault.None;

    // A wrong year must not stretch a report or create millions of hours, so such a session counts at its start.
    private long Plausible(long? endMs) => endMs - StartMs <= SessionLayout.PlausibleMs ? endMs!.Value : StartMs!.Value;
}
