namespace Analytics.Actors.Core.Pipeline;

/// <summary>
/// A Kafka topic that is not read by exactly one plain declaration of the same name. It is fetched once for all of its readers.
/// </summary>
/// <param name="Topic">The settings for consuming the topic, under the name of the Kafka topic.</param>
/// <param name="Readers">The declarations, lookups and device windows of the protocol that receive each record.</param>
internal sealed record SourceConfiguration(TopicConfiguration Topic, IReadOnlyList<TopicConfiguration> Readers)
{
    /// <summary>True if a transform may read record headers. Consumers copy the headers only in that case.</summary>
    public bool NeedsHeaders { get; } = Readers.Any(reader => reader.Transform is { } text
        && (text.Contains("headers", StringComparison.Ordinal) || text.AsSpan().ContainsAny('@', '*', '$')));

    /// <summary>True if a declaration reads the Kafka topic of its own name, and finds the stations in the records as they are.</summary>
    public static bool IsPlain(TopicConfiguration topic) => topic is { Transform: null, Lookup: null, View: null } && topic.Name == topic.SourceName;
}

/// <summary>A table that maps device ids to stations.</summary>
internal sealed record LookupConfiguration(string Name)
{
    public const string WindowSuffix = "#lookup";

    /// <summary>The name of the window in which a device keeps its entry and its held records.</summary>
    public string WindowName { get; } = Name + WindowSuffix;

    /// <summary>The fixed entries from the pipeline or from a CSV file. Null if the entries come from a topic.</summary>
    public IReadOnlyDictionary<string, string>? Entries { get; init; }

    /// <summary>How long a device without an entry holds an item.</summary>
    public long HoldMs { get; init; } = 24 * 3_600_000;

    /// <summary>How many items a device without an entry holds.</summary>
    public int HoldItems { get; init; } = 1_000;
}
