using Analytics.Actors.Core;
using Analytics.Actors.Engine.Checkpoints;

namespace Analytics.Actors.Simulation;

/// <summary>
/// Models a pipelined idempotent Kafka producer together with the brokers. Up to five batches per partition are in flight. A broker accepts a batch
/// only if its sequence number follows the producer's last one, and accepts any batch from an unknown or expired producer. After a retriable failure,
/// a batch is resent with the same sequence numbers once all in-flight batches have a response. A permanent rejection ends the producer.
/// </summary>
internal sealed class SimulatedProducer(Cluster cluster, SimulatedProcess process, int number)
{
    private const int FlightMax = 5;

    private readonly Dictionary<TopicPartition, Partition> partitions = [];
    private bool hasEnded;

    private World World => cluster.World;

    /// <param name="report">Called once with the delivery status, if the process is still alive.</param>
    public void Send(OutboxEntry entry, string? origin, Action<SendStatus> report)
    {
        var message = new Message(entry, origin, report);
        if (hasEnded)
        {
            process.PostSoon(() => report(SendStatus.Interrupted));
            return;
        }

        if (!partitions.TryGetValue(entry.Destination, out var partition)) partitions.Add(entry.Destination, partition = new Partition(entry.Destination));
        partition.Waiting.Enqueue(message);
        // Messages that are sent at the same moment are batched together.
        if (partition.IsPlanned) return;
        partition.IsPlanned = true;
        World.After(World.Between(0, 5), () => process.Post(() =>
        {
            partition.IsPlanned = false;
            Transmit(partition);
        }));
    }

    /// <summary>Ends the producer. Unsent messages fail, and sent messages may still arrive.</summary>
    public void End(string why)
    {
        if (hasEnded) return;
        hasEnded = true;
        World.Note($"{process.Name}: producer {number} has ended: {why}");
        foreach (var partition in partitions.Values)
        {
            foreach (var message in partition.Again.SelectMany(batch => batch.Messages).Concat(partition.Waiting))
                process.PostSoon(() => message.Report(SendStatus.Interrupted));
            partition.Again.Clear();
            partition.Waiting.Clear();
        }
    }

    private void Transmit(Partition partition)
    {
        while (!hasEnded && partition.Again.Count == 0 && partition.Flight < FlightMax && partition.Waiting.Count > 0)
        {
            List<Message> messages = [];
            for (var count = World.Between(1, 4); count > 0 && partition.Waiting.TryDequeue(out var message); count--) messages.Add(message);
            var batch = new Batch(partition.Next, messages);
            partition.Next += messages.Count;
            Transmit(partition, batch);
        }
    }

    private void Transmit(Partition partition, Batch batch)
    {
        var faults = cluster.Faults;
        var link = cluster.Network.ToLog(process.Node);
        partition.Flight++;
        if (!link.To || World.Chance(faults.SendLost))
        {
            // The batch is lost with its connection, and later batches use a new connection.
            World.After(World.Between(50, 1_000), () => OnResponse(partition, batch, BatchResponse.Failed));
            return;
        }

        // A connection preserves order, but a batch on an earlier connection may arrive later.
        var delay = World.Chance(faults.SendLate) ? World.Between(50, 1_500) : World.Between(1, 10);
        var isLeft = World.Chance(faults.SendLate);
        var arrivesMs = World.NowMs + delay;
        if (isLeft) World.After(World.Between(20, 500), () => OnResponse(partition, batch, BatchResponse.Failed));
        else partition.ArrivesMs = arrivesMs = Math.Max(arrivesMs, partition.ArrivesMs);
        World.After(arrivesMs - World.NowMs, () =>
        {
            var response = World.Chance(faults.SendResponseLost)
                ? BatchResponse.Failed
                : cluster.Network.Take(partition.Name, (process.Name, number), batch.First, batch.Messages);
            if (isLeft) return;
            var isReceived = link.From && !World.Chance(faults.SendResponseLost);
            // Only faults reorder responses. Each reordering makes the sender repeat its unacknowledged entries, so a long outbox would hardly drain.
            var responseMs = World.Between(1, cluster.Faults == Faults.None ? 1 : 5);
            World.After(isReceived ? responseMs : World.Between(50, 500), () => OnResponse(partition, batch, isReceived ? response : BatchResponse.Failed));
        });
    }

    private void OnResponse(Partition partition, Batch batch, BatchResponse response) => process.Post(() =>
    {
        partition.Flight--;
        if (response == BatchResponse.Taken)
        {
            foreach (var message in batch.Messages) message.Report(SendStatus.Acknowledged);
        }
        else if (response == BatchResponse.Refused || hasEnded)
        {
            End("a batch was refused");
            foreach (var message in batch.Messages) message.Report(response == BatchResponse.Refused ? SendStatus.Refused : SendStatus.Interrupted);
        }
        else
        {
            partition.Again.Add(batch);
        }

        if (partition.Flight > 0 || hasEnded) return;
        var again = partition.Again.OrderBy(failed => failed.First).ToList();
        partition.Again.Clear();
        foreach (var failed in again) Transmit(partition, failed);
        Transmit(partition);
    });

    /// <summary>A broker's response to a record batch.</summary>
    internal enum BatchResponse
    {
        /// <summary>The broker has stored the batch, in this request or an earlier one.</summary>
        Taken,

        /// <summary>The request failed temporarily, so the batch is sent again.</summary>
        Failed,

        /// <summary>The broker rejected the batch permanently.</summary>
        Refused,
    }

    internal sealed record Message(OutboxEntry Entry, string? Origin, Action<SendStatus> Report);

    private sealed record Batch(long First, List<Message> Messages);

    private sealed class Partition(TopicPartition name)
    {
        public TopicPartition Name => name;
        public Queue<Message> Waiting { get; } = new();
        public List<Batch> Again { get; } = [];
        public int Flight { get; set; }
        public long Next { get; set; }
        public long ArrivesMs { get; set; }
        public bool IsPlanned { get; set; }
    }
}
