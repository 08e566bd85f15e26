using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Changes;
using Analytics.Actors.Core.Records.Json;
using Analytics.Actors.Core.Transforms;
using Analytics.Actors.Core.Windows.Devices;
using Analytics.Actors.Core.Windows.Tables;
using Analytics.Actors.Engine.Routing.Tables;

namespace Analytics.Actors.Engine.Routing;

/// <summary>
/// Splits the records of one Kafka topic for all of its derived readers. The items of all readers are grouped by the station or device that
/// they go to, so one record gives one event per station. A failure affects only its own reader. Not thread-safe.
/// </summary>
/// <param name="precedesUpgrade">True while nodes of the previous release run.</param>
internal sealed class SourceSplitter(SourceConfiguration source, int recordBytesMax, ITransformMemory? sharedMemory = null, bool precedesUpgrade = false)
    : IRowSplitter
{
    // The previous release rejects a whole result with more invalid items, and all nodes must split a record in the same way.
    private const int RejectedInUpgradeMax = 10_000;

    private static readonly Rejection NotAFrame = new("not-json", "The frame begins with a control character.");
    private static readonly FieldLocator StationOfEntry = new([LookupReader.StationField]);

    private readonly RecordTransforms transforms = new(source.Readers, recordBytesMax, new MemoryBudget(sharedMemory));

    // The readers as they split the result of their transform, which has no layers to unwrap.
    private readonly TopicConfiguration[] ofResults = [.. source.Readers.Select(reader => reader with { Unwrap = [] })];
    private readonly SplitRecord own = new();
    private readonly List<string> topics = [];
    private readonly ConnectEnvelopes connect = new();
    private SplitRecord into = null!;
    private TableSplitter?[]? tables;

    // The record as it was fetched, for its dead letters, and the reader that splits it.
    private (LogRecord Fetched, LogRecord Decoded, int Reader, ReadOnlyMemory<byte> Envelope, bool IsRejected) current;

    // While the items of a row are derived, they are collected here.
    private (List<(ReadOnlyMemory<byte>, ReadOnlyMemory<byte>)> Items, bool IsQuiet, bool HasFailed)? row;

    /// <summary>A bit for each of the first 64 readers that has items in the last record. Further readers share the last bit.</summary>
    public ulong ReadersWithItems { get; private set; }

    public IEnumerable<TopicConfiguration> ReadersOf(ulong bits) => source.Readers.Where((_, index) => (bits & BitOf(index)) != 0);

    /// <summary>The declaration or device window of the item or rejection with this index in the last record.</summary>
    public string TopicAt(int index) => topics[index];

    /// <summary>Splits a record for all readers.</summary>
    /// <param name="only">For a replayed dead letter, the one reader to split it for; otherwise null.</param>
    public void Split(in LogRecord fetched, SplitRecord result, TopicConfiguration? only = null)
    {
        Begin(result);
        var record = RecordDocument.Decode(fetched, source.Topic, connect);
        try
        {
            for (var index = 0; index < source.Readers.Count; index++)
            {
                var reader = source.Readers[index];
                var itemCount = result.Items.Count;
                if (only is not null && !ReferenceEquals(reader, only)) continue;
                current = (fetched, record, index, default, false);
                if (record.Encoded?.Failure is { } undecodable) RejectRecord(reader, undecodable);
                else Read(index, record);
                if (result.Items.Count > itemCount) ReadersWithItems |= BitOf(index);
            }
        }
        finally
        {
            own.Clear();
            current = default;
            row = null;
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

    List<(ReadOnlyMemory<byte> Station, ReadOnlyMemory<byte> Item)>? IRowSplitter.ItemsOf(ReadOnlyMemory<byte> value, bool isQuiet)
    {
        var content = new Unwrapping.Content(value) { Envelope = current.Envelope };
        row = ([], isQuiet, false);
        if (source.Readers[current.Reader].Transform is null) SplitValue(ofResults[current.Reader], current.Decoded, content);
        else ReadTransformed(current.Reader, current.Decoded, content);
        var (items, _, hasFailed) = row.Value;
        row = null;
        return hasFailed ? null : items;
    }

    void IRowSplitter.Add(string window, ReadOnlyMemory<byte> actor, ReadOnlyMemory<byte> item) => Add(window, actor, item);

    void IRowSplitter.Broadcast(string window, ReadOnlyMemory<byte> item)
    {
        into.IsGlobal = true;
        Add(window, default, item);
    }

    void IRowSplitter.RejectRecord(Rejection reason) => RejectRecord(source.Readers[current.Reader], reason);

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

        var content = !record.HasValue ? new Unwrapping.Content(default, Removes: true)
            : reader.Unwrap.Count == 0 ? new Unwrapping.Content(record.Value)
            : reader.Transform is null
            ? Unwrapping.Unwrap(reader.Unwrap, record.Value, recordBytesMax, connect) : transforms.Unwrap(reader, record.Value, connect);
        current.Envelope = content.Envelope;
        tables ??= [.. source.Readers.Select(known => known.IsTable ? new TableSplitter(known, source.Topic.Keyed, !precedesUpgrade, this) : null)];
        if (content.Reason is { } wrapped) RejectRecord(reader, wrapped);
        else if (content.Rows is []) Skip(reader);
        else if (tables[index] is { } table) table.Split(content, record.Key ?? default);
        else if (content.Removes) Remove(index, record);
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
        if (reason is not null) RejectRecord(deviceWindow, reason.Value);
        else if (frames.Count == 0) Skip(deviceWindow);
        else foreach (var (device, frame) in frames) Add(deviceWindow, RecordKey.Station(deviceWindow, device)!.Value, frame);
    }

    private static Rejection NoDevice(ReadOnlyMemory<byte> id, string detail) =>
        new("no-id", id.Span.SequenceEqual("0"u8) ? $"The id 0 represents a missing id. {StationIds.ZeroAdvice}" : detail);

    private void ReadTransformed(int index, in LogRecord record, Unwrapping.Content content)
    {
        var reader = source.Readers[index];
        try
        {
            var result = transforms.Apply(index, record, content);
            if (result.Reason is { } reason) RejectRecord(reader, reason);
            else if (result.Json.IsEmpty) Skip(reader);
            else if (result.IsFrame) ReadFrame(reader, record, result.Json);
            else SplitValue(ofResults[index], record, content with { Value = result.Json });
        }
        catch (TransformException failure)
        {
            RejectTransform(reader, failure.Message);
        }
    }

    private void RejectTransform(TopicConfiguration reader, string cause) => RejectRecord(
        reader,
        new Rejection("transform-failed", $"The transform of {NameOf(reader)} failed: {cause}. Expression: {reader.Transform}"));

    private void SplitValue(TopicConfiguration reader, in LogRecord record, Unwrapping.Content content)
    {
        RecordSplitter.Split(reader, content.Value, own, recordBytesMax, record.Key ?? default);
        // If the expression yields no id, a replay must evaluate the corrected expression, so the dead letter holds the record.
        if (own is { Events: [], Rejected: [var first, ..] } && (reader.Transform is not null || first.Form == RejectedForm.Record))
        {
            var result = reader.Transform is null
                ? "" : $" The transform of {NameOf(reader)} returned {JsonText.Display(content.Value.Span)}.";
            var advice = first.Reason.Code is "no-id" or "invalid-id" ? BinaryText.Advise(record) : "";
            var detail = first.Reason.Detail.EndsWith(advice, StringComparison.Ordinal) ? first.Reason.Detail + result : first.Reason.Detail + result + advice;
            var wrapped = reader.Transform is null ? Unwrapping.Explain(source.Readers[current.Reader], record.Value, recordBytesMax) : null;
            RejectRecord(reader, wrapped ?? first.Reason with { Detail = detail });
            return;
        }

        if (precedesUpgrade && reader.Transform is not null && own.Rejected is [var example, ..] and { Count: > RejectedInUpgradeMax })
        {
            RejectRecord(reader, example.Reason with
            {
                Detail = $"{example.Reason.Detail} The transform of {NameOf(reader)} returned more than {RejectedInUpgradeMax} invalid items.",
            });
            return;
        }

        if (reader.Transform is not null) transforms.KeepItems(own.Items.Count + own.Rejected.Count);
        AddAll(reader, record.Key ?? default);
    }

    private void AddAll(TopicConfiguration reader, ReadOnlyMemory<byte> key)
    {
        var isLookup = reader is { IsDeviceWindow: true, Lookup: not null };
        var owner = isLookup && row is null && RecordKey.Station(reader, key) is { } id ? Encoding.UTF8.GetString(id.Span) : "";
        foreach (ref readonly var part in CollectionsMarshal.AsSpan(own.Events))
        {
            foreach (var item in own.ItemsOf(part))
            {
                if (isLookup) AddEntry(reader, part.Station, item, owner);
                else if (reader.Views.Count > 0) AddWrapped(reader, part.Station, item);
                else Add(reader, part.Station, item);
            }
        }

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
        RejectRecord(deviceWindow, NoDevice(record.Key ?? default, $"The record key does not name the {device}. "
            + $"Key the topic by {device}, or add a \"transform\" that returns {{{device}: ..., frame: ...}}.{BinaryText.Advise(record)}"));
    }

    private void AddWrapped(TopicConfiguration deviceWindow, ReadOnlyMemory<byte> device, ReadOnlyMemory<byte> item)
    {
        if (deviceWindow.Protocol.ReadWrapped(item, out var frame) is not { } reason) Add(deviceWindow, device, frame);
        else Reject(deviceWindow, new RejectedItem(0, reason, item) { Station = device });
    }

    // The tombstone of one device must not clear the window that it shares with the other devices of its station.
    private void Remove(int index, in LogRecord record)
    {
        var reader = source.Readers[index];
        var key = record.Key ?? default;
        var isShared = reader.Views.Count > 0 || reader is { Lookup: not null, IsDeviceWindow: false };
        if (isShared || transforms.SkipsWithoutValue(index, record)) Skip(reader);
        else if (reader.Scope == TopicScope.Global) Add(reader, default, default);
        else if (RecordKey.Station(reader, key) is { } id) Add(reader, id, reader.IsDeviceWindow ? default : Tombstones.RowRemovalOf(key));
        else if (Tombstones.ExplainNoStation(key) is { } reason) Reject(reader, new RejectedItem(0, reason, key));
        else Skip(reader);
    }

    private void Add(TopicConfiguration reader, ReadOnlyMemory<byte> station, ReadOnlyMemory<byte> item)
    {
        if (row is { } derived) derived.Items.Add((station, item));
        // A frame is the only item that has not been parsed yet.
        else if (reader.Views.Count > 0 && RowChanges.IsChange(item.Span)) RejectRecord(reader, NotAFrame);
        else Add(reader.Name, station, item);
    }

    private void Add(string window, ReadOnlyMemory<byte> actor, ReadOnlyMemory<byte> item)
    {
        into.Add(topics.Count, actor, item);
        topics.Add(window);
    }

    private void Skip(TopicConfiguration reader) => Reject(reader, new RejectedItem(0, new Rejection("", ""), default, RejectedForm.Filtered));

    // A record with several rows becomes at most one dead letter per reader.
    private void RejectRecord(TopicConfiguration reader, Rejection reason)
    {
        // A new version without a station has no items, so it ends the previous version. After another failure, that version stays.
        var hasNoStation = row is { IsQuiet: false } && reason.Code is "no-id" or "invalid-id";
        if (row is { } derived && !hasNoStation) row = derived with { HasFailed = true };
        if (current.IsRejected || row is { IsQuiet: true }) return;
        current.IsRejected = true;
        Reject(reader, new RejectedItem(0, reason, RecordDocument.ForDeadLetter(current.Fetched), RejectedForm.Record));
    }

    private void Reject(TopicConfiguration reader, RejectedItem rejected)
    {
        if (row is { IsQuiet: true }) return;
        into.Rejected.Add(rejected with { Index = topics.Count });
        topics.Add(NameOf(reader));
    }

    // Users know a device window of the protocol by its first view.
    private static string NameOf(TopicConfiguration reader) => reader.Views is [var view, ..] ? view.Name : reader.Name;
}
