using System.Text.Json;
using Analytics.Actors.Charging;
using Analytics.Actors.Core.Literals;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Tracing;
using Analytics.Actors.Tool.RecordFiles;

namespace Analytics.Actors.Tool.Suggest.Sessions;

/// <summary>
/// The rows of a file that may be a table of sessions: a table, a JSON document with a list, or JSON values without Kafka metadata.
/// </summary>
internal sealed class SessionFile : IDisposable
{
    public const string DefaultTopic = "sessions";

    private const int RowsMax = 50_000, BytesMax = 64 * 1024 * 1024;

    private readonly TableRecords? table;
    private readonly RecordSorter values = new();
    private readonly ListDocument? document;
    private readonly bool isPlain = true;

    /// <summary>Reads and validates the whole file.</summary>
    public SessionFile(InputFile file, FileFormat format, FileSettings settings)
    {
        Name = file.Name;
        var topic = settings.Topic ?? DefaultTopic;
        if (format != FileFormat.Json)
        {
            // An existing declaration must not shape the rows from which a new declaration is generated.
            table = TableRecords.Read(Undeclared, file, format, settings with { Topic = topic });
            Zone = table.FindZone() is { } zone ? new PipelineZone(zone, "the zone of the file's timestamps") : null;
            return;
        }

        using var text = RecordedLines.FromText(file.Text());
        foreach (var line in new RecordedLines(Name, topic).Read(text))
        {
            isPlain = line is { IsRecord: true, TimestampMs: null, Key: null, Value: not null } && line.Topic == topic
                && Unwrapping.Find(line.Value) is null;
            if (!isPlain) return;
            values.Add(line);
        }

        // In JSON Lines, a list within an object belongs to that object.
        if (values.Read().FirstOrDefault() is { } first && (values.Count == 1 || first.Value is [(byte)'[', ..]))
            document = ListDocument.Of(first);
    }

    /// <summary>The file name for messages.</summary>
    public string Name { get; }

    /// <summary>One record per row, without a key and a timestamp.</summary>
    public IEnumerable<RecordedLine> Records => table?.Records().Select(row => row with { Key = null, TimestampMs = null })
        ?? (!isPlain ? [] : document is null ? values.Read() : values.Read().SelectMany(line => ListDocument.Of(line)?.Parts() ?? []));

    /// <summary>The zone that the file declares for its times, or null.</summary>
    public PipelineZone? Zone { get; }

    /// <summary>How a declaration gets the row from one of the <see cref="Records"/>.</summary>
    public Selection Selection => document is null ? new Selection() : new Selection
    {
        List = new DocumentField(
            string.Join('.', document.Path.Select(JmesText.Name).Prepend("value")), document.Path is [.., var last] ? last : "value", []),
    };

    private static PipelineConfiguration Undeclared { get; } =
        ChargingPipeline.Read("""{ "timeZone": "Z", "topics": { "T": {} }, "modules": {} }"""u8.ToArray(), "").Configuration! with
        {
            Topics = new Dictionary<string, TopicConfiguration>(),
        };

    /// <summary>Returns the row of a record. It is undefined if the record is not JSON.</summary>
    public JsonElement RowOf(RecordedLine record)
    {
        var row = RecordSample.Parse(record.Value);
        if (document is null) return row;
        foreach (var field in document.Path)
            if (row.ValueKind != JsonValueKind.Object || !row.TryGetProperty(field, out row)) return default;
        return row.ValueKind == JsonValueKind.Array && row.GetArrayLength() > 0 ? row[0] : default;
    }

    /// <summary>Returns true if the header has a column. Without a header, a row must have a value in that column.</summary>
    public bool Has(SessionColumn column) => table?.Paths.Any(path => $"{column.Path}.".StartsWith($"{path}.", StringComparison.Ordinal))
        ?? Records.Any(record => column.TextOf(RowOf(record)) is not null);

    /// <summary>
    /// Chooses the columns from the last rows, and reads the sessions of all rows. Returns null if the rows are not sessions.
    /// </summary>
    /// <param name="error">Receives the reason why rows with a start and an end are not read as sessions.</param>
    /// <exception cref="BadArgumentsException">A choice is open or wrong.</exception>
    public FoundSessions? Find(SessionChoices choices, int? limit, TextWriter error)
    {
        Queue<RecordedLine> last = [];
        var bytes = 0L;
        var count = 0L;
        // Totals, remarks and formulas below the data have no time. They may outnumber the sessions, so they must not decide the columns.
        var timed = Records.Where(record => HasTime(RowOf(record)));
        foreach (var record in timed.Any() ? timed : Records)
        {
            last.Enqueue(record);
            bytes += record.Value!.Length;
            count++;
            while (last.Count > (limit ?? RowsMax) || (bytes > BytesMax && last.Count > 1)) bytes -= last.Dequeue().Value!.Length;
        }

        var rows = new SessionRows(Name, [.. last.Select(RowOf)], choices, isTable: true)
        {
            All = Records.Select(record => (RowOf(record), record.Line)),
            Header = table?.Paths,
        };
        if (SessionLayout.Find(rows) is not { } layout)
        {
            foreach (var doubt in rows.Doubts) error.WriteLine($"{Name}: {doubt}");
            return null;
        }

        if (count > last.Count)
            rows.Doubts.Add(FormattableString.Invariant($"The columns were chosen from the last {last.Count:N0} of {count:N0} rows."));
        rows.Doubts.AddRange(SessionChecks.TimeDoubts(layout).Concat(SessionChecks.EnergyDoubts(layout)));
        var offsets = PipelineZone.OfOffsets(layout.Span.Start.Columns.SelectMany(column => column.Values));
        if (offsets is not null && count > last.Count)
            offsets = PipelineZone.OfOffsets(Records.Select(RowOf).SelectMany(row => layout.Span.Start.Columns.Select(column => column.TextOf(row) ?? "")));
        return new FoundSessions(layout, [.. last], Selection, layout.NamedZone ?? Zone ?? offsets);
    }

    public void Dispose()
    {
        table?.Dispose();
        values.Dispose();
    }

    // A number is a time only from the size of a date such as 20240113.
    private static bool HasTime(JsonElement value) => value.ValueKind switch
    {
        JsonValueKind.Object => value.EnumerateObject().Any(property => HasTime(property.Value)),
        JsonValueKind.String or JsonValueKind.Number => value.ToString() is var cell && TimeParts.ReadNumber(cell) is null or >= 2e7
            && TimeColumn.LooksLikeTime(cell) && !TimeParts.IsUnset(cell),
        _ => false,
    };
}

/// <summary>The sessions of a file.</summary>
/// <param name="Records">The record of each row of the layout.</param>
/// <param name="Zone">The local time zone that the file shows, or null.</param>
internal sealed record FoundSessions(SessionLayout Layout, IReadOnlyList<RecordedLine> Records, Selection Selection, PipelineZone? Zone)
{
    /// <summary>Returns the records as a topic would receive them: each one at the end of its session.</summary>
    public IEnumerable<RecordedLine> InOrder(LocalClock zone) => RecordInput.HoldClock(Records.Zip(Layout.Rows.Items, (record, item) => record with
    {
        TimestampMs = SessionCells.Of(Layout, item, record.Line).In(zone) is var session
            ? new[] { session.StartMs, session.EndMs, session.ChargedMs }.Max()
            : null,
    }).Where(record => record.TimestampMs is not null).OrderBy(record => record.TimestampMs));
}
