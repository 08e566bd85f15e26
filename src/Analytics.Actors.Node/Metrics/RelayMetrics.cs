using System.Diagnostics.Metrics;

namespace Analytics.Actors.Node.Metrics;

/// <summary>The metrics of the relay, by which one node fetches a partition and streams its station events to the other nodes.</summary>
internal sealed class RelayMetrics
{
    private readonly Counter<long> fallbacks;
    private long sentBytes, receivedBytes;

    public RelayMetrics(Meter meter)
    {
        meter.CreateObservableCounter("data_analysis_relay_sent_bytes_total", () => SentBytes, null,
            "Bytes that this node has sent to other nodes on relay connections, without the overhead of TLS.");
        meter.CreateObservableCounter("data_analysis_relay_received_bytes_total", () => ReceivedBytes, null,
            "Bytes that this node has received from other nodes on relay connections, without the overhead of TLS.");
        meter.CreateObservableGauge("data_analysis_relay_streamed_partitions", () => (long)StreamedPartitions(), null,
            "Number of source partitions that this node receives from other nodes instead of fetching them from Kafka.");
        fallbacks = meter.CreateCounter<long>("data_analysis_relay_fallbacks_total", null,
            "Times that this node fetched a partition from Kafka although another node should relay it, by reason: ended (usually because this node is "
            + "behind), disconnected, silent, gap or stalled.");
    }

    public long SentBytes => Interlocked.Read(ref sentBytes);

    public long ReceivedBytes => Interlocked.Read(ref receivedBytes);

    /// <summary>Supplies the number of partitions that are streamed to this node.</summary>
    public Func<int> StreamedPartitions { get; set; } = () => 0;

    public void Sent(int bytes) => Interlocked.Add(ref sentBytes, bytes);

    public void Received(int bytes) => Interlocked.Add(ref receivedBytes, bytes);

    public void FellBack(string reason) => fallbacks.Add(1, new KeyValuePair<string, object?>("reason", reason));
}
