using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Forecasts;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Engine.Shards;

namespace Analytics.Actors.Engine.Views;

/// <summary>The deduplication offset of a source partition, with the checksum of the station events that the shard has applied.</summary>
internal readonly record struct AppliedEvents(SourcePartition Source, long HighestOffset, long Count, ulong Hash);

/// <summary>What a query can read of a shard.</summary>
internal sealed class ReadOnlyShard(Shard shard)
{
    public ShardId Id => shard.Id;

    public Epoch Epoch => shard.Epoch;

    public ShardSettings Settings => shard.Settings;

    public long CheckpointNumber => shard.CheckpointNumber;

    public long CommittedNumber => shard.CommittedNumber;

    /// <inheritdoc cref="Shard.CommittingSinceMs"/>
    public long? CommittingSinceMs => shard.CommittingSinceMs;

    /// <inheritdoc cref="Shard.IsFull"/>
    public bool IsFull => shard.IsFull;

    /// <inheritdoc cref="Shard.ArrivalCount"/>
    public int ArrivalCount => shard.ArrivalCount;

    public long MissingRecords => shard.MissingRecords;

    public long DuplicateEvents => shard.DuplicateEvents;

    public IReadOnlyDictionary<TopicPartition, PartitionPosition> Positions => shard.Positions;

    /// <inheritdoc cref="Shard.SilentSources"/>
    public IEnumerable<(string Topic, long SinceMs)> SilentSources => shard.SilentSources;

    public IEnumerable<AppliedEvents> Applied => shard.DedupOffsets.Sources.Where(offset => offset.Log != shard.BatchLog)
        .Select(offset => new AppliedEvents(offset.Source, offset.Dedup.Highest.Offset, offset.Dedup.AppliedCount, offset.Dedup.AppliedHash));

    public IReadOnlyDictionary<string, long> AppliedByTopic => shard.AppliedByTopic;

    /// <inheritdoc cref="Shard.StationCount"/>
    public long StationCount => shard.StationCount;

    public int ResidentCount => shard.Stations.Count;

    public bool HasAllStationsInMemory => shard.StationCount <= shard.Stations.Values.Count(station => station.Entry.IsCounted);

    /// <summary>The stations in memory.</summary>
    public IEnumerable<ReadOnlyStation> Residents => shard.Stations.Values.Select(station => new ReadOnlyStation(station));

    public IEnumerable<TopicWindow> Globals => shard.Globals.Values;

    public ReadOnlyCalls Calls => new(shard.Calls);

    public ReadOnlyBatches Batches => new(shard);

    public IReadOnlyDictionary<string, VersionScores> Scores => shard.Scores.Modules;

    public int OutboxCount => shard.Outputs.Outbox.Count;

    public long OutboxBytes => shard.Outputs.Outbox.Bytes;

    /// <summary>The part of <see cref="OutboxBytes"/> that goes to Kafka.</summary>
    public long OutputBytes => shard.Outputs.Outbox.OutputBytes;

    /// <summary>True while an output waits for a checkpoint, or a message for its shard.</summary>
    public bool IsForwarding => shard.Outputs.IsWaiting || shard.Outputs.Outbox.Count > shard.Outputs.Outbox.OutputCount;

    public bool HasUnsavedDeadLetters => shard.Outputs.DeadLetters.IsDirty;

    /// <inheritdoc cref="ShardDeadLetters.LastTimeMs"/>
    public long LastDeadLetterMs => shard.Outputs.DeadLetters.LastTimeMs;

    /// <inheritdoc cref="ShardDeadLetters.Dropped"/>
    public long DroppedDeadLetters => shard.Outputs.DeadLetters.Dropped;

    public long? PositionOf(TopicPartition source) => shard.PositionOf(source);

    /// <inheritdoc cref="Shard.ObservedSources"/>
    public IEnumerable<(string Topic, long NewestMs, bool IsReplaying)> ObservedSources(long nowMs) => shard.ObservedSources(nowMs);

    /// <summary>Returns null if the station is not in memory.</summary>
    public ReadOnlyStation? FindResident(string id) => shard.Stations.TryGetValue(id, out var station) ? new ReadOnlyStation(station) : null;

    /// <inheritdoc cref="RecentOutcomes.Of"/>
    public IReadOnlyList<RecentOutcome> RecentOutcomesOf(string station, int most) => shard.Outputs.Recent.Of(station, most);

    /// <inheritdoc cref="RecentOutcomes.Last"/>
    public IEnumerable<RecentOutcome> LastOutcomes(string? module) => shard.Outputs.Recent.Last(module);

    /// <summary>Returns the time of a module's clock, which lags in a backlog.</summary>
    public long ClockMsOf(ModuleConfiguration module, long nowMs) => shard.Outputs.Clocks.Of(module).At(nowMs);

    /// <summary>
    /// Returns a function that gives the time that the group clock of a window has not passed. It can run on any thread, because the groups are immutable.
    /// During a reconfiguration, the slowest clock applies.
    /// </summary>
    public Func<PipelineConfiguration, TopicConfiguration, long> CaptureClockLimits()
    {
        var clocks = shard.Outputs.Clocks;

        // A clock that has not found its position yet has the node's time.
        var limits = Array.ConvertAll(clocks.All, clock => clock.LimitMs == 0 ? long.MaxValue : clock.LimitMs);
        return (pipeline, window) => clocks.Groups?.BelongTo(pipeline) == true ? limits[clocks.Of(window).Index] : limits.Min();
    }
}
