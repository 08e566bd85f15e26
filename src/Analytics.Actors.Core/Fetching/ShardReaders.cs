using Analytics.Actors.Core.Shards;
using Analytics.Actors.Core.Sources;

namespace Analytics.Actors.Core.Fetching;

/// <summary>The executor's side of fetching. It passes delivered runs to the readers of its shards, and collects their reports for the hub.</summary>
internal sealed class ShardReaders(FetchLimits limits)
{
    private readonly SortedList<TopicPartition, SourceOpening> openings = [];
    private readonly SortedList<ShardId, ShardReader> readers = [];
    private readonly List<ReaderReport> reports = [];

    public IEnumerable<SourceOpening> Openings => openings.Values;

    /// <inheritdoc cref="ShardReader.HasWaitingRuns"/>
    public bool HasWaitingRuns(ShardId shard) => readers.TryGetValue(shard, out var reader) && reader.HasWaitingRuns;

    /// <summary>Starts reading a partition, or continues with a new incarnation or new routing rules.</summary>
    public void Open(SourceOpening opening)
    {
        if (openings.GetValueOrDefault(opening.Partition)?.Incarnation > opening.Incarnation) return;
        openings[opening.Partition] = opening;
        foreach (var reader in readers.Values) reader.Open(opening);
    }

    public void Close(TopicPartition partition)
    {
        openings.Remove(partition);
        foreach (var reader in readers.Values) reader.Close(partition);
    }

    public void Started(Shard shard)
    {
        var reader = new ShardReader(shard, limits, reports);
        readers.Add(shard.Id, reader);
        foreach (var opening in openings.Values) reader.Open(opening);
    }

    public void Ended(ShardId shard)
    {
        if (!readers.Remove(shard, out var reader)) return;
        reader.Stop();
        reports.Add(new ShardEnded(shard));
    }

    /// <summary>Passes a run to these shards, or to all shards if the list is null. Takes ownership of the run.</summary>
    public void Receive(RoutedRun run, IReadOnlyList<ShardId>? shards, long nowMs)
    {
        var count = shards?.Count ?? readers.Count;
        for (var index = 0; index < count; index++)
        {
            var reader = shards is null ? readers.GetValueAtIndex(index) : readers.GetValueOrDefault(shards[index]);
            reader?.Receive(run, nowMs);
        }

        run.Release();
    }

    /// <summary>Offers the waiting runs to their shards, and emits the reports. Returns true if a shard had a turn.</summary>
    public bool Settle(long nowMs, List<NodeEffect> effects)
    {
        var hadTurn = false;
        for (var index = 0; index < readers.Count; index++) hadTurn |= readers.GetValueAtIndex(index).Settle(nowMs);
        if (reports.Count > 0) effects.Add(new ReportReaders([.. reports]));
        reports.Clear();
        return hadTurn;
    }
}
