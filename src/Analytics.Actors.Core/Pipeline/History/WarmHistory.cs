namespace Analytics.Actors.Core.Pipeline.History;

/// <summary>The records before its start position from which a Kafka topic fills the windows when it is read for the first time.</summary>
/// <param name="LengthMs">How far the history reaches back. 0 means none.</param>
/// <param name="RecordsMax">Keeps a busy topic from delaying the first calls for long. Null if the pipeline declares the length with <c>warm</c>.</param>
internal readonly record struct WarmHistory(long LengthMs, long? RecordsMax = null)
{
    public const long Unlimited = long.MaxValue;

    private const long StreamRecordsMax = 1_000_000, TableRecordsMax = 20_000_000;

    // The records of a topic may be spread unevenly, so each partition may use this fraction of the limit.
    private const int SharesMax = 10;

    public bool IsDeclared => RecordsMax is null;

    public static WarmHistory Of(PipelineConfiguration pipeline, TopicConfiguration source)
    {
        if (source.Start.Kind == StartKind.Earliest) return new WarmHistory(0);
        if (source.WarmMs is { } declaredMs) return new WarmHistory(declaredMs);
        var readers = pipeline.Topics.Values.Concat(pipeline.DeviceWindows.Values.Where(window => window is { Lookup: not null, Source: not null }))
            .Where(topic => topic.SourceName == source.Name).ToList();
        var needed = readers.SelectMany(topic => LeadInsOf(pipeline, topic)).Where(lead => lead.WindowMs != 0);
        var lengthMs = needed.Select(lead => lead.ReadMs ?? Unlimited).DefaultIfEmpty(0).Max();
        return new WarmHistory(lengthMs, readers.Exists(IsTable) ? TableRecordsMax : StreamRecordsMax);
    }

    public long? RecordsMaxOf(int partitionCount) => RecordsMax / Math.Clamp(partitionCount, 1, SharesMax);

    private static bool IsTable(TopicConfiguration topic) =>
        topic is { Grid: null, View: null } and ({ Triggers: false } or { Scope: TopicScope.Global } or { Shape: ShapeKind.Tariff });

    private static IEnumerable<LeadIn> LeadInsOf(PipelineConfiguration pipeline, TopicConfiguration topic)
    {
        if (topic.IsDeviceWindow || topic.TimeZoneField is not null) yield return LeadIn.Everything;
        if (topic.View is not null) yield return LeadIn.Of(topic, null, isOnlyTrigger: false);
        foreach (var module in pipeline.Modules.Values.Where(module => module.Enabled && module.Topics.Contains(topic.Name)))
            yield return LeadIn.Of(topic, module, module.IntervalMs is null && LeadIn.Triggers(pipeline, module).SequenceEqual([topic.Name]));
    }
}
