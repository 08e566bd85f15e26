using System.Collections;
using System.Collections.Concurrent;
using System.Text.Json;
using Analytics.Actors.Core.Charging.Reliability;
using Analytics.Actors.Core.Modules;
using NodaTime;
using NodaTime.Text;
using static Analytics.Actors.Samples.TolerantInput;

namespace Analytics.Actors.Samples.Outages;

/// <summary>The input field <c>availability</c>, which the OCPP view of the same name provides.</summary>
/// <param name="AsOfMs">The states are known up to this time.</param>
internal sealed record AvailabilityInput(long AsOfMs, string TimeZone, DateTimeZone Zone, IReadOnlyList<AvailabilityTimeline> Timelines)
{
    private const string FieldName = "availability";

    private static readonly ConcurrentDictionary<string, DateTimeZone> Zones = new(StringComparer.Ordinal);

    public IReadOnlyList<GunTimeline> Guns { get; } = [.. Timelines.Select(GunOf)];

    public LocalDate Today => Instant.FromUnixTimeMilliseconds(AsOfMs).InZone(Zone).Date;

    /// <summary>Returns null if the field is absent, invalid or without guns.</summary>
    public static AvailabilityInput? Read(ModuleInput input)
    {
        var owner = input.Fragments.LastOrDefault(topic => topic.Fragment?.Names.Contains(FieldName) == true);
        if (owner.Fragment is AvailabilityFragment typed && ZoneOf(typed.TimeZone) is { } known)
            return new AvailabilityInput(typed.AsOfMs, typed.TimeZone, known, typed.Guns);

        var view = Element(input, FieldName);
        var timeZone = Text(Field(view, "timeZone"));
        if (TimeOf(Field(view, "asOf")) is not { } asOfMs || ZoneOf(timeZone) is not { } zone) return null;
        var guns = Items(Field(view, "guns")).Select(TimelineOf).OfType<AvailabilityTimeline>().DistinctBy(gun => gun.GunNo).ToList();
        return guns.Count == 0 ? null : new AvailabilityInput(asOfMs, timeZone!, zone, guns);
    }

    public static GunTimeline GunOf(AvailabilityTimeline gun) => new(gun.GunNo, gun.Charger, new Intervals(gun.Intervals));

    public long StartOf(LocalDate day) => Zone.AtStartOfDay(day).ToInstant().ToUnixTimeMilliseconds();

    /// <summary>Converts a local time. An ambiguous time maps to its first occurrence.</summary>
    public long ToUnixMs(DateTime local) => Zone.AtLeniently(LocalDateTime.FromDateTime(local)).ToInstant().ToUnixTimeMilliseconds();

    private static AvailabilityTimeline? TimelineOf(JsonElement gun)
    {
        var listed = Field(gun, "intervals");
        var intervals = new List<TimelineInterval>(Count(listed));
        foreach (var interval in Items(listed))
        {
            if (TimeOf(Field(interval, "start")) is not { } startMs || (intervals is [.., var last] && last.StartMs >= startMs)) continue;
            var codes = Field(interval, "errorCodes");
            IReadOnlyList<string> errorCodes = Count(codes) == 0 ? [] : [.. Items(codes).Select(Text).OfType<string>()];
            var isOnline = Field(interval, "online").ValueKind == JsonValueKind.True;
            intervals.Add(new TimelineInterval(startMs, Text(Field(interval, "state")), errorCodes, isOnline));
        }

        return intervals.Count > 0 && Text(Field(gun, "gunNo")) is { } name
            ? new AvailabilityTimeline(name, Text(Field(gun, "charger")) ?? "", intervals) : null;
    }

    private static GunState StateOf(string? name) => name switch
    {
        "available" => GunState.Available,
        "occupied" => GunState.Occupied,
        "up" => GunState.Up,
        "faulted" => GunState.Faulted,
        "unavailable" => GunState.Unavailable,
        "offline" => GunState.Offline,
        _ => GunState.Unknown,
    };

    // The limits keep calendar arithmetic from overflowing.
    private static long? TimeOf(JsonElement time) =>
        time.ValueKind == JsonValueKind.String && time.TryGetDateTimeOffset(out var value) && value.Year is >= 1970 and < 9000
            ? value.ToUnixTimeMilliseconds()
            : null;

    private static DateTimeZone? ZoneOf(string? name)
    {
        if (name is null) return null;
        if (Zones.TryGetValue(name, out var zone)) return zone;
        zone = DateTimeZoneProviders.Tzdb.GetZoneOrNull(name)
            ?? (OffsetPattern.GeneralInvariantWithZ.Parse(name) is { Success: true } offset ? DateTimeZone.ForOffset(offset.Value) : null);
        return zone is null ? null : Zones.GetOrAdd(name, zone);
    }

    /// <summary>Converts only the intervals that a module reads.</summary>
    private sealed class Intervals(IReadOnlyList<TimelineInterval> source) : IReadOnlyList<StateInterval>
    {
        public int Count => source.Count;

        public StateInterval this[int index] => Convert(source[index]);

        public IEnumerator<StateInterval> GetEnumerator() => source.Select(Convert).GetEnumerator();

        IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();

        private static StateInterval Convert(TimelineInterval one) => new(one.StartMs, StateOf(one.State), one.ErrorCodes, one.IsOnline);
    }
}
