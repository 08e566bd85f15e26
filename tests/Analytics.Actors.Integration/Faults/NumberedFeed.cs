using System.Globalization;
using System.Text;
using Analytics.Actors.Core;
using Analytics.Actors.Integration.Support;
using Analytics.Actors.Kafka;
using Analytics.Actors.Tests;

namespace Analytics.Actors.Integration.Faults;

/// <summary>
/// Produces a steady flow of numbered records into each partition of FEED until it is stopped. A record names some of its partition's stations and
/// gives each a unique number. Only one record per partition is in flight, so the order is known.
/// </summary>
internal sealed class NumberedFeed : IAsyncDisposable
{
    public const int StationsPerPartition = 6;
    private static readonly TimeSpan Trickle = TimeSpan.FromMilliseconds(150);
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(90);

    private readonly PartitionProducer producer;
    private readonly Cluster cluster;
    private readonly int waitingMax;
    private readonly TimeSpan period;
    private readonly CancellationTokenSource stop = new();
    private readonly Task running;

    // Partitions whose record the broker has not acknowledged yet.
    private readonly HashSet<int> waiting = [];
    private int written;
    private int numbers;
    private int awaited;

    /// <param name="waitingMax">The feed pauses while this many records wait for their last upload. Otherwise a busy machine would never catch up.</param>
    /// <param name="perSecond">The total record rate of all partitions, or null for a low default rate.</param>
    public NumberedFeed(Cluster cluster, int seed, int waitingMax = 600, int? perSecond = null)
    {
        (this.cluster, this.waitingMax) = (cluster, waitingMax);
        period = perSecond is { } wanted ? TimeSpan.FromSeconds((double)Cluster.Partitions / wanted) : Trickle;
        producer = new PartitionProducer(KafkaClientOptions.ForEmbeddedBroker(cluster.Bootstrap));
        running = Task.WhenAll(Enumerable.Range(0, Cluster.Partitions).Select(partition => RunAsync(partition, new Random(seed + partition))));
    }

    /// <summary>The number of records in the topic up to the last acknowledged ones. It includes the duplicates that retries have written.</summary>
    public int Count => Volatile.Read(ref written);

    /// <summary>Waits until this many further records are acknowledged. The feed sends them even if it would pause otherwise.</summary>
    public Task MoreAsync(int records)
    {
        var target = Count + records;
        Volatile.Write(ref awaited, target);
        return Wait.UntilAsync(() => Count >= target, Limit, () => $"{target} records are sent, {Count} are; {State()}").AsSetupAsync();
    }

    /// <summary>Stops the feed and waits until all sent records are acknowledged.</summary>
    public async Task EndAsync()
    {
        await stop.CancelAsync();
        await Wait.UntilAsync(() => running.IsCompleted, Limit, () => $"the feed ends; {State()}").AsSetupAsync();
        await running;
    }

    /// <summary>Stops the feed without waiting for in-flight records, because a failed test may have left a broker down.</summary>
    public async ValueTask DisposeAsync()
    {
        await stop.CancelAsync();
        producer.Dispose();
    }

    private string State()
    {
        lock (waiting) return $"records of partitions {string.Join(", ", waiting.Order())} are under way; {cluster.BrokerState()}";
    }

    private async Task RunAsync(int partition, Random random)
    {
        using var timer = new PeriodicTimer(period);
        long endOffset = 0;
        try
        {
            while (await timer.WaitForNextTickAsync(stop.Token))
            {
                if (Count >= Volatile.Read(ref awaited) && Count - cluster.Reader.CountOf(Cluster.Guidance) >= waitingMax) continue;
                var stations = Enumerable.Range(0, StationsPerPartition).Where(_ => random.Next(5) < 2).DefaultIfEmpty(0).ToList();
                var items = stations.Select(station => string.Create(
                    CultureInfo.InvariantCulture, $$"""{"stationId":"station-{{partition}}-{{station}}","n":{{Interlocked.Increment(ref numbers)}}}"""));
                var value = Encoding.UTF8.GetBytes($"[{string.Join(',', items)}]");
                lock (waiting) waiting.Add(partition);
                // Retries the record until it is acknowledged, so that the next record cannot overtake it.
                SendOutcome sent;
                while ((sent = await SendAsync(new TopicPartition(Cluster.Feed, partition), value)).Result != SendResult.Sent) await timer.WaitForNextTickAsync();
                lock (waiting) waiting.Remove(partition);
                Interlocked.Add(ref written, (int)(sent.Offset + 1 - endOffset));
                endOffset = sent.Offset + 1;
            }
        }
        catch (OperationCanceledException)
        {
            // The end of the flow.
        }
    }

    private Task<SendOutcome> SendAsync(TopicPartition partition, byte[] value)
    {
        var done = new TaskCompletionSource<SendOutcome>(TaskCreationOptions.RunContinuationsAsynchronously);
        producer.Send(partition, null, value, [], DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(), outcome => done.TrySetResult(outcome));
        return done.Task;
    }
}
