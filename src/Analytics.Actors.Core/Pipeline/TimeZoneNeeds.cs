namespace Analytics.Actors.Core.Pipeline;

/// <summary>Finds the parts of a pipeline whose results depend on a time zone, which has no default.</summary>
/// <remarks>A timestamp without an offset needs a zone too. Only the data shows that, so such an item becomes a dead letter.</remarks>
internal static class TimeZoneNeeds
{
    /// <summary>The advice for a pipeline that lacks the key.</summary>
    public const string Remedy =
        "Add the zone of your stations at the top of the pipeline, such as \"timeZone\": \"Europe/Berlin\" or \"timeZone\": \"+00:00\"";

    // The offset of every zone is a multiple of this.
    private const long OffsetStepMs = 15 * 60_000;

    /// <summary>Returns why the pipeline needs a time zone, or null if it does not.</summary>
    public static string? Find(IReadOnlyDictionary<string, TopicConfiguration> topics, IEnumerable<ModuleConfiguration> modules)
    {
        var ofTopics = topics.Values.Where(topic => topic.TimeZone is null).Select(Of);
        var ofModules = modules.Where(module => module.Enabled && module.Topics.Any(topic => topics[topic].TimeZone is null)).Select(Of);
        return ofTopics.Concat(ofModules).FirstOrDefault(reason => reason is not null);
    }

    private static string? Of(TopicConfiguration topic) => topic switch
    {
        { View: not null } => $"topic \"{topic.Name}\" is an OCPP view, which has local times",
        { Shape: ShapeKind.Grid } => $"the periods of topic \"{topic.Name}\" are in local time",
        { Shape: ShapeKind.Tariff } => $"the tariffs of topic \"{topic.Name}\" are in local time",
        _ when topic.Fields.Any(field => field.Type == FieldType.LocalTime) => $"topic \"{topic.Name}\" has a field of type \"localTime\"",
        _ => null,
    };

    private static string? Of(ModuleConfiguration module)
    {
        var lengthMs = module.Span?.LengthMs ?? module.Batch.LengthMs;
        return lengthMs > 0 && OffsetStepMs % lengthMs != 0 ? $"the windows of module \"{module.Name}\" are aligned to local time" : null;
    }
}
