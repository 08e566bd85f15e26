using System.Collections.Concurrent;
using System.Diagnostics;
using Confluent.Kafka;
using TopicPartition = Analytics.Actors.Core.TopicPartition;

namespace Analytics.Actors.Kafka.Lookups;

/// <summary>
/// Requests the offsets of many partitions, so that the error of one partition does not hide the others. librdkafka fails the whole call if any
/// partition has an error, and discards the other results. Thread-safe.
/// </summary>
/// <param name="query">Sends one ListOffsets request with a timeout.</param>
internal sealed class PartitionOffsets(Func<IReadOnlyList<TopicPartition>, TimeSpan, Dictionary<TopicPartition, long>> query, Action<string> warn)
{
    private readonly ConcurrentDictionary<TopicPartition, string> errors = [];

    /// <summary>Returns the error of the last request for a partition, or null if that request has not failed for this partition alone.</summary>
    public string? ErrorOf(TopicPartition partition) => errors.GetValueOrDefault(partition);

    /// <summary>Returns the offsets of the partitions without an error.</summary>
    /// <param name="limit">The time for all requests. Partitions that remain after it are omitted.</param>
    /// <param name="retriesFailed">False to omit the partitions that have failed before, which cost one request each.</param>
    /// <exception cref="KafkaException">The broker does not respond, and no offset is known.</exception>
    public Dictionary<TopicPartition, long> Read(IReadOnlyList<TopicPartition> partitions, TimeSpan limit, bool retriesFailed = true)
    {
        var hasFailed = partitions.ToLookup(errors.ContainsKey);
        var pending = new Stack<TopicPartition[]>(hasFailed[true].Where(_ => retriesFailed).Select(partition => (TopicPartition[])[partition]));
        if (hasFailed.Contains(false)) pending.Push([.. hasFailed[false]]);
        Dictionary<TopicPartition, long> offsets = [];
        KafkaException? unreachable = null;
        var begun = Stopwatch.StartNew();
        while (limit - begun.Elapsed is var left && left > TimeSpan.Zero && pending.TryPop(out var part))
        {
            try
            {
                foreach (var (partition, offset) in query(part, left)) offsets[partition] = offset;
                foreach (var partition in part) errors.TryRemove(partition, out _);
            }
            catch (KafkaException failed) when (!failed.Error.IsLocalError)
            {
                if (part is [var only]) Add(only, failed.Error);
                else foreach (var half in part.Chunk((part.Length + 1) / 2)) pending.Push(half);
            }
            catch (KafkaException failed)
            {
                // The client raises a local error if no leader has responded, so that error says nothing about a partition.
                unreachable = failed;
            }
        }

        return offsets.Count == 0 && unreachable is not null ? throw unreachable : offsets;
    }

    private void Add(TopicPartition partition, Error error)
    {
        if (errors.TryAdd(partition, error.Reason)) warn($"Cannot fetch the offsets of {partition}; retrying. Cause: {error.Reason}");
        else errors[partition] = error.Reason;
    }
}
