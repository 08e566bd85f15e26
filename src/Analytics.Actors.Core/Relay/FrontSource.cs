using Analytics.Actors.Core.Nodes;
using Analytics.Actors.Core.Shards;

namespace Analytics.Actors.Core.Relay;

/// <summary>Where the front fetch of one partition gets its runs: from Kafka, from a relay, or from both while a subscription is being requested.</summary>
internal sealed class FrontSource(SharedFetch fetch)
{
    private bool isFetching;

    public SharedFetch Fetch => fetch;
    public TopicPartition Partition => fetch.Opening.Partition;
    public ulong Fingerprint { get; } = fetch.Opening.Fingerprint();
    public bool IsPaused { get; private set; }

    /// <summary>The current subscription, or null if there is none.</summary>
    public Subscription? Subscription { get; set; }

    /// <summary>When the last subscription failed, in ms.</summary>
    public long FailedMs { get; set; }

    /// <summary>How long after <see cref="FailedMs"/> the next subscription may be requested.</summary>
    public long BackoffMs { get; set; }

    /// <summary>The log end offset that the brokers last reported to this node, or null before the first report.</summary>
    public long? LogEnd { get; set; }

    public bool MaySubscribe(long nowMs) => Math.Abs(nowMs - FailedMs) >= BackoffMs;

    public void SetPaused(bool isPaused, List<NodeEffect> effects)
    {
        if (isFetching && isPaused != IsPaused) effects.Add(new PauseSource(Partition, FetchStream.Front, isPaused));
        IsPaused = isPaused;
    }

    /// <summary>Fetches from Kafka, unless that fetch is already running.</summary>
    public void StartFetching(List<NodeEffect> effects)
    {
        if (isFetching || fetch.FrontNext < 0) return;
        isFetching = true;
        effects.Add(new ReadSource(fetch.Opening, FetchStream.Front, fetch.FrontNext));
        if (IsPaused) effects.Add(new PauseSource(Partition, FetchStream.Front, true));
    }

    /// <summary>Resumes at the fetch's new position. A Kafka fetch, if wanted, replaces the previous one.</summary>
    public void Reposition(bool fromKafka, List<NodeEffect> effects)
    {
        if (!fromKafka) StopFetching(effects);
        (isFetching, IsPaused) = (false, false);
        if (fromKafka) StartFetching(effects);
    }

    public void StopFetching(List<NodeEffect> effects)
    {
        if (isFetching) effects.Add(new StopSource(Partition, FetchStream.Front));
        isFetching = false;
    }
}

/// <summary>A subscription of this node at a relay.</summary>
internal sealed class Subscription(long id, string relay, long from, long requestedMs)
{
    private (long Ms, long Lag, bool HasGrown)? sample;

    public long Id => id;
    public string Relay => relay;
    public long RequestedMs => requestedMs;
    public bool IsAccepted { get; set; }

    /// <summary>The offset up to which runs have arrived.</summary>
    public long ReceivedTo { get; set; } = from;

    /// <summary>The relay's last <see cref="StreamStatus.FetchedTo"/>.</summary>
    public long FetchedTo { get; set; } = -1;

    /// <summary>Since when this node has been waiting for records that the log is known to have, in ms.</summary>
    public long? StalledMs { get; set; }

    /// <summary>Returns true if the relay's backlog has grown in two consecutive periods of <see cref="FetchLimits.StallMs"/>.</summary>
    /// <param name="lag">The relay's lag. Null if this node is not waiting for records.</param>
    public bool IsLosingGround(long? lag, FetchLimits limits, long nowMs)
    {
        if (!(lag > limits.BacklogOffsets))
        {
            sample = null;
            return false;
        }

        var last = sample ??= (nowMs, lag.Value, false);
        if (Math.Abs(nowMs - last.Ms) < limits.StallMs) return false;
        sample = (nowMs, lag.Value, lag > last.Lag);
        return last.HasGrown && lag > last.Lag;
    }

    /// <summary>Discards the observed lag, because this node's own backpressure has slowed the relay down.</summary>
    public void ForgetTrend() => sample = null;
}
