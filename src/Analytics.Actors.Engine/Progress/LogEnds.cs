using Analytics.Actors.Core;

namespace Analytics.Actors.Engine.Progress;

/// <summary>The log end offsets of the source partitions at one time.</summary>
/// <param name="Offsets">The last stable offset of each partition, or <see cref="Unknown"/> if its broker did not report one.</param>
/// <param name="AskedMs">The time of the request, by the node's clock. Every record produced before that time lies below these offsets.</param>
internal sealed record LogEnds(IReadOnlyDictionary<TopicPartition, long> Offsets, long AskedMs)
{
    public const long Unknown = long.MaxValue;

    /// <summary>The configuration version whose topics are covered.</summary>
    public long Version { get; init; } = long.MaxValue;

    /// <summary>The topics that the host does not open, so nothing may wait for them.</summary>
    public IReadOnlyCollection<string> Unread { get; init; } = [];

    /// <summary>True if the node reads only up to the resharding barrier. The end of that input is not the end of a backlog.</summary>
    public bool IsAligning { get; init; }

    /// <summary>False if no broker has responded.</summary>
    public bool HasResponse { get; } = Offsets.Count == 0 || Offsets.Values.Any(end => end != Unknown);
}
