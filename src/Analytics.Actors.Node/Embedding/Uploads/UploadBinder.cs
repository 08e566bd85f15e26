using System.Globalization;
using System.Text.Json;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Kafka.Groups;
using Analytics.Actors.Modules.Code.Plain.Binding;
using static Analytics.Actors.Node.History.Feed.UploadFields;

namespace Analytics.Actors.Node.Embedding.Uploads;

/// <summary>
/// Converts the records of an output topic to typed uploads. Its methods return null for a record of another producer that is no upload, and throw
/// <see cref="UploadFormatException"/> for all other records that do not fit.
/// </summary>
/// <param name="warn">Receives a warning about a property that receives no value.</param>
internal sealed class UploadBinder<T>(Action<string> warn)
{
    private static readonly string TypeName = TypeNames.Of(typeof(T));

    private readonly ResultBinder<T> results = new(warn);

    public Upload<T>? ReadUpload(GroupRecord record)
    {
        using var document = Parse(record);
        var root = document?.RootElement ?? default;
        try
        {
            var isBatch = IsBatch(record, root);
            if (isBatch || IsSingle(record, root)) return ReadStandard(record, root, isBatch);
            return IsForeign(record) ? null : throw Mismatch(record, "it is the payload of a batch handler. Read it with ReadPayloadsAsync");
        }
        catch (InvalidOperationException)
        {
            return IsForeign(record) ? null : throw Mismatch(record, "it has a text that is no valid Unicode. Read it with ReadPayloadsAsync");
        }
    }

    public Payload<T>? ReadPayload(GroupRecord record)
    {
        if (IsForeign(record)) return null;
        using var document = Parse(record) ?? throw Mismatch(record, "its value is no JSON. Read the topic with a Kafka client");
        var root = document.RootElement;
        var isSingle = IsSingle(record, root);
        return new Payload<T>
        {
            Value = Bind(record, "", () => results.Bind(root)),
            BatchId = isSingle ? null : record.HeaderOf(Header.Batch),
            Revision = RevisionHeaderOf(record) ?? RevisionOf(root),
            IsComplete = isSingle || record.HeaderOf(Header.Complete) == "true",
            IsRecomputed = record.HeaderOf(Header.Recomputed) == "true",
            Origin = record.HeaderOf(Header.Origin),
            Partition = record.Partition.Partition,
            Offset = record.Offset,
        };
    }

    private static bool IsForeign(GroupRecord record) => record.HeaderOf(Header.Origin) is null;

    private static int? RevisionHeaderOf(GroupRecord record) =>
        int.TryParse(record.HeaderOf(Header.Revision), CultureInfo.InvariantCulture, out var revision) ? revision : null;

    private static bool Has(JsonElement parent, string name, JsonValueKind kind) => Field(parent, name).ValueKind == kind;

    private static bool IsBatch(GroupRecord record, JsonElement root)
    {
        var hasIds = Has(root, "module", JsonValueKind.String) && Has(root, "batch_id", JsonValueKind.String);
        var hasResults = ResultsOf(root) is { ValueKind: JsonValueKind.Array } items
            && items.EnumerateArray().All(item => Has(item, "station_id", JsonValueKind.String));
        // A handler's payload can resemble an upload, and leave out the stations without a result.
        var listsAllStations = Has(root, "failed", JsonValueKind.Array) && Has(root, "missing", JsonValueKind.Array);
        return hasIds && hasResults && (listsAllStations || IsForeign(record));
    }

    private static bool IsSingle(GroupRecord record, JsonElement root) => RevisionHeaderOf(record) is null
        && Has(root, "module", JsonValueKind.String) && Has(root, "station_id", JsonValueKind.String) && Has(root, "output", JsonValueKind.Object);

    private static JsonDocument? Parse(GroupRecord record)
    {
        try
        {
            return JsonDocument.Parse(record.Value, Options);
        }
        catch (JsonException)
        {
            return null;
        }
    }

    private static string? StationOf(JsonElement item) => Text(Field(item, "station_id"));

    private static List<string> IdsIn(JsonElement list) => list.ValueKind == JsonValueKind.Array ? [.. list.EnumerateArray().Select(id => id.ToString())] : [];

    private static DateTimeOffset? TimeOf(JsonElement seconds) => Milliseconds(seconds) is { } ms ? DateTimeOffset.FromUnixTimeMilliseconds(ms) : null;

    private static EventSpan? WindowOf(JsonElement root)
    {
        var window = Field(root, "window");
        return MillisecondsOf("start") is { } startMs && MillisecondsOf("end") is { } endMs ? new EventSpan(startMs, endMs, RevisionOf(root)) : null;

        long? MillisecondsOf(string name) =>
            Field(window, name) is { ValueKind: JsonValueKind.String } text && text.TryGetDateTimeOffset(out var time) ? time.ToUnixTimeMilliseconds() : null;
    }

    private static UploadFormatException Mismatch(GroupRecord record, string problem, string? property = null, Exception? inner = null) =>
        new($"Cannot read the upload at offset {record.Offset} of {record.Partition}: {problem}.", inner)
        {
            Partition = record.Partition.Partition, Offset = record.Offset, Property = property,
        };

    /// <param name="place">The words that follow the name of the property in a message.</param>
    private static T Bind(GroupRecord record, string place, Func<T> bind)
    {
        try
        {
            return bind();
        }
        catch (BindingException wrong)
        {
            throw Mismatch(record, $"{TypeName}{wrong.Path}{place} {wrong.ProblemOfResult}", TypeName + wrong.Path);
        }
        catch (Exception failure)
        {
            throw Mismatch(record, $"creating the {TypeName}{place} has failed: {failure.Message.TrimEnd('.')}", inner: failure);
        }
    }

    private Upload<T> ReadStandard(GroupRecord record, JsonElement root, bool isBatch)
    {
        var missing = IdsIn(Field(root, "missing"));
        var missingCount = Field(root, "missing_count") is { ValueKind: JsonValueKind.Number } number && number.TryGetInt32(out var count)
            ? count : missing.Count;
        return new Upload<T>
        {
            Stations = ReadEntries(record, root, isBatch),
            Failed = IdsIn(Field(root, "failed")),
            Missing = missing,
            MissingCount = missingCount,
            IsReprocessed = Field(root, "reprocessed").ValueKind == JsonValueKind.True,
            Window = WindowOf(root),
            RecordTime = TimeOf(Field(root, "record_timestamp")),
            BatchId = Text(Field(root, "batch_id")),
            Revision = RevisionHeaderOf(record) ?? RevisionOf(root),
            // Single results and the uploads of early releases lack the header.
            IsComplete = record.HeaderOf(Header.Complete) is { } complete ? complete == "true" : missingCount == 0,
            IsRecomputed = record.HeaderOf(Header.Recomputed) == "true" || Field(root, "recomputed").ValueKind == JsonValueKind.True,
            Origin = record.HeaderOf(Header.Origin),
            Partition = record.Partition.Partition,
            Offset = record.Offset,
        };
    }

    private List<UploadEntry<T>> ReadEntries(GroupRecord record, JsonElement root, bool isBatch)
    {
        var versions = ByStation(Field(root, "versions"));
        var starts = ByStation(Field(root, "forecast_starts"));
        var usualVersion = Field(root, "version");
        var usualStart = Field(root, "forecast_start");
        return isBatch
            ? [.. ResultsOf(root).EnumerateArray().Select(item => EntryOf(StationOf(item)!, () => results.BindItem(item)))]
            : [EntryOf(StationOf(root)!, () => results.BindResult(Field(root, "output"), StationOf(root)!))];

        UploadEntry<T> EntryOf(string station, Func<T> bind) => new()
        {
            StationId = station,
            Result = Bind(record, $" of station {station}", bind),
            Version = Text(versions.GetValueOrDefault(station, usualVersion)),
            ForecastStart = TimeOf(starts.GetValueOrDefault(station, usualStart)),
        };
    }
}
