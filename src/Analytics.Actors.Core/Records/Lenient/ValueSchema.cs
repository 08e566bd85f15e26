using System.Text;
using Analytics.Actors.Core.Pipeline;

namespace Analytics.Actors.Core.Records.Lenient;

/// <summary>
/// A schema node that describes the expected type of a value in a topic's records, as far as the configuration defines it. Lenient parsing uses the
/// schema to coerce values of another type. A value without an expected type stays unchanged.
/// </summary>
internal sealed class ValueSchema(FieldType kind = FieldType.Any)
{
    /// <summary>The schema of a value without an expected type.</summary>
    public static readonly ValueSchema Any = new();

    private readonly List<(byte[] Name, ValueSchema Value)> fields = [];

    public FieldType Kind { get; private set; } = kind;

    /// <summary>The schema of the elements of a list.</summary>
    public ValueSchema Element { get; set; } = Any;

    /// <summary>The rank in the envelope if this list holds the record's items. A defect in an item of such a list rejects only that item.</summary>
    public int? Rank { get; init; }

    /// <summary>The schema of the list that may replace this single object, or null if no list is allowed.</summary>
    public ValueSchema? ListForm { get; init; }

    /// <summary>The fields of an object that the pipeline reads.</summary>
    public IReadOnlyList<(byte[] Name, ValueSchema Value)> Fields => fields;

    /// <summary>The names of <see cref="Fields"/>.</summary>
    public DeclaredNames Names { get; } = new();

    /// <summary>Declares the type at the end of a dotted path. The intermediate nodes become objects.</summary>
    public ValueSchema Add(string? path, FieldType kind, FieldType element = FieldType.Any)
    {
        if (path is null) return this;
        var value = this;
        foreach (var name in path.Split('.'))
        {
            if (value.Kind == FieldType.Any) value.Kind = FieldType.Object;
            value = value.GetOrAddField(Encoding.UTF8.GetBytes(name), null);
        }

        if (value.Kind != FieldType.Any) return value;
        value.Kind = kind;
        if (element != FieldType.Any) value.Element = new ValueSchema(element);
        return value;
    }

    public ValueSchema GetOrAddField(byte[] name, ValueSchema? added)
    {
        var number = Names.Add(name);
        if (number == fields.Count) fields.Add((name, added ?? new ValueSchema()));
        return fields[number].Value;
    }
}
