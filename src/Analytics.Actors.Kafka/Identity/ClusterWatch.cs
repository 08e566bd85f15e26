using System.Diagnostics;

namespace Analytics.Actors.Kafka.Identity;

/// <summary>
/// Tells a consumer or a producer whether a response came from the expected cluster. After a reconnect, librdkafka (at least up to 2.16) fetches and
/// produces before it has processed the new metadata, and brokers before Kafka 3.1 accept such requests by topic name. The watch therefore requests the
/// metadata itself after every lost or new connection, which librdkafka reports only in its debug log.
/// </summary>
internal sealed class ClusterWatch
{
    // See rd_kafka_broker_fail, rd_kafka_broker_connect_up and rd_kafka_parse_Metadata0.
    private const string LostConnection = "broker down", NewConnection = ": connected", ChangedId = "reports different ClusterId";

    // If only some brokers' names have moved, the client's id alternates between the two clusters.
    private static readonly TimeSpan SettlingTime = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan MetadataTimeout = TimeSpan.FromSeconds(5);

    private readonly ExpectedCluster expected;

    // The number of events that may have changed the cluster, and that number at the last successful check.
    private int doubts;
    private volatile int checkedDoubts;
    private volatile bool hasChecked;
    private long changedAt;

    private ClusterWatch(ExpectedCluster expected) => this.expected = expected;

    private bool IsVerified => hasChecked && Volatile.Read(ref doubts) == checkedDoubts;

    /// <summary>Returns a watch for a client that is about to be created, or null if any cluster is accepted.</summary>
    /// <param name="configuration">The client's configuration, in which this method enables the metadata debug log.</param>
    public static ClusterWatch? For(ExpectedCluster? expected, Dictionary<string, string> configuration, ClientLogger logger)
    {
        if (expected is null) return null;
        var watch = new ClusterWatch(expected);
        logger.Inspect(configuration, watch.Inspect);
        return watch;
    }

    /// <summary>Returns why the client must not send a request, or null if nothing is known against its brokers. This method does not block.</summary>
    public string? KnownRefusal(IntPtr client) => IsVerified ? null : RefusalOf(client);

    /// <summary>Returns why the responses so far must not be used, or null if they may. Only one thread may call this method.</summary>
    public string? Verify(IntPtr client)
    {
        if (IsVerified) return null;
        var seen = Volatile.Read(ref doubts);
        if (seen != checkedDoubts && NativeClient.FetchMetadata(client, MetadataTimeout).Reason is { Length: > 0 } failure)
            return $"The id of the Kafka cluster is unknown after a reconnect: {failure}.";
        if (RefusalOf(client) is { } refusal) return refusal;
        checkedDoubts = seen;
        hasChecked = true;
        return null;
    }

    private string? RefusalOf(IntPtr client)
    {
        var hasJustChanged = Volatile.Read(ref changedAt) is not 0 and var at && Stopwatch.GetElapsedTime(at) < SettlingTime;
        var isUnsettled = hasJustChanged && expected.Id is not (null or ExpectedCluster.Embedded);
        return expected.RefusalOf(client) ?? (isUnsettled ? "A broker has just reported the id of another Kafka cluster." : null);
    }

    private void Inspect(string message)
    {
        var hasOtherId = message.Contains(ChangedId, StringComparison.Ordinal);
        var isReconnect = message.Contains(LostConnection, StringComparison.Ordinal) || message.Contains(NewConnection, StringComparison.Ordinal);
        if (hasOtherId) Volatile.Write(ref changedAt, Stopwatch.GetTimestamp());
        if (hasOtherId || isReconnect) Interlocked.Increment(ref doubts);
    }
}
