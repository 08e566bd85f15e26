using Analytics.Actors.Core;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Transactions;
using Analytics.Actors.Node.Hosting.Diagnostics;

namespace Analytics.Actors.Node.Hosting.Producing;

/// <summary>
/// Produces the entries of the shards' outboxes exactly once. One thread executes the steps of a <see cref="TransactionalSender"/>, and
/// never holds the lock while it waits for Kafka.
/// </summary>
internal sealed class TransactionalChannels(
    TransactionSteps steps, NodeObserver observer, Func<NodeMessage, bool> report, TimeProvider time)
    : IOutputChannels
{
    // Monitor.Wait needs an object, and does not work with a Lock.
    private readonly object gate = new();
    private readonly TransactionalSender sender = new(steps.Writer);
    private readonly CancellationTokenSource stopping = new();
    private HashSet<string> warned = [];
    private int inFlight;

    public IReadOnlyDictionary<TopicPartition, string> Waiting
    {
        get
        {
            lock (gate) return sender.Blocked;
        }
    }

    public (string Error, TimeSpan Age)? Failure
    {
        get
        {
            lock (gate) return sender.Failure is var (error, sinceMs) ? (error, TimeSpan.FromMilliseconds(NowMs - sinceMs)) : null;
        }
    }

    public int InFlightCount => Volatile.Read(ref inFlight);

    private long NowMs => time.GetTimestamp() / (time.TimestampFrequency / 1_000);

    public void Prepare() => new Thread(Run) { IsBackground = true, Name = "transactions" }.Start();

    public void Send(params IReadOnlyList<SendOutputs> effects) => Change(() =>
    {
        foreach (var effect in effects) sender.Handle(effect);
    });

    public void Execute(OutputEffect effect) => Change(() => sender.Handle(effect));

    public void Abandon(ShardId shard, Epoch epoch) => Change(() => sender.Abandon(shard, epoch));

    public void SetMissingTopics(IReadOnlySet<string> topics) => Change(() => sender.SetMissingTopics(topics));

    public bool Flush(TimeSpan limit) => SpinWait.SpinUntil(() => InFlightCount == 0, limit);

    /// <summary>Does not wait for a running step. The next owner of its shards ends an open transaction.</summary>
    public void Dispose() => Change(stopping.Cancel);

    private void Change(Action change)
    {
        lock (gate)
        {
            change();
            Monitor.Pulse(gate);
        }
    }

    private void Run()
    {
        using (steps)
        {
            List<NodeMessage> messages = [];
            while (AwaitWork(messages, out var step))
            {
                Report(messages, null);
                if (step is null) continue;
                var outcome = steps.Execute(step, stopping.Token);
                if (stopping.IsCancellationRequested) return;
                lock (gate) sender.Complete(outcome, NowMs, messages);
                Report(messages, step as RunTransaction);
                Volatile.Write(ref inFlight, 0);
                if (outcome.Error is not null || warned.Count > 0 || step is ReadTails) WarnOfNewProblems();
            }
        }
    }

    // Returns false if the node has stopped.
    private bool AwaitWork(List<NodeMessage> messages, out SenderStep? step)
    {
        lock (gate)
        {
            for (step = null; !stopping.IsCancellationRequested; Monitor.Wait(gate, WaitMs()))
            {
                step = sender.Next(NowMs, messages);
                if (step is RunTransaction transaction) inFlight = transaction.Entries.Count;
                if (step is not null || messages.Count > 0) return true;
            }

            return false;
        }

        int WaitMs() => sender.NextDueMs is { } dueMs ? (int)Math.Max(1, dueMs - NowMs) : Timeout.Infinite;
    }

    private void Report(List<NodeMessage> messages, RunTransaction? transaction)
    {
        foreach (var message in messages)
        {
            if (message is OutputRefused refused) steps.Records.WarnOfRefusal(refused, transaction!.Entries[0]);
            report(message);
        }

        messages.Clear();
    }

    // A problem is logged once, although its text may change with every attempt.
    private void WarnOfNewProblems()
    {
        var problems = Waiting.ToDictionary(
            blocked => blocked.Key.ToString(),
            blocked => $"Cannot produce outputs to {blocked.Key}; retrying until it accepts them. Cause: {blocked.Value}");
        if (Failure is var (error, _)) problems[""] = $"Exactly-once outputs are on hold; retrying. {error}";
        foreach (var (_, text) in problems.Where(problem => !warned.Contains(problem.Key))) observer.Warn(text);
        warned = [.. problems.Keys];
    }
}
