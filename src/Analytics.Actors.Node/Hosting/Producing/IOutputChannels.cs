using Analytics.Actors.Core;
using Analytics.Actors.Engine.Nodes;

namespace Analytics.Actors.Node.Hosting.Producing;

/// <summary>
/// Produces the entries of the shards' outboxes to Kafka, and reports <see cref="OutputsSent"/> and <see cref="OutputRefused"/>. All
/// members are thread-safe.
/// </summary>
internal interface IOutputChannels : IDisposable
{
    /// <summary>The partitions that reject their pending outputs, each with the reason. The outputs are retried indefinitely.</summary>
    IReadOnlyDictionary<TopicPartition, string> Waiting { get; }

    /// <summary>A failure that holds the outputs to all partitions, with its remedy and its age. Null if there is none.</summary>
    (string Error, TimeSpan Age)? Failure => null;

    int InFlightCount { get; }

    /// <summary>Creates the producer. Call this before the first send, which would otherwise wait for broker metadata.</summary>
    void Prepare();

    /// <param name="effects">The outputs of all shards in one checkpoint. Their entries for the same partition share one request.</param>
    void Send(params IReadOnlyList<SendOutputs> effects);

    /// <summary>Executes an effect other than <see cref="SendOutputs"/>.</summary>
    void Execute(OutputEffect effect);

    /// <summary>Stops sending for a shard that was abandoned in this epoch. In-flight messages may still be delivered.</summary>
    void Abandon(ShardId shard, Epoch epoch);

    /// <summary>Sets the complete set of missing topics. Outputs to these topics wait until a later call omits them.</summary>
    void SetMissingTopics(IReadOnlySet<string> topics);

    /// <summary>Waits up to the timeout for the outcomes of all in-flight messages. Returns true if all have arrived.</summary>
    bool Flush(TimeSpan limit);
}
