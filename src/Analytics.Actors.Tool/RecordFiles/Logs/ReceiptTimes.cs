using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using Analytics.Actors.Charging.Logs;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Node.Tracing;
using static System.FormattableString;

namespace Analytics.Actors.Tool.RecordFiles.Logs;

/// <summary>
/// The times at which OCPP messages were received, from a field beside the message in each row or JSON value. Heartbeats and many statuses
/// have no other time. The field is read as the time of a log entry is.
/// </summary>
internal sealed partial class ReceiptTimes
{
    private const int SampleSize = 1_000, DepthMax = 3, FieldsMax = 200;

    // The charger's own time is in fewer records, because heartbeats and results have none.
    private const double ShareMin = 0.9;

    // The sort key has room for this many records with one time.
    private const long TiesMax = 1 << 14;

    private readonly IEnumerable<RecordedLine> records;
    private readonly List<string> names;
    private readonly TimeColumns columns;
    private readonly LogClock clock;
    private readonly string file;

    private ReceiptTimes(string file, IEnumerable<RecordedLine> records, List<string> names, TimeColumns columns, FileSettings settings)
    {
        this.file = file;
        this.records = records;
        this.names = names;
        this.columns = columns;
        clock = new LogClock(file, settings);
        Notes = new LogNotes(settings.Error);
    }

    public LogNotes Notes { get; }

    /// <summary>The time zone of the times without an offset. Null if there are none.</summary>
    public ChosenZone? Zone { get; private set; }

    /// <summary>Returns the declaration that reads OCPP from a topic, or null.</summary>
    public static TopicConfiguration? ReaderOf(PipelineConfiguration pipeline, string? topic) =>
        pipeline.Sources.GetValueOrDefault(pipeline.Topics.GetValueOrDefault(topic ?? "")?.SourceName ?? topic ?? "")
            ?.Readers.FirstOrDefault(reader => reader.Views.Count > 0);

    /// <summary>Returns null if the records have no such field.</summary>
    /// <param name="records">Records without timestamps. Several enumerations may be in progress.</param>
    /// <param name="usual">The zone of the pipeline.</param>
    public static ReceiptTimes? Find(string file, IEnumerable<RecordedLine> records, LocalClock usual, FileSettings settings)
    {
        var fields = records.Take(SampleSize).Select(FieldsOf).ToList();
        List<string> names = [.. fields.SelectMany(record => record.Keys).Distinct().Take(FieldsMax)];
        var sample = fields.ConvertAll(record => CellsOf(record, names));
        var payloads = names.Select(name => PayloadField().Match(name)).Where(field => field.Success)
            .Select(field => field.Groups["parent"].Value).Distinct().ToList();
        if (TimeColumns.Find(names, sample, MayHoldTime, ShareMin) is not { } columns) return null;

        var times = new ReceiptTimes(file, records, names, columns, settings);
        foreach (var entry in times.Entries())
        {
            settings.Cancellation.ThrowIfCancellationRequested();
            times.clock.Observe(entry);
        }

        times.clock.Settle(times.Entries());
        if (!times.clock.HasTimes || !times.clock.HasDifferentTimes) return null;
        times.Zone = times.clock.Evidence?.Choose(settings.TimeZone, usual);
        return times;

        // A field with a frame is a log line, and the log reader finds its time.
        bool MayHoldTime(int column) => !payloads.Exists(parent => names[column].StartsWith(parent, StringComparison.Ordinal))
            && !sample.Exists(cells => cells[column].Contains("[2,", StringComparison.Ordinal));
    }

    /// <summary>Adds the records with their timestamps. A record without a time gets that of the record before it.</summary>
    /// <param name="sorts">False to keep the order of the file, unless its newest record comes first.</param>
    public void CopyTo(RecordSorter target, bool sorts)
    {
        var zone = Zone?.Zone ?? LocalClock.Utc;
        var previousMs = clock.InUtc(Entries(), zone, null).Select(entry => entry.TimeMs).FirstOrDefault(IsPlausible) ?? 0;
        var untimed = (Count: 0L, Line: 0L);
        var ties = 0L;
        foreach (var (record, (entry, found)) in records.Zip(clock.InUtc(Entries(), zone, null)))
        {
            var hasTime = entry.Time.Length > 0 && IsPlausible(found);
            if (!hasTime) untimed = (untimed.Count + 1, untimed.Count == 0 ? record.Line : untimed.Line);
            var timeMs = hasTime ? found!.Value : previousMs;
            ties = timeMs == previousMs ? Math.Min(ties + 1, TiesMax - 1) : 0;
            previousMs = timeMs;
            var order = clock.IsNewestFirst ? (timeMs * TiesMax) - ties : timeMs;
            target.Add(record with { TimestampMs = timeMs }, sorts || clock.IsNewestFirst ? order : 0);
        }

        var date = columns.Date is { } column ? $"\"{names[column]}\" and " : "";
        Notes.Add(file, $"the time of each message is in {date}\"{names[columns.Time]}\".");
        Notes.DescribeTimes(file, clock, Zone);
        if (untimed.Count == 0) return;
        Notes.Warn(file, "missing-times", Invariant(
            $"messages without a valid time get the time of the message before them: {untimed.Count:N0}, first in line {untimed.Line}."));
    }

    private static bool IsPlausible(long? timeMs) => timeMs >= LogZone.PlausibleFromMs;

    private IEnumerable<LoggedFrame> Entries() => records.Select(record => new LoggedFrame(
        record.Line, columns.Read(CellsOf(FieldsOf(record), names)) ?? "", new LogEntry("", Encoding.UTF8.GetString(record.Value ?? []), "")));

    private static string[] CellsOf(Dictionary<string, string> fields, List<string> names) =>
        [.. names.Select(name => fields.GetValueOrDefault(name, ""))];

    private static Dictionary<string, string> FieldsOf(RecordedLine record)
    {
        Dictionary<string, string> fields = new(StringComparer.Ordinal);
        try
        {
            using var document = JsonDocument.Parse(record.Value ?? []);
            if (document.RootElement.ValueKind == JsonValueKind.Object) Collect(document.RootElement, "", 1);
        }
        catch (Exception invalid) when (invalid is JsonException or InvalidOperationException)
        {
            // The dead letter of the record reports the error.
        }

        return fields;

        void Collect(JsonElement parent, string path, int depth)
        {
            foreach (var field in parent.EnumerateObject())
            {
                var kind = field.Value.ValueKind;
                if (kind == JsonValueKind.Object && depth < DepthMax) Collect(field.Value, $"{path}{field.Name}.", depth + 1);
                else fields[path + field.Name] = kind is JsonValueKind.String or JsonValueKind.Number ? field.Value.ToString() : "";
            }
        }
    }

    // The times inside a payload are those of the charger's clock.
    [GeneratedRegex(@"^(?<parent>.+\.)(?:meter_?Start|meter_?Stop|meter_?Value|connector_?Status|transaction_?Info|current_?Time|error_?Code)$",
        RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex PayloadField();
}
