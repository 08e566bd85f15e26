namespace Analytics.Actors.Core.Windows.Grids;

/// <summary>What the name of a series suggests about its values. Names only select and word warnings; they never change a value.</summary>
internal enum SeriesQuantity { Unknown, Power, Energy }

/// <summary>Guesses from the source names of a grid's series what they measure.</summary>
internal sealed class SeriesHints
{
    public SeriesHints(IReadOnlyList<FieldPlan> series)
    {
        Sources = [.. series.Select(one => one.Source)];
        Quantities = [.. Sources.Select(QuantityOf)];
        AreAggregates = Sources.All(source => Contains(source, "avg", "average", "mean", "max") || source.EndsWith("min", StringComparison.OrdinalIgnoreCase));
        var energy = Array.IndexOf(Quantities, SeriesQuantity.Energy);
        KindAdvice = energy >= 0
            ? $"Set \"kind\" on the series {Sources[energy]}: \"counter\" for a meter reading, or \"delta\" for an amount such as the energy of a session"
            : $"Set \"kind\": \"gauge\" on the series {string.Join(", ", Sources.Distinct())} to aggregate all samples. "
                + "Use \"counter\" for a meter reading, or \"delta\" for an amount";
    }

    /// <summary>The source paths of the keyed series, followed by those of the row series.</summary>
    public string[] Sources { get; }

    public SeriesQuantity[] Quantities { get; }

    /// <summary>True if the producer appears to aggregate each period itself, so a second row of a period is an update and not another sample.</summary>
    public bool AreAggregates { get; }

    /// <summary>The advice for a grid that receives several samples per period.</summary>
    public string KindAdvice { get; }

    private static SeriesQuantity QuantityOf(string source) =>
        Contains(source, "energy", "register", "counter", "kwh") || source.EndsWith("wh", StringComparison.OrdinalIgnoreCase) ? SeriesQuantity.Energy
        : Contains(source, "power", "kw", "watt", "load") ? SeriesQuantity.Power
        : SeriesQuantity.Unknown;

    // Only the last segment of a path names the quantity.
    private static bool Contains(string source, params string[] words) =>
        words.Any(word => source.AsSpan(source.LastIndexOf('.') + 1).Contains(word, StringComparison.OrdinalIgnoreCase));
}
