using System.Buffers.Binary;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using Analytics.Actors.Core.Literals;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Core.Records.Json;
using Analytics.Actors.Core.Records.Timestamps;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Core.Windows.Validation;
using Analytics.Actors.Core.Windows.Values;

namespace Analytics.Actors.Core.Windows.Samples;

/// <summary>
/// Reads the samples of one item: one for each key, and one for the row series. A key and its values may be single values or lists of the
/// same length. The instance is reused, so its results are valid until the next item.
/// </summary>
internal sealed class SampleReader(TopicConfiguration topic, EventTimeValidator times)
{
    public const int KeyBytesMax = 1024;
    private const int KeyCacheMax = 1024;

    // In JSON, a time with 13 digits can only be Unix milliseconds.
    private const long PlainFromMs = 1_000_000_000_000, PlainUntilMs = 10 * PlainFromMs;

    private readonly SampleLayout layout = SampleLayout.For(topic);
    private readonly JsonSlice[] found = new JsonSlice[SampleLayout.For(topic).Locator.SlotCount];
    private readonly List<JsonSlice>?[] lists = new List<JsonSlice>?[SampleLayout.For(topic).Locator.SlotCount];
    private readonly byte[] keyBytes = new byte[KeyBytesMax];
    private readonly Dictionary<string, string> knownKeys = new(Utf8Names.Comparer);

    // The devices of a station number their items independently, so the device is part of an id.
    private readonly FieldLocator? device = topic.Lookup is null ? null : new FieldLocator(topic.StationPaths);
    private readonly HashSet<uint> keysAhead = [];
    private Handover handover;
    private bool keepsEmpty;

    // For each column, the index of its value in a device sample, or -1.
    private int[]? valueIndexes;

    // Why the current item has the record's timestamp as its time. Null if it has its own time.
    private string? replacedTime;

    // The last local time in the record, the instant that it was resolved to, and a hash of the first key with that time.
    private (long LocalMs, long UtcMs, uint Key)? resolved;

    public SampleBuffers Buffers { get; } = new(SampleLayout.For(topic));

    public SampleList Samples { get; } = new(SampleLayout.For(topic).Columns.Length);

    /// <summary>The key of each sample. It is empty for the row series.</summary>
    public List<string> Keys { get; } = [];

    /// <summary>For the keys that the current record has named so far, the time before which their samples are late.</summary>
    public Dictionary<string, long> Horizons { get; } = new(StringComparer.Ordinal);

    /// <summary>True if a device has repeated the item because it moved to another station.</summary>
    public bool IsHandover => handover.Kind > HandoverKind.Part;

    /// <summary>Reads the keys, the times and the ids of an item's samples, also if it has no values.</summary>
    public Rejection? ReadIdentities(ReadOnlySpan<byte> item, long recordMs)
    {
        keepsEmpty = true;
        try
        {
            return Read(item, recordMs);
        }
        finally
        {
            keepsEmpty = false;
        }
    }

    /// <summary>Returns null, or why the item cannot be used.</summary>
    /// <param name="isFirst">False if the previous item belongs to the same record.</param>
    public Rejection? Read(ReadOnlySpan<byte> item, long recordMs, bool isFirst = true)
    {
        if (isFirst) resolved = null;
        if (isFirst) keysAhead.Clear();
        Samples.Clear();
        Keys.Clear();
        Array.Clear(lists);
        if (!layout.Locator.TryLocate(item, found)) return ItemValidator.NotJson;
        var timeMs = recordMs;
        replacedTime = "the item has no time";
        if (layout.TimeSlot >= 0 && ReadTime(item, found[layout.TimeSlot], recordMs, ref timeMs) is { } badTime) return badTime;

        handover = Handover.Read(found[layout.HandoverSlot].Of(item));
        var sample = new Sample(timeMs, PhaseOf(item));
        var keys = layout.KeySlots is [.., var keySlot] ? found[keySlot] : default;
        var keyCount = !keys.HasValue ? 0 : keys.Kind == JsonTokenType.StartArray ? JsonList.Count(keys.Of(item)) : 1;
        var hasAnyValue = false;
        for (var index = -1; index < keyCount; index++)
        {
            var key = "";
            if (index >= 0 && ReadKey(item, index, keyCount, out key) is { } badKey) return badKey;
            var values = Samples.Add(WithId(sample, item, index, recordMs));
            // A version without values is stored, because it cancels the other versions of its id.
            var isVersion = Samples[Samples.Count - 1].Id != 0 && (index >= 0 || layout.HasRowSeries);
            if (ReadValues(item, values, timeMs, index, keyCount, out var hasValue) is { } badValue) return badValue;
            if (keyCount == 0 && !isVersion && !IsHandover) IdentifySession(item, values, recordMs);
            hasValue |= sample.Phase is SamplePhase.End or SamplePhase.Suspend || (layout.TracksTransactions && index >= 0);
            hasAnyValue |= hasValue;
            if (hasValue || isVersion || keepsEmpty) Keys.Add(key);
            else Samples.RemoveAt(Samples.Count - 1);
        }

        // A version without a key replaces the version of the first key.
        if (keyCount == 0 && layout.KeySlots.Length > 0 && WithId(sample, item, 0, recordMs) is { Id: not 0 } keyless)
        {
            Samples.Add(keyless);
            Keys.Add("");
        }

        return hasAnyValue ? null : CheckHasFields(keyCount);
    }

    /// <summary>Reads a sample as its JSON form would be read. Only an unusual sample is converted to that form.</summary>
    public Rejection? Read(in DeviceSample sample, long recordMs)
    {
        if (!IsPlain(sample)) return Read(sample.ToJson(), recordMs);
        Samples.Clear();
        Keys.Clear();
        handover = default;
        Keys.Add(sample.Key);
        var values = Samples.Add(new Sample(sample.TimeMs, sample.Phase));
        valueIndexes ??= IndexesIn(sample.Format.Fields);
        for (var column = 0; column < values.Length; column++)
        {
            if (valueIndexes[column] >= 0 && sample.Values[valueIndexes[column]] is not double.NaN and var value)
                values[column] = Validate(value, layout.Columns[column]);
        }

        return null;
    }

    private int[] IndexesIn(string[] fields) => Array.ConvertAll(layout.Columns, column => Array.IndexOf(fields, column.Path));

    // True if writing the sample as JSON and reading it again changes nothing.
    private bool IsPlain(in DeviceSample sample)
    {
        foreach (var value in sample.Values)
            if (!double.IsNaN(value) && !IsShortDecimal(value, 1e3) && !IsShortDecimal(value, 1e9)) return false;
        return sample is { TimeMs: >= PlainFromMs and < PlainUntilMs, Phase: <= SamplePhase.Start, Key.Length: > 0 and < 10 }
            && !sample.Key.AsSpan().ContainsAnyExceptInRange('0', '9') && !times.IsAhead(sample.TimeMs);
    }

    // The comparison of bits excludes negative zero.
    private static bool IsShortDecimal(double value, double power) => Math.Round(value * power) is > -1e14 and < 1e14 and var scaled
        && BitConverter.DoubleToInt64Bits((long)scaled / power) == BitConverter.DoubleToInt64Bits(value);

    private Rejection? CheckHasFields(int keyCount)
    {
        var hasField = false;
        var lacksKey = false;
        for (var column = 0; column < layout.Columns.Length; column++)
        {
            var value = found[layout.ColumnSlots[column]];
            hasField |= value.IsPresent;
            lacksKey |= value.HasValue && layout.Columns[column] is { IsKeyed: true, IsSpanLength: false } && keyCount == 0;
        }

        return lacksKey ? new Rejection("no-values", $"The item has values but no {topic.Grid!.Keys}.")
            : hasField ? null
            : new Rejection("no-values",
                $"The item has none of the expected fields: {string.Join(", ", layout.Columns.Select(c => c.Path).Distinct())}.");
    }

    // A time that is too far ahead is replaced by the record timestamp, which is the same for every attempt to process the record.
    private Rejection? ReadTime(ReadOnlySpan<byte> item, JsonSlice slice, long recordMs, ref long timeMs)
    {
        if (ItemValidator.ReadTime(item, slice, out var time) is { } invalid) return invalid;
        if (slice.HasValue) replacedTime = time is null ? "the item's time is a placeholder or before 1970" : null;
        if (time is not { } own) return null;
        timeMs = own.IsUtc || times.Clock.IsFixed ? times.UtcOf(own) : ResolveLocal(item, own);
        if (!times.IsAhead(timeMs)) return null;
        // Two samples with the record's time would count as one.
        if (!keysAhead.Add(KeyHashOf(item)))
            return new Rejection("time-ahead", "The record has several samples of one key that are more than \"maxAhead\" in the future.");
        times.WarnAhead(timeMs);
        timeMs = recordMs;
        replacedTime = "the item's time is more than \"maxAhead\" in the future";
        return null;
    }

    private uint KeyHashOf(ReadOnlySpan<byte> item)
    {
        var hash = 0u;
        foreach (var slot in layout.KeySlots) hash = unchecked(hash * 31 + Checksum.Of(found[slot].Of(item)));
        return hash;
    }

    // In the repeated hour of autumn, the same local time for another key is the same instant. For the same key, it is the other instant.
    private long ResolveLocal(ReadOnlySpan<byte> item, in ParsedTime time)
    {
        var key = KeyHashOf(item);
        if (resolved is not { } known || known.LocalMs != time.Ms || known.Key == key) resolved = known = (time.Ms, times.UtcOf(time), key);
        return known.UtcMs;
    }

    private SamplePhase PhaseOf(ReadOnlySpan<byte> item)
    {
        if (handover.Kind == HandoverKind.End) return SamplePhase.End;
        if (handover.Kind == HandoverKind.Rate) return SamplePhase.PeakRate;
        if (handover.Kind == HandoverKind.Suspend) return SamplePhase.Suspend;
        if (handover.Kind == HandoverKind.Hold) return SamplePhase.None;
        return layout.TracksTransactions && found[layout.PhaseSlot].Of(item) is [>= (byte)'1' and <= (byte)'3' and var digit]
            ? (SamplePhase)(digit - '0') : SamplePhase.None;
    }

    private Sample WithId(in Sample sample, ReadOnlySpan<byte> item, int index, long recordMs)
    {
        if (layout.IdSlot < 0 || !found[layout.IdSlot].HasValue || IsHandover) return sample;
        return sample with { Id = IdOf(item, TextOf(found[layout.IdSlot].Of(item)), index), VersionMs = recordMs };
    }

    // Without a key, two sessions can have the same start. A session without an id is therefore a repeat only if its values are equal too.
    private void IdentifySession(ReadOnlySpan<byte> item, ReadOnlySpan<double> values, long recordMs)
    {
        var hasAmount = false;
        foreach (var column in layout.SessionColumns) hasAmount |= !double.IsNaN(values[column]);
        if (!hasAmount) return;
        var sample = Samples[Samples.Count - 1];
        byte[] content = [.. BitConverter.GetBytes(sample.TimeMs), .. MemoryMarshal.AsBytes(values)];
        Samples.ReplaceLast(sample with { Id = IdOf(item, content, 0), VersionMs = recordMs });
    }

    private long IdOf(ReadOnlySpan<byte> item, ReadOnlySpan<byte> id, int index)
    {
        Span<byte> hash = stackalloc byte[SHA256.HashSizeInBytes];
        SHA256.HashData(device is null ? id : [.. TextOf(device.First(item).Of(item)), 0, .. id], hash);
        return (BinaryPrimitives.ReadInt64LittleEndian(hash) + 2L * index) | 1;
    }

    private Rejection? ReadKey(ReadOnlySpan<byte> item, int index, int keyCount, out string key)
    {
        key = "";
        var length = 0;
        foreach (var slot in layout.KeySlots)
        {
            if (ElementOf(item, slot, index, keyCount, isShared: true, out var part) is { } wrongLength) return wrongLength;
            var text = LenientText.Trim(TextOf(part.Of(item)));
            if (part.Kind is not (JsonTokenType.String or JsonTokenType.Number) || text.IsEmpty || text.Length > 256
                || length + text.Length >= KeyBytesMax)
                return new Rejection(
                    "wrong-type", $"The key {JsonText.Display(part.Of(item))} must be a string or an integer of 1 to 256 bytes.");
            if (length > 0) keyBytes[length++] = (byte)'/';
            if (part.Kind == JsonTokenType.Number && text.EndsWith(".0"u8)) text = text[..^2];
            text.CopyTo(keyBytes.AsSpan(length));
            length += text.Length;
        }

        if (knownKeys.GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(keyBytes.AsSpan(0, length), out key!)) return null;
        if (knownKeys.Count == KeyCacheMax) knownKeys.Clear();
        key = Encoding.UTF8.GetString(keyBytes, 0, length);
        knownKeys[key] = key;
        return null;
    }

    private Rejection? ReadValues(ReadOnlySpan<byte> item, Span<double> values, long timeMs, int index, int keyCount, out bool hasValue)
    {
        hasValue = false;
        for (var at = 0; at < values.Length; at++)
        {
            var column = layout.Columns[at];
            // A delta among the row series belongs to the first key, so that amounts of different keys are not repeats.
            var isOwn = column.IsKeyed ? index >= 0 : index == (column.Kind == SeriesKind.Delta && keyCount > 0 ? 0 : -1);
            if (!isOwn || !handover.Includes(at)) continue;
            var slice = found[layout.ColumnSlots[at]];
            if (column.IsKeyed
                && ElementOf(item, layout.ColumnSlots[at], index, keyCount, column.IsSpanLength, out slice) is { } wrongLength)
                return wrongLength;
            var json = slice.IsPresent ? slice.Of(item) : column.IsSpanLength ? [] : column.Default;
            if (json.IsEmpty || JsonText.IsNull(json)) continue;
            var invalid = column.IsSpanLength ? ReadLength(json, column, timeMs, out values[at]) : ReadValue(json, column, out values[at]);
            if (invalid is not null) return invalid;
            if (handover.Kind == HandoverKind.Rate) values[at] = handover.PeakRate;
            hasValue |= !column.IsSpanLength && !double.IsNaN(values[at]);
        }

        return null;
    }

    /// <param name="isShared">True if a single value applies to all keys.</param>
    private Rejection? ElementOf(ReadOnlySpan<byte> item, int slot, int index, int keyCount, bool isShared, out JsonSlice element)
    {
        element = found[slot];
        var list = element.Kind == JsonTokenType.StartArray ? lists[slot] ??= JsonList.Elements(element.Of(item)) : null;
        if (list is null ? element.HasValue && !isShared && keyCount > 1 : list.Count != keyCount)
        {
            var path = Array.IndexOf(layout.ColumnSlots, slot) is >= 0 and var column ? layout.Columns[column].Path : topic.Grid!.Keys!;
            return ItemValidator.WrongLength(path, list?.Count ?? 1, keyCount);
        }

        if (list is not null) element = list[index].Shift(element.Start);
        return null;
    }

    private Rejection? ReadLength(ReadOnlySpan<byte> json, SampleColumn column, long timeMs, out double lengthMs)
    {
        lengthMs = double.NaN;
        if (!EventTime.TryRead(json, out var until)) return EventTime.IsNone(json) ? null : ItemValidator.BadTime(json);
        var (firstMs, secondMs) = until.IsUtc ? (until.Ms, until.Ms) : times.Clock.ToUtcCandidates(until.Ms);
        var untilMs = firstMs >= timeMs ? firstMs : secondMs;
        lengthMs = untilMs - timeMs;
        var problem = untilMs < timeMs
            ? replacedTime is null
            ? "before the time of the item" : $"before the record's timestamp. That timestamp is the start, because {replacedTime}"
            : times.IsAhead(untilMs) ? "more than \"maxAhead\" in the future. Increase \"maxAhead\" to accept planned ends" : null;
        return problem is null ? null : new Rejection("bad-time", $"{column.Path} is {JsonText.Display(json)}, which is {problem}.");
    }

    private Rejection? ReadValue(ReadOnlySpan<byte> json, SampleColumn column, out double value)
    {
        var kind = JsonScanner.Kind(json[0]);
        value = double.NaN;
        if (column.Kind == SeriesKind.State)
        {
            if (kind is JsonTokenType.StartArray or JsonTokenType.StartObject)
                return WindowPlan.WrongType(column.Path, kind, FieldType.Text, json);
            value = 0;
            foreach (var state in column.States)
                if (Ascii.EqualsIgnoreCase(state, LenientText.Trim(TextOf(json))) || TextOf(json).SequenceEqual(state)) value = 1;
            return null;
        }

        if (kind == JsonTokenType.String && LenientText.IsPlaceholder(LenientText.Trim(TextOf(json)))) return null;
        var number = kind == JsonTokenType.Number ? json : kind == JsonTokenType.String ? LenientNumber.Read(TextOf(json)) : default;
        if (number.IsEmpty) return WindowPlan.WrongType(column.Path, kind, FieldType.Number, json);
        value = Validate(GridNumber.TryRead(number, 0, out var exact) == number.Length ? exact.Value : JsonText.ReadNumber(number, out _), column);
        return null;
    }

    private double Validate(double value, SampleColumn column)
    {
        var isBeyond = false;
        if (column.Numbers is { } rules) value = rules.Apply(value, out isBeyond);
        // Sums of larger numbers could overflow.
        if (Math.Abs(value) > 1e100)
        {
            value = double.NaN;
            isBeyond = true;
        }

        if (isBeyond) times.Warn().OutOfRange++;
        return value;
    }

    private static ReadOnlySpan<byte> TextOf(ReadOnlySpan<byte> json) => json is [(byte)'"', ..] ? JsonText.Unescape(json) : json;
}
