using System.Text.Json;
using Analytics.Actors.Core.Literals;
using Analytics.Actors.Core.Times;

namespace Analytics.Actors.Tool.Suggest.Sessions;

/// <summary>
/// The values of a session as its row has them, before the time zone is known. A value is null if the row does not give it.
/// </summary>
/// <param name="Station">The cell of the station, which may be a placeholder.</param>
internal sealed record SessionCells(
    long Line, string? Station, string? Gun, string? Id, ParsedTime? Start, ParsedTime? End, ParsedTime? Charged, double? Kwh)
{
    // A larger number is no measurement, and sums of such numbers can overflow.
    private const double KwhMax = 1e9;

    /// <summary>The hash of all columns of the row. Only the cells of <see cref="SessionLayout.Sessions"/> have it.</summary>
    public UInt128 RowHash { get; init; }

    public bool HasStation => Station is not null && !TimeParts.IsMissing(Station);

    public bool HasTime => (Start ?? End) is not null;

    public long? LengthMs => (End ?? Charged)?.Ms - Start?.Ms;

    public static SessionCells Of(SessionLayout layout, JsonElement item, long line)
    {
        var span = layout.Span;
        var place = layout.Place;
        var end = span.End.Read(item);
        return new SessionCells(
            line, place.Station is null ? SessionLayout.OnlyStation : place.Station.TextOf(item),
            place.Keys.Count == 0 ? null : string.Join('/', place.Keys.Select(key => key.TextOf(item) ?? TableSession.UnknownGun)),
            layout.Id?.TextOf(item),
            span.Start.Read(item), end, span.Charged == span.End ? end : span.Charged.Read(item), layout.Energy.KwhOf(item));
    }

    /// <param name="zone">The zone of times without an offset.</param>
    public TableSession In(LocalClock zone)
    {
        var startMs = Start?.ToUtcMs(zone);
        var isInvalid = Kwh is > KwhMax or < -KwhMax;
        return new TableSession(HasStation ? Station : null, Gun, Id, startMs, EndOf(End), EndOf(Charged), isInvalid ? null : Kwh)
        {
            HasInvalidEnergy = isInvalid,
            HasOnlyDates = Start?.Ms % Milliseconds.DayMs == 0 && End?.Ms % Milliseconds.DayMs == 0,
        };

        // A session may end in the hour that repeats at the end of daylight saving time.
        long? EndOf(ParsedTime? end) => end is not { } time ? null
            : time.IsUtc || time.ToUtcMs(zone) >= startMs ? time.ToUtcMs(zone)
            : zone.ToUtcCandidates(time.Ms).SecondMs;
    }
}
