using Analytics.Actors.Engine.Fetching;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Sources;
using Analytics.Actors.Node.Hosting.Loop;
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
    private readonly List<HubEffect> effects = [];
    private readonly Mailbox<object>[] mailboxes;
    private readonly TimeProvider time;
    private readonly ITimer timer;
    private readonly long created;
    private readonly TaskCompletionSource failed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private long? timerDueMs;
    private bool isStopped;

    /// <param name="createConsumers">Creates the consumers, given the method that takes their runs.</param>
    public SourceHub(ShardRouter router, Func<Action<RunFetched>, SourceConsumers> createConsumers, LogEndWatch ends, TimeProvider time)
    {
        Ends = ends;
        mailboxes = [.. Enumerable.Range(0, router.ExecutorCount).Select(router.MailboxOf)];
        this.time = time;
        created = time.GetTimestamp();
        timer = time.CreateTimer(_ => OnTimer(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        Consumers = createConsumers(Take);
        Completion = Task.WhenAny(failed.Task, Consumers.Completion).Unwrap();
    }

    public SourceConsumers Consumers { get; }

    public LogEndWatch Ends { get; }

    /// <summary>Faults when the hub or a consumer fails. The node must then stop.</summary>
    public Task Completion { get; }

    /// <inheritdoc cref="PartitionOpened"/>
    public void Open(SourceOpening opening) => Handle(new PartitionOpened(opening));

    public void Close(TopicPartition partition) => Handle(new PartitionClosed(partition));

    /// <inheritdoc cref="ReadersReported"/>
    public void Report(int executor, IReadOnlyList<ReaderReport> reports) => Handle(new ReadersReported(executor, reports));

    public async ValueTask DisposeAsync()
    {
        lock (gate) isStopped = true;
        await timer.DisposeAsync().ConfigureAwait(false);
        await Consumers.DisposeAsync().ConfigureAwait(false);
    }

    // Each topic has its own channel in a mailbox, so a backlog in one topic does not delay another.
    private static int ChannelOf(RoutedRun run) => run.Partition.Topic.GetHashCode(StringComparison.Ordinal);

    // The consumer's thread waits while a mailbox is full. This bounds the memory when the executors are short of CPU time, and pauses no partition.
    private void Take(RunFetched fetched)
    {
        var channel = ChannelOf(fetched.Run);
        if (!Handle(fetched))
        {
            fetched.Run.Release();
            return;
        }

        foreach (var mailbox in mailboxes) mailbox.WaitForCapacity(channel);
    }

    private void Post(DeliverRun delivery)
    {
        var run = delivery.Run;
        var bytes = delivery.MailboxBytes(mailboxes.Length);
        if (!mailboxes[delivery.Executor].Post(new RunArrived(run, delivery.Shards), bytes, ChannelOf(run))) run.Release();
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

    private void Execute(HubEffect effect)
    {
        // A missing case leaves this variable unassigned, which fails the build.
        Exception unhandled;
        switch (effect)
        {
            case DeliverRun delivery: Post(delivery); return;
            case ReadSource read: Consumers.Read(read); return;
            case PauseSource pause: Consumers.Pause(pause); return;
            case StopSource stop: Consumers.Stop(stop); return;
            case null: unhandled = new ArgumentNullException(nameof(effect)); break;
        }

        throw unhandled;
    }
}
