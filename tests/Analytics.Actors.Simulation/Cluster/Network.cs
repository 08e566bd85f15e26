using Analytics.Actors.Core;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Engine.Checkpoints;

namespace Analytics.Actors.Simulation;

/// <summary>The connection between a node and a server. Each direction can be cut independently.</summary>
internal sealed class Link
{
    /// <summary>True if requests reach the server.</summary>
    public bool To { get; set; } = true;

    /// <summary>True if responses reach the node.</summary>
    public bool From { get; set; } = true;

    public bool IsUp => To && From;
}

/// <summary>
/// Simulates the network between the nodes and the log. A record can arrive late, twice, after its sender has crashed, or never, and its
/// acknowledgement can be lost. After a reported failure, the record may have been written or may still arrive.
/// </summary>
internal sealed class Network(Cluster cluster, int nodes)
{
    private readonly Link[] logs = Enumerable.Range(0, nodes).Select(_ => new Link()).ToArray();
    private readonly Link[] stores = Enumerable.Range(0, nodes).Select(_ => new Link()).ToArray();

    private World World => cluster.World;

    public Link ToLog(int node) => logs[node];

    public Link ToStore(int node) => stores[node];

    /// <summary>The nodes whose consumers get no response from the brokers, although the nodes reach each other and can produce.</summary>
    public HashSet<int> FetchesCut { get; } = [];

    public bool CanFetch(int node) => logs[node].IsUp && !FetchesCut.Contains(node);

    public void Heal()
    {
        FetchesCut.Clear();
        foreach (var link in logs.Concat(stores)) link.To = link.From = true;
    }

    /// <summary>
    /// Sends a record to the log. If the process is still alive, <paramref name="report"/> is called once with the acknowledgement status and the offset.
    /// </summary>
    public void Produce(
        SimulatedProcess process, TopicPartition destination, byte[]? key, byte[] value, string? origin, long timestampMs, Action<bool, long> report)
    {
        var sending = new Sending(report);
        process.Outstanding.Add(sending);
        var faults = cluster.Faults;
        var link = ToLog(process.Node);
        if (!link.To || World.Chance(faults.SendLost))
        {
            World.After(World.Between(100, 1_000), () => Respond(process, sending, false, -1));
            return;
        }

        var delay = World.Chance(faults.SendLate) ? World.Between(50, World.Chance(0.1) ? 10_000 : 1_500) : World.Between(1, 10);
        var twice = World.Chance(faults.SendTwice);
        var isResponseLost = World.Chance(faults.SendResponseLost);
        World.After(delay, () =>
        {
            var offset = cluster.Log.Append(destination, timestampMs, key, value, origin);
            var isAcknowledged = !isResponseLost && link.From;
            World.After(isAcknowledged ? World.Between(1, 5) : World.Between(50, 500), () => Respond(process, sending, isAcknowledged, offset));
        });
        // The client times out, regardless of what happens to the message.
        if (delay > 1_000) World.After(1_000, () => Respond(process, sending, false, -1));
        // The same message is appended again, possibly much later.
        if (twice) World.After(delay + World.Between(0, 2_000), () => cluster.Log.Append(destination, timestampMs, key, value, origin));
    }

    private readonly HashSet<(TopicPartition Destination, long Sequence, uint Hash)> refused = [];

    /// <summary>The idle time after which a broker expires a producer's state.</summary>
    public const long ProducerForgottenMs = 9_000;

    // For each partition and producer, the expected sequence number of the next batch and the arrival time of the last batch.
    private readonly Dictionary<(TopicPartition Partition, (string Process, int Number) Producer), (long Next, long TimeMs)> producers = [];

    /// <summary>Returns true if the topic rejects this output, whether it is sent alone or in a batch.</summary>
    public bool IsRefused(OutboxEntry output)
    {
        var mayBeInvalid = output.Destination.Topic is Workload.FirstOutput or Workload.SecondOutput or Workload.ThirdOutput
            or UploadWorkload.RecordOutput or UploadWorkload.WindowOutput or UploadWorkload.HandlerOutput;
        var isRefused = IsTooLarge(output) || (mayBeInvalid && Murmur2.Hash(output.Value) % 1_000 < cluster.Faults.OutputsRefused * 1_000);
        if (isRefused) refused.Add((output.Destination, output.Sequence, Murmur2.Hash(output.Value)));
        return isRefused;
    }

    /// <summary>The size of the largest value that the modules' output topics accept.</summary>
    public int ValueBytesMax { get; set; } = int.MaxValue;

    public bool IsTooLarge(OutboxEntry output) => output.Value.Length > ValueBytesMax && output.Destination.Topic != cluster.Settings.DeadLetterTopic;

    /// <summary>Returns true if the topic has rejected this output at least once.</summary>
    public bool HasRefused(OutboxEntry output) => refused.Contains((output.Destination, output.Sequence, Murmur2.Hash(output.Value)));

    /// <summary>Handles a batch of a pipelined producer as a broker would.</summary>
    internal SimulatedProducer.BatchResponse Take(
        TopicPartition partition, (string Process, int Number) producer, long first, IReadOnlyList<SimulatedProducer.Message> messages)
    {
        var known = producers.TryGetValue((partition, producer), out var state) && World.NowMs - state.TimeMs < ProducerForgottenMs;
        World.Log(() =>
            $"{partition}: batch {first} of {messages.Count} from producer {producer.Number} "
                + $"of {producer.Process}, {(known ? $"{state.Next} is next" : "which is not known")}: {string.Join(", ", messages.Select(message => message.Origin))}");
        if (known && first + messages.Count <= state.Next) return SimulatedProducer.BatchResponse.Taken;
        if (known && first != state.Next) return SimulatedProducer.BatchResponse.Failed;
        if (World.Chance(cluster.Faults.BrokerBusy)) return SimulatedProducer.BatchResponse.Failed;
        if (messages.Any(message => IsRefused(message.Entry))) return SimulatedProducer.BatchResponse.Refused;
        foreach (var message in messages) cluster.Log.Append(partition, message.Entry.TimestampMs, message.Entry.Key, message.Entry.Value, message.Origin);
        producers[(partition, producer)] = (first + messages.Count, World.NowMs);
        return SimulatedProducer.BatchResponse.Taken;
    }

    /// <summary>Starts a new session of the process's producer, which reports all outstanding messages as failed.</summary>
    public void RestartProducer(SimulatedProcess process)
    {
        World.Note($"{process.Name}: its producer starts again with {process.Outstanding.Count} messages outstanding");
        foreach (var sending in process.Outstanding.ToList()) Respond(process, sending, false, -1);
        process.EndProducer();
    }

    private static void Respond(SimulatedProcess process, Sending sending, bool sent, long offset) => process.Post(() =>
    {
        if (process.Outstanding.Remove(sending)) sending.Report(sent, offset);
    });
}

/// <summary>A record that a process has sent and whose delivery report is still pending.</summary>
internal sealed record Sending(Action<bool, long> Report);
