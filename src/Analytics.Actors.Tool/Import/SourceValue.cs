using System.Text.Json.Nodes;

namespace Analytics.Actors.Tool.Import;

/// <summary>The reason why an imported value is unknown or may differ at run time.</summary>
internal enum RemarkKind
{
    /// <summary>The value comes from the environment variable that the subject names.</summary>
    Environment,

    /// <summary>A conditional statement may change the value.</summary>
    Condition,

    /// <summary>The value is unknown, and the subject explains why.</summary>
    NotKnown,
}

/// <summary>A note about the origin of an imported value.</summary>
/// <param name="Line">The 1-based line number.</param>
/// <param name="Default">The default that replaced an environment variable; null if there is none.</param>
internal sealed record Remark(int Line, RemarkKind Kind, string Subject, string? Default = null);

/// <summary>A value in an imported settings file, as far as it can be determined without running code.</summary>
internal abstract class SourceValue
{
    // The listed lines lead the user to any further causes.
    public const int RemarksMax = 8;

    public IReadOnlyList<Remark> Remarks { get; private set; } = [];

    public void Add(IEnumerable<Remark> remarks) => Remarks = [.. Remarks.Concat(remarks).Distinct().Take(RemarksMax)];
}

/// <summary>A string, number, boolean or null in an imported file.</summary>
internal sealed class ScalarValue(JsonNode? value) : SourceValue
{
    public JsonNode? Value => value;

    /// <summary>True if the value is empty because an environment variable has no default.</summary>
    public bool IsUnset => (value is null || value.ToString().Length == 0) && Remarks.Any(remark => remark.Kind == RemarkKind.Environment);
}

/// <summary>A Python dict or a YAML mapping.</summary>
internal sealed class MappingValue : SourceValue
{
    public OrderedDictionary<string, SourceValue> Fields { get; } = new(StringComparer.Ordinal);
}

/// <summary>A list, tuple or set.</summary>
internal sealed class ListValue(List<SourceValue> items) : SourceValue
{
    public List<SourceValue> Items => items;
}

/// <summary>A value that cannot be determined. Its remarks give the reason.</summary>
internal sealed class UnknownValue : SourceValue
{
    public static UnknownValue Because(int line, string why) => For(new Remark(line, RemarkKind.NotKnown, why));

    public static UnknownValue For(params IEnumerable<Remark> remarks)
    {
        var value = new UnknownValue();
        value.Add(remarks);
        return value;
    }
}
