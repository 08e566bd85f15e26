using System.Globalization;
using System.Text;
using System.Text.Json;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Json;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Node.Texts;
using Analytics.Actors.Node.Tracing;
using Analytics.Actors.Tool.RecordFiles.Logs;
using Analytics.Actors.Tool.Terminal;

namespace Analytics.Actors.Tool.RecordFiles;

/// <summary>
/// The rows of a table as records of one topic, sorted by event time. A record's timestamp is its event time, and its key is its station
/// id. The records of a table without times have no timestamp.
/// </summary>
internal sealed class TableRecords : IFileRecords
{
    private readonly HashSet<long> skippedTotals = [];
    private readonly RecordSorter sorter = new();
    private readonly TableLayout layout;
    private readonly RowWriter writer;
    private readonly FileSettings settings;

    // The columns that identify a gun, if the table has one row per gun.
    private readonly TableColumn[] gunColumns = [];

    private TableRecords(PipelineConfiguration pipeline, TableLayout layout, FileSettings settings)
    {
        this.layout = layout;
        this.settings = settings;
        writer = new RowWriter(layout.Table.Name, layout.Columns, layout.Topic.Declaration);
        try
        {
            DecideNotations(pipeline.IdCase);
            if (layout.Station is not null && !layout.Columns.Any(column => column.Field.IsPerKey && column.HasLists))
                gunColumns = [.. layout.Columns.Where(column => column.Field is { IsPerKey: true, Kind: FieldKind.Id })];
            if (layout.Time is null && ReceiptTimes.ReaderOf(pipeline, Topic) is { } reader) SortByReceipt(reader.TimeZone ?? pipeline.TimeZone);
            if (Receipts is null) Sort(pipeline);
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    public string Topic => layout.Topic.Name;

    /// <summary>For OCPP messages, the column that has given the timestamps. Null if there is none.</summary>
    public ReceiptTimes? Receipts { get; private set; }

    /// <summary>The path of each column in a record.</summary>
    public IEnumerable<string> Paths => layout.Columns.Select(column => column.Field.Path);

    /// <summary>The number of rows. It is an upper bound for the number of records.</summary>
    public long Count => sorter.Count;

    /// <summary>Returns the local time zone that the file declares for a column of times, or null. The file must still be open.</summary>
    public LocalClock? FindZone() => layout.Table.FindZone();

    /// <summary>Reads and validates the whole table. The file is not needed afterwards.</summary>
    public static TableRecords Read(PipelineConfiguration pipeline, InputFile file, FileFormat format, FileSettings settings) =>
        new(pipeline, TableLayout.Of(pipeline, file, format, settings), settings);

    public IEnumerable<RecordedLine> Records() => gunColumns.Length == 0 ? sorter.Read() : JoinGuns(sorter.Read());

    public void Dispose()
    {
        sorter.Dispose();
        writer.Dispose();
    }

    private void DecideNotations(IdCase idCase)
    {
        var columns = layout.Columns.ToArray();
        var spellings = new StationSpellings();
        var totals = new PossibleTotals(layout.Station?.Index);
        foreach (var (line, cells) in Rows("checked"))
        {
            foreach (var column in columns) column.Observe(cells[column.Index], line);
            totals.Add(cells);
            if (layout.Station is { } station && cells[station.Index] is { Length: > 0 } id)
                spellings.Add(StationIds.InCase(id, idCase), () => FormattableString.Invariant($"at {layout.Table.Name}:{line}"));
        }

        foreach (var name in totals.Find())
            settings.Warn(TotalsRows.Kind, $"{layout.Table.Name}: the row \"{Tables.Visible(name)}\" is read as data. If it has totals, remove it.");
        if (spellings.Warning is { } alike) settings.Warn(StationSpellings.Kind, alike);
        var point = columns.Any(column => column.IsNumeric && column.Numbers.ShowsPoint);
        var comma = columns.Any(column => column.IsNumeric && column.Numbers.ShowsComma);
        foreach (var column in columns) column.Decide(point == comma ? null : point ? '.' : ',');
    }

    private void SortByReceipt(LocalClock usual)
    {
        using var rows = new RecordSorter();
        foreach (var (line, cells) in Rows("read")) rows.Add(RecordOf(line, cells) with { Key = KeyOf(cells) });
        Receipts = ReceiptTimes.Find(layout.Table.Name, rows.Read(), usual, settings);
        Receipts?.CopyTo(sorter, sorts: true);
    }

    private RecordedLine RecordOf(long line, string[] cells) =>
        new(line, Topic, gunColumns.Length == 0 ? writer.Item([cells]) : JsonSerializer.SerializeToUtf8Bytes(cells));

    private byte[]? KeyOf(string[] cells) => layout.Station is { } column && cells[column.Index] is { Length: > 0 } id
        ? Encoding.UTF8.GetBytes(CsvText.WithoutFormula(id))
        : null;

    private void Sort(PipelineConfiguration pipeline)
    {
        var declared = layout.Topic.Declaration;
        if (declared?.Scope == TopicScope.Global && writer.IsList)
        {
            // A global record replaces the previous one, so one record must hold the whole list.
            if (layout.Table.Rows().Any()) sorter.Add(new RecordedLine(1, Topic, writer.Items(Rows("read").Select(row => row.Cells))));
            return;
        }

        var zone = layout.Topic.TimeZone;
        var isTimedByRecord = layout.Topic.IsSource || declared is { Grid.IsSampled: true };
        var split = new SplitRecord();
        var items = new SourceItems(pipeline);
        using var repeated = new RepeatedHour(zone, layout.Topic.HasGrid);
        long? timeMs = null;
        foreach (var (line, cells) in Rows("sorted"))
        {
            var record = RecordOf(line, cells);
            // A row with an invalid time stays next to the row before it, and becomes a dead letter.
            if (isTimedByRecord
                && RecordDefaults.OwnTime(pipeline, Topic, record with { Value = writer.Item([cells]) }, split, items) is { } ownMs)
                timeMs = ownMs;
            else if (layout.Time is { } time && time.Times.TryRead(cells[time.Index], out var parsed)) timeMs = parsed.ToUtcMs(zone);
            else if (layout.Time is { } other && declared?.TimeField is null)
                throw other.Error(line, "the row has no valid time. Enter the time, or remove the row.");
            record = record with { Key = KeyOf(cells), TimestampMs = timeMs };
            // Sessions overlap, so the order of their ends shows nothing.
            var isLocal = !zone.IsFixed && !layout.Topic.IsOfSpans
                && !(layout.Time is { } own && own.Times.TryRead(cells[own.Index], out var written) && written.IsUtc);
            if (!isLocal || !repeated.Hold(record, () => SeriesOf(record, cells, items))) sorter.Add(record, timeMs ?? long.MinValue);
        }

        foreach (var record in repeated.Resolve()) sorter.Add(record, record.TimestampMs!.Value);
        if (!repeated.IsUncertain) return;
        settings.Error.WriteLine(
            $"{layout.Table.Name}: some rows are in the hour that repeats at the end of daylight saving time. The table is not "
            + "sorted, so these rows may be one hour off. Sort the rows by time, or add the UTC offset to the times.");
    }

    private string SeriesOf(RecordedLine record, string[] cells, SourceItems items)
    {
        var ids = layout.Columns.Where(
            column => column.Field.Kind == FieldKind.Id && column.Field.Path != layout.Topic.Declaration?.IdField)
            .Select(column => cells[column.Index]);
        var derived = items.Of(Topic, record with { Value = writer.Item([cells]) }).SelectMany(item =>
            (item.Reader.Grid?.KeyParts ?? []).Append(item.Reader.Grid?.Keys).Append(item.Reader.DeviceField).OfType<string>()
            .Select(path => Encoding.UTF8.GetString(new FieldLocator([path]).First(item.Json.Span).Of(item.Json.Span)))
            .Append(item.Reader.Name).Append(item.Id));
        return string.Join('\n', ids.Concat(derived));
    }

    // The rows of a station's guns at one time form one item, as producers send it. A gun that appears again begins the next item.
    private IEnumerable<RecordedLine> JoinGuns(IEnumerable<RecordedLine> rows)
    {
        List<(RecordedLine First, List<string[]> Rows)> items = [];
        Dictionary<string, (List<string[]> Rows, HashSet<string> Guns)> open = new(StringComparer.Ordinal);
        foreach (var row in rows)
        {
            if (items.Count > 0 && items[0].First.TimestampMs != row.TimestampMs)
            {
                foreach (var item in items) yield return Join(item.First, item.Rows);
                items.Clear();
                open.Clear();
            }

            var cells = JsonSerializer.Deserialize<string[]>(row.Value)!;
            var station = cells[layout.Station!.Index];
            var gun = string.Join('\n', gunColumns.Select(column => cells[column.Index]));
            if (!open.TryGetValue(station, out var current) || !current.Guns.Add(gun))
            {
                open[station] = current = ([], [gun]);
                items.Add((row, current.Rows));
            }

            current.Rows.Add(cells);
        }

        foreach (var item in items) yield return Join(item.First, item.Rows);

        RecordedLine Join(RecordedLine first, List<string[]> guns) => first with { Value = writer.Item([.. guns]) };
    }

    private IEnumerable<TableRow> Rows(string action)
    {
        var progress = ProgressLine.ForStderr(settings.Error);
        var count = 0L;
        var describe = () => string.Create(CultureInfo.InvariantCulture, $"{layout.Table.Name}: {count:N0} rows {action}");
        try
        {
            foreach (var row in layout.Table.Rows())
            {
                settings.Cancellation.ThrowIfCancellationRequested();
                if (++count % 1024 == 0) progress.Report(describe);
                if (TotalsRows.LabelOf(row.Cells, layout.Station?.Index) is not { } label) yield return row;
                else if (skippedTotals.Add(row.Line))
                    settings.Warn(TotalsRows.Kind, $"{layout.Table.Name}:{row.Line}: the row \"{label}\" is skipped, because it has totals and no time.");
            }
        }
        finally
        {
            progress.Clear();
        }
    }
}
