using Analytics.Actors.Core.Records.Timestamps;
using Analytics.Actors.Engine.Brokers;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Kafka;
using Analytics.Actors.Kafka.Identity;
using TopicPartition = Analytics.Actors.Core.TopicPartition;

namespace Analytics.Actors.Node.Hosting.Brokers;

/// <summary>
/// Compares the brokers with the source partitions of a store, for a <see cref="BrokerAdmission"/> or a switch. The methods throw
/// <see cref="BrokerUnavailableException"/> if the brokers do not give a complete answer.
/// </summary>
/// <param name="rows">The partitions that have a position.</param>
/// <param name="positions">The positions in the current incarnations of these partitions.</param>
/// <param name="counts">The partition counts of the topics on the brokers.</param>
internal sealed class BrokerEvidence(
    PositionLookup lookup, IReadOnlyList<PartitionRow> rows, IReadOnlyList<PartitionPosition> positions, IReadOnlyDictionary<string, int> counts)
{
    // The oldest records are at the start of a log, but timestamps need not be ordered. Compaction and aborted transactions leave offsets without records.
    private const int FirstRecords = 100;

    private readonly List<string> topics = [.. rows.Select(row => row.Partition.Topic).Distinct()];

    /// <summary>The time of the newest record that the store had applied when it last adopted other brokers, or null.</summary>
    public long? EarlierMs { get; init; }

    /// <summary>The time of the newest record that the store is known to have applied, or null if there is none.</summary>
    public long? NewestMs => NewestOf(positions);

    /// <inheritdoc cref="BrokerAdmission.HasSameTopic"/>
    public async Task<bool?> HasSameTopicAsync()
    {
        var identified = rows.Where(row => row.HasTopicId).ToList();
        if (identified.Count == 0) return null;
        var existing = topics.Where(counts.ContainsKey).ToList();
        if (existing.Count == 0) return false;
        var ids = await lookup.TopicIdsAsync(existing).ConfigureAwait(false);
        // The topics of an embedded broker have its cluster id.
        return identified.Exists(row => ids.TryGetValue(row.Partition.Topic, out var id) && ExpectedCluster.IdOf(id) == ExpectedCluster.IdOf(row.TopicId));
    }

    /// <inheritdoc cref="BrokerAdmission.HasOtherRecords"/>
    public async Task<bool> HasOtherRecordsAsync()
    {
        var furthest = positions.Where(position => position.HasDigest).GroupBy(position => position.Partition)
            .Select(same => same.MaxBy(position => position.Next)!).ToList();
        var logs = await lookup.ReadAsync(furthest.Where(position => Exists(position.Partition))
            .ToDictionary(position => position.Partition, position => (long?)position.Next - 1)).ConfigureAwait(false);
        if (furthest.Exists(position => logs.GetValueOrDefault(position.Partition)?.Found == position.Digest)) return false;
        RequireAll(furthest.Select(position => position.Partition).Where(Exists), logs);
        return furthest.Exists(IsContradicted);

        bool IsContradicted(PartitionPosition position) =>
            !logs.TryGetValue(position.Partition, out var log) || log.Found is not null || position.Next > log.Log.High;
    }

    /// <inheritdoc cref="BrokerAdmission.HasOldRecords"/>
    public async Task<bool> HasOldRecordsAsync(KafkaClientOptions kafka, string group, CancellationToken cancellation)
    {
        if (NewestMs is null) return false;
        // An ACL may hide a topic that is full of old records.
        if (await FindHiddenTopicAsync().ConfigureAwait(false) is not null) return true;

        return await FindOldRecordAsync([.. topics.SelectMany(PartitionsOf)], kafka, group, cancellation).ConfigureAwait(false) is not null;
    }

    /// <summary>Returns one of the store's topics that an ACL hides from this user, or null.</summary>
    public async Task<string?> FindHiddenTopicAsync()
    {
        var unlisted = topics.FindAll(topic => !counts.ContainsKey(topic));
        return unlisted.Except(await lookup.MissingAsync(unlisted).ConfigureAwait(false)).FirstOrDefault();
    }

    public IEnumerable<TopicPartition> PartitionsOf(string topic) =>
        Enumerable.Range(0, counts.GetValueOrDefault(topic)).Select(number => new TopicPartition(topic, number));

    /// <summary>Returns one of the partitions that begins with a record as old as the positions of its topic, or null if none does.</summary>
    public async Task<TopicPartition?> FindOldRecordAsync(
        IReadOnlyList<TopicPartition> partitions, KafkaClientOptions kafka, string group, CancellationToken cancellation)
    {
        if (NewestMs is not { } newestOfAllMs || partitions.Count == 0) return null;
        var newestMs = positions.GroupBy(position => position.Partition.Topic).ToDictionary(topic => topic.Key, NewestOf);
        var logs = await lookup.ReadAsync(partitions.ToDictionary(partition => partition, _ => (long?)null)).ConfigureAwait(false);
        RequireAll(partitions, logs);
        List<OffsetRange> ranges = [.. logs.Select(log => new OffsetRange(log.Key, log.Value.Log.Low, log.Value.Log.High))];
        try
        {
            return await Task.Run(Find, cancellation).ConfigureAwait(false);
        }
        catch (TopicException unread)
        {
            // Retention removes the first records, and an ACL may be granted later.
            throw new BrokerUnavailableException(unread.Message, unread);
        }

        TopicPartition? Find()
        {
            using var reader = new RangeReader(kafka, group, ranges, cancellation);
            for (var range = 0; range < ranges.Count; range++)
            {
                var partition = ranges[range].Partition;
                var appliedUntilMs = newestMs.GetValueOrDefault(partition.Topic) ?? newestOfAllMs;
                for (var count = 0; count < FirstRecords && reader.Take(range) is { } fetched; count++)
                {
                    if (RecordTimestamp.Read(fetched.Record.TimestampMs) <= appliedUntilMs) return partition;
                }
                reader.Abandon(range);
            }
            return null;
        }
    }

    /// <exception cref="BrokerUnavailableException">The brokers have not described one of the partitions.</exception>
    public static void RequireAll(IEnumerable<TopicPartition> partitions, IReadOnlyDictionary<TopicPartition, PartitionLogInfo> logs)
    {
        if (partitions.Where(partition => !logs.ContainsKey(partition)).ToList() is [var first, ..])
            throw new BrokerUnavailableException($"Cannot read {first}. Check that its broker is running, and that this user may read the topic.");
    }

    public bool Exists(TopicPartition partition) => partition.Partition < counts.GetValueOrDefault(partition.Topic);

    private long? NewestOf(IEnumerable<PartitionPosition> some) =>
        some.Where(position => position.HasDigest).Select(position => (long?)RecordTimestamp.Read(position.LastTimestampMs)).Append(EarlierMs).Max();
}
