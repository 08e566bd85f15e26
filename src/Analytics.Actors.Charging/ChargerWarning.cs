using System.Text.Json;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Records.Timestamps;

namespace Analytics.Actors.Charging;

/// <summary>The causes of warnings about an OCPP charger. The numbers are persisted, and the names are public in kebab case.</summary>
internal enum ChargerWarningKind
{
    CounterGlitch, CounterReset, CounterJump, MixedCounters, StartRegister, PowerMismatch, PowerGap, UncountedGrowth, InvalidReading,
        UnusedReading,
    MissingStart, MissingStop, UnmatchedStop, ForeignId, OverlappingTransactions, OverlappingIntervals, UnknownEnergy, LateCorrection,
        WrongClock, ClockLag,
    AmbiguousGun, HeartbeatInterval, BootLoop, ChargingWhileDown, TooManyEvents, MeterAfterFault, BootNotAccepted,
}

/// <summary>Something that a charger sent and that was ignored, corrected or found doubtful.</summary>
/// <param name="Gun">Empty if the warning concerns the whole charger.</param>
/// <param name="Text">Complete sentences that name the cause and the handling.</param>
/// <param name="Kwh">The energy that the warning concerns, or NaN if it concerns none or the amount is unknown.</param>
internal sealed record ChargerWarning(ChargerWarningKind Kind, string Gun, long TimeMs, string Text, double Kwh = double.NaN)
{
    private static readonly string[] Names = Array.ConvertAll(
        Enum.GetNames<ChargerWarningKind>(), JsonNamingPolicy.KebabCaseLower.ConvertName);

    public string Name => NameOf(Kind);

    /// <summary>True for the kinds that concern the uptime, and not the energy.</summary>
    public bool AffectsUptime => Kind >= ChargerWarningKind.HeartbeatInterval;

    public uint Bit => BitOf(Kind);

    public static string NameOf(ChargerWarningKind kind) => Names[(int)kind];

    public static uint BitOf(ChargerWarningKind kind) => 1u << (int)kind;

    public static IEnumerable<string> NamesOf(uint bits) => Names.Where((_, index) => (bits >> index & 1) != 0);

    /// <summary>The text with its place and its energy.</summary>
    public string Describe(string charger)
    {
        var gun = Gun.Length == 0 ? "" : $", connector {Gun}";
        var energy = double.IsNaN(Kwh) ? "" : FormattableString.Invariant($" This concerns {Kwh:0.###} kWh.");
        return $"Charger {charger}{gun}, {RecordTimestamp.Format(TimeMs)}: {Text}{energy}";
    }
}

/// <summary>The messages of an OCPP charger needed a correction, or left a doubt.</summary>
/// <param name="Topic">The first view of the charger's source.</param>
internal sealed record ChargerWarned(ShardId Shard, string Charger, string Topic, ChargerWarning Warning) : ShardEvent(Shard);
