using System.Runtime.CompilerServices;
using System.Text.Unicode;
using Analytics.Actors.Core.Pipeline;

namespace Analytics.Actors.Core.Records.Json;

/// <summary>
/// The fast path for a record that is a single object and its own only item. One pass validates the JSON, reads the station id and locates
/// the fields of interest. Anything unusual falls back to the general path. Both paths give the same result when the fast path succeeds.
/// The instance is reused for the next record.
/// </summary>
internal sealed class FastItemReader
{
    private readonly FieldUse[] uses;
    private readonly FieldNameCache names;
    private readonly JsonSlice[] found;
    private readonly bool isUsable;
    private readonly bool isLocated;
    private readonly IdCase idCase;
    private readonly bool allowsZeroId;
    private ReadOnlyMemory<byte> item;
    private JsonSlice station;
    private int stationRank;

    /// <param name="locator">Locates the fields that are read from an item of the topic.</param>
    public FastItemReader(TopicConfiguration topic, FieldLocator locator)
    {
        var envelope = EnvelopePlan.For(topic);
        var flat = locator.Flat;
        isUsable = envelope.AllowsFastPath;
        idCase = topic.IdCase;
        allowsZeroId = topic.AllowsZeroId;
        isLocated = flat is not null;
        found = new JsonSlice[locator.SlotCount];
        var all = envelope.Roles.Select(role => role.Name).Concat((flat ?? []).Select(field => field.Name))
            .DistinctBy(Convert.ToHexString).ToList();
        var slots = (flat ?? []).ToLookup(field => Convert.ToHexString(field.Name), field => field.Slot);
        uses = [.. all.Select(name => UseOf(name, slots[Convert.ToHexString(name)].LastOrDefault(-1), envelope))];
        names = new FieldNameCache([.. all.Select((name, index) => (name, index))]);
    }

    /// <summary>Reads a record. A result of false only means that the fast path does not apply, so the record may still be valid.</summary>
    /// <param name="id">The station id. It is a slice of the record unless it contains escapes.</param>
    public bool TryRead(ReadOnlyMemory<byte> record, out ReadOnlySpan<byte> id)
    {
        id = default;
        item = default;
        var json = record.Span;
        if (!isUsable || (!TryWalkDense(json) && !TryWalk(json))) return false;
        if (!station.IsPresent || !Utf8.IsValid(json)
            || StationIds.ReadStation(station.Of(json), station.Kind, allowsZeroId, out id) is not null) return false;
        if (!StationIds.IsInCase(id, idCase)) return false;
        item = record;
        return true;
    }

    /// <summary>
    /// Returns the field positions if the span is the record that was read last. An equal copy of the bytes does not match.
    /// </summary>
    public bool TryLocate(ReadOnlySpan<byte> json, Span<JsonSlice> slices)
    {
        if (!isLocated || json.IsEmpty || item.Span != json) return false;
        found.CopyTo(slices);
        return true;
    }

    /// <summary>Drops the reference to the record's bytes, so that their buffer can be reused.</summary>
    public void Release() => item = default;

    // Handles JSON without whitespace whose field names are all cached, which needs little work between values.
    [MethodImpl(MethodImplOptions.NoInlining)]
    private bool TryWalkDense(ReadOnlySpan<byte> json)
    {
        Begin();
        var table = names.Table;
        var seen = 0ul;
        var number = 0;
        var before = (byte)'{';
        for (var at = 0; ; before = (byte)',')
        {
            var next = JsonScanner.At(json, at);
            if (next != before) return next == '}' && seen != 0 && at == json.Length - 1;
            at++;
            var length = table.Match(number, json, at);
            if (length == 0)
            {
                number = table.FindAt(json, at, out length);
                if (number < 0) return false;
            }

            if (number >= 64 || (seen & (1ul << number)) != 0) return false;
            seen |= 1ul << number;
            var start = at + length;
            at = JsonScanner.SkipShortValue(json, start, RecordSplitter.DepthMax - 1);
            if (at < 0) return false;
            var slot = table.Slot(number++);
            if (slot != FieldNameCache.NoSlot && (slot < 0 || !Capture(slot, json, start, at))) return false;
        }
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private bool TryWalk(ReadOnlySpan<byte> json)
    {
        Begin();
        var at = JsonScanner.SkipSpace(json, 0);
        if (JsonScanner.At(json, at) != '{') return false;
        var walk = new FieldScanner(json, at, names);
        while (walk.Next() is var slot && slot != FieldScanner.End)
        {
            if (slot == FieldScanner.Failed) return false;
            var start = walk.At;
            walk.At = JsonScanner.SkipValue(json, start, RecordSplitter.DepthMax - 1);
            if (walk.At < 0) return false;
            if (slot != FieldNameCache.NoSlot && (slot < 0 || !Capture(slot, json, start, walk.At))) return false;
        }

        return walk.Duplicate is null && walk.UncachedCount <= RecordLimits.FieldsMax && JsonScanner.SkipSpace(json, walk.At) == json.Length;
    }

    private void Begin()
    {
        Array.Clear(found);
        station = default;
        stationRank = int.MaxValue;
    }

    private bool Capture(int slot, ReadOnlySpan<byte> json, int start, int end)
    {
        ref readonly var use = ref uses[slot];
        // The field may hold the record's items, which requires the general path.
        if (use.IsEnvelope) return false;
        var slice = new JsonSlice(start, end - start, JsonScanner.Kind(json[start]));
        if (use.Slot >= 0) found[use.Slot] = slice;
        if (use.Station < stationRank)
        {
            stationRank = use.Station;
            station = slice;
        }

        return true;
    }

    private static FieldUse UseOf(byte[] name, int slot, EnvelopePlan envelope)
    {
        foreach (var role in envelope.Roles)
        {
            if (!role.Name.AsSpan().SequenceEqual(name)) continue;
            return new FieldUse(slot, role.Station >= 0 ? role.Station : int.MaxValue, role.Rank != EnvelopePlan.NoRank || role.IsOutput);
        }

        return new FieldUse(slot, int.MaxValue, false);
    }

    /// <summary>How the reader uses a field.</summary>
    /// <param name="Slot">The field's slot in the locator, or -1 if the locator does not need the field.</param>
    /// <param name="Station">The field's rank among the station id paths. The lowest rank wins.</param>
    /// <param name="IsEnvelope">True if the field may hold the record's items.</param>
    private readonly record struct FieldUse(int Slot, int Station, bool IsEnvelope);
}
