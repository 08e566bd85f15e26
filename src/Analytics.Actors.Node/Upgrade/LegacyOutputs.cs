using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Routing;
using Google.Protobuf;

namespace Analytics.Actors.Node.Upgrade;

/// <summary>
/// Migrates the module results that an earlier release read back from Kafka for dependent modules. Results that are still unread become messages to
/// their stations.
/// </summary>
internal sealed class LegacyOutputs(ShardSettings settings, IReadOnlyList<LegacyShard> shards)
{
    private readonly RecordRouting rules = new(settings with { Pipeline = AsLegacy(settings.Pipeline) });
    private readonly RoutedRecord routed = new();

    /// <summary>Returns the pipeline as the earlier release interpreted it, in which no result stays in its station.</summary>
    public static PipelineConfiguration AsLegacy(PipelineConfiguration pipeline) => pipeline with
    {
        Topics = pipeline.Topics.ToDictionary(topic => topic.Key, topic => topic.Value with { HasUploadFormat = false }, StringComparer.Ordinal),
    };

    /// <summary>Returns the output topics that the earlier release read back and whose results the current release keeps in their stations.</summary>
    public static IReadOnlyList<TopicConfiguration> TopicsOf(PipelineConfiguration pipeline) =>
        [.. AsLegacy(pipeline).SourceTopics.Where(topic => topic.OutputOf is not null && pipeline.IsLocalOutput(topic.Name))];

    /// <summary>Routes a record by the earlier release's rules to the shards that have not read it.</summary>
    /// <param name="positions">The position of each shard.</param>
    public void Route(in LogRecord record, int incarnation, IReadOnlyList<long> positions)
    {
        routed.Clear();
        rules.Route(record, incarnation, routed);
        foreach (ref readonly var row in routed.Events.Records.Span)
        {
            if (positions[row.Shard] > record.Offset) continue;
            foreach (var piece in RecordPieces.Split(EventMessages.Of(routed.Events, row), settings.EnvelopeBytesMax - ShardOutputs.PieceOverhead))
                Route(row.Shard, true, new EventsEnvelope { Records = { piece } }, record.TimestampMs);
        }

        foreach (var (shard, manifest) in routed.Manifests)
            if (positions[shard] <= record.Offset) Route(shard, false, new BatchEnvelope { Manifests = { manifest } }, record.TimestampMs);
    }

    private void Route(int shard, bool isEvents, IMessage envelope, long timestampMs) =>
        shards[shard].Enqueue(isEvents, envelope.ToByteArray(), timestampMs);
}
