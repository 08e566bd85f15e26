using Analytics.Actors.Core.Fetching;
using Analytics.Actors.Core.Nodes;
using Analytics.Actors.Core.Shards;
using Analytics.Actors.Core.Sources;
using TopicPartition = Analytics.Actors.Core.TopicPartition;

namespace Analytics.Actors.Node.Hosting.Consuming;

/// <summary>
/// Runs the node's <see cref="FetchHub"/>, and executes its effects on the Kafka consumers and the executors' mailboxes.
/// The hub has no thread of its own. It runs under a lock on the thread of the caller, and handles whole runs, so the lock is held only briefly.
/// </summary>
internal sealed class SourceHub : IAsyncDisposable
{
    private readonly Lock gate = new();
    private readonly FetchHub hub = new(FetchLimits.Default);
    private readonly List<NodeEffect> effects = [];
    private readonly RunMailboxes targets;
    private readonly TimeProvider time;
    private readonly ITimer timer;
    private readonly long created;
    private readonly TaskCompletionSource failed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private long? timerDueMs;
    private bool isStopped;

    /// <param name="createConsumers">Creates the consumers, given the method that takes their runs.</param>
    public SourceHub(RunMailboxes targets, Func<Action<RunArrived>, SourceConsumers> createConsumers, TimeProvider time)
    {
        this.targets = targets;
        this.time = time;
        created = time.GetTimestamp();
        timer = time.CreateTimer(_ => OnTimer(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        Consumers = createConsumers(Take);
        Completion = Task.WhenAny(failed.Task, Consumers.Completion).Unwrap();
    }

    public SourceConsumers Consumers { get; }

    /// <summary>Faults when the hub or a consumer fails. The node must then stop.</summary>
    public Task Completion { get; }

    /// <inheritdoc cref="PartitionOpened"/>
    public void Open(SourceOpening opening) => Handle(new PartitionOpened(opening));

    public void Close(TopicPartition partition) => Handle(new PartitionClosed(partition));

    /// <inheritdoc cref="ExecutorRequested"/>
    public void Execute(int executor, NodeEffect request) => Handle(new ExecutorRequested(executor, request));

    public async ValueTask DisposeAsync()
    {
        lock (gate) isStopped = true;
        await timer.DisposeAsync().ConfigureAwait(false);
        await Consumers.DisposeAsync().ConfigureAwait(false);
    }

    // Blocking the consumer's thread is the backpressure on Kafka.
    private void Take(RunArrived arrived)
    {
        var topic = arrived.Run.Partition.Topic;
        if (Handle(new RunFetched(arrived.Run, arrived.Stream))) targets.WaitForRoom(topic);
        else arrived.Run.Release();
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
            case ReadSource read: Consumers.Read(read); break;
            case PauseSource pause: Consumers.Pause(pause); break;
            case StopSource stop: Consumers.Stop(stop); break;
            default: throw new InvalidOperationException($"Unsupported effect: {effect}.");
        }
    }
}
