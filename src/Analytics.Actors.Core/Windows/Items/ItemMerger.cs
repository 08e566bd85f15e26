using System.Buffers;
using System.Runtime.InteropServices;
using System.Text;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Json;
using Analytics.Actors.Core.Windows.Validation;

namespace Analytics.Actors.Core.Windows.Items;

/// <summary>
/// Merges partial updates field by field, at every level of nesting. The newest value that is not null takes precedence. An object is
/// merged with the older objects of the same field, back to the newest value that is not an object. Lists and large objects are replaced
/// whole. Each update is parsed once, into a tree of the fields that count. The instance is reused.
/// </summary>
internal sealed class ItemMerger(WindowPlan plan)
{
    // Without a limit, an object whose field names keep changing would grow forever.
    private const int NestedBytesMax = 8 * 1024;

    // A large update must not hold memory, or slow down every later Clear.
    private const int KeptFieldsMax = 1_024;
    private const int Root = 0, None = 0;

    private List<MergedField> fields = [];
    private Dictionary<FieldKey, int> byName = [];
    private int updateCount;

    /// <summary>True if both objects begin with the same fields, and the older object contributes nothing to their merge.</summary>
    public static bool Replaces(ReadOnlySpan<byte> newer, ReadOnlySpan<byte> older)
    {
        var these = new ItemFields(newer);
        for (var those = new ItemFields(older); those.MoveNext();)
        {
            if (!these.MoveNext() || !these.Name.SequenceEqual(those.Name)) return false;
            if (!those.HasValue) continue;
            if (!these.HasValue) return false;
            // An object does not cover a value of another type, because that value hides the objects before it, which may still arrive.
            if (IsMergeable(these.Value) && !(IsMergeable(those.Value) && Replaces(these.Value, those.Value))) return false;
        }
        return true;
    }

    /// <summary>Forgets all updates.</summary>
    public void Clear()
    {
        if (fields.Count > KeptFieldsMax) (fields, byName) = ([], []);
        fields.Clear();
        byName.Clear();
    }

    /// <summary>Adds an update that is older than all others since <see cref="Clear"/>.</summary>
    /// <param name="withPositions">False to leave out its tariff positions.</param>
    /// <returns>False if the newer updates supersede all of its values.</returns>
    public bool AddOlder(ReadOnlyMemory<byte> item, bool withPositions = true)
    {
        if (fields.Count == 0) fields.Add(default);
        return AddFields(Root, item, ++updateCount, withPositions);
    }

    /// <summary>Returns the added updates as one object.</summary>
    public byte[] ToJson()
    {
        var json = new JsonBuilder();
        WriteObject(Root, json);
        return json.ToArray();
    }

    private bool AddFields(int parent, ReadOnlyMemory<byte> json, int update, bool withPositions = true)
    {
        var contributes = false;
        for (var field = new ItemFields(json.Span); field.MoveNext();)
        {
            if (!withPositions && TariffPositions.NumberOf(plan, field.Name) > 0) continue;
            contributes |= AddField(parent, new MergedField(Slice(json, field.Name), Slice(json, field.Value), update));
        }
        return contributes;
    }

    private bool AddField(int parent, MergedField older)
    {
        var hasValue = !JsonText.IsNull(older.Value.Span);
        ref var known = ref CollectionsMarshal.GetValueRefOrAddDefault(byName, new FieldKey(parent, older.Name), out var isKnown);
        var newer = known;
        // A null is written only if no update has a value for the field.
        var replacesNull = isKnown && hasValue && JsonText.IsNull(At(newer).Value.Span);
        if (!isKnown || replacesNull) known = fields.Count;
        if (replacesNull) At(newer).IsDropped = true;
        // One update can have a name in two spellings.
        if (!isKnown || replacesNull || At(newer).Update == older.Update)
        {
            Append(parent, older);
            return hasValue;
        }
        if (!hasValue || At(newer).IsClosed || !IsMergeable(At(newer).Value.Span)) return false;
        if (!IsMergeable(older.Value.Span))
        {
            At(newer).IsClosed = true;
            return true;
        }
        if (!At(newer).IsExpanded) AddFields(newer, At(newer).Value, At(newer).Update);
        At(newer).IsExpanded = true;
        return AddFields(newer, older.Value, older.Update);
    }

    private void Append(int parent, MergedField field)
    {
        ref var owner = ref At(parent);
        if (owner.LastChild == None) owner.FirstChild = fields.Count;
        else At(owner.LastChild).Next = fields.Count;
        owner.LastChild = fields.Count;
        fields.Add(field);
    }

    private void WriteObject(int parent, JsonBuilder json)
    {
        json.StartObject();
        for (var child = At(parent).FirstChild; child != None; child = At(child).Next)
        {
            if (At(child).IsDropped) continue;
            json.Name(At(child).Name.Span);
            if (At(child).IsExpanded) WriteObject(child, json);
            else json.Value(At(child).Value.Span);
        }
        json.EndObject();
    }

    private ref MergedField At(int index) => ref CollectionsMarshal.AsSpan(fields)[index];

    private static ReadOnlyMemory<byte> Slice(ReadOnlyMemory<byte> item, ReadOnlySpan<byte> value)
    {
        item.Span.Overlaps(value, out var start);
        return item.Slice(start, value.Length);
    }

    private static bool IsMergeable(ReadOnlySpan<byte> value) => value is [(byte)'{', ..] && value.Length <= NestedBytesMax;

    /// <summary>A field with its newest value. The links are indexes of other fields.</summary>
    private record struct MergedField(ReadOnlyMemory<byte> Name, ReadOnlyMemory<byte> Value, int Update)
    {
        public int FirstChild, LastChild, Next;

        // The value is an object whose fields are children, because older objects are merged into it.
        public bool IsExpanded;

        // An older value that is no object hides all values before it.
        public bool IsClosed;

        public bool IsDropped;
    }

    private readonly record struct FieldKey(int Parent, ReadOnlyMemory<byte> Name)
    {
        private const int StackBytesMax = 256;

        public bool Equals(FieldKey other) => Parent == other.Parent && ItemFields.IsSameName(Name.Span, other.Name.Span);

        public override int GetHashCode()
        {
            var lower = Name.Length <= StackBytesMax ? stackalloc byte[Name.Length] : new byte[Name.Length];
            var isAscii = Ascii.ToLower(Name.Span, lower, out _) == OperationStatus.Done;
            return Parent + Utf8Names.Comparer.GetHashCode(isAscii ? lower : Name.Span);
        }
    }
}
