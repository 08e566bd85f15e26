using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Node.Configuration;

namespace Analytics.Actors.Tool.RecordFiles;

/// <summary>The topic of a table and the field of each of its columns.</summary>
internal sealed class TableLayout
{
    private const int NamedMax = 8;

    private TableLayout(ITable table, TopicFields topic, FileSettings settings)
    {
        Table = table;
        Topic = topic;
        var declared = topic.Declaration;
        var matches = table.Columns.Select(column => topic.Find(column.Name)).ToList();
        var names = table.Columns.Select(column => column.Name).ToList();
        var time = declared?.TimeField is { } path ? matches.FindIndex(field => field?.Path == path)
            : topic.IsSource || declared?.Scope == TopicScope.Global || settings.IgnoresTimes ? -1
            : names.FindIndex(TopicFields.IsTimeName);
        Columns = [.. names.Index().Where(column => !TopicFields.IsIndexName(column.Item)).Select(column =>
        {
            // An exact name takes precedence over another spelling of the same field.
            var match = matches[column.Index] is { } found && (found.Path == column.Item || !names.Contains(found.Path)) ? found : null;
            var field = match ?? new TopicField(PathOf(column.Item, names), FieldKind.Inferred);
            return new TableColumn(
                table, column.Index, column.Index == time && declared?.TimeField is null ? field with { Kind = FieldKind.Time } : field,
                match is not null || topic.ReadsOtherFields, settings) { IsDeclared = match is not null };
        })];
        Time = Columns.FirstOrDefault(column => declared?.TimeField is { } field ? column.Field.Path == field : column.Index == time);
        Station = Columns.FirstOrDefault(column => topic.IsStation(column.Field.Path));
        if (declared is { Scope: TopicScope.Station } && Station is null)
            throw Missing($"station id. Name that column {declared.StationPaths[0]}.{WideAdvice}");
        if (declared?.TimeField is { } missing && Time is null) throw Missing($"event time. Name that column {missing}.");
        if (declared is { Grid: { } grid } && !topic.IsSource
            && grid.KeyedSeries.Concat(grid.RowSeries).Select(series => series.Source).ToList() is var series
            && !Columns.Any(column => series.Exists(source => $"{source}.".StartsWith($"{column.Field.Path}.", StringComparison.Ordinal))))
            throw Missing($"values. Name that column as one of the topic's series: {string.Join(", ", series)}.");

        BadArgumentsException Missing(string what) =>
            new($"{table.Name}: {Describe(table)} Topic {topic.Name} needs a column for the {what}");
    }

    public ITable Table { get; }
    public TopicFields Topic { get; }
    public IReadOnlyList<TableColumn> Columns { get; }

    /// <summary>The column of the event time, or null if the rows have none or a transform finds it.</summary>
    public TableColumn? Time { get; }

    public TableColumn? Station { get; }

    private static string WideAdvice => " If the table has one column per station, pass --wide FIELD with the field that its cells hold.";

    /// <exception cref="BadArgumentsException">The topic is unknown, or a column that the topic needs is missing.</exception>
    public static TableLayout Of(PipelineConfiguration pipeline, InputFile file, FileFormat format, FileSettings settings)
    {
        List<TopicFields> topics = settings.Topic is { } given ? [new TopicFields(pipeline, given)]
            : [.. pipeline.KafkaTopics.Where(topic => topic.OutputOf is null).Select(topic => new TopicFields(pipeline, topic.Name))];
        var known = topics.SelectMany(topic => topic.All).SelectMany(field => new[] { field.Path, field.Path.Split('.')[^1] })
            .Select(TopicFields.Simplify)
            .Where(name => name.Length > 0).ToHashSet(StringComparer.Ordinal);
        var table = file.Table(format, name => known.Contains(TopicFields.Simplify(name)), settings);
        TableHeader.Require(table);
        var names = table.Columns.Select(column => column.Name).ToList();
        // With several files, --wide applies to those that have no station column.
        var wide = topics.Exists(topic => names.Exists(name => topic.Find(name) is { } field && topic.IsStation(field.Path)))
            ? null : settings.WideField;
        var own = TopicFields.Infer(topics, names);
        if (own?.Declaration?.Scope == TopicScope.Global) wide = null;
        var chosen = (wide is null ? own : TopicFields.Infer(topics, [wide])) ?? throw new BadArgumentsException(wide is null
            ? $"{table.Name}: {Describe(table)} The topic cannot be inferred from these columns. Name the columns as the fields of a topic, "
                + $"or pass --topic TOPIC.{WideAdvice}"
            : $"--wide {wide}: the topic cannot be inferred from this field. Check its spelling, or pass --topic TOPIC.");
        if (wide is not null)
            table = new WideTable(
                table, chosen.Declaration?.StationPaths[0] ?? "stationId", chosen.Declaration?.TimeField ?? "timestamp", wide);
        return new TableLayout(table, chosen, settings);
    }

    // A point does not always nest: it ends an abbreviation such as "No.", and R replaces spaces and brackets with it.
    private static string PathOf(string name, List<string> names) =>
        name.Contains('.', StringComparison.Ordinal)
        && (name.Split('.').Contains("") || names.Exists(other => name.StartsWith($"{other}.", StringComparison.Ordinal)))
        ? name.Replace('.', '_') : name;

    private static string Describe(ITable table) =>
        $"the header has the columns {string.Join(", ", table.Columns.Take(NamedMax).Select(column => $"\"{column.Name}\""))}"
        + (table.Columns.Count > NamedMax ? $" and {table.Columns.Count - NamedMax} more." : ".");
}
