using System.Text.Json;
using Analytics.Actors.Core.Times;
using static Analytics.Actors.Core.Times.Milliseconds;

namespace Analytics.Actors.Tool.Suggest.Sessions;

/// <summary>What is wrong with a row of a table of sessions.</summary>
internal enum SessionFault { None, NoStation, NoStart, EndBeforeStart, NoEnergy, NoEnd, NegativeEnergy, TooLong, TooMuchPower }

/// <summary>One row as a session. A value is null if the row does not give it. Times are Unix milliseconds.</summary>
/// <param name="ChargedMs">The end of charging.</param>
internal sealed record TableSession(string? Station, string? Gun, string? Id, long? StartMs, long? EndMs, long? ChargedMs, double? Kwh)
{
    /// <summary>The gun of a row that lacks the gun's id.</summary>
    public const string UnknownGun = "unknown";

    // Above the megawatt chargers for trucks.
    private const double PowerMaxKw = 1_500;

    public SessionFault Fault =>
        Station is null ? SessionFault.NoStation
        : StartMs is null ? SessionFault.NoStart
        : ChargedMs < StartMs ? SessionFault.EndBeforeStart
        : Kwh is null ? SessionFault.NoEnergy
        : Kwh < 0 ? SessionFault.NegativeEnergy
        : ChargedMs is null ? SessionFault.NoEnd
        : ChargedMs - StartMs > SessionLayout.PlausibleMs ? SessionFault.TooLong
        : Kwh > PowerMaxKw * Math.Max(ChargedMs.Value - StartMs.Value, 2 * MinuteMs) / HourMs ? SessionFault.TooMuchPower
        : SessionFault.None;

    /// <param name="zone">The zone of times without an offset.</param>
    public static TableSession Of(SessionLayout layout, JsonElement item, LocalClock zone)
    {
        var (span, keys) = (layout.Span, layout.Place.Keys);
        var startMs = span.Start.Read(item)?.ToUtcMs(zone);
        return new TableSession(
            layout.StationOf(item), keys.Count == 0 ? null : string.Join('/', keys.Select(key => key.TextOf(item) ?? UnknownGun)), layout.Id?.TextOf(item),
            startMs, EndOf(span.End), EndOf(span.Charged), layout.Energy.KwhOf(item));

        // A session may end in the hour that repeats at the end of daylight saving time.
        long? EndOf(SessionTime end) => end.Read(item) is not { } time ? null
            : time.IsUtc || time.ToUtcMs(zone) >= startMs ? time.ToUtcMs(zone)
            : zone.ToUtcCandidates(time.Ms).SecondMs;
    }
}
