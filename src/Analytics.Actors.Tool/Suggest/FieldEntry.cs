using Analytics.Actors.Core.Configuration;

namespace Analytics.Actors.Tool.Suggest;

/// <summary>An entry of <c>fields</c>, <c>series</c> or <c>rowSeries</c> in a declaration. A property that is null is not declared.</summary>
internal sealed record FieldEntry(string From, string? As = null)
{
    public string? Kind { get; init; }
    public string? Until { get; init; }
    public IReadOnlyList<string>? In { get; init; }
    public string? Aggregate { get; init; }
    public long? MaxGapMs { get; init; }
    public string? Type { get; init; }
    public double Scale { get; init; } = 1;
    public double? Default { get; init; }

    /// <summary>Returns an object, or only the path if nothing else is declared.</summary>
    public DeclaredValue ToValue()
    {
        if (this == new FieldEntry(From)) return DeclaredValue.Of(From);
        return new DeclaredValue.ObjectBuilder()
            .With("from", From)
            .With("as", As)
            .With("kind", Kind)
            .With("until", Until)
            .With("in", In is null ? null : DeclaredValue.List(In))
            .With("aggregate", Aggregate)
            .With("maxGap", MaxGapMs is { } maxGapMs ? DurationText.Of(maxGapMs) : null)
            .With("type", Type)
            .With("scale", Scale == 1 ? null : (double?)Scale)
            .With("default", Default)
            .Inline();
    }
}
