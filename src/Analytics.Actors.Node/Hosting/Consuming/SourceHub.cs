using Analytics.Actors.Core.Fetching;
using Analytics.Actors.Core.Nodes;
using Analytics.Actors.Core.Relay;
using Analytics.Actors.Core.Shards;
using Analytics.Actors.Core.Sources;
using Analytics.Actors.Kafka;
using Analytics.Actors.Node.Relay;
using TopicPartition = Analytics.Actors.Core.TopicPartition;

namespace Analytics.Actors.Node.Hosting.Consuming;

/// <summary>What <see cref="SourceHub"/> needs to supervise and report the partitions that other nodes stream to it.</summary>
/// <param name="EndsAsync">Asks the brokers for log end offsets.</param>
/// <param name="Received">Is called with each streamed run before any executor can read it, on the connection's thread.</param>
/// <param name="FellBack">Is called when the node fetches a partition itself. It must not block.</param>
internal sealed record StreamMonitor(
    Func<IReadOnlyList<TopicPartition>, Task<IReadOnlyDictionary<TopicPartition, long>>> EndsAsync, Action<StreamedRun> Received,
    Action<StreamFellBack> FellBack);

/// <summary>
/// Runs the node's <see cref="FetchHub"/>, and executes its effects on the Kafka consumers, the executors' mailboxes and the connections to other nodes.
/// The hub has no thread of its own. It runs under a lock on the thread of the caller, and handles whole runs, so the lock is held only briefly.
/// </summary>
internal sealed class SourceHub : IRelayListener, IAsyncDisposable
{
    private static readonly TimeSpan EndsInterval = TimeSpan.FromSeconds(2);

    private readonly Lock gate = new();
    private readonly FetchHub hub = new(FetchLimits.Default);
    private readonly List<NodeEffect> effects = [];
    private readonly IRunTargets targets;
    private readonly StreamMonitor monitor;
    private readonly IRelayNetwork? network;
    private readonly TimeProvider time;
    private readonly ITimer timer;
    private readonly long created;
    private readonly CancellationTokenSource stopping = new();
    private readonly TaskCompletionSource failed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private Task watching = Task.CompletedTask;
    private long? timerDueMs;
    private bool isCongested, isStopped;

    /// <param name="createConsumers">Creates the consumers, given the method that takes their runs.</param>
    /// <param name="network">Null if the node fetches everything itself.</param>
    public SourceHub(
        IRunTargets targets, Func<Action<RunArrived>, SourceConsumers> createConsumers, StreamMonitor monitor, IRelayNetwork? network, TimeProvider time)
    {
        (this.targets, this.monitor, this.network, this.time) = (targets, monitor, network, time);
        created = time.GetTimestamp();
        timer = time.CreateTimer(_ => OnTimer(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        Consumers = createConsumers(Take);
        Completion = Task.WhenAny(failed.Task, Consumers.Completion).Unwrap();
    }

    public SourceConsumers Consumers { get; }

    /// <summary>Faults when the hub or a consumer fails. The node must then stop.</summary>
    public Task Completion { get; }

    /// <summary>The number of partitions that other nodes stream to this node.</summary>
    public int StreamedCount => Streamed.Count;

    private IReadOnlyList<TopicPartition> Streamed
    {
        get { lock (gate) return hub.Streamed; }
    }

    public void Start()
    {
        if (network is null) return;
        network.Start(this);
        watching = WatchEndsAsync();
    }

    /// <inheritdoc cref="PartitionOpened"/>
    public void Open(SourceOpening opening) => Handle(new PartitionOpened(opening));

    public void Close(TopicPartition partition) => Handle(new PartitionClosed(partition));

    /// <inheritdoc cref="ExecutorRequested"/>
    public void Execute(int executor, NodeEffect request) => Handle(new ExecutorRequested(executor, request));

    /// <summary>Returns the last known log end offset of a partition, or null if it is unknown.</summary>
    public async Task<long?> EndOf(TopicPartition partition)
    {
        long? streamed;
        lock (gate) streamed = hub.EndOf(partition);
        return await Consumers.EndOf(partition).ConfigureAwait(false) ?? streamed;
    }

    public async ValueTask DisposeAsync()
    {
        lock (gate) isStopped = true;
        await timer.DisposeAsync().ConfigureAwait(false);
        await stopping.CancelAsync().ConfigureAwait(false);
        await watching.ConfigureAwait(false);
        await Consumers.DisposeAsync().ConfigureAwait(false);
    }

    void IRelayListener.PeersChanged(string self, IReadOnlyList<string> peers) => Handle(new PeersChanged(self, peers));

    void IRelayListener.Disconnected(string peer) => Handle(new PeerDisconnected(peer));

    void IRelayListener.Received(string peer, RelayMessage message)
    {
        var streamed = message as StreamedRun;
        if (streamed is not null) monitor.Received(streamed);
        if (!Handle(new PeerMessageArrived(peer, message))) streamed?.Run.Release();
        if (streamed is not null && !targets.HasRoom) WithholdAcknowledgements();
    }

    // Blocking the consumer's thread is the backpressure on Kafka.
    private void Take(RunArrived arrived)
    {
        var topic = arrived.Run.Partition.Topic;
        if (Handle(new RunFetched(arrived.Run, arrived.Stream))) targets.WaitForRoom(topic);
        else arrived.Run.Release();
    }

    // A connection must keep reading heartbeats, so its backpressure is the missing acknowledgement.
    private void WithholdAcknowledgements()
    {
        lock (gate)
        {
            if (isCongested) return;
            isCongested = true;
            Handle(new CongestionChanged(true));
        }

        new Thread(AcknowledgeWhenRoom) { IsBackground = true, Name = "relay-wait" }.Start();
    }

    private void AcknowledgeWhenRoom()
    {
        targets.WaitForRoom(null);
        lock (gate)
        {
            isCongested = false;
            Handle(new CongestionChanged(false));
        }
    }

    // A relay that cannot reach the broker looks like one without new records, so this node asks the brokers itself.
    private async Task WatchEndsAsync()
    {
        while (!stopping.IsCancellationRequested)
        {
            try
            {
                await Task.Delay(EndsInterval, time, stopping.Token).ConfigureAwait(false);
                if (Streamed is { Count: > 0 } partitions)
                    Handle(new StreamEndsSeen(await monitor.EndsAsync(partitions).WaitAsync(stopping.Token).ConfigureAwait(false)));
            }
            catch (Exception unavailable) when (unavailable is BrokerUnavailableException or OperationCanceledException)
            {
                // The broker probe reports an outage, and the next round asks again.
            }
        }
    }

    private void OnTimer()
    {
        lock (gate)
        {
            timerDueMs = null;
            Handle(new HubTimePassed());
        }
    }

    // Returns false if the hub has stopped and did not take the message.
    private bool Handle(HubMessage message)
    {
        lock (gate)
        {
            if (isStopped) return false;
            try
            {
                var nowMs = (long)time.GetElapsedTime(created).TotalMilliseconds;
                hub.Handle(message, nowMs, effects);
                foreach (var effect in effects) Execute(effect);
                effects.Clear();
                SetTimer(nowMs);
            }
            catch (Exception failure)
            {
                isStopped = true;
                failed.TrySetException(failure);
            }

            return true;
        }
    }

    private void SetTimer(long nowMs)
    {
        if (hub.NextDueMs is not { } dueMs || timerDueMs <= dueMs) return;
        timerDueMs = dueMs;
        timer.Change(TimeSpan.FromMilliseconds(Math.Max(1, dueMs - nowMs)), Timeout.InfiniteTimeSpan);
    }

    private void Execute(NodeEffect effect)
    {
        switch (effect)
        {
            case DeliverRun deliver: targets.Post(deliver.Executor, deliver.Arrived); break;
            case SendToPeer send: network!.Send(send.Peer, send.Message); break;
            case ReadSource read: Consumers.Read(read); break;
            case PauseSource pause: Consumers.Pause(pause); break;
            case StopSource stop: Consumers.Stop(stop); break;
            case StreamFellBack fellBack: monitor.FellBack(fellBack); break;
            default: throw new InvalidOperationException($"Unsupported effect: {effect}.");
        }
    }
}
