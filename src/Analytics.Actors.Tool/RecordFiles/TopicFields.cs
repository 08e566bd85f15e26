using System.Text.RegularExpressions;
using Analytics.Actors.Charging;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Node.Tracing;

namespace Analytics.Actors.Tool.RecordFiles;

/// <summary>How the cells of a column are converted.</summary>
internal enum FieldKind { Inferred, Id, Text, Number, Time }

/// <summary>A field that the pipeline reads from the items of a topic.</summary>
/// <param name="Alias">The field's name in the module input, which a column may use instead of the path.</param>
/// <param name="IsPerKey">True if the field is a list with one value per gun.</param>
internal sealed record TopicField(string Path, FieldKind Kind, string? Alias = null, bool IsPerKey = false);

/// <summary>The fields of one Kafka topic, against which the columns of a table are matched.</summary>
internal sealed partial class TopicFields
{
    private readonly List<TopicField> fields = [];

    /// <param name="name">A declaration or a Kafka topic. A topic that is not in the pipeline has no declared fields.</param>
    public TopicFields(PipelineConfiguration pipeline, string name)
    {
        Name = pipeline.Topics.GetValueOrDefault(name)?.SourceName ?? name;
        IsSource = pipeline.Sources.TryGetValue(Name, out var source);
        IReadOnlyList<TopicConfiguration> readers = source?.Readers ?? (pipeline.FindKafkaTopic(Name) is { } topic ? [topic] : []);
        var direct = readers.Where(reader => reader.Transform is null && reader.Views.Count == 0).ToList();
        IsOfSpans = readers.Any(HasSpans);
        HasGrid = readers.Any(reader => reader.Grid is not null);
        Declaration = direct.FirstOrDefault();
        TimeZone = (Declaration is { TimeField: not null } ? Declaration
            : readers.FirstOrDefault(reader => reader.TimeField is not null) ?? Declaration)?.TimeZone ?? pipeline.TimeZone;
        ReadsOtherFields = readers.Count == 0 || direct.Count < readers.Count
            || direct.Exists(reader => reader is { Fields: [], Grid: null, Aligned: null });
        foreach (var reader in direct) Add(reader);
        if (direct.Count < readers.Count)
            fields.AddRange(RecordDefaults.Declared(pipeline, source!.Topic).Select(field => new TopicField(field, FieldKind.Inferred)));
    }

    /// <summary>The name of the Kafka topic.</summary>
    public string Name { get; }

    /// <summary>True if derived declarations read the topic.</summary>
    public bool IsSource { get; }

    /// <summary>The declaration that reads the records without a transform, or null if there is none.</summary>
    public TopicConfiguration? Declaration { get; }

    /// <summary>The zone in which the declarations read times without an offset.</summary>
    public LocalClock TimeZone { get; }

    /// <summary>True if fields that are not declared can reach a module.</summary>
    public bool ReadsOtherFields { get; }

    /// <summary>True if the items have a start and an end, as sessions do.</summary>
    public bool IsOfSpans { get; }

    public bool HasGrid { get; }

    public IEnumerable<TopicField> All => fields;

    /// <summary>
    /// Finds the field of a column by its path, or else by its last segment or its alias. Letter case and punctuation do not matter.
    /// </summary>
    public TopicField? Find(string column)
    {
        var simple = Simplify(column);
        if (simple.Length == 0) return null;
        return fields.Find(field => field.Path == column) ?? fields.Find(field => Simplify(field.Path) == simple)
            ?? (fields.Where(field => Simplify(field.Path.Split('.')[^1]) == simple || Simplify(field.Alias ?? "") == simple)
                .DistinctBy(field => field.Path).ToList() is [var only] ? only : null);
    }

    /// <summary>
    /// Returns the topic that reads every column that another topic reads, and more. Returns null if there is no such topic.
    /// </summary>
    public static TopicFields? Infer(IReadOnlyList<TopicFields> topics, IEnumerable<string> columns)
    {
        if (topics.Count == 1) return topics[0];
        var fitting = topics.Select(topic => (Topic: topic, Read: columns.Where(topic.Distinguishes).ToHashSet(StringComparer.Ordinal)))
            .OrderByDescending(topic => topic.Read.Count).ToList();
        return fitting is [{ Read.Count: > 0 } first, ..] && fitting.Skip(1).All(other => other.Read.IsProperSubsetOf(first.Read))
            ? first.Topic : null;
    }

    public bool IsStation(string path) => Declaration is { Scope: TopicScope.Station } topic && topic.StationPaths.Contains(path);

    public static bool HasSpans(TopicConfiguration topic) =>
        topic is { Ocpp: null, Grid: { } grid }
            && grid.KeyedSeries.Concat(grid.RowSeries).Any(series => series.Sampling?.Until is not null);

    public static string Simplify(string name) => string.Concat(name.Where(char.IsLetterOrDigit)).ToUpperInvariant();

    /// <summary>Returns true for the names of a column that gives the Kafka timestamp in a topic without a time field.</summary>
    public static bool IsTimeName(string name) => Simplify(name) is "TIMESTAMP" or "TIME" or "DATETIME" or "SENDTIME";

    /// <summary>Returns true for a column without a name, such as the index that pandas saves.</summary>
    public static bool IsIndexName(string name) => IndexName().IsMatch(name);

    private bool Distinguishes(string column) => Find(column) is { } field && !IsStation(field.Path);

    private void Add(TopicConfiguration topic)
    {
        if (topic.Scope == TopicScope.Station) foreach (var path in topic.StationPaths) Add(path, FieldKind.Id);
        Add(topic.DeviceField, FieldKind.Id);
        Add(topic.IdField, FieldKind.Id);
        Add(topic.TimeField, FieldKind.Time);
        Add(topic.OrderField, FieldKind.Time);
        if (topic.Grid is { } grid)
        {
            // Each sample of a sampled grid is an item of its own.
            Add(grid.Keys, FieldKind.Id, grid.KeysName, !grid.IsSampled);
            foreach (var part in grid.KeyParts) Add(part, FieldKind.Id, null, !grid.IsSampled);
            foreach (var series in grid.KeyedSeries.Concat(grid.RowSeries))
            {
                Add(series.Source, grid.IsSampled ? FieldKind.Inferred : FieldKind.Number, series.Name,
                    !grid.IsSampled && grid.KeyedSeries.Contains(series));
                Add(series.Sampling?.Until, FieldKind.Time);
            }
        }

        if (topic.Aligned is { } aligned)
        {
            Add(aligned.Keys, FieldKind.Id, aligned.KeysName, isPerKey: true);
            foreach (var series in aligned.Series) Add(series.Source, KindOf(series), series.Name, isPerKey: true);
        }

        if (topic.Tariff is { } tariff)
        {
            Add(tariff.From, FieldKind.Time);
            Add(tariff.Until, FieldKind.Time);
            for (var position = 1; position <= tariff.Count; position++) Add($"{tariff.Prefix}{position}", FieldKind.Text);
        }

        foreach (var field in topic.Fields.Where(field => field.IndexOf is null)) Add(field.Source, KindOf(field), field.Name);
    }

    private void Add(string? path, FieldKind kind, string? alias = null, bool isPerKey = false)
    {
        if (path is not null) fields.Add(new TopicField(path, kind, alias, isPerKey));
    }

    private static FieldKind KindOf(FieldSelection field) => field.Type switch
    {
        FieldType.Number => FieldKind.Number,
        FieldType.Time or FieldType.LocalTime => FieldKind.Time,
        _ => field.Type == FieldType.Text || field.Default is ['"', ..] ? FieldKind.Text : FieldKind.Inferred,
    };

    [GeneratedRegex(@"^(|Unnamed: \d+|__index_level_\d+__)$")]
    private static partial Regex IndexName();
}
