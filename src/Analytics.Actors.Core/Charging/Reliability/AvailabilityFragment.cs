using System.Text.Json;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Core.Windows.Shaping;

namespace Analytics.Actors.Core.Charging.Reliability;

/// <summary>
/// The input of the OCPP view <c>availability</c> as objects. Reading the newest intervals costs the same for any length of the timelines.
/// </summary>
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

    internal override FragmentForm Form => new(IsView: true);

    /// <inheritdoc/>
    public override ReadOnlyMemory<byte> GetJson(string name) => deferred.GetJson(name);

    /// <inheritdoc/>
    public override bool TryGetSeries(string name, out NumericSeries series) => deferred.TryGetSeries(name, out series);

    /// <summary>Reads what <see cref="Write"/> has written. Returns null for other fields, such as those of another view.</summary>
    internal static AvailabilityFragment? Restore(InputFragment fields)
    {
        if (fields.Names is not [var name] || !fields.GetJson(name).Span.StartsWith("{\"asOf\":"u8)) return null;
        try
        {
            using var document = JsonDocument.Parse(fields.GetJson(name));
            var view = document.RootElement;
            AvailabilityTimeline[] guns = [.. view.GetProperty("guns").EnumerateArray().Select(ReadTimeline)];
            return new AvailabilityFragment([name], ReadTime(view, "asOf"), view.GetProperty("timeZone").GetString()!, guns);
        }
        catch (Exception other) when (other is JsonException or KeyNotFoundException or InvalidOperationException or FormatException)
        {
            // The topic had another declaration when the fields were stored.
            return null;
        }
    }

    private static AvailabilityTimeline ReadTimeline(JsonElement gun) => new(
        gun.GetProperty("gunNo").GetString()!, gun.GetProperty("charger").GetString()!,
        [.. gun.GetProperty("intervals").EnumerateArray().Select(ReadInterval)]);

    private static TimelineInterval ReadInterval(JsonElement interval)
    {
        string[] errorCodes = interval.TryGetProperty("errorCodes", out var codes) ? [.. codes.EnumerateArray().Select(code => code.GetString()!)] : [];
        var isOnline = interval.TryGetProperty("online", out _);
        return new TimelineInterval(ReadTime(interval, "start"), interval.GetProperty("state").GetString(), errorCodes, isOnline);
    }

    private static long ReadTime(JsonElement owner, string name) => owner.GetProperty(name).GetDateTimeOffset().ToUnixTimeMilliseconds();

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
