using System.Collections.Concurrent;
using Confluent.Kafka;
using TopicPartition = Analytics.Actors.Core.TopicPartition;

namespace Analytics.Actors.Kafka;

/// <summary>
/// The poll thread of one consumer. It polls, executes the commands that other threads post, and delivers records in runs (consecutive records of one
/// partition). A poll also takes the messages that the client has already queued. The assignment after the poll decides which records are delivered.
/// </summary>
internal sealed class ConsumerLoop
{
    /// <summary>How long a poll waits while nothing arrives and nothing is posted; both end the wait.</summary>
    private static readonly TimeSpan PollWait = TimeSpan.FromMilliseconds(500);

    private readonly IConsumer<byte[]?, byte[]?> consumer;
    private readonly MessageBatch messages;
    private readonly IConsumerLoopOwner owner;
    private readonly ClientLogger logger;
    private readonly Thread thread;
    private readonly ConcurrentQueue<Action> commands = new();
    private readonly TaskCompletionSource completion = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile bool stopping;
    private volatile bool ended;

    /// <summary>The consumer belongs to the loop from here on: its end closes and disposes it.</summary>
    public ConsumerLoop(IConsumer<byte[]?, byte[]?> consumer, IConsumerLoopOwner owner, ClientLogger logger)
    {
        this.consumer = consumer;
        messages = new MessageBatch(consumer.Handle);
        this.owner = owner;
        this.logger = logger;
        thread = new Thread(Run) { IsBackground = true, Name = $"kafka-{logger.Client}" };
    }

    /// <summary>Ends when the loop was stopped; faulted where it ended by itself.</summary>
    public Task Completion => completion.Task;

    public void Start() => thread.Start();

    /// <summary>
    /// Runs a command on the loop's thread, after all that were posted before it. The task tells that it was run, or
    /// why it failed; a failure is logged too, so that nobody has to look.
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
        // After the end nobody else empties the queue.
        if (ended) RunCommands();
        return done.Task;
    }

    /// <summary>Stops polling and closes. Idempotent.</summary>
    public Task StopAsync()
    {
        stopping = true;
        messages.Wake();
        // A fault was told by Completion; stopping what already ended is no second failure.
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
                PollOnce(PollWait);
                owner.OnPolled();
            }

            RunCommands();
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

    private void PollOnce(TimeSpan wait)
    {
        var count = messages.Take(wait);
        for (var index = 0; index < count;)
        {
            if (messages.IsEnd(index))
            {
                // Nothing that was aborted, compacted away or only marks a transaction is a record, and it is behind us all the same.
                if (owner.Find(messages.PartitionOf(index)) is { Paused: false, Next: { } next } read)
                {
                    read.Next = Math.Max(next, messages.OffsetOf(index));
                    if (read.Next > next) read.LeaderEpoch = null;
                    owner.OnEnd(read, read.Next > next);
                }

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
            if (owner.Find(messages.PartitionOf(index)) is { Paused: false, Next: not null } reading)
            {
                if (messages.IsReplaced(index, end, reading)) owner.OnReplaced(reading);
                else while (messages.Read(ref index, end, reading) is { } run) owner.OnRecords(reading, run);
            }

            index = end;
        }
    }
}

/// <summary>The callbacks through which a poll loop delivers records and errors to its consumer. They always run on the poll thread.</summary>
internal interface IConsumerLoopOwner
{
    /// <summary>The reading of a partition, which is moved on by what is delivered; null: nothing of it is to be delivered.</summary>
    AssignedPartition? Find(TopicPartition partition);

    void OnRecords(AssignedPartition reading, RecordRun records);

    /// <summary>The log ends here for the moment.</summary>
    /// <param name="hasPassed">Between what was delivered and this place there is no record, and never will be.</param>
    void OnEnd(AssignedPartition reading, bool hasPassed);

    /// <summary>What was read last is no longer in the log, which holds other records there.</summary>
    void OnReplaced(AssignedPartition reading);

    /// <summary>An error that the client did not get over by itself; never a fatal one, that ends the loop.</summary>
    /// <param name="partition">Without a topic where it concerns none.</param>
    /// <param name="offset">What could not be read, where it concerns an offset; negative where there was none.</param>
    void OnConsumeError(TopicPartition partition, long offset, Error error);

    /// <summary>After every poll.</summary>
    void OnPolled();
}
