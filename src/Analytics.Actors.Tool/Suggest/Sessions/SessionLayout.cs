using System.Text.Json;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Node.Configuration;
using static System.FormattableString;
using static Analytics.Actors.Core.Times.Milliseconds;

namespace Analytics.Actors.Tool.Suggest.Sessions;

/// <summary>The columns that describe the sessions in a set of rows.</summary>
internal sealed class SessionLayout
{
    /// <summary>The station of rows that name none.</summary>
    public const string OnlyStation = "station";

    /// <summary>A longer session is more likely an error in the data.</summary>
    public const long PlausibleMs = 45 * DayMs;

    private SessionLayout(SessionRows rows, SessionSpan span, SessionEnergy energy, SessionPlace place)
    {
        (Rows, Span, Energy, Place) = (rows, span, energy, place);
        Lengths = span.Start.LengthsTo(span.End);
        var id = rows.Columns.Except([.. span.Columns, .. energy.Columns, .. place.Keys]).Where(column => column != place.Station && MayBeId(column))
            .OrderByDescending(column => column.Has(Hint.Session)).ThenBy(column => column.Path == "id").FirstOrDefault();
        AreIntervals = Lengths.Distinct().ToList() is [> 0 and <= HourMs and var length] && HourMs % length == 0
            && (id is null || !id.Has(Hint.Session) || id.Distinct.Count < id.Values.Count);
        Id = AreIntervals ? null : id;
    }

    public SessionRows Rows { get; }
    public SessionSpan Span { get; }
    public SessionEnergy Energy { get; }
    public SessionPlace Place { get; }

    /// <summary>Null if no column identifies a session.</summary>
    public SessionColumn? Id { get; }

    /// <summary>The lengths of the sessions in milliseconds.</summary>
    public List<long> Lengths { get; }

    /// <summary>True if all rows have the same length, as the intervals of a meter do.</summary>
    public bool AreIntervals { get; }

    /// <summary>The zone that a column names for all rows, or null.</summary>
    public PipelineZone? NamedZone => Rows.Columns
        .Where(column => column.Distinct.Count == 1 && ChargingHints.Has(column.Path, "timezone", "zone", "tz", "zeitzone") && !IsAbbreviation(column))
        .Select(column => LocalClock.TryParse(column.Values[0], out var zone) ? new PipelineZone(zone, $"the value of {column.Path}") : null)
        .FirstOrDefault(zone => zone is not null);

    /// <summary>Returns null if the rows are not sessions.</summary>
    /// <param name="known">The place that the names of a Kafka topic's fields suggest.</param>
    /// <exception cref="BadArgumentsException">A choice is open or wrong. The message names the candidates.</exception>
    public static SessionLayout? Find(SessionRows rows, SessionPlace? known = null)
    {
        var choices = rows.Choices;
        if (choices.Energy is SessionChoices.None || (!rows.IsTable && choices.Energy is null && !rows.Columns.Exists(SessionEnergy.IsNamed))) return null;
        if (new SpanFinder(rows).Find() is not { } span) return null;
        if (SessionEnergy.Find(rows, span) is { } energy) return new SessionLayout(rows, span, energy, new PlaceFinder(rows, span, energy).Find(known));
        rows.Doubts.Add($"The rows last from {span.Start.Label} to {span.End.Label}, but no column looks like an energy. "
            + "For sessions, pass --energy COLUMN, or --energy STOP-START with the columns of two meter readings.");
        return null;
    }

    public string? StationOf(JsonElement item) => Place.Station is null ? OnlyStation : Place.Station.TextOf(item);

    /// <summary>Describes the chosen columns, one per line, with the options that override them.</summary>
    public IEnumerable<string> Describe()
    {
        var stations = Place.Station?.Distinct.Count ?? 1;
        yield return Invariant($"Read {Rows.Count:N0} {(AreIntervals ? "interval" : "session")}{(Rows.Count == 1 ? "" : "s")}")
            + $" of {Rows.Name} with these columns:";
        yield return Invariant($"  --station  {Place.Station?.Label ?? SessionChoices.None} ({stations:N0} station{(stations == 1 ? "" : "s")})")
            + (Place.Others.Count > 0 ? $". Other candidates: {SessionRows.List(Place.Others)}" : "");
        yield return $"  --gun      {(Place.Keys.Count == 0 ? SessionChoices.None : string.Join(" / ", Place.Keys.Select(key => key.Label)))}";
        yield return $"  --start    {Span.Start.Label}";
        yield return $"  --end      {Span.End.Label}{(Span.Charged == Span.End ? "" : $". Charging ends at {Span.Charged.Label}")}";
        yield return $"  --energy   {Energy.Label} in {Energy.Unit}";
    }

    /// <summary>Returns true for a column of zones such as MST, which do not say when daylight saving time applies.</summary>
    public static bool IsAbbreviation(SessionColumn column) =>
        column.Distinct.All(zone => zone is { Length: 3 or 4 } and [.., 'T'] and not "GMT" && zone.All(char.IsAsciiLetterUpper));

    // In a table, an id that two different sessions share would make one replace the other.
    private bool MayBeId(SessionColumn column)
    {
        if (!Rows.IsTable) return FieldNameHints.IsSession(column.Path);
        var isNamed = column.Has(Hint.Session) ? !column.HasFractions : FieldNameHints.Plain(column.Name) is "id" or "objectid" or "uuid";
        return isNamed && !column.Has(Hint.Time | Hint.Duration | Hint.NotDelivered | Hint.Property) && column.Values.Count == Rows.Count
            && column.Distinct.Count * 2 > Rows.Count && (column.Has(Hint.Id) || column.Distinct.Count == Rows.Count)
            && Enumerable.Range(0, Rows.Count).GroupBy(row => (Place.Station?.Cells[row], column.Cells[row]))
                .All(versions => versions
                    .DistinctBy(row => (Span.Start.Values[row], string.Join('\n', Place.Keys.Select(key => key.Cells[row])))).Count() == 1);
    }
}
