using Analytics.Actors.Core;
using Analytics.Actors.Storage.Brokers;

namespace Analytics.Actors.Node.Hosting.Brokers;

/// <summary>The exception that is thrown when a store cannot be switched. The message has one line per problem, with its remedy.</summary>
internal sealed class SwitchRefusedException(IEnumerable<string> problems) : Exception(string.Join('\n', [.. problems, "The store is unchanged."]));

/// <summary>The choices of an operator for a switch of brokers.</summary>
internal sealed record SwitchOptions
{
    public const long DefaultSearchLimit = 2_000_000;

    /// <summary>True to read all sources from their first records, without a search.</summary>
    public bool IsFromStart { get; init; }

    /// <summary>The maximum number of records to read in one partition.</summary>
    public long SearchLimit { get; init; } = DefaultSearchLimit;

    /// <summary>The time at which the partitions resume whose positions cannot be placed. If null, such a partition ends the switch.</summary>
    public long? ResumeAtMs { get; init; }

    public string By { get; init; } = "";
}

/// <summary>How the nodes would resume one partition.</summary>
/// <param name="Backlog">The number of offsets that the slowest shard has yet to read.</param>
/// <param name="Deleted">The number of unread offsets that the log no longer has, or null if it may lack some and their number is unknown.</param>
internal sealed record Resumption(TopicPartition Partition, bool IsExact, long Backlog, long? Deleted);

/// <summary>What a switch of brokers has found, and what it would write.</summary>
/// <param name="Change">Null if the store already belongs to these brokers.</param>
internal sealed record SwitchPlan(StoredSources Stored, string ClusterId, IReadOnlyList<Resumption> Partitions, BrokerSwitch? Change)
{
    /// <summary>The number of records that the mirror has repeated around the positions. No shard reads them.</summary>
    public long RepeatCount { get; init; }

    /// <inheritdoc cref="Engine.Brokers.MirrorRecords.DuplicateCount"/>
    public long DuplicateCount { get; init; }

    /// <inheritdoc cref="Engine.Brokers.MirrorSearch.UnreadCount"/>
    public long UnreadCount { get; init; }

    public IReadOnlyList<string> Warnings { get; init; } = [];
}
