using System.Diagnostics;
using System.Globalization;
using System.Text;
using Analytics.Actors.Engine.Transactions;
using Analytics.Actors.Kafka.Lookups;
using Confluent.Kafka;
using Confluent.Kafka.Admin;
using CorePartition = Analytics.Actors.Core.TopicPartition;
using Header = Analytics.Actors.Engine.Outputs.Header;

namespace Analytics.Actors.Kafka.Transactions;

/// <summary>Searches the end of output partitions for the committed records with certain origins.</summary>
/// <remarks>Each search has new clients. After a broker restart, an old admin client can keep failing with FencedLeaderEpoch.</remarks>
/// <param name="group">The group name that the brokers see. The reader never joins the group.</param>
internal sealed class TailReader(KafkaClientOptions options, string group, ClientLog? log)
{
    private const string TimestampType = "message.timestamp.type", ReplicasMin = "min.insync.replicas";

    // With LogAppendTime, a record has the broker's time, which may be behind the node's.
    private const long ClockMarginMs = 5 * 60_000;

    // All other outputs of the node wait meanwhile.
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(3);

    private readonly ClientLogger logger = new("tail", log);

    /// <summary>Returns one result per query. A partition that cannot be read does not affect the others.</summary>
    public IReadOnlyList<TailResult> Read(IReadOnlyList<TailQuery> queries, CancellationToken cancellation)
    {
        var tails = queries.ToDictionary(query => query.Destination, query => new Tail(query));
        FindRangesAsync(tails).GetAwaiter().GetResult();
        var unread = tails.Where(tail => tail.Value is { Error: null } found && found.From < found.End).ToDictionary();
        if (unread.Count > 0) Search(unread, cancellation);
        return [.. queries.Select(query => new TailResult(tails[query.Destination].Found, tails[query.Destination].Error))];
    }

    /// <summary>Returns the topics whose ACLs would not allow a search, each with the remedy.</summary>
    public Dictionary<string, string> Unreadable(IReadOnlyCollection<string> topics)
    {
        using var admin = ClientConversions.NewAdmin(options, logger);
        return new AclCheck(admin, Patience).UnreadableAsync(topics).GetAwaiter().GetResult().ToDictionary(topic => topic, DescribeDenial);
    }

    private static string DescribeDenial(string topic) =>
        $"Exactly-once output must read the topic after a failure, to find the results that it has. Grant the Read ACL on topic {topic}.";

    private static string Describe(CorePartition partition, Error error) => AclErrors.IsDenial(error.Code)
        ? DescribeDenial(partition.Topic)
        : $"Cannot read the partition to find the results that it already has: {error.Reason}";

    private static async Task ListAsync(
        IAdminClient admin, Dictionary<CorePartition, Tail> tails, Func<Tail, OffsetSpec> specOf, long lowest, Action<Tail, long> take)
    {
        var specs = tails.Values.Where(tail => tail.Error is null)
            .Select(tail => new TopicPartitionOffsetSpec { TopicPartition = tail.Query.Destination.ToClient(), OffsetSpec = specOf(tail) })
            .ToList();
        if (specs.Count == 0) return;
        // With read_committed, the end would be the start of any open transaction, and committed records can follow that.
        var uncommitted = new ListOffsetsOptions { IsolationLevel = IsolationLevel.ReadUncommitted, RequestTimeout = Patience };
        var pending = specs.Select(spec => spec.TopicPartition.ToCore()).ToHashSet();
        var error = new Error(ErrorCode.Local_TimedOut);
        List<ListOffsetsResultInfo> results = [];
        try
        {
            results = (await admin.ListOffsetsAsync(specs, uncommitted).ConfigureAwait(false)).ResultInfos;
        }
        catch (KafkaException failed)
        {
            error = failed.Error;
            results = (failed as ListOffsetsException)?.Result.ResultInfos ?? [];
        }

        foreach (var result in results.Select(result => result.TopicPartitionOffsetError))
        {
            var partition = result.TopicPartition.ToCore();
            // If the request to a leader fails as a whole, librdkafka reports no error for its partitions, and leaves their offsets unset.
            if ((!result.Error.IsError && result.Offset.Value < lowest) || !pending.Remove(partition)) continue;
            if (result.Error.IsError) tails[partition].Error = Describe(partition, result.Error);
            else take(tails[partition], result.Offset.Value);
        }

        foreach (var partition in pending) tails[partition].Error = Describe(partition, error);
    }

    // A search precedes every repeated send. A transaction with such a partition would time out, and hold all other outputs meanwhile.
    private static void CheckReplicas(IAdminClient admin, Dictionary<CorePartition, Tail> tails, TopicConfigurations settings)
    {
        foreach (var topic in tails.Keys.Select(partition => partition.Topic).Distinct())
        {
            if (settings.Find(topic, ReplicasMin) is not { } value || value == "1") continue;
            foreach (var partition in PartitionsOf(admin, topic))
            {
                var needed = Math.Min(int.Parse(value, CultureInfo.InvariantCulture), partition.Replicas.Length);
                if (partition.InSyncReplicas.Length < needed && tails.TryGetValue(new CorePartition(topic, partition.PartitionId), out var tail))
                    tail.Error = $"The partition has fewer in-sync replicas than {ReplicasMin} ({value}). Restore its replicas.";
            }
        }
    }

    private static List<PartitionMetadata> PartitionsOf(IAdminClient admin, string topic)
    {
        try
        {
            return [.. admin.GetMetadata(topic, Patience).Topics.SelectMany(described => described.Partitions)];
        }
        catch (KafkaException)
        {
            // The search itself reports the partitions that cannot be reached.
            return [];
        }
    }

    private async Task FindRangesAsync(Dictionary<CorePartition, Tail> tails)
    {
        using var admin = ClientConversions.NewAdmin(options, logger);
        var topics = tails.Keys.Select(partition => partition.Topic).ToList();
        var settings = await TopicConfigurations.ReadAsync(admin, topics, Patience).ConfigureAwait(false);
        var exact = topics.Where(topic => settings.Find(topic, TimestampType) == "CreateTime").ToHashSet();
        CheckReplicas(admin, tails, settings);
        await ListAsync(admin, tails, _ => OffsetSpec.Latest(), 0, (tail, offset) => tail.End = offset).ConfigureAwait(false);
        // The offset is -1 if all records are older.
        await ListAsync(admin, tails, SpecOf, -1, (tail, offset) => tail.From = offset < 0 ? tail.End : offset).ConfigureAwait(false);

        OffsetSpec SpecOf(Tail tail) =>
            OffsetSpec.ForTimestamp(Math.Max(0, tail.Query.SinceMs - (exact.Contains(tail.Query.Destination.Topic) ? 0 : ClockMarginMs)));
    }

    private void Search(Dictionary<CorePartition, Tail> unread, CancellationToken cancellation)
    {
        var configuration = options.ForReader("tail", group);
        configuration["isolation.level"] = "read_committed";
        configuration["enable.partition.eof"] = "true";
        // Partitions share fetches, and the end of a transaction must be seen at once.
        configuration["fetch.wait.max.ms"] = "10";
        configuration["fetch.min.bytes"] = "1";
        using var consumer = ClientConversions.NewConsumer(configuration, options.Tokens, logger);
        MetadataPrefetch.Refresh(consumer.Handle, Patience, logger);
        consumer.IncrementalAssign(unread.Select(tail => new PartitionOffset(tail.Key, tail.Value.From).ToClient()));
        for (var progressAt = Stopwatch.GetTimestamp(); unread.Count > 0 && Stopwatch.GetElapsedTime(progressAt) < Patience;)
        {
            cancellation.ThrowIfCancellationRequested();
            try
            {
                if (consumer.Poll(TimeSpan.FromMilliseconds(100)) is not { } result) continue;
                if (!unread.TryGetValue(result.TopicPartition.ToCore(), out var tail)) continue;
                progressAt = Stopwatch.GetTimestamp();
                if (result.Message?.Headers?.TryGetLastBytes(Header.Origin, out var bytes) == true && bytes is not null
                    && Encoding.UTF8.GetString(bytes) is var origin && tail.Query.Origins.Contains(origin)) tail.Found.Add(origin);
                // An end-of-partition event below the end offset marks an open transaction, so the search waits.
                var isAtEnd = result.Offset.Value + (result.IsPartitionEOF ? 0 : 1) >= tail.End;
                if (isAtEnd || tail.Found.Count == tail.Query.Origins.Count) Close(tail);
            }
            catch (ConsumeException failed)
            {
                var affected = failed.ConsumerRecord?.Topic is null ? [.. unread.Values]
                    : unread.Values.Where(tail => tail.Query.Destination == failed.ConsumerRecord.TopicPartition.ToCore()).ToList();
                affected.ForEach(tail => tail.Error = Describe(tail.Query.Destination, failed.Error));
                affected.ForEach(Close);
            }
        }

        foreach (var tail in unread.Values)
        {
            tail.Error = "Cannot read the partition to its end. Its leader does not respond, or another producer has an open transaction. "
                + "List the open transactions with \"kafka-transactions.sh describe-producers\".";
        }

        void Close(Tail tail)
        {
            unread.Remove(tail.Query.Destination);
            consumer.IncrementalUnassign([tail.Query.Destination.ToClient()]);
        }
    }

    private sealed class Tail(TailQuery query)
    {
        public TailQuery Query => query;
        public long From { get; set; }
        public long End { get; set; }
        public HashSet<string> Found { get; } = new(StringComparer.Ordinal);
        public string? Error { get; set; }
    }
}
