using System.Collections.Concurrent;
using Analytics.Actors.Integration.Support;

namespace Analytics.Actors.Integration.Reliability;

/// <summary>Publishes the frames of idle chargers with one gun each, as a backend would. Its producer buffers the frames while the broker is down.</summary>
internal sealed class HeartbeatFeed : IAsyncDisposable
{
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);

    private readonly SourceProducer producer;
    private readonly string topic;
    private readonly Lock gate = new();
    private readonly HashSet<string> online = [];
    private readonly Dictionary<string, DateTimeOffset> lastSent = [];
    private readonly ConcurrentQueue<Task> deliveries = new();
    private readonly long startMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
    private readonly PeriodicTimer timer = new(Interval);
    private readonly Task beating;
    private bool isDiscarding;
    private int rounds;

    public HeartbeatFeed(string bootstrapServers, string topic, int partitions, IEnumerable<string> chargers)
    {
        producer = new SourceProducer(bootstrapServers, partitions);
        this.topic = topic;
        foreach (var charger in chargers)
        {
            online.Add(charger);
            Call(charger, "StatusNotification", """{"connectorId":1,"errorCode":"NoError","status":"Available"}""");
        }

        beating = BeatAsync();
    }

    /// <summary>True if a round of heartbeats was more than one interval late.</summary>
    public bool HasStalled { get; private set; }

    private long RoundMs => startMs + (rounds * (long)Interval.TotalMilliseconds);

    /// <summary>Makes a charger silent. Returns the Kafka timestamp of its last frame.</summary>
    public DateTimeOffset Disconnect(string charger)
    {
        lock (gate)
        {
            online.Remove(charger);
            return lastSent[charger];
        }
    }

    public void Reconnect(string charger)
    {
        lock (gate) online.Add(charger);
    }

    /// <summary>Starts or stops losing the frames of all chargers, as a backend with a full buffer does.</summary>
    public void Discard(bool isOn)
    {
        lock (gate) isDiscarding = isOn;
    }

    /// <summary>Completes when the chargers have sent their heartbeats for this long.</summary>
    public Task RunAsync(TimeSpan time)
    {
        var last = Volatile.Read(ref rounds) + (int)Math.Ceiling(time / Interval);
        return Wait.UntilAsync(() => Volatile.Read(ref rounds) >= last, time + Alerts.Limit, () => $"{last} rounds of heartbeats are sent");
    }

    /// <summary>Completes when the broker has acknowledged the frames that were published so far.</summary>
    public Task DeliveredAsync() => Task.WhenAll(deliveries);

    public async ValueTask DisposeAsync()
    {
        timer.Dispose();
        await beating;
        producer.Dispose();
    }

    private async Task BeatAsync()
    {
        do
        {
            HasStalled |= DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() - RoundMs > Interval.TotalMilliseconds;

            // After a stall of this process, the missed rounds follow with their own timestamps. The margin covers a timer that fires early.
            while (RoundMs <= DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() + 100)
            {
                lock (gate)
                {
                    foreach (var charger in online.Where(_ => !isDiscarding)) Call(charger, "Heartbeat", "{}");
                }

                Interlocked.Increment(ref rounds);
            }
        }
        while (await timer.WaitForNextTickAsync());
    }

    private void Call(string charger, string action, string payload)
    {
        lastSent[charger] = DateTimeOffset.FromUnixTimeMilliseconds(RoundMs);
        deliveries.Enqueue(producer.SendAsync(topic, charger, $"""[2,"{deliveries.Count}","{action}",{payload}]""", RoundMs));
    }
}
