using Analytics.Actors.Core.Windows;
using Analytics.Actors.Engine.Outputs;

namespace Analytics.Actors.Engine.Stations;

/// <summary>The batches that wait for slots of one topic to close, keyed by slot.</summary>
internal sealed class WaitingSlots(string topic) : SortedList<long, List<(string Module, PendingBatch Batch)>>(capacity: 2), INamed
{
    public string Name => topic;
}

/// <summary>The batches of one station that wait for slots to close. See <see cref="WindowChange.LastSlot"/>.</summary>
internal struct StationSlots
{
    private NamedItems<WaitingSlots> topics;

    public readonly bool HasWaiting => topics.Count > 0;

    public readonly NamedItems<WaitingSlots> All => topics;

    /// <summary>Returns the waiting batches of one topic, or of all topics if <paramref name="topic"/> is null.</summary>
    public readonly IEnumerable<(string Module, PendingBatch Batch)> BatchesOf(string? topic) =>
        topics.Values.Where(slots => topic is null || slots.Name == topic).SelectMany(slots => slots.Values).SelectMany(waiting => waiting);

    public WaitingSlots Of(string topic)
    {
        if (!topics.TryGetValue(topic, out var slots)) topics.Set(slots = new WaitingSlots(topic));
        return slots;
    }

    public void Add(Station station, string topic, long slot, ReadOnlySpan<(string Module, PendingBatch Batch)> batches)
    {
        var slots = Of(topic);
        if (!slots.TryGetValue(slot, out var waiting)) slots.Add(slot, waiting = station.Context.Buffers.RentList(batches.Length));
        waiting.AddRange(batches);
        station.CoreIsDirty = true;
    }

    /// <summary>Removes the batches of a closed slot. The caller owns the list. Returns null if no batch waits for any slot of the topic.</summary>
    public List<(string Module, PendingBatch Batch)>? Take(Station station, string topic, long slot)
    {
        if (!topics.TryGetValue(topic, out var slots)) return null;
        slots.Remove(slot, out var waiting);
        if (slots.Count == 0) topics.Remove(topic);
        station.CoreIsDirty = true;
        return waiting ?? [];
    }

    /// <summary>Reports no result to the waiting batches of one topic, or of all topics if <paramref name="topic"/> is null.</summary>
    public void Cancel(Station station, string? topic, string reason, long nowMs)
    {
        if (!HasWaiting) return;
        var cancelled = BatchesOf(topic).ToList();
        if (topic is null) topics.Clear();
        else topics.Remove(topic);
        foreach (var (module, batch) in cancelled)
        {
            CallOutcomes.ReportNoResult(station, module, batch, reason, nowMs);
            station.CoreIsDirty = true;
        }
    }
}
