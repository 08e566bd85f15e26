using Analytics.Actors.Core.Literals;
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
        Rows = rows;
        Span = span;
        Energy = energy;
        Place = place;
        Id = rows.Columns.Except([.. span.Columns, .. energy.Columns, .. place.Keys])
            .Where(column => column != place.Station && MayBeId(column))
            .OrderByDescending(column => column.Has(Hint.Session)).ThenBy(column => column.Path == "id").FirstOrDefault();
        Identity = new RowIdentity([.. rows.Header ?? FieldProfile.Of(rows.Items).Select(found => found.Path)]);
        Sessions = [.. rows.All.Select(row => SessionCells.Of(this, row.Item, row.Line) with { RowHash = Identity.HashOf(row.Item) })];
        if (Id is not null && Sessions.Count > rows.Count && FirstUnidentified() is { } line)
        {
            rows.Doubts.Add(Invariant($"{Id.Label} is not used as the id of a session, because it is missing or reused in line {line}."));
            Id = null;
        }

        Lengths = [.. Sessions.Select(session => session.LengthMs).OfType<long>()];
        Stations = [.. Sessions.Where(session => session.HasStation).Select(session => session.Station!)];
        AreIntervals = Lengths.Distinct().ToList() is [> 0 and <= HourMs and var length] && HourMs % length == 0
            && (Id is null || !Id.Has(Hint.Session) || Id.Distinct.Count < Id.Values.Count) && AreContiguous(length);
        if (AreIntervals) Id = null;
    }

    public SessionRows Rows { get; }
    public SessionSpan Span { get; }
    public SessionEnergy Energy { get; }
    public SessionPlace Place { get; }

    /// <summary>Null if no column identifies a session.</summary>
    public SessionColumn? Id { get; }

    /// <summary>Identifies a session if <see cref="Id"/> is null.</summary>
    public RowIdentity Identity { get; }

    /// <summary>All rows, including those before the rows from which the columns were chosen.</summary>
    public List<SessionCells> Sessions { get; }

    public HashSet<string> Stations { get; }

    /// <summary>The columns that a further file must have. A missing end of charging is replaced by the end.</summary>
    public IEnumerable<SessionColumn> Required =>
        new[] { Place.Station, Id }.OfType<SessionColumn>()
            .Concat([.. Place.Keys, .. Span.Start.Columns, .. Span.End.Columns, .. Energy.Columns]).Distinct();

    /// <summary>The lengths of the sessions in milliseconds.</summary>
    public List<long> Lengths { get; }

    /// <summary>True if all rows have the same length and mostly follow each other without a gap, as the intervals of a meter do.</summary>
    public bool AreIntervals { get; }

    /// <summary>The zone that a column names for all rows, or null.</summary>
    public PipelineZone? NamedZone => Rows.Columns
        .Where(column =>
            column.Distinct.Count == 1 && ChargingHints.Has(column.Path, "timezone", "zone", "tz", "zeitzone") && !IsAbbreviation(column))
        .Select(column =>
            LocalClock.TryParse(column.Values[0], out var zone) ? new PipelineZone(zone, $"the value of {column.Path}") : null)
        .FirstOrDefault(zone => zone is not null);

    /// <summary>The zone of times without an offset, if the table names it.</summary>
    public LocalClock? RowZone =>
        Span.Start.Columns.Any(column => FieldNameHints.Words(column.Name).Exists(word => word is "utc" or "gmt")) ? LocalClock.Utc : NamedZone?.Zone;

    /// <summary>Returns null if the rows are not sessions.</summary>
    /// <param name="known">The place that the names of a Kafka topic's fields suggest.</param>
    /// <exception cref="BadArgumentsException">A choice is open or wrong. The message names the candidates.</exception>
    public static SessionLayout? Find(SessionRows rows, SessionPlace? known = null)
    {
        var choices = rows.Choices;
        if (choices.Energy is SessionChoices.None
            || (!rows.IsTable && choices.Energy is null && !rows.Columns.Exists(SessionEnergy.IsNamed))) return null;
        if (new SpanFinder(rows).Find() is not { } span) return null;
        if (SessionEnergy.Find(rows, span) is { } energy)
            return new SessionLayout(rows, span, energy, new PlaceFinder(rows, span, energy).Find(known));
        rows.Doubts.Add($"The rows last from {span.Start.Label} to {span.End.Label}, but no column looks like an energy. "
            + "For sessions, pass --energy COLUMN, or --energy STOP-START with the columns of two meter readings.");
        return null;
    }

    /// <summary>Describes the chosen columns, one per line, with the options that override them.</summary>
    public IEnumerable<string> Describe()
    {
        var stations = Stations.Count;
        var count = Sessions.Count(session => session.HasTime);
        yield return Invariant($"Read {count:N0} {(AreIntervals ? "interval" : "session")}{(count == 1 ? "" : "s")}")
            + $" of {Rows.Name} with these columns:";
        yield return Invariant(
            $"  --station  {Place.Station?.Label ?? SessionChoices.None} ({stations:N0} station{(stations == 1 ? "" : "s")})")
            + (Place.Others.Count > 0 ? $". Other candidates: {SessionRows.List(Place.Others)}" : "");
        yield return $"  --gun      {(Place.Keys.Count == 0 ? SessionChoices.None : string.Join(" / ", Place.Keys.Select(key => key.Label)))}";
        yield return $"  --start    {Span.Start.Label}";
        yield return $"  --end      {Span.End.Label}{(Span.Charged == Span.End ? "" : $". Charging ends at {Span.Charged.Label}")}";
        yield return $"  --energy   {Energy.Label} in {Energy.Unit}";
    }

    /// <summary>Returns true for a column of zones such as MST, which do not say when daylight saving time applies.</summary>
    public static bool IsAbbreviation(SessionColumn column) =>
        column.Distinct.All(zone => zone is { Length: 3 or 4 } and [.., 'T'] and not "GMT" && zone.All(char.IsAsciiLetterUpper));

    private bool AreContiguous(long lengthMs)
    {
        var steps = Sessions.GroupBy(session => (session.Station, session.Gun), session => session.Start?.Ms)
            .Select(gun => gun.OfType<long>().Distinct().Order().ToList())
            .SelectMany(starts => starts.Zip(starts.Skip(1), (one, next) => next - one)).ToList();
        var gaps = steps.Count(stepMs => stepMs != lengthMs);
        var areContiguous = gaps == 0 || gaps * 2 < steps.Count;
        if (!areContiguous)
            Rows.Doubts.Add("All rows have the same length, but most are not contiguous. They are read as sessions, so a gap has no load.");
        else if (gaps * 10 > steps.Count)
            Rows.Doubts.Add(
                Invariant($"The rows are read as the intervals of a meter, so their {gaps:N0} gaps are missing values, not idle time."));
        return areContiguous;
    }

    // Returns the first line whose id is missing or belongs to another session.
    private long? FirstUnidentified()
    {
        Dictionary<(string? Station, string Id), SessionCells> known = [];
        return Sessions.Where(session => session.HasTime).FirstOrDefault(session => session.Id is null || TimeParts.IsMissing(session.Id)
            || (!known.TryAdd((session.Station, session.Id), session)
                && known[(session.Station, session.Id)] is var first
                && (first.Start?.Ms != session.Start?.Ms || first.Gun != session.Gun)))?.Line;
    }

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
