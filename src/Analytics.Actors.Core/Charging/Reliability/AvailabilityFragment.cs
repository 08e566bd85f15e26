using System.Text.Json;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Core.Windows.Shaping;

namespace Analytics.Actors.Core.Charging.Reliability;

/// <summary>
/// The input of the OCPP view <c>availability</c> as objects. Reading the newest intervals costs the same for any length of the timelines.
/// </summary>
/// <remarks>The input of a call that was restored from a checkpoint may have only the JSON form. A module must handle both.</remarks>
public sealed class AvailabilityFragment : InputFragment
{
    // The typical size of an interval as JSON.
    private const long IntervalBytes = 100;

    private readonly DeferredFragment deferred;

    internal AvailabilityFragment(string[] names, long asOfMs, string timeZone, AvailabilityTimeline[] guns)
    {
        deferred = new DeferredFragment(names, guns.Sum(static gun => IntervalBytes * (1 + gun.Intervals.Count)), Write);
        AsOfMs = asOfMs;
        TimeZone = timeZone;
        Guns = guns;
    }

    /// <summary>The states are known up to this time, in Unix milliseconds.</summary>
    public long AsOfMs { get; }

    /// <summary>The station's time zone, as an IANA name or an offset.</summary>
    public string TimeZone { get; }

    /// <summary>The timelines, sorted by the name of the gun.</summary>
    public IReadOnlyList<AvailabilityTimeline> Guns { get; }

    /// <inheritdoc/>
    public override IReadOnlyList<string> Names => deferred.Names;

    internal override long SizeBytes => deferred.SizeBytes;

    /// <inheritdoc/>
    public override ReadOnlyMemory<byte> GetJson(string name) => deferred.GetJson(name);

    /// <inheritdoc/>
    public override bool TryGetSeries(string name, out NumericSeries series) => deferred.TryGetSeries(name, out series);

    private void Write(Utf8JsonWriter json)
    {
        json.WriteStartObject();
        json.WriteTime("asOf"u8, AsOfMs);
        json.WriteString("timeZone"u8, TimeZone);
        json.WriteStartArray("guns"u8);
        foreach (var gun in Guns)
        {
            var current = gun.Intervals[^1];
            json.WriteStartObject();
            json.WriteString("gunNo"u8, gun.GunNo);
            json.WriteString("charger"u8, gun.Charger);
            json.WriteString("state"u8, current.State);
            json.WriteTime("since"u8, current.StartMs);
            json.WriteErrorCodes(current.ErrorCodes);
            json.WriteIntervals(gun.Intervals);
            json.WriteEndObject();
        }

        json.WriteEndArray();
        json.WriteEndObject();
    }
}
