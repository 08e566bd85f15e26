using System.Collections.Concurrent;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Pipeline.History;
using Analytics.Actors.Core.Records.Timestamps;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Cluster;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Positions;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Engine.Sources;
using Analytics.Actors.Kafka;
using Analytics.Actors.Node.Hosting.Brokers;
using Analytics.Actors.Node.Hosting.Diagnostics;
using Analytics.Actors.Node.Hosting.Loop;
using Analytics.Actors.Node.Hosting.Reconfiguration;
using Analytics.Actors.Node.Membership;
using TopicPartition = Analytics.Actors.Core.TopicPartition;

namespace Analytics.Actors.Node.Hosting.Consuming;

/// <summary>
/// A source topic and its offset policies. Every shard reads the whole topic, unless the topic is keyed by station, in which case each shard reads
/// one partition.
/// </summary>
/// <param name="Start">The start position for a partition that has never been read.</param>
/// <param name="OutOfRange">The policy for a shard whose offset is no longer in the log.</param>
internal sealed record SourceTopic(string Name, StartPosition Start, StartPosition OutOfRange, WarmHistory History = default);

/// <summary>
/// Opens source partitions for this node's shards. It determines each partition's incarnation from the store and the brokers, and stores it before
/// any record is read. It polls the store every two seconds for changes by other nodes, and the brokers less often for new partitions. It also
/// commits the cluster's offsets to the consumer group for lag monitoring.
/// </summary>
internal sealed class SourceOpener : IAsyncDisposable
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(200);

    /// <summary>The reason that is reported for a partition whose broker is unavailable.</summary>
    public const string BrokerUnavailable = "The partition's broker is not responding; retrying.";

    // After this many failed polls, an unopened partition is reported and is retried less often.
    private const int QuickMisses = 25;

    // Topics rarely gain partitions, and the metadata of all topics can be large.
    private const int PollsPerCount = 5;

    private readonly ICheckpointStore store;
    private readonly PositionLookup lookup;
    private readonly WarmStart warmStart;
    private readonly TopicStarts topicStarts;
    private readonly ConfigurationVersions versions;
    private readonly ShardRouter shards;
    private readonly NodeObserver observer;
    private readonly BrokerGuard brokers;
    private readonly ClaimWatch claims;
    private readonly TimeSpan commitInterval;
    private readonly TimeProvider time;
    private readonly bool alignsShards;
    private readonly CancellationTokenSource stopping = new();
    private readonly SemaphoreSlim wake = new(0);
    private readonly ConcurrentDictionary<TopicPartition, SourceOpening> openings = [];
    private readonly SemaphoreSlim polling = new(1, 1);

    // The partitions to open or reopen. A request is removed by its object reference, so a newer request for the same partition remains.
    private readonly ConcurrentDictionary<TopicPartition, object> unopened = [];

    // Only the versions that an opening has named. Most versions change no routing, and keeping them would cost memory with every edit.
    private readonly ConcurrentDictionary<long, ShardSettings> known = [];

    // The partitions of keyed topics whose partition count differs from the shard count.
    private IReadOnlyCollection<TopicPartition> misfits = [];

    // The starts of the topics that are missing or have a partition without a position.
    private Dictionary<string, TopicStart> starts = [];

    // The topics that were missing at some poll, and whether each has been created since.
    private readonly ConcurrentDictionary<string, bool> awaited = [];
    private volatile IReadOnlyDictionary<string, SourceTopic> topics = new Dictionary<string, SourceTopic>();
    private volatile IReadOnlyDictionary<string, int> counts = new Dictionary<string, int>();
    private volatile IReadOnlyList<ShardPosition> stored = [];
    private ShardSettings settings;
    private volatile bool isAnyChanged = true;
    private volatile bool hasOpened;
    private long? committedAt;

    // The cluster id of the embedded broker at the last poll, or null for other brokers. A partition of an earlier id is unopened.
    private string? embeddedId;
    private SourceHub? hub;
    private Task running = Task.CompletedTask;

    public SourceOpener(
        ShardSettings settings, IReadOnlyList<SourceTopic> topics, ICheckpointStore store, PositionLookup lookup, ConfigurationVersions versions,
        ShardRouter shards, NodeObserver observer, BrokerGuard brokers, ClaimWatch claims,
        TimeSpan commitInterval, TimeProvider time, bool alignsShards = false)
    {
        this.store = store;
        this.lookup = lookup;
        warmStart = new WarmStart(lookup, observer, time);
        topicStarts = new TopicStarts(store, lookup, observer.Warn, time);
        this.versions = versions;
        this.shards = shards;
        this.observer = observer;
        this.brokers = brokers;
        this.claims = claims;
        this.commitInterval = commitInterval < GroupClaim.IntervalMax ? commitInterval : GroupClaim.IntervalMax;
        this.time = time;
        this.alignsShards = alignsShards;
        Ends = new LogEndWatch(lookup, settings.Numbering.Shift, message => shards.Post(message), observer.Warn, alignsShards, time);
        this.settings = settings;
        Use(settings, topics);
    }

    /// <summary>True once every partition is either open or has a stored start, from which it is read when it opens.</summary>
    public bool HasOpened => hasOpened;

    public LogEndWatch Ends { get; }

    /// <summary>The source topics that do not exist. Each is read from its first record once it is created.</summary>
    public IReadOnlyList<string> Missing =>
        [.. awaited.Where(topic => !topic.Value && topics.ContainsKey(topic.Key)).Select(topic => topic.Key).Order(StringComparer.Ordinal)];

    /// <summary>The partitions that are open for reading.</summary>
    public IReadOnlyCollection<TopicPartition> Opened => [.. openings.Keys];

    /// <summary>Returns the position of the cluster's slowest shard in each open partition.</summary>
    /// <param name="current">The positions that are newer than the last poll of the store.</param>
    public List<PartitionOffset> SlowestPositions(params IEnumerable<ShardPosition> current) =>
        SlowestShard.Positions(openings.Values, settings.ShardCount, stored.Concat(current));

    /// <summary>Returns the settings by which a configuration version splits records. They are available for every version that an opening refers to.</summary>
    public ShardSettings SettingsOf(long version) => known[version];

    /// <summary>Translates a position in an open partition into an offset of the brokers.</summary>
    public long BrokerPosition(TopicPartition partition, long next) =>
        (openings.GetValueOrDefault(partition)?.Numbering ?? new OffsetNumbering(settings.Numbering.Shift)).BrokerPosition(next);

    /// <summary>Returns how many offsets of warm history follow this position.</summary>
    public long WarmAfter(TopicPartition partition, long next) =>
        openings.GetValueOrDefault(partition) is { } opening ? opening.Numbering.CountBetween(next, opening.WarmUntil) : 0;

    /// <param name="sources">Receives the partitions that are opened and closed. It is created after this object, because its consumers depend on it.</param>
    public void Start(SourceHub sources)
    {
        hub = sources;
        running = Task.Run(RunAsync);
    }

    /// <summary>Switches to the source topics of another configuration version.</summary>
    public void Use(ShardSettings newer, IReadOnlyList<SourceTopic> read)
    {
        settings = newer;
        topics = read.ToDictionary(topic => topic.Name, StringComparer.Ordinal);
        isAnyChanged = true;
        wake.Release();
    }

    /// <summary>Reopens a partition because an offset was out of range or the topic was re-created.</summary>
    public void Reopen(TopicPartition partition)
    {
        unopened[partition] = new object();
        wake.Release();
    }

    /// <summary>Polls the store immediately, because an operator has set a position through this node.</summary>
    public Task PollAsync() => PollAsync(counts);

    public async ValueTask DisposeAsync()
    {
        await stopping.CancelAsync().ConfigureAwait(false);
        await Task.WhenAll(running, Ends.DisposeAsync().AsTask()).ConfigureAwait(false);
        try
        {
            // Clear the group claim. Nodes that keep running claim the group again.
            if (committedAt is not null && PositionsToCommit() is { Count: > 0 } least)
                await lookup.CommitAsync(least, Claim(atMs: 0, everyMs: 0)).ConfigureAwait(false);
        }
        catch (BrokerUnavailableException)
        {
            // The claim expires on its own.
        }
    }

    private async Task RunAsync()
    {
        // The number of consecutive polls that failed or left a partition unopened.
        var misses = 0;
        for (var poll = 0; !stopping.IsCancellationRequested; poll++)
        {
            misses++;
            try
            {
                if (isAnyChanged || !unopened.IsEmpty || poll % PollsPerCount == 0) await CountAsync().ConfigureAwait(false);
                await PollAsync(counts).ConfigureAwait(false);
                hasOpened = true;
                if (unopened.IsEmpty) misses = 0;
                if (misses == QuickMisses) ReportUnopened();
                await CommitAsync().ConfigureAwait(false);
                if (poll % PollsPerCount == 0) await PostEpochsAsync().ConfigureAwait(false);
            }
            catch (Exception unavailable) when (unavailable is StoreUnavailableException or BrokerUnavailableException or OperationCanceledException)
            {
                // Store and broker outages are reported elsewhere. The next poll retries.
            }
            catch (Exception failure)
            {
                // An unopened partition is never read, so log the failure and retry.
                observer.Warn($"Cannot open the source partitions; retrying. Cause: {failure.Message}");
                misses = Math.Max(misses, QuickMisses);
            }

            try
            {
                // Claim the group early, so that a starting node with a different database finds the claim.
                var isUnclaimed = committedAt is null && poll < QuickMisses;
                await wake.WaitAsync(misses is > 0 and < QuickMisses || isUnclaimed ? RetryDelay : TimerAlignment.Until(Interval),
                    stopping.Token).ConfigureAwait(false);
            }
            catch (OperationCanceledException)
            {
                // Stopped.
            }
        }
    }

    private async Task CountAsync()
    {
        var existing = await lookup.PartitionCountsAsync().ConfigureAwait(false);
        foreach (var missing in await lookup.MissingAsync([.. topics.Keys.Where(topic => !existing.ContainsKey(topic))]).ConfigureAwait(false))
            awaited[missing] = false;
        foreach (var created in awaited.Keys.Where(existing.ContainsKey)) awaited[created] = true;
        counts = existing;
    }

    private async Task PostEpochsAsync()
    {
        if (store is not IClusterStore cluster) return;
        var owners = await cluster.ReadOwnersAsync(stopping.Token).ConfigureAwait(false);
        shards.Post(new EpochsSeen(owners.ToDictionary(owner => owner.Shard, owner => owner.Epoch)));
    }

    private void WatchEnds(ShardSettings current, IReadOnlyDictionary<string, int> partitions, HashSet<string> unfit)
    {
        List<string> sources = [.. current.Pipeline.SourceTopics.Select(topic => topic.Name)];
        Ends.Watch(
            [.. sources.Union([current.ReplayTopic]).SelectMany(topic => Partitions(topic, partitions.GetValueOrDefault(topic)))],
            [.. sources.Where(topic => unfit.Contains(topic) || (alignsShards && current.IsKeyed(topic)))], current.ConfigurationVersion);
    }

    private void ReportUnopened()
    {
        foreach (var partition in unopened.Keys.Where(partition => !lookup.Denials.All.ContainsKey(partition.ToString())
            && !lookup.Denials.All.ContainsKey(partition.Topic)))
            observer.PartitionStopped(
                partition, lookup.ErrorOf(partition) is { } error ? $"Cannot fetch the partition's offsets; retrying. Cause: {error}" : BrokerUnavailable);
    }

    private async Task PollAsync(IReadOnlyDictionary<string, int> partitions)
    {
        await polling.WaitAsync(stopping.Token).ConfigureAwait(false);
        try
        {
            var unfit = topics.Keys.Where(topic => settings.IsKeyed(topic) && partitions.GetValueOrDefault(topic, settings.ShardCount) != settings.ShardCount)
                .ToHashSet(StringComparer.Ordinal);
            var wanted = topics.Keys.Where(topic => !unfit.Contains(topic)).SelectMany(topic => Partitions(topic, partitions.GetValueOrDefault(topic)))
                .ToHashSet();
            WatchEnds(settings, partitions, unfit);
            if (isAnyChanged)
            {
                isAnyChanged = false;
                foreach (var partition in wanted) unopened[partition] = new object();
            }

            foreach (var gone in openings.Keys.Concat(unopened.Keys).Where(partition => !wanted.Contains(partition)))
            {
                unopened.TryRemove(gone, out _);
                observer.PartitionRead(gone);
                if (!openings.TryRemove(gone, out _)) continue;
                hub!.Close(gone);
                shards.Post(new SourceClosed(gone));
            }

            foreach (var fit in misfits.Where(partition => !unfit.Contains(partition.Topic) || !shards.Runs(settings.ReporterOf(partition))))
                observer.PartitionRead(fit);
            misfits = [.. unfit.SelectMany(topic => Partitions(topic, settings.ShardCount)).Where(partition => shards.Runs(settings.ReporterOf(partition)))];
            foreach (var misfit in misfits)
                observer.PartitionStopped(misfit, GapMessages.PartitionMismatch(misfit.Topic, settings.ShardCount, partitions.GetValueOrDefault(misfit.Topic)));
            var rows = (await store.UpdateSourcesAsync([], stopping.Token).ConfigureAwait(false)).ToDictionary(row => row.Partition);
            stored = await store.ReadPositionsAsync(stopping.Token).ConfigureAwait(false);
            embeddedId = await lookup.IsEmbeddedAsync().ConfigureAwait(false) ? await lookup.ClusterIdAsync().ConfigureAwait(false) ?? embeddedId : null;
            foreach (var partition in wanted.Where(partition => !openings.TryGetValue(partition, out var opened)
                || (rows.TryGetValue(partition, out var row) && (opened.Incarnation < row.Incarnation || row.TopicId != (embeddedId ?? row.TopicId)))))
                unopened.TryAdd(partition, new object());
            await PinStartsAsync(rows.Values, partitions).ConfigureAwait(false);
            var groups = await FetchGroupOffsetsAsync(rows).ConfigureAwait(false);
            if (!unopened.IsEmpty) await OpenAsync(unopened.ToDictionary(), rows, partitions, groups).ConfigureAwait(false);
        }
        finally
        {
            polling.Release();
        }
    }

    // A refused partition is not opened in this poll, and the next poll requests it again.
    private async Task<GroupOffsets> FetchGroupOffsetsAsync(Dictionary<TopicPartition, PartitionRow> rows)
    {
        Dictionary<TopicPartition, string> wanted = [];
        var firstCounts = FirstPartitionCounts(rows);
        foreach (var partition in unopened.Keys.Where(partition => !rows.ContainsKey(partition) || rows[partition].Next < 0))
        {
            if (topics.GetValueOrDefault(partition.Topic)?.Start.Group is not { } group) continue;
            if (rows.ContainsKey(partition) || !IsGrown(partition, firstCounts, topicId: "")) wanted.Add(partition, group);
        }

        var groups = await GroupOffsets.FetchAsync(wanted, lookup).ConfigureAwait(false);
        foreach (var partition in wanted.Keys)
        {
            if (groups.RefusalOf(partition) is not { } refusal) continue;
            unopened.TryRemove(partition, out _);
            observer.PartitionStopped(partition, refusal);
        }

        if (wanted.Keys.Any(unopened.ContainsKey)) groups.Warnings.ForEach(observer.Warn);
        return groups;
    }

    private static Dictionary<string, int> FirstPartitionCounts(Dictionary<TopicPartition, PartitionRow> rows) =>
        rows.Values.GroupBy(row => row.Partition.Topic).ToDictionary(topic => topic.Key, topic => topic.Min(row => row.PartitionCount));

    // For a partition without a row: true if the partition was added, or its topic was created, after the topic was first seen.
    private bool IsGrown(TopicPartition partition, Dictionary<string, int> firstCounts, string topicId) =>
        awaited.ContainsKey(partition.Topic) || starts.GetValueOrDefault(partition.Topic)?.Precedes(partition.Partition, topicId) == true
        || partition.Partition >= firstCounts.GetValueOrDefault(partition.Topic, int.MaxValue);

    private async Task PinStartsAsync(IEnumerable<PartitionRow> rows, IReadOnlyDictionary<string, int> partitions)
    {
        var positioned = rows.Where(row => row.Next >= 0).CountBy(row => row.Partition.Topic).ToDictionary();
        var waiting = topics.Values.Where(topic => topic.Start.Kind != StartKind.Earliest).Select(topic => topic.Name)
            .Where(topic => positioned.GetValueOrDefault(topic) < partitions.GetValueOrDefault(topic, 1)).ToList();
        var pinned = await topicStarts.PinAsync([.. waiting.Except(starts.Keys)], stopping.Token).ConfigureAwait(false);
        starts = waiting.ToDictionary(topic => topic, topic => pinned.GetValueOrDefault(topic) ?? starts[topic]);
    }

    private static IEnumerable<TopicPartition> Partitions(string topic, int count) =>
        Enumerable.Range(0, count).Select(partition => new TopicPartition(topic, partition));

    private async Task OpenAsync(
        Dictionary<TopicPartition, object> requests, Dictionary<TopicPartition, PartitionRow> rows, IReadOnlyDictionary<string, int> counted,
        GroupOffsets groups)
    {
        // The rows were read before, so a row of brokers that another node has adopted is never opened on these.
        await brokers.RefreshAsync(stopping.Token).ConfigureAwait(false);
        var ids = await lookup.TopicIdsAsync([.. requests.Keys.Select(partition => partition.Topic).Distinct(StringComparer.Ordinal)]).ConfigureAwait(false);
        var partitions = requests.Keys.Where(partition => ids.ContainsKey(partition.Topic)).ToList();
        var hasOtherTopicId = partitions.Exists(
            partition => rows.GetValueOrDefault(partition) is { HasTopicId: true } row && row.TopicId != ids[partition.Topic]);
        if (hasOtherTopicId || brokers.Problem is not null) await brokers.RequireNoMirrorAsync(stopping.Token).ConfigureAwait(false);
        // Include the uncommitted positions of this node's shards, because the log may have lost exactly the records read since the last checkpoint.
        var read = await shards.SelectManyAsync(shard => shard.Positions.Values).WaitAsync(stopping.Token).ConfigureAwait(false);
        var committed = stored.ToLookup(position => position.Position.Partition, position => position.Position);
        var uncommitted = read.ToLookup(position => position.Partition);
        var firstCounts = FirstPartitionCounts(rows);
        var facts = partitions.ToDictionary(partition => partition, partition => new IncarnationFacts
        {
            Row = rows.GetValueOrDefault(partition),
            Positions = [.. committed[partition], .. uncommitted[partition]],
            HasReaderWithoutPosition = SourceIncarnation.HasReaderWithoutPosition(rows.GetValueOrDefault(partition), committed[partition], settings),
            TopicId = ids[partition.Topic],
            IsEmbedded = embeddedId is not null,
            IsGrown = !rows.ContainsKey(partition) && IsGrown(partition, firstCounts, ids[partition.Topic]),
            Start = topics[partition.Topic].Start,
        });
        // Query the logs after the positions, so that no position is beyond the end of an intact log.
        var logs = await lookup.ReadAsync(facts.ToDictionary(fact => fact.Key, fact => OffsetToVerify(fact.Value))).ConfigureAwait(false);
        List<ResumePoint> points = [];
        foreach (var (partition, log) in logs)
        {
            var row = facts[partition].Row ?? new PartitionRow(partition, counted.GetValueOrDefault(partition.Topic), 0);
            var known = facts[partition] with { Log = NumberingOf(row).StoredRange(log.Log), Found = log.Found };
            try
            {
                points.Add(await ResolveAsync(row, known, log.Log, groups).ConfigureAwait(false));
            }
            catch (BrokerUnavailableException)
            {
                // The partition stays unopened and is retried, while the others open.
            }
        }

        var changed = points.Where(point => point.Row != point.Facts.Row).Select(point => point.Row).ToList();
        if (changed.Count > 0)
        {
            // Another node or an operator may have changed a row in the meantime. That partition stays unopened and is resolved again.
            var updated = (await store.UpdateSourcesAsync(changed, stopping.Token).ConfigureAwait(false)).ToHashSet();
            points.RemoveAll(point => !updated.Contains(point.Row));
        }

        var rules = await store.ReadRulesAsync([.. points.Select(point => point.Row.Source)], stopping.Token).ConfigureAwait(false);
        foreach (var version in rules.SelectMany(list => list.Rules).Select(one => one.Version).Distinct())
            await LoadVersionAsync(version).ConfigureAwait(false);
        // Shards must know of all warm history before they get live records, so the partitions with history are posted first.
        foreach (var index in Enumerable.Range(0, points.Count).OrderBy(index => points[index].Row.WarmUntil < 0))
        {
            var (row, known, skipTo, gap) = points[index];
            var numbering = NumberingOf(row);
            var opened = new SourceOpening(row.Partition, row.Incarnation, row.Next, numbering.StoredRange(logs[row.Partition].Log).Low, skipTo, rules[index])
            {
                Numbering = numbering,
                Barrier = alignsShards ? SourceIncarnation.Barrier(known, row, skipTo) : null, Reader = settings.ReaderOf(row.Partition),
                IsSetByOperator = row.GapReason.StartsWith(GapMessages.SetBy, StringComparison.Ordinal), WarmUntil = row.WarmUntil,
            };
            unopened.TryRemove(KeyValuePair.Create(row.Partition, requests[row.Partition]));
            openings[row.Partition] = opened;
            observer.SourceOpened(opened, known.Row, row, known.IsGrown, gap);
            warmStart.Report(row, known, HistoryOf(row), isFirst: known.Row is not { Next: >= 0 });
            // The hub must know the opening before an executor asks for its records.
            hub!.Open(opened);
            shards.Post(new SourceOpened(opened));
        }
    }

    private WarmHistory HistoryOf(PartitionRow row) => topics.GetValueOrDefault(row.Partition.Topic)?.History ?? default;

    private OffsetNumbering NumberingOf(PartitionRow row) => settings.Numbering.Of(row.Source);

    private long? OffsetToVerify(IncarnationFacts facts) =>
        SourceIncarnation.PositionToVerify(facts) is { } position ? NumberingOf(facts.Row!).BrokerOffsetOf(position.Next - 1) : null;

    /// <param name="log">The range of the log in offsets of the brokers, which all lookups use.</param>
    private async Task<ResumePoint> ResolveAsync(PartitionRow row, IncarnationFacts facts, LogRange log, GroupOffsets groups)
    {
        var shift = settings.Numbering.Shift;
        switch (SourceIncarnation.Decide(facts))
        {
            case IncarnationDecision.Continue(var same):
                return await KeepAsync(same with { IsSeekRequested = false }, facts, log).ConfigureAwait(false);
            case IncarnationDecision.First(var at, var incarnation):
                var start = starts.GetValueOrDefault(row.Partition.Topic);
                var first = await topicStarts.FirstOffsetAsync(row.Partition, at, start, log, groups).ConfigureAwait(false);
                var begun = row with { Incarnation = incarnation, Next = first, TopicId = facts.TopicId, LastTimestampMs = -1, LastChecksum = 0 };
                // Retention may have removed records while the partition was waiting to be opened.
                if (first < log.Low) return await KeepAsync(begun.ShiftedBy(shift), facts, log).ConfigureAwait(false);
                var history = HistoryOf(row);
                var warmed = await warmStart.AddWarmRecordsAsync(begun, at, start?.AtMs, history, log).ConfigureAwait(false);
                return new ResumePoint(warmed.ShiftedBy(shift), facts);
            case IncarnationDecision.Restart(var reason, var from, var chosen, var incarnation) decided:
                var begin = NumberingOf(row).RestartOffset(chosen, log);
                if (decided.NewerThanMs is { } last and >= 0
                    && await lookup.FindTimeAsync(row.Partition, RecordTimestamp.Read(last) + 1).ConfigureAwait(false) is { IsExact: true } newer)
                    begin = Math.Min(begin, newer.Offset);
                var restarted = WithGap(row, from, shift + begin, GapMessages.Explain(reason, log))
                    with { Incarnation = incarnation, Next = shift + begin, TopicId = facts.TopicId };
                return new ResumePoint(restarted with { LastTimestampMs = -1, LastChecksum = 0, IsSeekRequested = false }, facts, Gap: reason);
            case var other:
                throw new InvalidOperationException($"Unsupported resume decision: {other}.");
        }
    }

    // If retention has removed a shard's position, the shard resumes according to the topic's policy, or waits for an operator.
    private async Task<ResumePoint> KeepAsync(PartitionRow row, IncarnationFacts facts, LogRange log)
    {
        var least = SourceIncarnation.LowestOffset(facts, row);
        if (least >= facts.Log.Low) return new ResumePoint(row.IsStopped ? row with { GapFrom = -1, GapReason = "", GapAtMs = -1 } : row, facts);
        // Warm history reaches back to the oldest records, so retention may overtake the reader. No live record is lost, and the policy does not apply.
        if (facts.Log.Low <= row.WarmUntil) return new ResumePoint(row, facts, facts.Log.Low);
        // Retention may pass an offset that an operator has just set. A shard that has read nothing since then resumes at the log start offset.
        if (row.GapReason.StartsWith(GapMessages.SetBy, StringComparison.Ordinal) && least <= row.GapTo)
            return new ResumePoint(WithGap(row, row.GapFrom, facts.Log.Low, row.GapReason), facts, facts.Log.Low, GapReason.Operator);
        var reason = GapMessages.Explain(GapReason.Trimmed, log);
        var policy = topics.TryGetValue(row.Partition.Topic, out var topic) ? topic.OutOfRange : new StartPosition(StartKind.Stop);
        if (policy.Kind == StartKind.Stop) return new ResumePoint(row.IsStopped ? row : WithGap(row, least, -1, reason), facts);
        var target = NumberingOf(row).StoredPosition(await lookup.FindAsync(row.Partition, policy, log).ConfigureAwait(false));
        return new ResumePoint(WithGap(row, least, target, reason), facts, target, GapReason.Trimmed);
    }

    private PartitionRow WithGap(PartitionRow row, long from, long to, string reason) =>
        row with { GapFrom = from, GapTo = to, GapReason = reason, GapAtMs = time.GetUtcNow().ToUnixTimeMilliseconds() };

    private async Task LoadVersionAsync(long version)
    {
        if (known.ContainsKey(version)) return;
        var current = settings;
        // Version 0 means that the store has no configuration version.
        var pipeline = version == 0 || version == current.ConfigurationVersion ? current.Pipeline
            : await versions.ReadOldAsync(version, stopping.Token).ConfigureAwait(false)
            ?? throw new ConfigurationRefusedException(
                $"Records were decoded with configuration version {version}, which is not in the store. The store may have been restored from a backup. "
                + "Apply that configuration again.");
        // The text and the tables can take megabytes, and splitting needs neither.
        known[version] = current with { Pipeline = pipeline with { Text = "", Fleet = null }, ConfigurationVersion = version };
    }

    // Only the node that runs shard 0 commits the offsets to the consumer group.
    private async Task CommitAsync()
    {
        // Two clusters may commit at the same moments, so that only one sees the other's claim. That one then claims in every poll.
        var isDue = committedAt is not { } at || time.GetElapsedTime(at) >= commitInterval || claims.HasSeenRival;
        if (!isDue) return;
        if (!await shards.AskShard(new ShardId(0), shard => shard is not null).WaitAsync(stopping.Token).ConfigureAwait(false)) return;
        if (PositionsToCommit() is not { Count: > 0 } least) return;
        committedAt = time.GetTimestamp();
        await claims.CheckAsync(topics.Keys).ConfigureAwait(false);
        // Only a poll renews the claim, however short the commit interval is.
        var everyMs = (long)Math.Max(commitInterval.TotalMilliseconds, Interval.TotalMilliseconds);
        await lookup.CommitAsync(least, Claim(time.GetUtcNow().ToUnixTimeMilliseconds(), everyMs)).ConfigureAwait(false);
    }

    private List<PartitionOffset> PositionsToCommit() => SlowestPositions()
        .FindAll(least => embeddedId is null || !unopened.ContainsKey(least.Partition))
        .ConvertAll(least => least with { Next = BrokerPosition(least.Partition, least.Next) });

    private string Claim(long atMs, long everyMs) => (claims.Own(atMs, everyMs) with { Cluster = embeddedId, Shift = settings.Numbering.Shift }).ToString();

    /// <summary>The position at which reading of a partition resumes.</summary>
    /// <param name="SkipTo">The offset at which shards resume if their own offset is no longer in the log.</param>
    /// <param name="Gap">The reason why reading resumes at a different offset. Null if it does not, or if the partition waits for an
    /// operator.</param>
    private sealed record ResumePoint(PartitionRow Row, IncarnationFacts Facts, long? SkipTo = null, GapReason? Gap = null);
}
