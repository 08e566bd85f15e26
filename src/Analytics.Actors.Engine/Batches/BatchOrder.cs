using System.Runtime.InteropServices;
using Analytics.Actors.Core;

namespace Analytics.Actors.Engine.Batches;

/// <summary>
/// Keeps the results of each station in the order of their source partition. One shard owns all batches of that partition, and a batch with a result
/// of a station ends only after the earlier batches of that station. Batches without a common station do not wait for each other.
/// </summary>
/// <remarks>Most batches end in order. The stations of a batch are therefore indexed only when a later batch is about to overtake it.</remarks>
internal sealed class BatchOrder
{
    private readonly Dictionary<(string Module, SourcePartition Source), Series> allSeries = [];
    private readonly Dictionary<Batch, Place> places = [];
    private readonly Dictionary<Batch, HashSet<Batch>> successors = [];

    /// <summary>Takes a batch that has opened.</summary>
    public void Add(Batch batch)
    {
        if (!batch.Opening.IsOrdered) return;
        ref var series = ref CollectionsMarshal.GetValueRefOrAddDefault(allSeries, (batch.Key.Module, batch.Opening.Source), out _);
        series ??= new Series();
        series.Unindexed.Enqueue(batch, batch.Opening.Offset);
        places.Add(batch, new Place(series, batch.Opening.Offset, null));
    }

    /// <summary>Lets a batch that is about to end wait for the earlier batches of the stations for which it has a result.</summary>
    public void AwaitEarlier(Batch batch)
    {
        if (!places.TryGetValue(batch, out var place) || IsFirst(batch, place)) return;
        var members = batch.Members.Expected.AsSpan();
        var nodes = places[batch].Nodes ?? Index(batch);
        for (var index = 0; index < nodes.Length; index++)
            if (members[index].HasResult && nodes[index].Previous is { } earlier) Await(batch, earlier.Value);
    }

    public void Await(Batch batch, Batch earlier)
    {
        ref var waiting = ref CollectionsMarshal.GetValueRefOrAddDefault(successors, earlier, out _);
        waiting ??= [];
        if (waiting.Add(batch)) batch.Predecessors++;
    }

    /// <summary>Forgets a batch that is no longer open, and adds the batches that have waited only for it to the queue.</summary>
    public void Remove(Batch batch, Queue<Batch> released)
    {
        if (places.Remove(batch, out var place) && place.Nodes is { } nodes) place.Series.Remove(batch, nodes);
        if (!successors.Remove(batch, out var waiting)) return;
        foreach (var later in waiting)
        {
            later.Predecessors--;
            Invariant.Require(later.Predecessors >= 0);
            if (later.Predecessors == 0) released.Enqueue(later);
        }
    }

    // Indexes the open batches that precede this one.
    private bool IsFirst(Batch batch, in Place place)
    {
        var unindexed = place.Series.Unindexed;
        while (unindexed.TryPeek(out var next, out var offset) && offset <= place.Offset)
        {
            unindexed.Dequeue();
            if (next != batch && places.ContainsKey(next)) Index(next);
        }

        return place.Series.Stations.Count == 0;
    }

    private LinkedListNode<Batch>[] Index(Batch batch)
    {
        var place = places[batch];
        var nodes = place.Series.Add(batch);
        places[batch] = place with { Nodes = nodes };
        return nodes;
    }

    /// <param name="Nodes">For each expected station, the batch's entry in <see cref="Series.Stations"/>. Null if the batch is not indexed.</param>
    private readonly record struct Place(Series Series, long Offset, LinkedListNode<Batch>[]? Nodes);

    /// <summary>The open batches of one module and source partition.</summary>
    private sealed class Series
    {
        public PriorityQueue<Batch, long> Unindexed { get; } = new();

        /// <summary>The indexed batches of each station, oldest first.</summary>
        public Dictionary<string, LinkedList<Batch>> Stations { get; } = new(StringComparer.Ordinal);

        public LinkedListNode<Batch>[] Add(Batch batch)
        {
            var members = batch.Members.Expected.AsSpan();
            var nodes = new LinkedListNode<Batch>[members.Length];
            for (var index = 0; index < nodes.Length; index++)
            {
                ref var batches = ref CollectionsMarshal.GetValueRefOrAddDefault(Stations, members[index].Station, out _);
                batches ??= [];
                nodes[index] = batches.AddLast(batch);
            }

            return nodes;
        }

        public void Remove(Batch batch, LinkedListNode<Batch>[] nodes)
        {
            var members = batch.Members.Expected.AsSpan();
            for (var index = 0; index < nodes.Length; index++)
            {
                var batches = nodes[index].List!;
                batches.Remove(nodes[index]);
                if (batches.Count == 0) Stations.Remove(members[index].Station);
            }
        }
    }
}
