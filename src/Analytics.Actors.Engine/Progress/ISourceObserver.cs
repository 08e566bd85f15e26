using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Windows.Devices;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Engine.Sources;

namespace Analytics.Actors.Engine.Progress;

/// <summary>A protocol whose devices depend on the activity of their whole source.</summary>
internal interface IObservingProtocol : IDeviceProtocol
{
    /// <summary>Returns null if the views of this device window do not depend on the activity of their source.</summary>
    public ISourceObserver? CreateSourceObserver(TopicConfiguration deviceWindow, ShardSettings settings, ShardOutputs outputs);
}

/// <summary>
/// Tracks the activity of a whole source in one shard, to tell a silent device from a silent source. Every shard sees the records of all
/// shards in a run, so shards need no messages to agree. In a keyed topic, a shard sees only its own partition.
/// </summary>
/// <remarks>Invariant: each checkpoint holds the activity of at least the records before its positions.</remarks>
internal interface ISourceObserver : ISourceState
{
    /// <summary>The newest record timestamp, and how far each partition has been observed.</summary>
    public SourceActivityState State { get; }

    /// <summary>When the newest record arrived at this owner of the shard, or 0.</summary>
    public long ArrivedMs { get; }

    /// <summary>The timestamp of the newest record if the whole source is silent, or else null.</summary>
    public long? SilentSinceMs { get; }

    /// <summary>Returns null if no record of the partition has been observed.</summary>
    public PartitionActivity? Find(int partition);

    /// <summary>Takes the records of a run that the shard has not seen yet.</summary>
    /// <param name="fromOffset">The shard's position in the run.</param>
    public void Observe(RoutedRun run, long fromOffset, long nowMs);

    /// <summary>Judges the gaps of the source up to a record timestamp, and reports its silences.</summary>
    public void Settle(long clockMs);

    public void Restore(byte[] state);

    /// <summary>Returns the state if it has changed. A change causes no checkpoint itself, because the records can be read again.</summary>
    public byte[]? TakeChanged();
}
