using Analytics.Actors.Core.Outputs;
using Analytics.Actors.Core.Windows;

namespace Analytics.Actors.Core.Stations;

/// <summary>The batches that wait for seconds of one topic to close, keyed by second.</summary>
internal sealed class WaitingSeconds(string topic) : SortedList<long, List<(string Module, PendingBatch Debt)>>(capacity: 2), INamed
{
    public string Name => topic;
}

/// <summary>
/// The batches of one station that wait for seconds to close. The batches of a charging order wait for the last second that the order was added to.
/// </summary>
internal struct StationSeconds
{
    private NamedItems<WaitingSeconds> topics;

    public readonly bool HasWaiting => topics.Count > 0;

    public readonly NamedItems<WaitingSeconds> All => topics;

    public WaitingSeconds Of(string topic)
    {
        if (!topics.TryGetValue(topic, out var seconds)) topics.Set(seconds = new WaitingSeconds(topic));
        return seconds;
    }

    public void Add(string topic, long second, ReadOnlySpan<(string Module, PendingBatch Debt)> owed, StationBuffers buffers)
    {
        var seconds = Of(topic);
        if (!seconds.TryGetValue(second, out var waiting)) seconds.Add(second, waiting = buffers.RentList(owed.Length));
        waiting.AddRange(owed);
    }

    /// <summary>Removes the batches of a closed second. The caller owns the list. Returns null if no batch waits for any second of the topic.</summary>
    public List<(string Module, PendingBatch Debt)>? Take(string topic, long second)
    {
        if (!topics.TryGetValue(topic, out var seconds)) return null;
        seconds.Remove(second, out var waiting);
        if (seconds.Count == 0) topics.Remove(topic);
        return waiting ?? [];
    }

    /// <summary>All that waits for a topic's seconds, or for any; nothing does any more.</summary>
    public IReadOnlyList<(string Module, PendingBatch Debt)> TakeAll(string? topic)
    {
        List<(string, PendingBatch)> all = [.. topics.Values.Where(seconds => topic is null || seconds.Name == topic)
            .SelectMany(seconds => seconds.Values).SelectMany(waiting => waiting)];
        if (topic is null) topics.Clear();
        else topics.Remove(topic);
        return all;
    }
}
