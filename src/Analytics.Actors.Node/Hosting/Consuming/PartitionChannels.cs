using Analytics.Actors.Engine.Fetching;

namespace Analytics.Actors.Node.Hosting.Consuming;

/// <summary>
/// Spreads fetched partitions evenly over the channels of <see cref="SourceConsumers"/>. Topics differ in traffic, so each topic is spread on its own. The
/// partition number cannot choose the channel, because a node may fetch only every second or fourth partition. Not thread-safe.
/// </summary>
internal sealed class PartitionChannels(int channels)
{
    private readonly Dictionary<(string Topic, FetchStream Stream), int[]> byTopic = [];
    private readonly int[] totals = new int[channels];

    /// <summary>Returns the channel for one more partition of a topic.</summary>
    public int Add(string topic, FetchStream stream)
    {
        if (!byTopic.TryGetValue((topic, stream), out var counts)) byTopic.Add((topic, stream), counts = new int[channels]);
        var channel = Enumerable.Range(0, channels).MinBy(channel => (counts[channel], totals[channel]));
        counts[channel]++;
        totals[channel]++;
        return channel;
    }

    public void Remove(string topic, FetchStream stream, int channel)
    {
        byTopic[(topic, stream)][channel]--;
        totals[channel]--;
    }
}
