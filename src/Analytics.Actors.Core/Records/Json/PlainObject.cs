using System.Buffers.Binary;
using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Runtime.Intrinsics;
using System.Text;
using Analytics.Actors.Core.Records.Lenient;

namespace Analytics.Actors.Core.Records.Json;

/// <summary>
/// Caches the field names seen at one position in a topic's records, with the slots of the fields that are read. Consecutive records
/// usually have the same fields in the same order, so a lookup takes one comparison and a duplicate check takes one bit. The cache never
/// affects the result.
/// </summary>
internal sealed class FieldNameCache
{
    /// <summary>The slot value of a field that is not read.</summary>
    public const int NoSlot = -1;

    /// <summary>
    /// The base of the slots of fields that match a wanted name only in another spelling. Such a field gets this value minus the wanted
    /// field's slot.
    /// </summary>
    public const int VariantBase = -4;

    // Objects that use data as field names have an unbounded number of names. A full table is therefore reset, rarely enough to stay cheap.
    private const int MissesBeforeReset = 10_000;

    private readonly DeclaredNames declared = new();
    private readonly List<int> slots = [];
    private int misses;

    /// <param name="wanted">The slot of each field that is read.</param>
    public FieldNameCache((byte[] Name, int Slot)[] wanted)
    {
        foreach (var (name, slot) in wanted)
            if (declared.Add(name) == slots.Count) slots.Add(slot);
    }

    /// <summary>
    /// The current table. Threads may share it, because a published table is immutable, and either of two concurrent updates is valid.
    /// </summary>
    public FieldNameTable Table { get; private set; } = FieldNameTable.Empty;

    /// <summary>Adds a name that the table lacks. Returns the new table, or null if the name cannot be cached.</summary>
    /// <param name="quoted">The name as written, including its quotes.</param>
    public FieldNameTable? Learn(FieldNameTable table, ReadOnlySpan<byte> quoted)
    {
        if (table.Count == FieldNameTable.CountMax)
        {
            if (++misses % MissesBeforeReset == 0) Table = FieldNameTable.Empty;
            return null;
        }

        var name = JsonText.Unescape(quoted);
        // A name that is already cached with different escapes would get a second number, which would hide a duplicate.
        return quoted.Length > FieldNameTable.BytesMax || table.Has(name) ? null : Table = table.With(quoted, name, SlotOf(name));
    }

    /// <param name="name">The unescaped name without quotes.</param>
    public int SlotOf(ReadOnlySpan<byte> name) => declared.Find(name, out var number) switch
    {
        NameMatch.Exact => slots[number],
        NameMatch.Variant => VariantBase - slots[number],
        _ => NoSlot,
    };
}

/// <summary>An immutable table of field names, numbered in the order in which they were added.</summary>
internal sealed class FieldNameTable
{
    // The field scanner has one bit per name.
    public const int CountMax = 128;

    // The maximum length of a name, including its quotes. Real names are shorter, and cached names stay in memory.
    public const int BytesMax = 258;

    public static readonly FieldNameTable Empty = new([]);

    private const int Buckets = 2 * CountMax;

    private readonly Entry[] entries;

    // A hash table of entry numbers plus 1. The value 0 marks an empty bucket.
    private readonly byte[] buckets = new byte[Buckets];

    private FieldNameTable(Entry[] entries)
    {
        this.entries = entries;
        for (var number = 0; number < entries.Length; number++)
        {
            var at = Hash(entries[number].Spelling.AsSpan()[..^1]);
            while (buckets[at] != 0) at = (at + 1) % Buckets;
            buckets[at] = (byte)(number + 1);
        }
    }

    public int Count => entries.Length;

    public FieldNameTable With(ReadOnlySpan<byte> quoted, ReadOnlySpan<byte> name, int slot) =>
        new([.. entries, new Entry([.. quoted, (byte)':'], name.ToArray(), slot)]);

    public int Slot(int number) => entries[number].Slot;

    public ReadOnlySpan<byte> Name(int number) => entries[number].Name;

    public bool Has(ReadOnlySpan<byte> name)
    {
        foreach (ref readonly var entry in entries.AsSpan())
            if (name.SequenceEqual(entry.Name)) return true;
        return false;
    }

    /// <summary>
    /// Returns the length of the name, including its quotes and the colon, if the name is at this position. Otherwise returns 0.
    /// </summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public int Match(int number, ReadOnlySpan<byte> json, int at)
    {
        var known = entries;
        if ((uint)number >= (uint)known.Length) return 0;
        ref readonly var entry = ref known[number];
        var spelling = entry.Spelling;
        if (spelling.Length > Vector256<byte>.Count || at > json.Length - Vector256<byte>.Count)
            return json[at..].StartsWith(spelling) ? spelling.Length : 0;
        var equal = Vector256.Equals(Vector256.LoadUnsafe(ref MemoryMarshal.GetReference(json), (nuint)at), entry.Head)
            .ExtractMostSignificantBits();
        return (equal | entry.PaddingMask) == uint.MaxValue ? spelling.Length : 0;
    }

    /// <summary>
    /// Returns the number of the name at this position, or -1 if the name is unknown. The length includes the quotes and the colon.
    /// </summary>
    public int FindAt(ReadOnlySpan<byte> json, int at, out int length)
    {
        length = 0;
        if (JsonScanner.At(json, at) != '"') return -1;
        var end = JsonScanner.SkipString(json, at);
        if (end < 0 || JsonScanner.At(json, end) != ':') return -1;
        length = end + 1 - at;
        return Find(json[at..end]);
    }

    /// <summary>Returns the number of a name, or -1 if the name is unknown.</summary>
    public int Find(ReadOnlySpan<byte> quoted)
    {
        for (var at = Hash(quoted); buckets[at] != 0; at = (at + 1) % Buckets)
            if (entries[buckets[at] - 1].Spelling.AsSpan()[..^1].SequenceEqual(quoted)) return buckets[at] - 1;
        return -1;
    }

    // A quoted name has at least two bytes. A weak hash is enough, because there are few names and a collision costs only one comparison.
    private static int Hash(ReadOnlySpan<byte> quoted)
    {
        const ulong multiplier = 0x9E3779B97F4A7C15;
        var (head, tail) = quoted.Length >= 8
            ? (BinaryPrimitives.ReadUInt64LittleEndian(quoted), BinaryPrimitives.ReadUInt64LittleEndian(quoted[^8..]))
            : ((ulong)quoted[1] | (ulong)quoted[quoted.Length / 2] << 8, (ulong)quoted[^2]);
        var hash = (head ^ BitOperations.RotateLeft(tail, 31) ^ (ulong)quoted.Length) * multiplier;
        return (int)(hash >> 56) % Buckets;
    }

    private readonly struct Entry
    {
        public readonly Vector256<byte> Head;
        public readonly byte[] Spelling;
        public readonly byte[] Name;
        public readonly int Slot;

        // One bit for each byte of Head that lies past the end of Spelling.
        public readonly uint PaddingMask;

        /// <param name="spelling">The name, including its quotes and the colon.</param>
        public Entry(byte[] spelling, byte[] name, int slot)
        {
            Spelling = spelling;
            Name = name;
            Slot = slot;
            Span<byte> head = stackalloc byte[Vector256<byte>.Count];
            var length = Math.Min(spelling.Length, head.Length);
            head.Clear();
            spelling.AsSpan(0, length).CopyTo(head);
            Head = Vector256.Create<byte>(head);
            PaddingMask = length == head.Length ? 0 : uint.MaxValue << length;
        }
    }
}

/// <summary>Iterates over the fields of one JSON object and detects duplicate names. Malformed JSON ends the iteration.</summary>
internal ref struct FieldScanner
{
    /// <summary>The scanner has reached the end of the object.</summary>
    public const int End = -2;

    /// <summary>The JSON is malformed, or a field name is not a valid string.</summary>
    public const int Failed = -3;

    private readonly ReadOnlySpan<byte> json;
    private readonly FieldNameCache names;
    private FieldNameTable table;
    private ulong seen, seenAbove;
    private int expected;
    private bool isBegun;

    // All field names of the object so far. The set is created at the first name that cannot be cached, and replaces the table from then
    // on.
    private HashSet<string>? uncachedNames;

    /// <param name="at">The position of the object's opening brace.</param>
    public FieldScanner(ReadOnlySpan<byte> json, int at, FieldNameCache names)
    {
        this.json = json;
        this.names = names;
        table = names.Table;
        At = at;
    }

    /// <summary>
    /// The position of the current field's value. The caller must advance it past the value. At the end, it is the position after the
    /// object.
    /// </summary>
    public int At { get; set; }

    /// <summary>The number of names so far, or 0 while all of them are cached.</summary>
    public readonly int UncachedCount => uncachedNames?.Count ?? 0;

    /// <summary>The name of the first duplicate field, or null if there is none.</summary>
    public string? Duplicate { get; private set; }

    /// <summary>
    /// Advances to the next field. Returns its slot, <see cref="FieldNameCache.NoSlot"/>, a variant slot at or below
    /// <see cref="FieldNameCache.VariantBase"/>, <see cref="End"/> or <see cref="Failed"/>.
    /// </summary>
    public int Next()
    {
        var at = At;
        if (!isBegun)
        {
            isBegun = true;
            at = JsonScanner.SkipSpace(json, at + 1);
            if (JsonScanner.At(json, at) == '}') return Ended(at);
        }
        else
        {
            at = JsonScanner.SkipSpace(json, at);
            var next = JsonScanner.At(json, at);
            if (next != ',') return next == '}' ? Ended(at) : Failed;
            at = JsonScanner.SkipSpace(json, at + 1);
        }

        var number = expected;
        if ((uint)at >= (uint)json.Length) return Failed;
        var matched = table.Match(number, json, at);
        if (matched > 0)
        {
            at += matched;
        }
        else
        {
            var start = at;
            if (json[at] != '"' || (at = JsonScanner.SkipString(json, at)) < 0) return Failed;
            var quoted = json[start..at];
            at = JsonScanner.SkipSpace(json, at);
            if (JsonScanner.At(json, at) != ':') return Failed;
            at++;
            number = Find(quoted);
            if (number < 0)
            {
                At = JsonScanner.SkipSpace(json, at);
                return SlotOf(quoted);
            }
        }

        ref var bits = ref seen;
        if (number >= 64) bits = ref seenAbove;
        var bit = 1ul << number;
        if ((bits & bit) != 0) Duplicate ??= Encoding.UTF8.GetString(table.Name(number));
        bits |= bit;
        expected = number + 1;
        At = JsonScanner.SkipSpace(json, at);
        return table.Slot(number);
    }

    private int Ended(int at)
    {
        At = at + 1;
        return End;
    }

    /// <summary>
    /// Returns the number of a name and adds the name to the table if necessary. Returns -1 if the name cannot be cached.
    /// </summary>
    private int Find(ReadOnlySpan<byte> quoted)
    {
        if (uncachedNames is not null) return -1;
        var number = table.Find(quoted);
        if (number >= 0) return number;
        if (names.Learn(table, quoted) is not { } larger) return -1;
        table = larger;
        return larger.Count - 1;
    }

    private int SlotOf(ReadOnlySpan<byte> quoted)
    {
        if (uncachedNames is null)
        {
            uncachedNames = [];
            for (var number = 0; number < table.Count; number++)
                if (((number < 64 ? seen : seenAbove) & (1ul << number)) != 0)
                    uncachedNames.Add(Encoding.UTF8.GetString(table.Name(number)));
            table = FieldNameTable.Empty;
        }

        var name = JsonText.Unescape(quoted);
        var text = Encoding.UTF8.GetString(name);
        if (!uncachedNames.Add(text)) Duplicate ??= text;
        return names.SlotOf(name);
    }
}
