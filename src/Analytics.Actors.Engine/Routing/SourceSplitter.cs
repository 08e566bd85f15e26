using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Json;
using Analytics.Actors.Core.Transforms;
using Analytics.Actors.Core.Windows.Devices;

namespace Analytics.Actors.Engine.Routing;

/// <summary>
/// Splits the records of one Kafka topic for all of its derived readers. The items of all readers are grouped by the station or device that
/// they go to, so one record gives one event per station. A failure affects only its own reader. Not thread-safe.
/// </summary>
internal sealed class SourceSplitter(SourceConfiguration source, int recordBytesMax, ITransformMemory? sharedMemory = null)
{
    // Each rejected item of a result becomes a dead letter, which takes far more memory than the item.
    private const int RejectedItemsMax = 10_000;

    private static readonly FieldLocator StationOfEntry = new([LookupReader.StationField]);

    private readonly RecordTransforms transforms = new(source.Readers, recordBytesMax, new MemoryBudget(sharedMemory));

    // The readers as they split the result of their transform, which has no layers to unwrap.
    private readonly TopicConfiguration[] ofResults = [.. source.Readers.Select(reader => reader with { Unwrap = [] })];
    private readonly SplitRecord own = new();
    private readonly List<string> topics = [];
    private SplitRecord into = null!;

    /// <summary>A bit for each of the first 64 readers that has items in the last record. Further readers share the last bit.</summary>
    public ulong ReadersWithItems { get; private set; }

    public IEnumerable<TopicConfiguration> ReadersOf(ulong bits) => source.Readers.Where((_, index) => (bits & BitOf(index)) != 0);

    /// <summary>The declaration or device window of the item or rejection with this index in the last record.</summary>
    public string TopicAt(int index) => topics[index];

    /// <summary>Splits a record for all readers.</summary>
    /// <param name="only">For a replayed dead letter, the one reader to split it for; otherwise null.</param>
    public void Split(in LogRecord record, SplitRecord result, TopicConfiguration? only = null)
    {
        Begin(result);
        try
        {
            for (var index = 0; index < source.Readers.Count; index++)
            {
                var reader = source.Readers[index];
                var itemCount = result.Items.Count;
                if (only is not null && !ReferenceEquals(reader, only)) continue;
                if (record.Encoded?.Failure is { } undecodable) RejectRecord(reader, record, undecodable);
                else if (!record.HasValue) Remove(reader, record);
                else Read(index, record);
                if (result.Items.Count > itemCount) ReadersWithItems |= BitOf(index);
            }
        }
        finally
        {
            own.Clear();
            transforms.EndRecord();
        }

        result.Finish(null);
    }

    /// <summary>Splits the item of a replayed dead letter. The item is the result of a transform, an item of a view, or a frame.</summary>
    public void SplitItem(TopicConfiguration topic, ReadOnlyMemory<byte> item, string station, SplitRecord result)
    {
        Begin(result);
        var index = source.Readers.ToList().FindIndex(reader => reader.Name == topic.Name || reader.Views.Contains(topic));
        ReadersWithItems = BitOf(index);
        RecordSplitter.SplitItem(topic, item, own);
        var isFrame = topic.View is not null && station.Length > 0 && ItemKind(item) == JsonTokenType.StartArray;
        // The dead letter of a frame names the first view. A frame can contain personal data, and must never go to that view directly.
        var reader = topic.View is { } view && !view.IsItem(item.Span) ? source.Readers[index] : topic;
        if (isFrame || (station.Length > 0 && own.Rejected is [{ Reason.Code: "no-id" }] && !topic.IsDeviceWindow))
            Add(reader, Encoding.UTF8.GetBytes(station), item);
        else
            AddAll(reader, default);
        result.Finish(null);
    }

    private static ulong BitOf(int index) => 1UL << Math.Min(index, 63);

    private static JsonTokenType ItemKind(ReadOnlyMemory<byte> json) =>
        JsonScanner.Kind(JsonScanner.At(json.Span, JsonScanner.SkipSpace(json.Span, 0)));

    private void Begin(SplitRecord result)
    {
        into = result;
        ReadersWithItems = 0;
        result.Clear(source.Topic.Scope == TopicScope.Global);
        topics.Clear();
    }

    private void Read(int index, in LogRecord record)
    {
        var reader = source.Readers[index];
        if (reader.Views.Count > 0 && MarkedFrame.TryUnwrap(record.Value, out var frame))
        {
            ReadFrame(reader, record, frame);
            return;
        }

        var content = reader.Unwrap.Count == 0 ? new Unwrapping.Content(record.Value)
            : reader.Transform is null
            ? Unwrapping.Unwrap(reader.Unwrap, record.Value, recordBytesMax) : transforms.Unwrap(reader, record.Value);
        if (content.Reason is { } wrapped) RejectRecord(reader, record, wrapped);
        else if (content is { Removes: true, Value.IsEmpty: true }) Remove(reader, record);
        else if (reader.Entries is { } format) ReadEntry(reader, format, record, content.Value);
        else if (reader.Transform is not null) ReadTransformed(index, record, content);
        else if (reader.Views.Count > 0 && ItemKind(content.Value) is JsonTokenType.StartArray or JsonTokenType.String)
            ReadFrame(reader, record, content.Value);
        else SplitValue(ofResults[index], record, content);
    }

    private void ReadEntry(TopicConfiguration deviceWindow, EntryFormat format, in LogRecord record, ReadOnlyMemory<byte> value)
    {
        List<(ReadOnlyMemory<byte> Device, ReadOnlyMemory<byte> Frame)> frames = [];
        Rejection? reason = format.Read(value, record.Key ?? default, frames) is var (code, detail) ? new Rejection(code, detail) : null;
        // A replay repeats the whole record, so either all of its frames count or none.
        if (frames.FindIndex(found => RecordKey.Station(deviceWindow, found.Device) is null) is >= 0 and var invalid)
            reason ??= NoDevice(frames[invalid].Device, $"{JsonText.Display(frames[invalid].Device.Span)} is not a valid id.");
        if (reason is not null) RejectRecord(deviceWindow, record, reason.Value);
        else if (frames.Count == 0) Reject(deviceWindow, new RejectedItem(0, new Rejection("", ""), default, RejectedForm.Filtered));
        else foreach (var (device, frame) in frames) Add(deviceWindow, RecordKey.Station(deviceWindow, device)!.Value, frame);
    }

    private static Rejection NoDevice(ReadOnlyMemory<byte> id, string detail) =>
        new("no-id", id.Span.SequenceEqual("0"u8) ? $"The id 0 represents a missing id. {StationIds.ZeroAdvice}" : detail);

    private void ReadTransformed(int index, in LogRecord record, Unwrapping.Content content)
    {
        var reader = source.Readers[index];
        try
        {
            var result = transforms.Apply(index, record, content.Value);
            if (result.Reason is { } reason) RejectRecord(reader, record, reason);
            else if (result.Json.IsEmpty) Reject(reader, new RejectedItem(0, new Rejection("", ""), default, RejectedForm.Filtered));
            else if (result.IsFrame) ReadFrame(reader, record, result.Json);
            else SplitValue(ofResults[index], record, content with { Value = result.Json });
        }
        catch (TransformException failure)
        {
            RejectTransform(reader, record, failure.Message);
        }
        catch (TooManyItemsException)
        {
            RejectTransform(
                reader, record, $"the result has more than {RecordTransforms.ItemsMax} items. Send the data in several smaller records");
        }
    }

    private void RejectTransform(TopicConfiguration reader, in LogRecord record, string cause) => RejectRecord(
        reader, record,
        new Rejection("transform-failed", $"The transform of {NameOf(reader)} failed: {cause}. Expression: {reader.Transform}"));

    private void SplitValue(TopicConfiguration reader, in LogRecord record, Unwrapping.Content content)
    {
        var itemsMax = reader.Transform is null ? int.MaxValue : RecordTransforms.ItemsMax;
        RecordSplitter.Split(reader, content.Value, own, recordBytesMax, record.Key ?? default, itemsMax);
        if (content.Removes) own.ConvertToRemoval();
        // If the expression yields no id, a replay must evaluate the corrected expression, so the dead letter holds the record.
        if (own is { Events: [], Rejected: [var first, ..] } && (reader.Transform is not null || first.Form == RejectedForm.Record))
        {
            var result = reader.Transform is null
                ? "" : $" The transform of {NameOf(reader)} returned {JsonText.Display(content.Value.Span)}.";
            RejectRecord(reader, record, first.Reason with { Detail = first.Reason.Detail + result });
            return;
        }

        if (reader.Transform is not null && own.Rejected is [var example, ..] and { Count: > RejectedItemsMax })
        {
            RejectRecord(reader, record, example.Reason with
            {
                Detail = $"{example.Reason.Detail} The transform of {NameOf(reader)} returned more than {RejectedItemsMax} invalid items.",
            });
            return;
        }

        if (reader.Transform is not null) transforms.KeepItems(own.Items.Count + own.Rejected.Count);
        AddAll(reader, record.Key ?? default);
    }

    private void AddAll(TopicConfiguration reader, ReadOnlyMemory<byte> key)
    {
        var isLookup = reader is { IsDeviceWindow: true, Lookup: not null };
        var owner = isLookup && RecordKey.Station(reader, key) is { } id ? Encoding.UTF8.GetString(id.Span) : "";
        foreach (ref readonly var part in CollectionsMarshal.AsSpan(own.Events))
        {
            if (own.IsRemoval) AddRemoval(reader, part.Station);
            foreach (var item in own.ItemsOf(part))
            {
                if (isLookup) AddEntry(reader, part.Station, item, owner);
                else if (reader.Views.Count > 0) AddWrapped(reader, part.Station, item);
                else Add(reader, part.Station, item);
            }
        }

        if (own is { IsRemoval: true, IsGlobal: true }) AddRemoval(reader, default);
        if (owner.Length > 0 && own.Events.Select(part => part.StationText).Where(device => device != owner).ToList() is [_, ..] listed)
            Add(reader, Encoding.UTF8.GetBytes(owner), LookupItems.Listing(listed));
        foreach (var rejected in own.Rejected) Reject(reader, rejected with { Form = RejectedForm.Item });
    }

    private void AddEntry(TopicConfiguration lookup, ReadOnlyMemory<byte> device, ReadOnlyMemory<byte> item, string owner)
    {
        var found = StationOfEntry.First(item.Span);
        ReadOnlySpan<byte> station = default;
        var problem = !found.IsPresent ? "The field is absent. Set it to null to remove an entry."
            : found.HasValue ? StationIds.ReadStation(found.Of(item.Span), found.Kind, lookup.AllowsZeroId, out station) : null;
        if (problem is null)
            Add(lookup, device, LookupItems.Assignment(StationIds.InCase(Encoding.UTF8.GetString(station), lookup.IdCase), owner));
        else Reject(lookup, new RejectedItem(0, new Rejection("invalid-id", $"{LookupReader.StationField}: {problem}"), item));
    }

    private void ReadFrame(TopicConfiguration deviceWindow, in LogRecord record, ReadOnlyMemory<byte> frame)
    {
        if (RecordKey.Station(deviceWindow, record.Key ?? default) is { } id)
        {
            Add(deviceWindow, id, MarkedFrame.Unquote(frame));
            return;
        }

        var device = deviceWindow.Protocol.DeviceField;
        RejectRecord(deviceWindow, record, NoDevice(record.Key ?? default, $"The record key does not name the {device}. "
            + $"Key the topic by {device}, or add a \"transform\" that returns {{{device}: ..., frame: ...}}."));
    }

    private void AddWrapped(TopicConfiguration deviceWindow, ReadOnlyMemory<byte> device, ReadOnlyMemory<byte> item)
    {
        if (deviceWindow.Protocol.ReadWrapped(item, out var frame) is not { } reason) Add(deviceWindow, device, frame);
        else Reject(deviceWindow, new RejectedItem(0, reason, item) { Station = device });
    }

    private void Remove(TopicConfiguration reader, in LogRecord record)
    {
        if (reader.Scope == TopicScope.Global) AddRemoval(reader, default);
        else if (RecordKey.Station(reader, record.Key ?? default) is { } id) AddRemoval(reader, id);
        else Reject(reader, new RejectedItem(0, new Rejection("", ""), default, RejectedForm.Filtered));
    }

    // The tombstone of one device must not clear the window that it shares with the other devices of its station.
    private void AddRemoval(TopicConfiguration reader, ReadOnlyMemory<byte> id)
    {
        if (reader.Views.Count > 0 || reader is { Lookup: not null, IsDeviceWindow: false })
            Reject(reader, new RejectedItem(0, new Rejection("", ""), default, RejectedForm.Filtered));
        else
            Add(reader, id, default);
    }

    private void Add(TopicConfiguration reader, ReadOnlyMemory<byte> station, ReadOnlyMemory<byte> item)
    {
        into.Add(topics.Count, station, item);
        topics.Add(reader.Name);
    }

    private void RejectRecord(TopicConfiguration reader, in LogRecord record, Rejection reason) =>
        Reject(reader, new RejectedItem(0, reason, RecordDocument.ForDeadLetter(record), RejectedForm.Record));

    private void Reject(TopicConfiguration reader, RejectedItem rejected)
    {
        into.Rejected.Add(rejected with { Index = topics.Count });
        topics.Add(NameOf(reader));
    }

    // Users know a device window of the protocol by its first view.
    private static string NameOf(TopicConfiguration reader) => reader.Views is [var view, ..] ? view.Name : reader.Name;
}
