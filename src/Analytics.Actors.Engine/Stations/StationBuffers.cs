using System.Runtime.InteropServices;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Outputs;

namespace Analytics.Actors.Engine.Stations;

/// <summary>The temporary buffers that the stations of one shard share. A shard applies one event at a time, so they need no lock.</summary>
internal sealed class StationBuffers
{
    private const int SpareListsMax = 32, SpareCapacityMax = 64;

    private readonly List<(string Module, PendingBatch Batch)> pending = [];
    private readonly Stack<List<(string Module, PendingBatch Batch)>> spareLists = new();

    /// <summary>Holds the only item of the event that stores a result in its window.</summary>
    public ReadOnlyMemory<byte>[] ResultItem { get; } = new ReadOnlyMemory<byte>[1];

    /// <summary>Receives the key of a re-keyed result.</summary>
    public SplitRecord Split => field ??= new SplitRecord();

    /// <summary>Returns the batches that wait for an outcome of the event, with their modules. The span is valid until the next call.</summary>
    public ReadOnlySpan<(string Module, PendingBatch Batch)> PendingBatchesOf(in StationEvent part)
    {
        if (part.Batches.IsEmpty) return [];
        pending.Clear();
        foreach (var batch in part.Batches.Span) pending.Add((batch.Module, part.Pending(batch)));
        return CollectionsMarshal.AsSpan(pending);
    }

    /// <summary>Returns an empty list for the batches that wait for a second to close. The caller owns the list.</summary>
    public List<(string Module, PendingBatch Batch)> RentList(int capacity) => spareLists.TryPop(out var list) ? list : new(capacity);

    /// <summary>Takes back a list to which no other reference exists.</summary>
    public void Return(List<(string Module, PendingBatch Batch)> list)
    {
        if (spareLists.Count == SpareListsMax || list.Capacity is 0 or > SpareCapacityMax) return;
        list.Clear();
        spareLists.Push(list);
    }
}
