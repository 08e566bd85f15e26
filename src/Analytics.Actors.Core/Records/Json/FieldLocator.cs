using System.Text;
using System.Text.Json;
using Analytics.Actors.Core.Records.Lenient;

namespace Analytics.Actors.Core.Records.Json;

/// <summary>The position and kind of a value inside a JSON document. The default value means that the value is absent.</summary>
internal readonly record struct JsonSlice(int Start, int Length, JsonTokenType Kind)
{
    public bool IsPresent => Length > 0;

    /// <summary>True if the value is present and not null.</summary>
    public bool HasValue => Length > 0 && Kind != JsonTokenType.Null;

    /// <summary>Returns a buffer for this many slices. Uses the stack buffer if it is large enough.</summary>
    public static Span<JsonSlice> Buffer(Span<JsonSlice> onStack, int count) => count <= onStack.Length ? onStack[..count] : new JsonSlice[count];

    /// <summary>Returns the same slice relative to a buffer that starts this many bytes earlier.</summary>
    public JsonSlice Shift(int start) => this with { Start = Start + start };

    public ReadOnlySpan<byte> Of(ReadOnlySpan<byte> json) => json.Slice(Start, Length);
    public ReadOnlyMemory<byte> Of(ReadOnlyMemory<byte> json) => json.Slice(Start, Length);
}

/// <summary>
/// Finds the fields at a fixed set of dotted paths in one pass over a JSON object, without decoding or copying anything else. If a name appears
/// twice, the last value wins. A field that appears only in another spelling is accepted too (see <see cref="DeclaredNames"/>).
/// </summary>
internal sealed class FieldLocator
{
    private readonly Node root = new([], -1);

    public FieldLocator(IReadOnlyList<string> paths)
    {
        Slots = new int[paths.Count];
        for (var i = 0; i < paths.Count; i++)
        {
            var node = root;
            foreach (var name in paths[i].Split('.')) node = node.ChildOrNew(Encoding.UTF8.GetBytes(name), this);
            Slots[i] = node.Slot;
        }

        root.Finish();
    }

    /// <summary>The slot that receives the slice of each path. Equal paths share a slot.</summary>
    public int[] Slots { get; }

    /// <summary>The number of slots, including one for each intermediate object on a path.</summary>
    public int SlotCount { get; private set; }

    /// <summary>The field names with their slots, or null if any path leads into a nested object.</summary>
    public IReadOnlyList<(byte[] Name, int Slot)>? Flat =>
        root.Children.Any(child => child.Children.Count > 0) ? null : [.. root.Children.Select(child => (child.Name, child.Slot))];

    /// <summary>Fills <paramref name="found"/> with one slice per slot. Returns false if the bytes are not a JSON object.</summary>
    public bool TryLocate(ReadOnlySpan<byte> json, Span<JsonSlice> found) => TryLocate(json, found, out _);

    /// <param name="repeat">The name of the first duplicate field, or null if there is none.</param>
    public bool TryLocate(ReadOnlySpan<byte> json, Span<JsonSlice> found, out string? repeat)
    {
        found.Clear();
        repeat = null;
        var at = JsonScanner.SkipSpace(json, 0);
        return JsonScanner.At(json, at) == '{' && Walk(json, at, root, found, RecordSplitter.DepthMax - 1, out repeat) > 0;
    }

    /// <summary>Locates the field of the first path. The slice is absent if the bytes are not a JSON object or lack the field.</summary>
    public JsonSlice First(ReadOnlySpan<byte> json)
    {
        var found = JsonSlice.Buffer(stackalloc JsonSlice[8], SlotCount);
        return TryLocate(json, found) ? found[Slots[0]] : default;
    }

    /// <summary>Scans the object that starts at <paramref name="at"/>. Returns the position after the object, or -1.</summary>
    private static int Walk(ReadOnlySpan<byte> json, int at, Node node, Span<JsonSlice> found, int levels, out string? repeat)
    {
        repeat = null;
        List<(Node Child, int Start)>? variants = null;
        var walk = new FieldScanner(json, at, node.Names);
        while (walk.Next() is var number && number != FieldScanner.End)
        {
            if (number == FieldScanner.Failed) return JsonScanner.Failed;
            if (number <= FieldNameCache.VariantBase) (variants ??= []).Add((node.Children[FieldNameCache.VariantBase - number], walk.At));
            walk.At = number >= 0
                ? OnField(json, walk.At, node.Children[number], found, levels)
                : JsonScanner.SkipValue(json, walk.At, levels);
            if (walk.At < 0) return JsonScanner.Failed;
        }

        repeat = walk.Duplicate;
        if (variants is null) return walk.At;
        // Two inexact matches are ambiguous.
        foreach (var matches in variants.GroupBy(variant => variant.Child, variant => variant.Start))
            if (!found[matches.Key.Slot].IsPresent && matches.Count() == 1) OnField(json, matches.First(), matches.Key, found, levels);
        return walk.At;
    }

    private static int OnField(ReadOnlySpan<byte> json, int start, Node child, Span<JsonSlice> found, int levels)
    {
        var kind = JsonScanner.Kind(JsonScanner.At(json, start));
        var end = child.Children.Count > 0 && kind == JsonTokenType.StartObject && levels > 0
            ? Walk(json, start, child, found, levels - 1, out _)
            : JsonScanner.SkipValue(json, start, levels);
        if (end >= 0) found[child.Slot] = new JsonSlice(start, end - start, kind);
        return end;
    }

    private sealed class Node(byte[] name, int slot)
    {
        private readonly DeclaredNames childNames = new();

        public byte[] Name => name;
        public int Slot => slot;
        public List<Node> Children { get; } = [];

        /// <summary>The field names at this node. Their slots are indexes into <see cref="Children"/>.</summary>
        public FieldNameCache Names { get; private set; } = new([]);

        /// <summary>Builds the name caches. Call this method after adding all children.</summary>
        public void Finish()
        {
            Names = new FieldNameCache([.. Children.Select((child, index) => (child.Name, index))]);
            foreach (var child in Children) child.Finish();
        }

        public Node ChildOrNew(byte[] childName, FieldLocator locator)
        {
            var number = childNames.Add(childName);
            if (number == Children.Count) Children.Add(new Node(childName, locator.SlotCount++));
            return Children[number];
        }
    }
}
