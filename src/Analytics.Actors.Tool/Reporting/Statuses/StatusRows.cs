using System.Runtime.InteropServices;
using System.Text;
using System.Text.RegularExpressions;
using Analytics.Actors.Core.Literals;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Texts;
using Analytics.Actors.Node.Tracing;
using Analytics.Actors.Tool.RecordFiles;
using Analytics.Actors.Tool.Suggest;
using Analytics.Actors.Tool.Suggest.Sessions;
using static System.FormattableString;

namespace Analytics.Actors.Tool.Reporting.Statuses;

/// <summary>Reads files of statuses, and sorts their rows by time on disk. Memory grows only with the different contents.</summary>
internal sealed partial class StatusRows(StatusLayout layout, FileSettings settings, DataWarnings warnings) : IDisposable
{
    private const string OnlyGun = "1", BadRow = "bad-row";
    private const int UnknownValuesShown = 5;
    private const long AheadMaxMs = 366 * Milliseconds.DayMs;

    // Clocks that were never set begin in 1970 or 2000.
    private static readonly long EarliestMs = new DateTimeOffset(2005, 1, 1, 0, 0, 0, TimeSpan.Zero).ToUnixTimeMilliseconds();

    // A record has the index of its content as its offset, and the index of its file as its partition. Its value is the text of its time.
    private readonly RecordSorter unsorted = new(), sorted = new();
    private readonly OrderedDictionary<StatusContent, bool> contents = [];
    private readonly List<StatusFile> files = [];
    private readonly TimeColumn times = new(settings.IsDayFirst);
    private readonly StationSpellings spellings = new();
    private readonly Dictionary<string, RowTally> unknownValues = new(StringComparer.OrdinalIgnoreCase);

    // The first spelling of each connector of a charger.
    private readonly Dictionary<(string Charger, string Key), string> numbers = [];

    // One example of each offset in each hour.
    private readonly Dictionary<(long Hour, long OffsetMs), long> offsets = [];
    private readonly List<MergedIds> ids = [.. layout.WatchedIds.Select(column => new MergedIds(column))];
    private IEnumerable<RecordedLine> byTime = [];

    /// <summary>The local time zone that the offsets of all rows show, or null.</summary>
    public PipelineZone? Zone => PipelineZone.OfOffsets(offsets.Select(offset => (offset.Value, offset.Key.OffsetMs)).ToList());

    /// <summary>The number of valid rows. It is known after <see cref="Sort"/>.</summary>
    public long Count => sorted.Count;

    public string Name => files.Count == 1 ? files[0].Name : Invariant($"{files[0].Name} and {files.Count - 1:N0} more");

    /// <param name="others">The paths of further files with the columns of the first one.</param>
    /// <exception cref="BadArgumentsException">A file is not a table, or lacks a column of the first file.</exception>
    public void Add(InputFile first, IEnumerable<string> others)
    {
        Add(first);
        foreach (var path in others)
        {
            using var file = InputFile.Open(path, settings.Encoding);
            Add(file);
        }
    }

    private void Add(InputFile input)
    {
        var file = new StatusFile(input.Name, files.Count);
        files.Add(file);
        var table = StatusSample.Open(input, settings);
        var indexes = IndexesIn(table);
        foreach (var (line, cells) in table.Rows())
        {
            settings.Cancellation.ThrowIfCancellationRequested();
            string Cell(StatusColumn? column) => column is not null && indexes[column] is >= 0 and var index
                ? StatusColumn.Clean(cells.ElementAtOrDefault(index) ?? "") : "";

            if (layout.Action is { } action && !StatusSample.IsStatusAction(Cell(action))) continue;
            if (ContentOf(Cell, () => file.PlaceOf(line)) is not { } content) continue;
            var time = layout.Time is [var date, var clock] ? $"{Midnight().Replace(Cell(date), "")} {Cell(clock)}" : Cell(layout.Time[0]);
            if (layout.Time.Any(column => Cell(column).Length == 0)) time = "";
            if (!times.Observe(time, line))
            {
                Skip(file.PlaceOf(line),
                    time.Length == 0 ? "The row has no time." : $"{Quoted(time)} is not a time. {TimeColumn.Advice(time)}");
                continue;
            }

            foreach (var (utcMs, offsetMs) in PipelineZone.OffsetsIn(time)) offsets.TryAdd((utcMs / Milliseconds.HourMs, offsetMs), utcMs);
            if (ids.Count > 0 && times.TryRead(time, out var parsed))
                foreach (var watched in ids) watched.Add(content.Subject, Cell(watched.Column), parsed.Ms);
            contents.TryAdd(content, true, out var contentIndex);
            unsorted.Add(new RecordedLine(line, null, Encoding.UTF8.GetBytes(time)) { Partition = file.Index, Offset = contentIndex });
        }
    }

    /// <summary>Reads the times. Call it after the last file, because any row may show whether the day precedes the month.</summary>
    /// <param name="zone">The zone of times without an offset.</param>
    /// <exception cref="BadArgumentsException">The dates are ambiguous.</exception>
    public void Sort(LocalClock zone, long nowMs)
    {
        if (times.Problem is var (line, problem))
            throw new BadArgumentsException(Invariant($"{Name}: line {line}, column {layout.Time[0].Label}: {problem}"));
        using var records = unsorted.Read().GetEnumerator();
        var hasRecord = records.MoveNext();
        foreach (var file in files) SortFile(file, RecordsOf(file), zone, nowMs);
        byTime = sorted.Read();
        WarnOfValues();

        IEnumerable<RecordedLine> RecordsOf(StatusFile file)
        {
            for (; hasRecord && records.Current.Partition == file.Index; hasRecord = records.MoveNext()) yield return records.Current;
        }
    }

    /// <summary>Returns the rows of each time, in time order. The rows of a time are in the order in which they have happened.</summary>
    public IEnumerable<List<StatusRow>> ByTime()
    {
        List<StatusRow> rows = [];
        foreach (var record in byTime)
        {
            settings.Cancellation.ThrowIfCancellationRequested();
            if (rows.Count > 0 && rows[0].TimeMs != record.TimestampMs)
            {
                yield return InOrder(rows);
                rows.Clear();
            }

            rows.Add(new StatusRow(record.TimestampMs!.Value, ContentOf(record), files[record.Partition!.Value], record.Line));
        }

        if (rows.Count > 0) yield return InOrder(rows);
    }

    public void Dispose()
    {
        unsorted.Dispose();
        sorted.Dispose();
    }

    // Exports may overlap. Within one file, a status may return at the same time, so only the rows of other files are repeats.
    private static List<StatusRow> InOrder(List<StatusRow> rows)
    {
        if (rows.Count == 1) return [rows[0]];
        Dictionary<StatusContent, StatusFile> firstFiles = [];
        return
        [
            .. rows.Index().OrderBy(row => row.Item.File.Index).ThenBy(row => row.Item.File.IsNewestFirst ? -row.Index : row.Index)
                .Select(row => row.Item).Where(row => firstFiles.TryAdd(row.Content, row.File) || firstFiles[row.Content] == row.File),
        ];
    }

    private static string Quoted(string cell) => $"\"{TableColumn.Shorten(cell)}\"";

    // The number 0 stands for the level above. OCPP never pads it, so 00 is a connector of a feed that counts from zero.
    private string NumberOf(string charger, string cell)
    {
        var name = Numbering.WithoutFraction(cell);
        if (name is "" or "0") return "";
        return CollectionsMarshal.GetValueRefOrAddDefault(numbers, (charger, Numbering.KeyOf(name).ToUpperInvariant()), out _) ??= name;
    }

    private StatusContent ContentOf(RecordedLine record) => contents.GetAt((int)record.Offset!.Value).Key;

    private Dictionary<StatusColumn, int> IndexesIn(ITable table)
    {
        List<string> names = [.. table.Columns.Select(column => column.Name)];
        var place = layout.Place;
        var required = place.Station.Concat(layout.Time).Concat([layout.Status, place.Gun, layout.Action]).OfType<StatusColumn>().ToList();
        var indexes = required.Concat([place.Plug, layout.ErrorCode, .. layout.WatchedIds]).OfType<StatusColumn>().Distinct()
            .ToDictionary(column => column, IndexOf);
        if (required.FindAll(column => indexes[column] < 0) is not [_, ..] missing) return indexes;
        throw new BadArgumentsException(
            $"{table.Name} lacks columns of {files[0].Name}: {string.Join(", ", missing.Select(each => each.Label))}. "
            + "Give the columns the same names in all files, or report each file separately.");

        int IndexOf(StatusColumn column) => names.IndexOf(column.Name) is >= 0 and var exact
            ? exact : names.FindIndex(name => TopicFields.Simplify(name) == TopicFields.Simplify(column.Name));
    }

    private StatusContent? ContentOf(Func<StatusColumn?, string> cell, Func<string> place)
    {
        var parts = layout.Place.Station.Select(column => column.HasWholeNumbers ? Numbering.WithoutFraction(cell(column)) : cell(column)).ToList();
        var value = layout.Choices.Values.Extract(cell(layout.Status));
        if (parts.Contains("") || value.Length == 0)
        {
            Skip(place(), $"The row has no {(value.Length == 0 ? "status" : "charger")}.");
            return null;
        }

        if (parts.Find(id => CsvText.IsRounded(id)) is { } rounded)
        {
            throw new BadArgumentsException($"{place()}: The charger id {rounded} has been rounded, as spreadsheets do with long numbers. "
                + "Export the table again, with that column as text.");
        }

        var charger = parts.Count > 0 ? string.Join('/', parts) : settings.Charger ?? SessionLayout.OnlyStation;
        spellings.Add(charger, () => $"at {place()}");
        var state = layout.Choices.Values.StateOf(value);
        if (state is null)
            (CollectionsMarshal.GetValueRefOrAddDefault(unknownValues, value, out _) ??= new()).Add(null, () => $"at {place()}");

        var gun = layout.Place.Gun is null ? OnlyGun : cell(layout.Place.Gun);
        var plug = cell(layout.Place.Plug);
        // In a table of both protocol versions, the rows of OCPP 1.6 have no EVSE.
        var subject = NumberOf(charger, gun) is { Length: > 0 } number
            ? new StatusSubject(charger, number, NumberOf($"{charger}/{number}", plug))
            : new StatusSubject(charger, gun.Length == 0 ? NumberOf(charger, plug) : "", "");
        var code = Numbering.WithoutFraction(cell(layout.ErrorCode));
        var hasError = FieldNameHints.Plain(code) is not ("noerror" or "none" or "0" or "ok");
        return new StatusContent(subject, value, state ?? Availability.Unknown, hasError ? code : "");
    }

    private void SortFile(StatusFile file, IEnumerable<RecordedLine> records, LocalClock zone, long nowMs)
    {
        using var repeated = new RepeatedHour(zone, hasUniqueTimes: false);
        Dictionary<StatusSubject, long> previousMs = [];
        foreach (var record in records)
        {
            settings.Cancellation.ThrowIfCancellationRequested();
            var text = Encoding.UTF8.GetString(record.Value!);
            // Such a time would stretch the report over decades.
            if (!times.TryRead(text, out var time) || time.Ms < EarliestMs || time.Ms > nowMs + AheadMaxMs)
            {
                Skip(file.PlaceOf(record.Line), $"The time {Quoted(text)} is implausible.");
                continue;
            }

            var timeMs = time.ToUtcMs(zone);
            var subject = ContentOf(record).Subject;
            var timed = record with { Value = null, TimestampMs = timeMs };
            if (!time.IsUtc && repeated.Hold(timed, subject.ToString)) continue;
            file.AddStep(timeMs - previousMs.GetValueOrDefault(subject, timeMs));
            previousMs[subject] = timeMs;
            sorted.Add(timed, timeMs);
        }

        foreach (var record in repeated.Resolve()) sorted.Add(record, record.TimestampMs!.Value);
        if (!repeated.IsUncertain && !repeated.HasAssumed) return;
        warnings.Add("uncertain-zone", () => $"{file.Name} has rows in the hour that repeats at the end of daylight saving time. Their order does not "
            + "show the change, so they may be one hour off. Add the UTC offset to the times.");
    }

    private void WarnOfValues()
    {
        foreach (var merged in ids.Where(watched => watched.HasOverlap)) layout.DoubtUnusedId(merged.Column);
        if (spellings.Warning is { } alike) warnings.Add(StationSpellings.Kind, () => alike);
        if (unknownValues.Count == 0) return;
        var shown = unknownValues.OrderByDescending(value => value.Value.Count).Take(UnknownValuesShown).ToList();
        warnings.Add("unknown-status",
            () => Invariant($"Rows whose status is not known: {unknownValues.Values.Sum(rows => rows.Count):N0}. ")
            + $"The most frequent values are {string.Join(", ", shown.Select(value => $"{Quoted(value.Key)} ({value.Value})"))}. "
            + $"Their time counts as unknown. Pass an option such as --status-map {Quoted($"{shown[0].Key}=unavailable")}.");
    }

    private void Skip(string place, string reason) => warnings.Add(BadRow, () => $"{place} was skipped. {reason}");

    [GeneratedRegex(@"[ T]00:00(:00(\.0+)?)?Z?$")]
    private static partial Regex Midnight();
}
