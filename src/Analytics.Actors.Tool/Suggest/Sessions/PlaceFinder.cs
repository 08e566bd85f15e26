using Analytics.Actors.Core.Literals;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Tool.RecordFiles;
using static Analytics.Actors.Core.Times.Milliseconds;

namespace Analytics.Actors.Tool.Suggest.Sessions;

/// <summary>Where the sessions take place.</summary>
/// <param name="Station">Null if all sessions belong to one station.</param>
/// <param name="Keys">The columns that identify a gun within its station. The last one is the gun's own id.</param>
internal sealed record SessionPlace(SessionColumn? Station, IReadOnlyList<SessionColumn> Keys)
{
    /// <summary>The other columns whose names suggest a station.</summary>
    public IReadOnlyList<SessionColumn> Others { get; init; } = [];
}

/// <summary>Finds the station and the gun of sessions. The values give the evidence that the sessions of one gun do not overlap.</summary>
internal sealed class PlaceFinder
{
    private const Hint Places = Hint.Station | Hint.Site | Hint.Charger | Hint.Gun;

    // Fewer rows do not show whether values repeat, and fewer overlaps may be errors in the data.
    private const int RowsMin = 20, OverlapsMin = 3;

    private readonly SessionRows rows;
    private readonly List<(int Row, long StartMs, long EndMs)> sessions;
    private readonly List<SessionColumn> groupings;
    private readonly List<SessionColumn> unused;

    public PlaceFinder(SessionRows rows, SessionSpan span, SessionEnergy energy)
    {
        this.rows = rows;
        sessions = [.. Enumerable.Range(0, rows.Count).Where(row => span.End.Values[row] - span.Start.Values[row] is >= 0 and <= 2 * DayMs)
            .Select(row => (Row: row, StartMs: span.Start.Values[row]!.Value, EndMs: span.End.Values[row]!.Value)).OrderBy(session => session.StartMs)];
        var free = rows.Columns.Except(span.Columns).Except(energy.Columns).ToList();
        groupings = free.FindAll(MayGroup);
        unused = [.. free.Except(groupings)];
    }

    /// <param name="known">The place that the names of a Kafka topic's fields suggest, if nothing contradicts it.</param>
    /// <exception cref="BadArgumentsException">Several columns are plausible stations.</exception>
    public SessionPlace Find(SessionPlace? known)
    {
        var choices = rows.Choices;
        var gun = choices.Gun is null or SessionChoices.None ? null : rows.Named("--gun", choices.Gun);
        groupings.RemoveAll(column => column == gun);
        var named = groupings.FindAll(column => column.Has(Hint.Station | Hint.Site | Hint.Charger) && !column.Has(Hint.Gun));
        if (known?.Station is { } given && choices is { Station: null, Gun: null }
            && (named.Count == 0 || named.Contains(given) || FieldNameHints.StationRank(given.Path) > FieldNameHints.Unlikely))
            return known with { Others = [.. named.Except([given, .. known.Keys])] };
        var station = choices.Station is SessionChoices.None ? null
            : choices.Station is { } name ? rows.Named("--station", name)
            : ByName(named) ?? ByValues();
        groupings.RemoveAll(column => column == station);
        var keys = choices.Gun is SessionChoices.None ? [] : KeysOf(station, gun);
        if (choices.Station is null) CheckStation(station, named);
        foreach (var key in keys.Where(key => key != gun && !key.Has(Hint.Gun) && ChargerTypes.AreIn(key)))
            DoubtTypes(key, "connector", "--gun");
        return new SessionPlace(station, keys) { Others = choices.Station is null ? [.. named.Where(column => column != station).Except(keys)] : [] };
    }

    private void CheckStation(SessionColumn? station, List<SessionColumn> named)
    {
        var isNamed = station is not null && named.Contains(station);
        if (isNamed && ChargerTypes.MayBeIn(station!)) DoubtTypes(station!, "station", "--station");
        // A mostly empty column is worth a warning beside a charger too, because merged cells lose their values when a sheet is saved as CSV.
        foreach (var column in unused.Where(IsCandidate))
        {
            if (IsSparse(column) && station?.Has(Hint.Station | Hint.Site) != true)
                Ignore(column, FormattableString.Invariant($"only {column.Values.Count:N0} of {rows.Count:N0} rows have a value. Fill in its cells, or pass"));
            else if (!isNamed && !column.Has(Hint.Session)) Ignore(column, "each row has another value. To use it, pass");
        }

        var empty = (isNamed ? [] : rows.Header ?? []).Except(rows.Columns.Select(column => column.Path))
            .Select(path => new SessionColumn(path, path, rows.Items));
        foreach (var column in empty.Where(column => IsCandidate(column) && column.Values.Count == 0))
            rows.Doubts.Add($"{column.Label} is not used as the station, because it has no values. Fill in its cells.");

        static bool IsCandidate(SessionColumn column) => column.Has(Hint.Station | Hint.Site | Hint.Charger) && !column.Has(Hint.Gun) && !IsAttribute(column);

        void Ignore(SessionColumn column, string reason) =>
            rows.Doubts.Add($"{column.Label} is not used as the station, because {reason} --station {column.Label}.");
    }

    private void DoubtTypes(SessionColumn column, string role, string option)
    {
        var examples = string.Join(" and ", column.Values.Distinct().Take(2).Select(value => $"\"{TableColumn.Shorten(value)}\""));
        rows.Doubts.Add($"{column.Label} is used for the {role}, but values such as {examples} may be types of chargers. "
            + $"If they are, pass {option} with another column, or {option} none.");
    }

    private bool MayGroup(SessionColumn column)
    {
        if (IsAttribute(column) || IsSparse(column)) return false;
        if (column.Has(Hint.Session) && (!column.Has(Places) || column.Distinct.Count * 2 > column.Values.Count)) return false;
        if (column.Has(Places)) return column.Distinct.Count < column.Values.Count || rows.Count < RowsMin || !rows.IsTable;
        return !column.Has(Hint.Unrelated) && column.Distinct.Count > 1 && column.Distinct.Count * 3 <= column.Values.Count && !column.HasFractions
            && !column.Distinct.All(value => value is "0" or "1") && !column.Mostly(cell => cell.Contains(':', StringComparison.Ordinal) && IsTimeLike(cell))
            && !FollowsCalendar(column);

        static bool IsTimeLike(string cell) => TimeParts.Seconds(cell, "s") is not null || TimeParts.Read(cell, out _) is not null;
    }

    private bool IsSparse(SessionColumn column) => column.Values.Count * 2 <= rows.Count;

    private static bool IsAttribute(SessionColumn column) => column.Has(Hint.Energy | Hint.Meter)
        || (column.Has(Hint.Property | Hint.Time | Hint.Duration | Hint.NotDelivered | Hint.Calendar) && !IsAddress(column));

    // A street address is the only name of a station in some tables.
    private static bool IsAddress(SessionColumn column) => ChargingHints.Has(column.Name, "address", "adresse", "adres") && !column.Has(Hint.Unrelated);

    // A weekday or a month has one value per day.
    private bool FollowsCalendar(SessionColumn column)
    {
        var pairs = sessions.Zip(sessions.Skip(1)).Where(pair => pair.First.StartMs / DayMs == pair.Second.StartMs / DayMs).ToList();
        return pairs.Count >= 5 && pairs.Count(pair => column.Cells[pair.First.Row] == column.Cells[pair.Second.Row]) >= pairs.Count * 0.98;
    }

    private SessionColumn? ByName(List<SessionColumn> named)
    {
        var complete = named.Count == 0 ? 0 : named.Max(column => column.Values.Count) * 0.98;
        var ranked = named.Where(column => column.Values.Count >= complete).OrderBy(ChargerTypes.AreIn).ThenBy(IsAddress)
            .ThenBy(column => column.Has(Hint.Station) && !column.Has(Hint.Charger) ? 0 : column.Has(Hint.Site) ? 1 : 2)
            .ThenByDescending(column => column.Has(Hint.Id)).ToList();
        if (ranked is not [var best, ..]) return null;
        // Some platforms call a single charging point a station, and name its site beside it.
        return groupings.Exists(column => column.Has(Hint.Gun | Hint.Charger) && column != best) ? best
            : ranked.Find(site => site.Has(Hint.Site) && site.Distinct.Count < best.Distinct.Count && !Varies(site, best)) ?? best;
    }

    private SessionColumn? ByValues()
    {
        var guns = groupings.FindAll(column => column.Has(Hint.Gun) || IsGunNumber(column));
        List<SessionColumn> candidates = [];
        foreach (var column in groupings.Except(guns).OrderBy(column => column.IsNumeric))
            if (!candidates.Exists(other => !Varies(other, column) && !Varies(column, other))) candidates.Add(column);
        if (candidates.Count == 0) candidates = guns.FindAll(column => !column.Has(Hint.Gun) && guns.Count > 1);

        if (Overlaps([]) >= OverlapsMin)
        {
            // If the guns alone separate the sessions, there is no other station.
            if (guns.Exists(gun => Separates([], gun))) return null;
            var separating = candidates.FindAll(column => Separates([], column) || guns.Exists(gun => gun != column && Separates([], column, gun)));
            if (separating.Count > 0) candidates = separating;
        }

        if (candidates.Count > 1)
            throw rows.Undecided("the station", "--station", candidates.Select(Describe), ", or --station none if all sessions belong to one station");
        if (candidates is not [var only]) return null;
        rows.Doubts.Add($"No name suggests a station. {only.Label} is the only column with plausible values. For one station, pass --station none.");
        return only;

        static string Describe(SessionColumn column) => FormattableString.Invariant($"{column.Label} ({column.Distinct.Count:N0} values)");
    }

    private List<SessionColumn> KeysOf(SessionColumn? station, SessionColumn? gun)
    {
        SessionColumn[] within = station is null ? [] : [station];
        var usable = groupings.FindAll(column => column.Values.Count * 10 >= rows.Count * 9 && !IsAddress(column));
        gun ??= usable.Where(column => column.Has(Hint.Gun) && (rows.Count < RowsMin || column.Distinct.Count * 2 <= rows.Count))
            .MaxBy(column => column.Distinct.Count);
        // Gun numbers that repeat within a station need their charger as a prefix.
        var charger = usable.Where(column => column != gun && column.Has(Hint.Station | Hint.Charger) && Varies(column, within))
            .MaxBy(column => column.Distinct.Count);
        if (charger is not null) within = [.. within, charger];
        // Users do not overlap either, but a station has more users than guns.
        gun ??= Overlaps(within) < OverlapsMin ? null : usable
            .Where(column => !column.Has(Places) && column.Distinct.Count <= 8 * (within is [.., var parent] ? parent.Distinct.Count : 1))
            .OrderBy(column => column.Distinct.Count).FirstOrDefault(column => Separates(within, column));
        return [.. new[] { charger, gun }.OfType<SessionColumn>()];
    }

    private static bool IsGunNumber(SessionColumn column) =>
        column.Distinct.Count <= 4 && column.Distinct.All(value => value.TrimStart('0') is "" or [>= '1' and <= '4' or >= 'A' and <= 'D']);

    private bool Separates(SessionColumn[] within, params SessionColumn[] columns) =>
        Overlaps([.. within, .. columns]) is var left && left * 10 <= Overlaps(within) && left * 50 <= sessions.Count;

    // Counts the sessions that start before an earlier session of their group has ended. Times may be rounded to minutes.
    private int Overlaps(SessionColumn[] columns)
    {
        Dictionary<string, long> busyUntil = new(StringComparer.Ordinal);
        var count = 0;
        foreach (var (row, startMs, endMs) in sessions)
        {
            var key = KeyOf(row, columns);
            if (busyUntil.GetValueOrDefault(key) > startMs + MinuteMs) count++;
            busyUntil[key] = endMs;
        }

        return count;
    }

    private bool Varies(SessionColumn column, params SessionColumn[] within) => Enumerable.Range(0, rows.Count).Where(row => column.Cells[row] is not null)
        .GroupBy(row => KeyOf(row, within)).Any(group => group.Any(row => column.Cells[row] != column.Cells[group.First()]));

    private static string KeyOf(int row, SessionColumn[] columns) => string.Join('\n', columns.Select(column => column.Cells[row]));
}
