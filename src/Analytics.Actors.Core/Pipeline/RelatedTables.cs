using Analytics.Actors.Core.Times;

namespace Analytics.Actors.Core.Pipeline;

/// <summary>
/// Finds the tables that modules read together with the records of a topic. A table is a topic of parameters or prices. Compaction often leaves only
/// copies of its entries that are newer than the history which needs them.
/// </summary>
internal static class RelatedTables
{
    // The producers of a new system do not all start at the same moment.
    private const long StartSpreadMs = 5 * Milliseconds.MinuteMs;

    // How strongly a declaration suggests a table.
    private enum Evidence { None, IsRequired, IsState }

    /// <summary>Returns the Kafka topics of the tables that begin after the first record of a Kafka topic.</summary>
    /// <param name="beginOf">Returns the timestamp of the first record of a Kafka topic, or null if it is unknown.</param>
    /// <param name="countOf">Returns the sum of the end offsets of a Kafka topic. Of two similar topics, the smaller one is the table.</param>
    public static IEnumerable<string> BeginningAfter(
        PipelineConfiguration pipeline, string source, long firstMs, Func<string, long?> beginOf, Func<string, long> countOf)
    {
        var tables = from topic in pipeline.Topics.Values
                     where topic.SourceName == source
                     from module in pipeline.Modules.Values
                     where module.Enabled && pipeline.Calls(topic.Name, module)
                     from input in module.Topics.Select(name => pipeline.Topics[name])
                     where IsTableFor(topic, input, module)
                     select input.SourceName;
        return tables.Distinct().Where(table => beginOf(table) - firstMs > StartSpreadMs);

        bool IsTableFor(TopicConfiguration topic, TopicConfiguration input, ModuleConfiguration module)
        {
            var (ofTopic, ofInput) = (EvidenceOf(pipeline, topic, module), EvidenceOf(pipeline, input, module));
            return ofInput == ofTopic ? ofInput != Evidence.None && countOf(input.SourceName) < countOf(source) : ofInput > ofTopic;
        }
    }

    // An optional topic that triggers the module holds events, such as faults. Its first record can come at any time.
    private static Evidence EvidenceOf(PipelineConfiguration pipeline, TopicConfiguration topic, ModuleConfiguration module)
    {
        if (topic is not { Window: 1, Grid: null, View: null, OutputOf: null }) return Evidence.None;
        if (topic.Mode == UpdateMode.Merge || !pipeline.Calls(topic.Name, module)) return Evidence.IsState;
        return module.RequiredTopics.Contains(topic.Name) ? Evidence.IsRequired : Evidence.None;
    }
}
