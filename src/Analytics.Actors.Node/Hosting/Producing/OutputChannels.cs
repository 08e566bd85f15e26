using System.Collections.Concurrent;
using System.Diagnostics;
using Analytics.Actors.Core;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Kafka;
using Analytics.Actors.Node.Hosting.Diagnostics;
using TopicPartition = Analytics.Actors.Core.TopicPartition;

namespace Analytics.Actors.Node.Hosting.Producing;

/// <summary>
/// Produces the entries of the shards' outboxes at least once, as directed by <see cref="OutputSender"/>. Most entries use a batching producer,
/// which stops at the first failed delivery. The others are sent one at a time through a second producer. Acknowledgements are reported to
/// the shard loop in groups.
/// </summary>
internal sealed class OutputChannels(OutputProducers producers, NodeObserver observer, Func<NodeMessage, bool> report, TimeProvider time)
    : IOutputChannels
{
    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan ReportAfter = TimeSpan.FromMilliseconds(10);

    // Messages of a stopped producer may still be acknowledged.
    private static readonly TimeSpan DrainTimeout = TimeSpan.FromSeconds(2);

    private const int MaxFailures = 5;

    // A waiting entry is retried every second. An older failure means that its shard has moved to another node.
    private const long WaitingShownMs = 10_000;

    // This is a fraction of the hour for which brokers are guaranteed to remember a producer id.
    private static readonly TimeSpan StallCheck = TimeSpan.FromMinutes(10);

    private readonly Lock gate = new();
    private readonly OutputSender sender = new();
    private readonly OutputRecords records = new(observer, time);
    private readonly Dictionary<(ShardId Shard, Epoch Epoch, TopicPartition Destination), long> acknowledged = [];
    private readonly Dictionary<TopicPartition, TimeSpan> pauses = [];
    private readonly ConcurrentDictionary<TopicPartition, (string Reason, long SinceMs)> waiting = new();

    // Decide sorts its sends by the rank of their partition (high 32 bits) and then by their index (low 32 bits).
    private readonly Dictionary<OutputSender.Destination, int> ranks = [];
    private readonly List<long> sortKeys = [];
    private List<OutputSend>? spareList;
    private PartitionProducer? batching;
    private bool isRenewing;

    // The number of consecutive producers that failed without any acknowledgement.
    private int failures;
    private ITimer? timer;
    private ITimer? stallCheck;
    private volatile bool isDisposed;

    public IReadOnlyDictionary<TopicPartition, string> Waiting =>
        waiting.Where(entry => NowMs - entry.Value.SinceMs < WaitingShownMs).ToDictionary(entry => entry.Key, entry => entry.Value.Reason);

    public void Prepare()
    {
        batching = producers.Create();
        stallCheck = time.CreateTimer(_ => CheckStall(), null, StallCheck, StallCheck);
    }

    public void Send(params IReadOnlyList<SendOutputs> effects) => Decide((sends, nowMs) =>
    {
        foreach (var effect in effects) sender.Enqueue(effect.Shard, effect.Epoch, effect.Entries, nowMs, sends);
    });

    public void Execute(OutputEffect effect)
    {
        if (effect is not ReleaseOutputs release) throw new UnreachableException($"Only exactly-once output has the effect {effect.GetType().Name}.");
        Decide((sends, nowMs) => sender.Released(release.Shard, release.Epoch, release.Destination, release.RemovedUpTo, nowMs, sends));
    }

    public void Abandon(ShardId shard, Epoch epoch)
    {
        lock (gate) sender.Abandon(shard, epoch);
    }

    public void SetMissingTopics(IReadOnlySet<string> topics)
    {
        Decide((sends, nowMs) => sender.SetMissingTopics(topics, nowMs, sends));
        lock (gate)
        {
            // The missing topics may have been the reason for sending one at a time.
            if (!isDisposed && sender.IsAloneOnly) TryBatching();
        }
    }

    public bool Flush(TimeSpan limit) => batching?.Flush(limit) ?? true;

    public int InFlightCount => batching?.InFlightCount ?? 0;

    public void Dispose()
    {
        PartitionProducer? last;
        lock (gate)
        {
            isDisposed = true;
            timer?.Dispose();
            stallCheck?.Dispose();
            last = batching;
        }

        last?.Dispose();
        producers.Dispose();
    }

    private long NowMs => time.GetTimestamp() / (time.TimestampFrequency / 1_000);

    // Sends to a partition must keep the order in which they were decided, so that none overtakes an earlier one. They are grouped by
    // partition, so that the client fills each request with little waiting.
    private void Decide(Action<List<OutputSend>, long> decide)
    {
        lock (gate)
        {
            if (isDisposed) return;
            var sends = TakeList();
            decide(sends, NowMs);
            sortKeys.Clear();
            ranks.Clear();
            for (var index = 0; index < sends.Count; index++)
            {
                ranks.TryAdd(sends[index].Channel.Destination, ranks.Count);
                sortKeys.Add(((long)ranks[sends[index].Channel.Destination] << 32) | (uint)index);
            }

            sortKeys.Sort();
            foreach (var key in sortKeys) Produce(sends[(int)key]);
            Return(sends);
        }
    }

    // A send that is refused at once reports its outcome on the same thread, so a second list may be needed while the first is in use.
    private List<OutputSend> TakeList()
    {
        var list = spareList ?? [];
        spareList = null;
        return list;
    }

    private void Return(List<OutputSend> list)
    {
        list.Clear();
        spareList = list;
    }

    private void Produce(OutputSend send)
    {
        if (ProducerOf(send) is not { } producer) return;
        // After an outage, an entry that is sent alone may have been rejected for its old timestamp. Use the current time.
        var timestampMs = send.Mode == SendMode.Alone ? time.GetUtcNow().ToUnixTimeMilliseconds() : send.Entry.TimestampMs;
        records.Produce(producer, send.Entry, timestampMs, (Channels: this, Send: send),
            static (sent, outcome) => sent.Channels.OnDeliveryReport(sent.Send, outcome));
    }

    // Returns null if no producer can be created. The entry is then retried later.
    private PartitionProducer? ProducerOf(OutputSend send)
    {
        try
        {
            return send.Mode == SendMode.Alone
                ? producers.Unbatched : batching ?? throw new UnreachableException("The output producer is not initialized.");
        }
        catch (Exception failure) when (send.Mode == SendMode.Alone)
        {
            OnDeliveryReport(send, new SendOutcome(SendResult.Retriable, -1, $"Cannot create a producer: {failure.Message}"));
            return null;
        }
    }

    private void OnDeliveryReport(OutputSend send, SendOutcome outcome)
    {
        var end = outcome.Result switch
        {
            SendResult.Sent => SendStatus.Acknowledged,
            SendResult.Interrupted => SendStatus.Interrupted,
            SendResult.Impossible => SendStatus.Refused,
            // In a batch, the same message would stop the producer again. Sent alone, it may eventually succeed.
            _ => send.Mode == SendMode.Pipelined ? SendStatus.Refused : SendStatus.Interrupted,
        };
        if (send.Mode == SendMode.Alone && end == SendStatus.Interrupted)
        {
            _ = RetryAsync(send, outcome);
            return;
        }

        lock (gate)
        {
            if (isDisposed) return;
            var sends = TakeList();
            var nowMs = NowMs;
            if (end == SendStatus.Acknowledged && send.Mode == SendMode.Pipelined) failures = 0;
            if (outcome.IsForbidden && send.Mode == SendMode.Pipelined) Renew(send.Producer, outcome, nowMs, sends);
            var verdict = sender.Complete(send, end, nowMs, sends);
            if (verdict == SendVerdict.Delivered) OnAcknowledged(send);
            if (verdict == SendVerdict.Undeliverable) Undeliverable(send, outcome);
            if (send.Mode == SendMode.Alone)
            {
                pauses.Remove(send.Entry.Destination);
                waiting.TryRemove(send.Entry.Destination, out _);
            }
            else if (end != SendStatus.Acknowledged)
            {
                Renew(send.Producer, outcome, nowMs, sends);
            }

            foreach (var next in sends) Produce(next);
            Return(sends);
        }
    }

    private void OnAcknowledged(OutputSend send)
    {
        // Acknowledgements that arrive before the timer fires are reported together. Without acknowledgements, the timer wakes no thread.
        if (acknowledged.Count == 0)
        {
            timer ??= time.CreateTimer(_ => Report(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
            timer.Change(ReportAfter, Timeout.InfiniteTimeSpan);
        }

        acknowledged[(send.Shard, send.Epoch, send.Entry.Destination)] = send.Entry.Sequence;
    }

    private void Undeliverable(OutputSend send, SendOutcome outcome)
    {
        var entry = send.Entry;
        acknowledged.Remove((send.Shard, send.Epoch, entry.Destination));
        var refused = new OutputRefused(send.Shard, send.Epoch, entry.Destination, entry.Sequence, outcome.Error ?? "", outcome.IsTooLarge);
        records.WarnOfRefusal(refused, entry);
        report(refused);
    }

    private async Task RetryAsync(OutputSend send, SendOutcome outcome)
    {
        TimeSpan pause;
        lock (gate)
        {
            if (isDisposed) return;
            waiting[send.Entry.Destination] = (outcome.Error ?? "", NowMs);
            if (!pauses.TryGetValue(send.Entry.Destination, out pause)) pause = FirstPause;
            pauses[send.Entry.Destination] = pause * 2 < LongestPause ? pause * 2 : LongestPause;
        }

        if (pause == FirstPause)
            observer.Warn($"Cannot produce outputs to {send.Entry.Destination}; retrying until it accepts them. Cause: {outcome.Error}");
        await Task.Delay(pause, time).ConfigureAwait(false);
        Decide((sends, nowMs) => sender.Complete(send, SendStatus.Interrupted, nowMs, sends));
    }

    private void CheckStall()
    {
        lock (gate)
        {
            // The missing ACL may have been granted in the meantime.
            if (!isDisposed && (sender.HasStalled(NowMs) || sender.IsAloneOnly)) TryBatching();
        }
    }

    private void TryBatching()
    {
        sender.TryPipelining();
        failures = 0;
        Renew(sender.Producer);
    }

    private void Renew(int ended, SendOutcome outcome, long nowMs, List<OutputSend> sends)
    {
        if (isRenewing || ended != sender.Producer) return;
        if (outcome.IsForbidden || ++failures > MaxFailures)
        {
            if (!sender.IsAloneOnly)
                observer.Warn(
                    "The brokers do not allow this user a batching (idempotent) producer, so outputs are sent one at a time, which is slow. "
                    + $"Before Kafka 2.8, the user needs the IdempotentWrite ACL on the cluster. Cause: {outcome.Error}");
            sender.SendAlone(nowMs, sends);
            return;
        }

        producers.OnFailed(outcome);
        if (outcome.Result != SendResult.Interrupted)
            observer.Warn(
                $"The brokers rejected a batch of outputs. Outputs are sent one at a time to find the rejected record. Cause: {outcome.Error}");
        Renew(ended);
    }

    private void Renew(int ended)
    {
        if (isRenewing || ended != sender.Producer) return;
        isRenewing = true;
        _ = Task.Run(async () =>
        {
            var next = await CreateAsync().ConfigureAwait(false);
            var last = batching;
            if (next is null) return;
            Decide((sends, nowMs) =>
            {
                batching = next;
                isRenewing = false;
                sender.ProducerReplaced(nowMs, sends);
            });
            last?.Flush(DrainTimeout);
            last?.Dispose();
            // The node has stopped in the meantime.
            if (batching != next) next.Dispose();
        });
    }

    // Retries, because a certificate may be briefly unreadable while it is being replaced. Returns null if the node has stopped.
    private async Task<PartitionProducer?> CreateAsync()
    {
        for (var isLogged = false; !isDisposed; isLogged = true)
        {
            try
            {
                return producers.Create();
            }
            catch (Exception failure)
            {
                if (!isLogged) observer.Warn($"Cannot create a producer, so outputs are on hold; retrying. Cause: {failure.Message}");
            }

            await Task.Delay(LongestPause, time).ConfigureAwait(false);
        }

        return null;
    }

    private void Report()
    {
        KeyValuePair<(ShardId Shard, Epoch Epoch, TopicPartition Destination), long>[] bundle;
        lock (gate)
        {
            if (acknowledged.Count == 0) return;
            bundle = [.. acknowledged];
            acknowledged.Clear();
        }

        foreach (var (channel, upTo) in bundle) report(new OutputsSent(channel.Shard, channel.Epoch, channel.Destination, upTo));
    }
}
