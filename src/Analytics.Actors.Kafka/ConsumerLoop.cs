using System.Collections.Concurrent;
using Confluent.Kafka;
using TopicPartition = Analytics.Actors.Core.TopicPartition;

namespace Analytics.Actors.Kafka;

/// <summary>
/// The poll thread of one consumer. It executes the commands that other threads post, lets its owner work in steps, and groups the client's
/// messages into runs (consecutive records of one partition).
/// </summary>
internal sealed class ConsumerLoop
{
    private readonly IConsumer<byte[]?, byte[]?> consumer;
    private readonly MessageBatch messages;
    private readonly IConsumerLoopOwner owner;
    private readonly ClientLogger logger;
    private readonly Thread thread;
    private readonly ConcurrentQueue<Action> commands = new();
    private readonly TaskCompletionSource completion = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile bool stopping;
    private volatile bool ended;

    /// <summary>Takes ownership of the consumer. The loop closes and disposes the consumer when it ends.</summary>
    public ConsumerLoop(IConsumer<byte[]?, byte[]?> consumer, IConsumerLoopOwner owner, ClientLogger logger)
    {
        this.consumer = consumer;
        messages = new MessageBatch(consumer.Handle);
        this.owner = owner;
        this.logger = logger;
        thread = new Thread(Run) { IsBackground = true, Name = $"kafka-{logger.Client}" };
    }

    /// <summary>A task that completes when the loop has been stopped, and faults if the loop has failed.</summary>
    public Task Completion => completion.Task;

    public void Start() => thread.Start();

    /// <summary>
    /// Runs a command on the poll thread, after all commands that were posted earlier. The task reports success or failure. A failure is
    /// also logged, so callers need not await the task.
    /// </summary>
    public Task Post(string what, Action command)
    {
        var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        commands.Enqueue(() =>
        {
            if (ended)
            {
                done.TrySetException(new ObjectDisposedException(logger.Client, $"Cannot {what}: the consumer has stopped."));
                return;
            }

            try
            {
                command();
                done.SetResult();
            }
            catch (Exception failure)
            {
                logger.Error($"Cannot {what}: {failure.Message}");
                done.SetException(failure);
            }
        });
        messages.Wake();
        // After the loop has ended, no other thread drains the queue.
        if (ended) RunCommands();
        return done.Task;
    }

    /// <summary>Stops polling and closes the consumer. This method is idempotent.</summary>
    public Task StopAsync()
    {
        stopping = true;
        messages.Wake();
        // Completion already reports a fault, so stopping a failed loop does not throw again.
        return completion.Task.ContinueWith(static _ => { }, CancellationToken.None, TaskContinuationOptions.None, TaskScheduler.Default);
    }

    private void Run()
    {
        Exception? failure = null;
        try
        {
            while (!stopping)
            {
                RunCommands();
                owner.Step();
            }

            RunCommands();
            owner.OnClosing();
            messages.Dispose();
            consumer.Close();
        }
        catch (Exception unexpected)
        {
            failure = unexpected;
            logger.Error($"The consumer has stopped: {unexpected.Message}");
        }

        ended = true;
        try
        {
            owner.OnClosing();
            messages.Dispose();
            consumer.Dispose();
        }
        catch (Exception atDispose)
        {
            failure ??= atDispose;
        }

        RunCommands();
        if (failure is null) completion.SetResult();
        else completion.SetException(failure);
    }

    private void RunCommands()
    {
        while (commands.TryDequeue(out var command)) command();
    }

    /// <inheritdoc cref="MessageBatch.Queued"/>
    public long Queued => messages.Queued;

    /// <summary>Takes one batch of messages and passes them to the owner. Only the poll thread may call this method.</summary>
    /// <param name="queue">The queue to take from, or zero for the consumer queue.</param>
    /// <returns>The number of messages.</returns>
    public int Take(TimeSpan wait, IntPtr queue = 0)
    {
        var count = messages.Take(wait, queue);
        if (messages.Bytes > 0) owner.OnReceived(messages.Bytes);
        for (var index = 0; index < count;)
        {
            if (messages.IsEnd(index))
            {
                if (owner.Find(messages.PartitionOf(index)) is { } read) owner.OnEnd(read, messages.OffsetOf(index));
                index++;
                continue;
            }

            if (messages.ErrorOf(index) is { } error)
            {
                if (error.IsFatal) throw new KafkaException(error);
                owner.OnConsumeError(messages.PartitionOf(index), messages.OffsetOf(index), error);
                index++;
                continue;
            }

            var end = messages.RunEnd(index);
            if (owner.Find(messages.PartitionOf(index)) is { } reading) Read(reading, index, end);
            index = end;
        }

        return count;
    }

    private void Read(AssignedPartition reading, int index, int end)
    {
        if (messages.IsReplaced(index, end, reading))
        {
            owner.OnReplaced(reading);
            return;
        }

        while (true)
        {
            var from = reading.Next;
            var epoch = reading.LeaderEpoch;
            if (messages.Read(ref index, end, reading) is not { } run) return;
            owner.OnRecords(reading, new Prefetched(PrefetchedKind.Records, from, epoch, reading.Next, run));
        }
    }
}

/// <summary>The callbacks through which a poll loop drives its consumer. They always run on the poll thread.</summary>
internal interface IConsumerLoopOwner
{
    /// <summary>Does one short step of work. The loop executes the posted commands between two steps.</summary>
    void Step();

    /// <summary>Returns the state of a partition, or null if its messages are to be ignored.</summary>
    AssignedPartition? Find(TopicPartition partition);

    /// <summary>Reports the size of received keys and values, including those that are ignored.</summary>
    void OnReceived(long bytes);

    void OnRecords(AssignedPartition reading, Prefetched records);

    /// <summary>The partition was fetched to the current end of its log.</summary>
    void OnEnd(AssignedPartition reading, long end);

    /// <summary>The last fetched record is no longer in the log, which holds another record at its offset.</summary>
    void OnReplaced(AssignedPartition reading);

    /// <summary>An error from which the client did not recover by itself. A fatal error ends the loop instead.</summary>
    /// <param name="partition">Has an empty topic if the error concerns no partition.</param>
    /// <param name="offset">The offset that could not be read, or a negative number.</param>
    void OnConsumeError(TopicPartition partition, long offset, Error error);

    /// <summary>The consumer is about to be closed. The loop may call this method twice.</summary>
    void OnClosing();
}
