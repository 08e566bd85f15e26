namespace Analytics.Actors.Core.Pipeline;

/// <summary>The fields that a pipeline declares for a module's input, or for an object in that input.</summary>
/// <param name="IsOpen">True if records or the results of other modules can supply further fields.</param>
internal sealed record InputSchema(IReadOnlyList<InputField> Fields, bool IsOpen)
{
    public static InputSchema Undeclared { get; } = new([], IsOpen: true);

    /// <summary>Merges the fields of a module's topics as its input does.</summary>
    public static InputSchema Of(PipelineConfiguration pipeline, ModuleConfiguration module)
    {
        var parts = module.Topics.Select(topic => Of(pipeline.Topics[topic], isSpan: module.SpanTopics.Contains(topic))).ToList();
        var lastOpen = parts.FindLastIndex(part => part.IsOpen);
        // If topics share a name, its type depends on which of them have data.
        var fields = parts.SelectMany((part, index) => part.Fields.Select(field => field with { CanBeOverwritten = index < lastOpen }))
            .GroupBy(field => field.Name, StringComparer.Ordinal)
            .Select(namesakes => namesakes.Distinct().ToList() is [var only] ? only : new InputField(namesakes.Key));
        return new InputSchema([.. fields], IsOpen: lastOpen >= 0);
    }

    /// <param name="isSpan">True if the module receives the entries of an event-time window.</param>
    public static InputSchema Of(TopicConfiguration topic, bool isSpan = false)
    {
        if (topic.ShapeField is not { } member) return ContentOf(topic, isSpan);
        var listDepth = topic.Shape is ShapeKind.Devices or ShapeKind.Orders ? 1 : 0;
        return new InputSchema([new InputField(member, FieldType.Object, listDepth) { Content = ContentOf(topic, isSpan) }], IsOpen: false);
    }

    public bool Equals(InputSchema? other) => IsOpen == other?.IsOpen && Fields.SequenceEqual(other.Fields);

    public override int GetHashCode() => HashCode.Combine(IsOpen, Fields.Count);

    private static InputSchema ContentOf(TopicConfiguration topic, bool isSpan)
    {
        if (topic.Grid is { } grid) return new InputSchema([.. FieldsOf(grid)], IsOpen: false);
        if (topic.Aligned is { } aligned) return new InputSchema([.. FieldsOf(aligned)], IsOpen: false);
        if (topic.Tariff is { } tariff) return new InputSchema([.. Selected(topic.Fields, 0), .. FieldsOf(tariff)], IsOpen: false);
        if (topic.Shape == ShapeKind.Flat || topic.Fields.Count == 0) return Undeclared;
        var hasSeveralEntries = isSpan || (topic.Window > 1 && topic.Mode != UpdateMode.Merge);
        var isWindow = topic.Shape == ShapeKind.Fields && hasSeveralEntries;
        var listDepth = isWindow || topic.Shape == ShapeKind.Columns ? 1 : 0;
        var fields = Selected(topic.Fields, listDepth);
        // The padding 0 fits only a list of numbers.
        if (isWindow && topic is { Pad: true, Fill: FillStrategy.Zero })
            fields = fields.Select(field => field is { Type: FieldType.Number, ListDepth: 1 } ? field : new InputField(field.Name, ListDepth: 1));
        return new InputSchema([.. fields], IsOpen: false);
    }

    private static IEnumerable<InputField> FieldsOf(GridConfiguration grid)
    {
        yield return new InputField(grid.TimesName, FieldType.LocalTime, 1) { IsAlwaysPresent = true };
        if (grid.Keys is not null) yield return new InputField(grid.KeysName ?? grid.Keys, FieldType.Any, 1) { IsAlwaysPresent = true };
        foreach (var series in grid.KeyedSeries) yield return new InputField(series.Name, FieldType.Number, 2) { IsAlwaysPresent = true };
        foreach (var series in grid.RowSeries) yield return new InputField(series.Name, FieldType.Number, 1);
    }

    private static IEnumerable<InputField> FieldsOf(AlignedConfiguration aligned) =>
    [
        new(aligned.TimesName, FieldType.Time, 1),
        new(aligned.KeysName, FieldType.Any, 1) { IsAlwaysPresent = true },
        .. aligned.Series.Select(series => new InputField(series.Name, FieldType.Any, 2)),
    ];

    private static IEnumerable<InputField> FieldsOf(TariffConfiguration tariff)
    {
        if (tariff.Count > 0) yield return new InputField(tariff.Name, FieldType.Any, 1);
        yield return new InputField(tariff.Next, FieldType.Object);
    }

    private static IEnumerable<InputField> Selected(IEnumerable<FieldSelection> fields, int listDepth) => fields.Select(field => field switch
    {
        { IndexOf: not null } => new InputField(field.Name, FieldType.Number, listDepth + 1),
        { Type: FieldType.List } => new InputField(field.Name, FieldType.Any, listDepth + 1),
        _ => new InputField(field.Name, field.Type, listDepth),
    });
}

/// <summary>A declared field of a module input.</summary>
/// <param name="Type">The type of the values inside the lists. A value of type <see cref="FieldType.Any"/> can be a further list.</param>
/// <param name="ListDepth">0 for a single value, 1 for a list, and 2 for a list of lists.</param>
internal sealed record InputField(string Name, FieldType Type = FieldType.Any, int ListDepth = 0)
{
    /// <summary>The fields of an object, or null if they are not declared.</summary>
    public InputSchema? Content { get; init; }

    /// <summary>True if a later topic with undeclared fields, such as a dependency, may supply another type under this name.</summary>
    public bool CanBeOverwritten { get; init; }

    /// <summary>True if the field has a value whenever its topic has data.</summary>
    public bool IsAlwaysPresent { get; init; }
}
