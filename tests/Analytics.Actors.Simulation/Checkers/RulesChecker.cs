using Analytics.Actors.Core;

namespace Analytics.Actors.Simulation;

/// <summary>
/// Checks the invariant <c>events-once</c>. Forwarded station events must have been split with the configuration version that the
/// forwarding shard ran. <see cref="ShardModel"/> and <see cref="AppliedChecker"/> check that all other events follow the version that
/// applies at their offset.
/// </summary>
internal sealed class RulesChecker(Cluster cluster)
{
    public void Verify(Action<Finding> report)
    {
        var events = cluster.Checkers.Messages.Events.SelectMany(envelope => envelope.Records)
            .Select(record => (Source: new SourcePartition(record.Topic, record.Incarnation, record.Partition), record.Offset, record.Rules));
        var manifests = cluster.Checkers.Messages.Batches.SelectMany(envelope => envelope.Manifests)
            .Select(manifest => (Source: new SourcePartition(manifest.Topic, manifest.Incarnation, manifest.Partition), manifest.Offset, manifest.Rules));
        foreach (var (source, offset, rules) in events.Concat(manifests).Distinct())
        {
            var partition = new TopicPartition(source.Topic, source.Partition);
            if (cluster.Store.VersionAt(partition, offset) is var ran && ran != rules && cluster.Store.Generation == 0)
                report(new Finding($"record {offset} of {source} was sent on by version {rules}; its shard ran {ran}", partition.ToString()));
        }
    }
}
