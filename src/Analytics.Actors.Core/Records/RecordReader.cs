using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Unicode;
using Analytics.Actors.Core.Records.Json;

namespace Analytics.Actors.Core.Records;

/// <summary>
/// The single-pass parser behind <see cref="RecordSplitter"/>. It finds a record's items according to the topic's envelope, and the station
/// of each item. Several envelope forms may match until the record ends, so the parser collects items at the first list and discards them
/// if a better form follows. Parsing stops at input that <see cref="JsonScanner"/> rejects, which needs lenient parsing first.
/// </summary>
/// <param name="key">The record key. It provides the station for items when neither the item nor its envelope names one.</param>
internal ref struct RecordReader(EnvelopePlan plan, ReadOnlyMemory<byte> record, SplitRecord into, ReadOnlyMemory<byte> key)
{
    private readonly ReadOnlySpan<byte> json = record.Span;

    // The station that the record names outside its list. Empty if unknown.
    private ReadOnlyMemory<byte> envelopeStation;

    // True while a station id that takes precedence over the key may still follow in the record.
    private bool isKeyLater;

    private readonly JsonSlice Whole => new(0, json.Length, JsonTokenType.StartObject);

    /// <summary>Returns false if the record is not UTF-8 JSON, contains an invalid string or is nested too deeply.</summary>
    public bool TrySplit()
    {
        into.Clear(plan.IsGlobal);
        if (!Utf8.IsValid(json)) return false;
        var start = JsonScanner.SkipSpace(json, 0);
        var first = JsonScanner.At(json, start);
        if (first == '{') return TrySplitObject(start);
        var isList = first == '[' && plan.AllowsList;
        var end = isList && !plan.IsGlobal ? Items(start, level: 1) : JsonScanner.SkipValue(json, start, RecordSplitter.DepthMax);
        if (end < 0 || !IsEnd(end)) return false;
        if (!isList) RejectEnvelope();
        else Finish();
        return true;
    }

    [SkipLocalsInit]
    private bool TrySplitObject(int at)
    {
        var ids = JsonSlice.Buffer(stackalloc JsonSlice[EnvelopePlan.PathsOnStack], plan.StationNames.Length);
        ids.Clear();
        if (!TryScanEnvelope(at, ids, out var envelope)) return false;
        isKeyLater = false;
        var outputRank = envelope.Output.IsPresent ? plan.OutputRank : EnvelopePlan.NoRank;
        var best = Math.Min(envelope.ListRank, Math.Min(plan.ObjectRank, outputRank));
        var isItem = best == plan.ObjectRank;
        var repeatingOutput = best == outputRank && envelope.RepeatInOutput is not null ? envelope.Output : default;
        if (best == EnvelopePlan.NoRank) RejectEnvelope();
        else if (FindConflict(envelope.Repeat, isItem, repeatingOutput) is { } conflict) RejectConflict(conflict, ids);
        else if (best == envelope.ListRank || plan.IsGlobal) FinishList(envelope, ids);
        else AddSingleItem(envelope, ids, isItem);
        return true;
    }

    /// <summary>Scans the fields of a record that is an object, and collects the items of its best list. Returns false for invalid JSON.</summary>
    /// <param name="ids">Receives the positions of the id fields.</param>
    private bool TryScanEnvelope(int at, scoped Span<JsonSlice> ids, out Envelope envelope)
    {
        envelope = new Envelope { ListRank = EnvelopePlan.NoRank };
        var walk = new FieldScanner(json, at, plan.RecordNames);
        while (walk.Next() is var slot && slot != FieldScanner.End)
        {
            if (slot == FieldScanner.Failed) return false;
            var start = walk.At;
            if (slot < 0)
            {
                envelope.HasVariant |= slot != FieldNameCache.NoSlot;
                walk.At = SkipField(start);
                if (walk.At < 0) return false;
                continue;
            }

            var role = plan.Roles[slot];
            var kind = JsonScanner.Kind(JsonScanner.At(json, start));
            if (role.Rank < envelope.ListRank && kind == JsonTokenType.StartArray)
            {
                envelope.ListRank = role.Rank;
                envelope.ListStart = start;
                walk.At = ScanList(start, ids);
            }
            else if (role.IsOutput && kind == JsonTokenType.StartObject)
            {
                walk.At = Object(start, plan.OutputNames, default, level: 2, out envelope.RepeatInOutput, out _);
            }
            else
            {
                walk.At = SkipField(start);
            }

            if (walk.At < 0) return false;
            var slice = new JsonSlice(start, walk.At - start, kind);
            if (role.IsOutput) envelope.Output = slice;
            if (role.Station >= 0) ids[role.Station] = slice;
        }

        RequireFewFields(walk);
        envelope.Repeat = walk.Duplicate;
        return IsEnd(walk.At);
    }

    /// <summary>Collects the items of the envelope's list, with the ids that precede the list. Returns the position after the list, or -1.</summary>
    private int ScanList(int at, scoped ReadOnlySpan<JsonSlice> ids)
    {
        if (plan.IsGlobal) return SkipField(at);
        isKeyLater = true;
        if (ids.ContainsAnyExcept(default(JsonSlice))) FindStation(ids, default, out envelopeStation);
        return Items(at, level: 2);
    }

    private void FinishList(in Envelope envelope, scoped ReadOnlySpan<JsonSlice> ids)
    {
        // The station id may follow the list, be in a sibling object, or be only in the key.
        if (envelopeStation.IsEmpty && !envelope.HasVariant && LacksStation())
        {
            var problem = FindStation(ids, Whole, out envelopeStation);
            if (problem is null || !key.IsEmpty) Items(envelope.ListStart, level: 2);
        }

        Finish(hasRepeats: envelope.Repeat is not null);
    }

    /// <param name="isItem">True if the record is the item. Otherwise its field <c>output</c> is the item.</param>
    private readonly void AddSingleItem(in Envelope envelope, scoped ReadOnlySpan<JsonSlice> ids, bool isItem)
    {
        if (envelope.ListRank != EnvelopePlan.NoRank) into.Clear();
        var item = isItem ? Whole : envelope.Output;
        var repeat = isItem ? envelope.Repeat : envelope.RepeatInOutput;
        if (item.Kind != JsonTokenType.StartObject)
        {
            Reject(new Rejection("item-not-object", $"The field 'output' is {JsonText.KindName(item.Kind)}, but an object is expected."));
            return;
        }

        var problem = Add(0, ids, Whole, item, envelope.HasVariant, hasRepeats: repeat is not null);
        if (problem is { } reason) Reject(reason);
    }

    private readonly void RejectConflict(Rejection conflict, scoped ReadOnlySpan<JsonSlice> ids)
    {
        Reject(conflict);
        if (plan.IsGlobal) return;
        var problem = FindStation(ids, Whole, out var station);
        if (problem is null) into.Rejected[0] = into.Rejected[0] with { Station = station };
    }

    /// <summary>Looks for an ambiguous field in a record that is an object.</summary>
    /// <param name="repeat">The record's first repeated field; null if it has none.</param>
    /// <param name="isItem">The record is the item. Otherwise only the fields of its envelope are read.</param>
    /// <param name="output">Its field <c>output</c>, if that is the item and has a repeated field.</param>
    private readonly Rejection? FindConflict(string? repeat, bool isItem, JsonSlice output) =>
        (repeat is null ? null : RepeatedFields.FindConflict(record, isItem || plan.IsGlobal ? plan.ReadsField : plan.ReadsEnvelopeField))
        ?? (output.IsPresent ? RepeatedFields.FindConflict(output.Of(record), plan.ReadsField) : null);

    /// <summary>Collects the items of a list. Returns the position after the list, or -1.</summary>
    [SkipLocalsInit]
    private int Items(int at, int level)
    {
        into.Clear();
        var ids = JsonSlice.Buffer(stackalloc JsonSlice[EnvelopePlan.PathsOnStack], plan.StationNames.Length);
        at = JsonScanner.SkipSpace(json, at + 1);
        if (JsonScanner.At(json, at) == ']') return at + 1;
        for (var index = 0; ; index++)
        {
            if (index == RecordLimits.ItemsMax) throw new RecordLimitException(RecordLimits.TooManyItems);
            ids.Clear();
            var kind = JsonScanner.Kind(JsonScanner.At(json, at));
            var repeat = default(string);
            var hasVariant = false;
            var end = kind == JsonTokenType.StartObject
                ? Object(at, plan.ItemNames, ids, level + 1, out repeat, out hasVariant)
                : JsonScanner.SkipValue(json, at, RecordSplitter.DepthMax - level);
            if (end < 0) return JsonScanner.Failed;
            var item = new JsonSlice(at, end - at, kind);
            var conflict = repeat is null ? null : RepeatedFields.FindConflict(item.Of(record), plan.ReadsField);
            var reason = kind != JsonTokenType.StartObject
                ? JsonFaults.ItemNotObject(kind)
                : conflict ?? Add(index, ids, item, item, hasVariant, repeat is not null);
            if (reason is { } rejection)
            {
                ReadOnlyMemory<byte> station = default;
                if (conflict is not null) FindStation(ids, item, out station);
                into.Rejected.Add(new RejectedItem(index, rejection, item.Of(record)) { Station = station });
            }

            at = JsonScanner.SkipSpace(json, end);
            var next = JsonScanner.At(json, at);
            if (next == ']') return at + 1;
            if (next != ',') return JsonScanner.Failed;
            at = JsonScanner.SkipSpace(json, at + 1);
        }
    }

    /// <summary>Scans an object and records the positions of its ids. Returns the position after the object, or -1.</summary>
    /// <param name="hasVariant">True if the object may have a wanted field in another spelling.</param>
    private readonly int Object(
        int at, FieldNameCache names, scoped Span<JsonSlice> ids, int level, out string? repeat, out bool hasVariant)
    {
        repeat = null;
        hasVariant = false;
        var walk = new FieldScanner(json, at, names);
        while (walk.Next() is var slot && slot != FieldScanner.End)
        {
            if (slot == FieldScanner.Failed) return JsonScanner.Failed;
            var start = walk.At;
            walk.At = JsonScanner.SkipValue(json, start, RecordSplitter.DepthMax - level);
            if (walk.At < 0) return JsonScanner.Failed;
            if (slot >= 0) ids[slot] = new JsonSlice(start, walk.At - start, JsonScanner.Kind(json[start]));
            else hasVariant |= slot != FieldNameCache.NoSlot;
        }

        RequireFewFields(walk);
        repeat = walk.Duplicate;
        return walk.At;
    }

    private static void RequireFewFields(in FieldScanner walk)
    {
        if (walk.UncachedCount > RecordLimits.FieldsMax) throw new RecordLimitException(RecordLimits.TooManyFields);
    }

    /// <summary>Adds an item to the event of its station.</summary>
    /// <param name="ids">The positions of the top-level id fields, in the order of the paths.</param>
    /// <param name="owner">The object that holds the ids.</param>
    /// <param name="hasVariant">True if the item may have an id field in another spelling, which takes precedence over the envelope and the
    /// key.</param>
    /// <param name="hasRepeats">True if the item has a repeated field that is not ambiguous.</param>
    /// <returns>Null on success; otherwise the reason why the item has no station.</returns>
    private readonly Rejection? Add(
        int index, scoped ReadOnlySpan<JsonSlice> ids, JsonSlice owner, JsonSlice item, bool hasVariant, bool hasRepeats)
    {
        if (FindStation(ids, owner, out var station) is { } reason)
        {
            if (!IsUnnamed(reason) || hasVariant) return reason;
            station = envelopeStation;
            if (station.IsEmpty)
            {
                if (isKeyLater) return reason;
                if (RecordKey.FindStation(plan, key, item.Of(json), out station) is { } unknown) return key.IsEmpty ? reason : unknown;
                if (!plan.Topic.Keyed) into.KeyStation = station;
            }
        }

        into.Add(index, station, hasRepeats ? RepeatedFields.Collapse(item.Of(record)) : item.Of(record));
        return null;
    }

    private readonly Rejection? FindStation(scoped ReadOnlySpan<JsonSlice> ids, JsonSlice owner, out ReadOnlyMemory<byte> station) =>
        plan.NestedStations is { } locator ? FindStation(locator, owner, out station) : FindStation(ids, out station);

    private readonly Rejection? FindStation(FieldLocator locator, JsonSlice owner, out ReadOnlyMemory<byte> station)
    {
        var found = JsonSlice.Buffer(stackalloc JsonSlice[EnvelopePlan.PathsOnStack], locator.SlotCount);
        var nested = JsonSlice.Buffer(stackalloc JsonSlice[EnvelopePlan.PathsOnStack], locator.Slots.Length);
        locator.TryLocate(owner.Of(json), found);
        for (var path = 0; path < nested.Length; path++) nested[path] = found[locator.Slots[path]].Shift(owner.Start);
        return FindStation(nested, out station);
    }

    /// <summary>Finds the first valid id.</summary>
    private readonly Rejection? FindStation(scoped ReadOnlySpan<JsonSlice> candidates, out ReadOnlyMemory<byte> station)
    {
        station = default;
        var problem = default(string);
        var isNull = false;
        for (var path = 0; path < candidates.Length; path++)
        {
            var slice = candidates[path];
            isNull |= slice.IsPresent;
            if (!slice.HasValue) continue;
            var fault = StationIds.ReadStation(slice.Of(json), slice.Kind, plan.Topic.AllowsZeroId, out var id);
            if (fault is null)
            {
                station = StationIds.InCase(json.Overlaps(id, out var at) ? record.Slice(at, id.Length) : id.ToArray(), plan.Topic.IdCase);
                return null;
            }

            problem ??= $"{plan.StationPaths[path]}: {fault}";
        }

        return problem is not null ? new Rejection("invalid-id", problem) : isNull ? plan.NullId : plan.NoId;
    }

    private readonly bool LacksStation()
    {
        foreach (var rejected in into.Rejected)
            if (IsUnnamed(rejected.Reason)) return true;
        return false;
    }

    private readonly bool IsUnnamed(in Rejection reason) => reason == plan.NoId || reason == plan.NullId;

    /// <summary>Completes the split. A global record applies to every station, so it stays whole.</summary>
    private readonly void Finish(bool hasRepeats = false)
    {
        if (plan.IsGlobal) into.Add(0, default, hasRepeats ? RepeatedFields.Collapse(record) : record);
        else into.Finish(plan.Order);
    }

    private readonly void RejectEnvelope() => Reject(JsonFaults.WrongEnvelope(json, plan.Expected));
    private readonly void Reject(Rejection reason) => RecordSplitter.RejectWhole(plan, record, reason, into);
    private readonly bool IsEnd(int at) => JsonScanner.SkipSpace(json, at) == json.Length;
    private readonly int SkipField(int at) => JsonScanner.SkipValue(json, at, RecordSplitter.DepthMax - 1);

    /// <summary>The findings of a scan of the record's top-level fields.</summary>
    private struct Envelope
    {
        public int ListRank, ListStart;
        public JsonSlice Output;

        // The first repeated field of the record, and of its field "output".
        public string? Repeat, RepeatInOutput;

        // True if the record may have a wanted field in another spelling.
        public bool HasVariant;
    }
}
