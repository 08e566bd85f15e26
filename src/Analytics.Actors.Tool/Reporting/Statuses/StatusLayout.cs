using Analytics.Actors.Core.Literals;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Tool.RecordFiles;
using Analytics.Actors.Tool.Suggest;
using Analytics.Actors.Tool.Suggest.Sessions;

namespace Analytics.Actors.Tool.Reporting.Statuses;

/// <summary>The columns of a history of statuses.</summary>
internal sealed class StatusLayout
{
    private readonly StatusSample sample;

    private StatusLayout(StatusSample sample, StatusChoices choices, bool hasOneCharger)
    {
        this.sample = sample;
        if (sample.EmptyRefusal is { } empty) throw new BadArgumentsException(empty);
        Choices = choices;
        Action = sample.Action;
        Status = choices.Status is { } name ? sample.Named("--status", name) : FindStatus();
        Time = StatusPlace.Given(sample, "--time", choices.Time) ?? FindTime();
        if (Time.Count == 0)
        {
            var advice = sample.Columns.Find(column => column.Values.Count > 0 && FieldNameHints.IsTime(column.Name)) is { } named
                ? $"{named.Label} has the value \"{TableColumn.Shorten(named.Values[0])}\". {TimeColumn.Advice(named.Values[0])}"
                : "Export the time of each status, or pass --time COLUMN.";
            throw new BadArgumentsException(
                $"{sample.Name} looks like a history of statuses, but no column has the time, so it shows no uptime. {sample.DescribeColumns()} {advice}");
        }

        var free = sample.Columns.Except([Status, .. Time]).ToList();
        ErrorCode = choices.ErrorCode switch
        {
            null => FindErrorCode(free),
            SessionChoices.None => null,
            var given => sample.Named("--error-code", given),
        };
        free.RemoveAll(column => column == ErrorCode);
        if (Choices.Station is null && !hasOneCharger && free.Count > 0 && !free.Except(sample.StatusCandidates(trustsNames: false)).Any()
            && !free.Exists(StatusSample.IsPrevious))
        {
            throw new BadArgumentsException($"{sample.Name} has one column of statuses per charger, which the report does not support. "
                + "Export one row per status, with the columns charger, connector, time and status.");
        }

        Place = StatusPlace.Find(sample, free, choices, hasOneCharger);
        if (choices.Gun != SessionChoices.None)
        {
            var found = UnusedIds.Find(Place, Time, Status, free);
            if (found is var (id, isProven)) Place = WithId(id, isProven);
            WatchedIds = [.. UnusedIds.Named(Place, free).Where(column => column != found?.Column)];
        }

        DoubtUnusedColumns(free);
    }

    public StatusChoices Choices { get; }
    public StatusColumn Status { get; }

    /// <summary>One column, or a date and a time of day.</summary>
    public IReadOnlyList<StatusColumn> Time { get; }

    public StatusPlace Place { get; }
    public StatusColumn? ErrorCode { get; }

    /// <summary>If it is not null, only the rows with the action <c>StatusNotification</c> have a status.</summary>
    public StatusColumn? Action { get; }

    /// <summary>The unused columns that later rows may show to distinguish connectors.</summary>
    public IReadOnlyList<StatusColumn> WatchedIds { get; } = [];

    /// <summary>Sentences about guesses.</summary>
    public List<string> Doubts { get; } = [];

    /// <summary>The local time zone that the file declares, or null.</summary>
    public PipelineZone? Zone => NamedZone ?? sample.Zone;

    /// <summary>The zone of times without an offset, if the table names it.</summary>
    public LocalClock? RowZone => Time.Any(column => column.HasWord("utc", "gmt")) ? LocalClock.Utc : NamedZone?.Zone;

    private StatusColumn? ZoneColumn => sample.Columns.Find(column => IsNamedAsZone(column) && column.Mostly(IsZone));

    private PipelineZone? NamedZone => ZoneColumn is { DistinctCount: 1 } column && LocalClock.TryParse(column.Values[0], out var zone)
        ? new PipelineZone(zone, $"the value of {column.Label}") : null;

    /// <summary>Returns null if the file is not a history of statuses, and the user has not said that it is one.</summary>
    /// <exception cref="BadArgumentsException">A column is missing, or an option names no column.</exception>
    public static StatusLayout? Find(InputFile file, FileSettings settings, StatusChoices choices) =>
        choices.AreStatuses || IsHistory(file, settings, choices.Values)
            ? new StatusLayout(new StatusSample(file, settings, choices.Values, hasAllFields: true), choices, settings.Charger is not null)
            : null;

    /// <summary>Describes the chosen columns, one per line, with the options that override them.</summary>
    public IEnumerable<string> Describe() =>
    [
        $"  --station     {Labels(Place.Station)}",
        $"  --gun         {Labels([Place.Gun])}{(Place.Plug is null ? "" : $", which combines the statuses of its {Place.Plug.Label}")}",
        $"  --time        {Labels(Time)}",
        $"  --status      {Status.Label}",
        $"  --error-code  {Labels([ErrorCode])}",
    ];

    public void DoubtUnusedId(StatusColumn id)
    {
        var option = Place.Gun is null && !id.Has(Hint.Site | Hint.Station) ? $"--gun {id.Label}" : $"--station {Labels([id, .. Place.Station])}";
        Doubts.Add($"{id.Label} is ignored, but has several values for one connector. If these are different connectors, pass {option}.");
    }

    private static bool IsHistory(InputFile file, FileSettings settings, StatusValues values)
    {
        StatusSample sample;
        try
        {
            sample = new StatusSample(file, settings, values, hasAllFields: false);
        }
        catch (BadArgumentsException)
        {
            // The reader of OCPP messages either reads the file, or says what is wrong with it.
            return false;
        }

        return sample.IsHistory() || (sample.Refusal() is { } refusal ? throw new BadArgumentsException(refusal) : false);
    }

    private static string Labels(IEnumerable<StatusColumn?> columns) =>
        string.Join('+', columns.OfType<StatusColumn>().Select(column => column.Label).DefaultIfEmpty(SessionChoices.None));

    // A zone can also be a part of a car park, and an offset a position in Kafka.
    private static bool IsNamedAsZone(StatusColumn column) => !column.HasTimes && (column.HasWord("timezone", "tz", "zeitzone")
        || (column.HasWord("zone", "offset") && (column.HasWord("utc", "gmt", "time") || column.Mostly(cell => cell.Length > 2 && IsZone(cell)))));

    // An abbreviation such as EST does not say whether daylight saving time applies.
    private static bool IsZone(string cell) => (cell is "UTC" || !cell.All(char.IsAsciiLetter)) && LocalClock.TryParse(cell, out _);

    private static StatusColumn? FindErrorCode(List<StatusColumn> free) => free
        .Where(column => column.HasStem("error", "fault", "fehler", "erreur") && !column.HasStem("default") && !column.HasTimes)
        .Where(column => !column.HasWord("info", "count", "is", "has", "description", "message"))
        .OrderBy(column => column.HasStem("vendor")).ThenByDescending(column => column.HasStem("code")).FirstOrDefault();

    private static bool HasOnlyDates(StatusColumn column) => column.Values.TrueForAll(
        cell => !TimeColumn.WithColons(cell).Contains(':', StringComparison.Ordinal) ? TimeParts.ReadNumber(cell) is null or < 1e9
            : TimeColumn.Parse(cell, true, out var time) && time.Ms % Milliseconds.DayMs == 0);

    // The time of a poll also shows the gaps of a feed. A backend stores a row later than the status has changed.
    private static int RankAsTime(StatusColumn column)
    {
        if (column.Has(Hint.Stop) || (StatusSample.IsPrevious(column) && !column.Has(Hint.Start))) return 0;
        if (column.HasStem("install", "commission", "heartbeat", "seen", "boot", "export")) return 0;
        if (column.HasStem("poll", "fetch", "scrap", "snapshot", "retriev")) return 5;
        if (column.HasStem("status", "event", "change", "occur")) return 4;
        if (column.HasStem("creat", "receiv", "insert", "ingest")) return 2;
        return column.HasStem("updat", "modif") ? 1 : 3;
    }

    private StatusColumn FindStatus()
    {
        if (sample.StatusCandidates(Choices.AreStatuses) is not [var best, .. var others])
            throw new BadArgumentsException($"{sample.Name} has no column of statuses. {sample.DescribeColumns()} Pass --status COLUMN.");
        var hasUpStatus = best.Values.Exists(cell => Choices.Values.StateOf(cell) is Availability.Available or Availability.Occupied);
        if (!hasUpStatus && !Choices.AreStatuses)
        {
            throw new BadArgumentsException($"{sample.Name} is a list of outages, because no row says that a connector works. Export all changes "
                + $"of the status. If it has them further down, pass --status {best.Label}.");
        }

        if (others.Find(other => !StatusSample.IsPrevious(other) && Differs(other)) is { } rival)
            Doubts.Add(
                $"{best.Label} is used as the status, but {rival.Label} has other statuses. To use it, pass --status {rival.Label}.");
        return best;

        bool Differs(StatusColumn other) => other.Cells.Zip(best.Cells)
            .Any(row => Choices.Values.StateOf(row.First) is { } state && state != Choices.Values.StateOf(row.Second));
    }

    private List<StatusColumn> FindTime()
    {
        var ranked = sample.Columns.Where(column => column.HasTimes)
            .OrderByDescending(column => column.Values.Count * 2 > column.Cells.Count)
            .ThenBy(column => RankAsTime(column) == 0).ThenBy(HasOnlyDates).ThenByDescending(RankAsTime)
            .ThenByDescending(column => column.HasWord("utc")).ThenByDescending(column => column.DistinctCount).ToList();
        if (ranked is not [var best, ..]) return [];
        if (HasOnlyDates(best))
        {
            var others = sample.Columns.FindAll(column => column != best && !column.Has(Hint.Stop | Hint.Duration));
            // Without a fitting name, 08.15 is a number.
            var clock = others.Find(column => column.Mostly(TimeParts.IsTimeOfDay))
                ?? others.Find(column => column.Has(Hint.Time) && column.Mostly(cell => TimeColumn.TimeOfDayOf(cell) is not null));
            if (clock is not null) return [best, clock];
            Doubts.Add($"{best.Label} has only dates, so each status begins at midnight. For a time of day, pass --time DATE+TIME.");
        }
        else if (ranked.Skip(1).FirstOrDefault(other => other.DistinctCount > best.DistinctCount && !other.Has(Hint.Stop)
            && RankAsTime(best) <= Math.Max(2, RankAsTime(other))) is { } rival)
        {
            Doubts.Add(
                $"{best.Label} is used as the time, but {rival.Label} has more different times. To use it, pass --time {rival.Label}.");
        }

        return [best];
    }

    private StatusPlace WithId(StatusColumn id, bool isProven)
    {
        if (isProven && Place.Gun is null)
        {
            Doubts.Add($"{id.Label} is used as the connector, because it distinguishes rows with the same time. To ignore it, pass --gun none.");
            return Place with { Gun = id };
        }

        DoubtUnusedId(id);
        return Place;
    }

    private void DoubtUnusedColumns(List<StatusColumn> free)
    {
        if (sample.End is { } end && free.Contains(end))
            Doubts.Add($"{end.Label} is ignored. Each status lasts until the next row of its connector.");
        var hasLocalTimes = !Time.Any(column => column.HasWord("utc", "gmt"))
            && Time[0].Values.Exists(cell => new TimeColumn(null).TryRead(cell, out var time) && !time.IsUtc);
        if (hasLocalTimes && NamedZone is null && free.Find(column => IsNamedAsZone(column) && column.Values.Count > 0) is { } zones)
            Doubts.Add($"{zones.Label} is ignored, because it does not name one time zone. Add the UTC offset to the times, or pass --time-zone.");
        var connection = free.Find(column => column.HasWord("online", "offline", "connected") && column.DistinctCount == 2)
            ?? free.Find(column => column.Values.Exists(cell => TimeParts.ReadNumber(cell) is null && Choices.Values.StateOf(cell) == Availability.Offline));
        if (connection is not null)
            Doubts.Add($"{connection.Label} is ignored. A connector is offline only if {Status.Label} says so.");
        var count = free.Find(column => column.HasWord("count", "total", "connectors", "ports")
            && column.Values.Exists(cell => TimeParts.ReadNumber(cell) > 1));
        if (Place.Gun is null && count is not null)
            Doubts.Add(
                $"{count.Label} suggests that a row stands for several connectors. They count as one, so a single broken one is hidden.");
    }
}
