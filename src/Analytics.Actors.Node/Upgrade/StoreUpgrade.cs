using System.Text;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Positions;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Kafka;
using TopicPartition = Analytics.Actors.Core.TopicPartition;

namespace Analytics.Actors.Node.Upgrade;

/// <summary>
/// Migrates the state of an earlier release to the current format before any shard starts. The upgrade is idempotent. If several nodes run
/// it concurrently, one of them completes it.
/// </summary>
/// <remarks>The earlier release sent two kinds of data through Kafka. Nodes exchanged station events, manifests and outcomes through two
/// internal topics, and modules read each other's results back from the output topics. The upgrade sends the pending results to those
/// output topics and converts unread records of both kinds to shard messages. A new configuration version applies to everything that the
/// shards read afterwards.</remarks>
/// <param name="settings">The settings of the earlier release's last configuration.</param>
/// <param name="warn">Receives warnings for operators.</param>
internal sealed class StoreUpgrade(
    ICheckpointStore store, ShardSettings settings, PositionLookup lookup, KafkaClientOptions kafka, ClientLog log, Action<string> warn)
{
    private const int BatchBytes = 256 * 1024;

    // The maximum number of bytes from such a topic that one transaction migrates.
    private const int TransactionBytes = 4 * 1024 * 1024;
    private static readonly TimeSpan SendLimit = TimeSpan.FromSeconds(30);

    private readonly string reader = ShardSettings.PositionsGroupOf(settings.Group);

    /// <returns>The configuration version that applies after the upgrade, or null if another node is upgrading concurrently and got
    /// ahead.</returns>
    public async Task<long?> RunAsync(string node, DateTimeOffset now, CancellationToken cancellation)
    {
        if ((await store.ListConfigurationsAsync(cancellation).ConfigureAwait(false)).MaxBy(
            version => version.Number) is { HasExecutionPlans: true } ended)
            return ended.Number;
        var counts = await lookup.PartitionCountsAsync().ConfigureAwait(false);
        var outputTopics = LegacyOutputs.TopicsOf(settings.Pipeline);
        var topics = outputTopics.Select(topic => topic.Name).ToHashSet(StringComparer.Ordinal);
        List<LegacyShard> shards = [];
        for (var number = 0; number < settings.ShardCount; number++)
        {
            var shard = new LegacyShard(await store.TakeOverAsync(new ShardId(number), node, cancellation).ConfigureAwait(false));
            if (shard.HasUnreadTopics && !await MigrateMessagesAsync(shard, counts, cancellation).ConfigureAwait(false)) return null;
            await SendAsync(shard, topics, cancellation).ConfigureAwait(false);
            if (!await CommitAsync([shard], false, cancellation).ConfigureAwait(false)) return null;
            shards.Add(shard);
        }

        if (!await UnsentMessages.MoveAsync(store, settings.Group, shards, cancellation).ConfigureAwait(false)) return null;
        await TakePositionsAsync(cancellation).ConfigureAwait(false);
        foreach (var topic in outputTopics)
            if (!await MigrateResultsAsync(shards, topic, counts.GetValueOrDefault(topic.Name), cancellation).ConfigureAwait(false))
                return null;
        if (!await CommitAsync(shards, true, cancellation).ConfigureAwait(false)) return null;
        var change = new ConfigurationChange(settings.ConfigurationVersion, settings.Pipeline.Text, node, now.ToUnixTimeMilliseconds(),
            "upgrade: deliver module results within the station instead of through Kafka", Reroutes: true);
        return (await store.ApplyConfigurationAsync(change, cancellation).ConfigureAwait(false)).Current;
    }

    // Returns false if another node has taken over one of the shards.
    private async Task<bool> CommitAsync(IEnumerable<LegacyShard> shards, bool isLast, CancellationToken cancellation) =>
        (await store.CommitAsync(
            [.. shards.Where(shard => shard.NeedsCheckpoint).Select(shard => shard.TakeCheckpoint(isLast))], cancellation)
            .ConfigureAwait(false)).All(outcome => outcome == CheckpointOutcome.Committed);

    // Migrates the shard's unread incoming messages. The shard drops duplicates by its deduplication offsets.
    private async Task<bool> MigrateMessagesAsync(
        LegacyShard shard, IReadOnlyDictionary<string, int> counts, CancellationToken cancellation)
    {
        var events = settings.EventsTopic;
        var batches = settings.BatchTopic;
        foreach (var topic in (string[])[events, batches])
        {
            var partition = new TopicPartition(topic, shard.Id.Value);
            var from = shard.PositionIn(partition);
            if (counts.GetValueOrDefault(topic) <= shard.Id.Value)
            {
                // The partition may hold outcomes that exist nowhere else.
                if (from is not null)
                    throw new BrokerUnavailableException(
                        $"The upgrade must read {partition} once, but the brokers do not list it. Check that this user has the Describe and Read ACLs.");
                continue;
            }

            var range = await RangeOfAsync(partition).ConfigureAwait(false);
            foreach (var record in LogReader.Read(
                kafka, reader, partition, ClampOffset(range, partition, shard, from ?? 0), range.High, log))
            {
                shard.Enqueue(topic == events, record.Value.ToArray(), record.TimestampMs);
                if (shard.QueuedBytes < TransactionBytes) continue;
                shard.Advance(new PartitionPosition(partition, record.Offset + 1, -1, 0));
                if (!await CommitAsync([shard], false, cancellation).ConfigureAwait(false)) return false;
            }

            if (from is not null || range.High > 0) shard.Advance(new PartitionPosition(partition, range.High, -1, 0));
        }

        return true;
    }

    // The earlier release knew only the group with exactly this name.
    private async Task<long> StartOfAsync(TopicPartition partition, StartPosition start, LogRange range) => start.Group is { } group
        ? (await lookup.CommittedAsync(group, [partition]).ConfigureAwait(false))?.GetValueOrDefault(partition, range.Low) ?? range.Low
        : await lookup.FindAsync(partition, start, range).ConfigureAwait(false);

    // Reads each partition once, starting at the position of the shard that is furthest behind.
    private async Task<bool> MigrateResultsAsync(
        List<LegacyShard> shards, TopicConfiguration topic, int partitions, CancellationToken cancellation)
    {
        var outputs = new LegacyOutputs(settings, shards);
        var rows = (await store.UpdateSourcesAsync([], cancellation).ConfigureAwait(false)).Where(row => row.Next >= 0)
            .ToDictionary(row => row.Partition);
        for (var number = 0; number < partitions; number++)
        {
            var partition = new TopicPartition(topic.Name, number);
            var range = await RangeOfAsync(partition).ConfigureAwait(false);
            var (begin, incarnation) = rows.TryGetValue(partition, out var row) ? (row.Next, row.Incarnation)
                : (await StartOfAsync(partition, topic.Start, range).ConfigureAwait(false), 0);
            var offsets = shards.ConvertAll(
                shard => ClampOffset(range, partition, shard, shard.PositionIn(partition, incarnation) ?? begin));
            void AdvanceAll(long next)
            {
                foreach (var shard in shards)
                    shard.Advance(new PartitionPosition(partition, Math.Max(offsets[shard.Id.Value], next), -1, 0, incarnation));
            }

            foreach (var record in LogReader.Read(kafka, reader, partition, offsets.Min(), range.High, log))
            {
                outputs.Route(record, incarnation, offsets);
                if (shards.Sum(shard => shard.QueuedBytes) < TransactionBytes) continue;
                AdvanceAll(record.Offset + 1);
                if (!await CommitAsync(shards, false, cancellation).ConfigureAwait(false)) return false;
            }

            AdvanceAll(range.High);
        }

        return true;
    }

    private async Task<LogRange> RangeOfAsync(TopicPartition partition) =>
        (await lookup.ReadAsync(new Dictionary<TopicPartition, long?> { [partition] = null }).ConfigureAwait(false)).TryGetValue(
            partition, out var facts)
            ? facts.Log : throw new BrokerUnavailableException($"The offsets of {partition} are not available yet.");

    private long ClampOffset(LogRange range, TopicPartition partition, LegacyShard shard, long from)
    {
        if (!range.Contains(from))
            warn($"Shard {shard.Id} had consumed {partition} up to offset {from}, but the log has offsets {range}. "
                + "The records that the earlier release wrote in the gap are lost.");
        return Math.Clamp(from, range.Low, range.High);
    }

    private async Task SendAsync(LegacyShard shard, HashSet<string> topics, CancellationToken cancellation)
    {
        var waiting = shard.Outbox.Where(entry => topics.Contains(entry.Destination.Topic)).ToList();
        if (waiting.Count == 0) return;
        using var producer = PartitionProducer.WithoutGaps(kafka, BatchBytes, log);
        var outcomes = waiting.ConvertAll(entry => Send(producer, entry));
        if (!await Task.Run(() => producer.Flush(SendLimit), cancellation).ConfigureAwait(false))
            throw new BrokerUnavailableException(
                $"Cannot send {waiting.Count} results of shard {shard.Id} within {SendLimit.TotalSeconds:0} s.");
        foreach (var destination in waiting.Select((entry, index) => (Entry: entry, Outcome: outcomes[index].Result))
            .GroupBy(one => one.Entry.Destination))
        {
            // An entry that its topic rejects stays in the shard's outbox, together with all later entries.
            if (destination.TakeWhile(one => one.Outcome.Result == SendResult.Sent).LastOrDefault().Entry is { } last)
                shard.Acknowledge(last.Destination, last.Sequence);
        }
    }

    private static Task<SendOutcome> Send(PartitionProducer producer, OutboxEntry entry)
    {
        var outcome = new TaskCompletionSource<SendOutcome>(TaskCreationOptions.RunContinuationsAsynchronously);
        RecordHeader[] headers = [.. entry.Headers.Select(header => new RecordHeader(header.Key, Encoding.UTF8.GetBytes(header.Value)))];
        producer.Send(entry.Destination, entry.Key, entry.Value, headers, entry.TimestampMs, outcome.SetResult);
        return outcome.Task;
    }

    // Fills in missing source positions. For keyed topics, only the shards stored positions. The first release's routers stored theirs only
    // in their consumer group.
    private async Task TakePositionsAsync(CancellationToken cancellation)
    {
        var rows = (await store.UpdateSourcesAsync([], cancellation).ConfigureAwait(false)).Where(row => row.Next < 0)
            .ToDictionary(row => row.Partition);
        if (rows.Count == 0) return;
        var positionsByPartition = (await store.ReadPositionsAsync(cancellation).ConfigureAwait(false)).Select(
            position => position.Position)
            .Where(position => rows.TryGetValue(position.Partition, out var row) && row.Incarnation == position.Incarnation)
            .GroupBy(position => position.Partition)
            .ToDictionary(positions => positions.Key, positions => positions.Min(position => position.Next));
        foreach (var (partition, next) in await lookup.CommittedAsync(
            [.. rows.Keys.Where(partition => !positionsByPartition.ContainsKey(partition))])
            .ConfigureAwait(false))
            positionsByPartition.Add(partition, next);
        if (positionsByPartition.Count > 0)
            await store.UpdateSourcesAsync(
                [.. positionsByPartition.Select(place => rows[place.Key] with { Next = place.Value })], cancellation)
                .ConfigureAwait(false);
    }
}
