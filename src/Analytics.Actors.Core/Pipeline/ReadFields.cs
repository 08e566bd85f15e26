using System.Runtime.CompilerServices;

namespace Analytics.Actors.Core.Pipeline;

/// <summary>The top-level fields of an item that a topic reads. Names match in any letter case, as they do when an item is read.</summary>
internal sealed class ReadFields
{
    private static readonly ConditionalWeakTable<TopicConfiguration, ReadFields> Known = new();

    // Null: the module receives all fields.
    private readonly SortedSet<string>? names;
    private readonly string? positionPrefix;

    private ReadFields(TopicConfiguration topic)
    {
        var selected = topic.Fields.Select(field => field.IndexOf ?? field.Source);
        IEnumerable<string?>? data = topic.Shape switch
        {
            ShapeKind.Grid => [topic.Grid!.Keys, .. topic.Grid.KeyParts, .. topic.Grid.KeyedSeries.Concat(topic.Grid.RowSeries).Select(field => field.Source)],
            ShapeKind.Aligned => [topic.Aligned!.Keys, .. topic.Aligned.Series.Select(field => field.Source)],
            ShapeKind.Tariff => [topic.Tariff!.From, topic.Tariff.Until, topic.Tariff.Prefix, .. selected],
            ShapeKind.Columns => [topic.ColumnsField],
            ShapeKind.Fields or ShapeKind.Devices or ShapeKind.Orders when topic.Fields.Count > 0 => [.. selected],
            _ => null,
        };
        if (data is null) return;
        var paths = data.Concat(topic.StationPaths).Concat([topic.TimeField, topic.DeviceField, topic.OrderField, topic.TimeZoneField, topic.IdField]);
        names = new SortedSet<string>(paths.OfType<string>().Select(FirstName), StringComparer.OrdinalIgnoreCase);
        positionPrefix = topic.Tariff is { Count: > 0 } tariff ? tariff.Prefix : null;
    }

    public static ReadFields Of(TopicConfiguration topic) => Known.GetValue(topic, static topic => new ReadFields(topic));

    /// <summary>The first name of a path.</summary>
    public static string FirstName(string path) => path.Split('.')[0];

    public bool Contains(string name) => names is null || names.Contains(name.Trim()) || IsTariffPosition(name);

    /// <summary>The name is that of a numbered tariff position, such as <c>feeNo7</c>.</summary>
    public bool IsTariffPosition(string name) =>
        positionPrefix is not null && name.Length > positionPrefix.Length && name.StartsWith(positionPrefix, StringComparison.OrdinalIgnoreCase)
        && !name.AsSpan(positionPrefix.Length).ContainsAnyExceptInRange('0', '9');

    public override string ToString() => names is null ? "all" : string.Join(", ", names);
}
