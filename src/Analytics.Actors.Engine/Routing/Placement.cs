using System.Globalization;
using Analytics.Actors.Core.Records.Binary;

namespace Analytics.Actors.Engine.Routing;

/// <summary>Assigns source partitions and uploads to shards and output partitions, so that whatever must keep its order stays together.</summary>
internal static class Placement
{
    private const int DateLength = 10;

    /// <summary>Spreads the partitions of a topic evenly over a number of shards or output partitions.</summary>
    public static int OfPartition(string topic, int partition, int count) => (int)((uint)(Murmur2.Partition(topic, count) + partition) % (uint)count);

    /// <summary>
    /// Returns the output partition of a batch. The batches of one source partition share it, and so do those that one station opens. It follows from the
    /// id alone, so that replayed and recomputed revisions reach the same partition.
    /// </summary>
    public static int OfBatch(string batchId, int partitions)
    {
        var series = SeriesOf(batchId);
        var topicLength = series.IndexOf(':');
        return topicLength >= 0 && int.TryParse(series[(topicLength + 1)..], NumberStyles.None, CultureInfo.InvariantCulture, out var partition)
            ? OfPartition(batchId[..topicLength], partition, partitions)
            : Murmur2.Partition(series.ToString(), partitions);
    }

    // Removes the end of an id, which is a time, an offset, a call number or the sequence number of an origin.
    private static ReadOnlySpan<char> SeriesOf(ReadOnlySpan<char> batchId)
    {
        var hasOneColon = batchId.IndexOf(':') == batchId.LastIndexOf(':');
        var length = batchId.EndsWith('Z') ? batchId.LastIndexOf('T') - DateLength - 1 : batchId.LastIndexOf(hasOneColon ? '.' : ':');
        return length > 0 ? batchId[..length] : batchId;
    }
}
