using Analytics.Actors.Core;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Outputs;

namespace Analytics.Actors.Simulation;

/// <summary>
/// Checks the invariant <c>exactly-once-output</c>. Every output that a shard reports is in the same checkpoint, and reaches Kafka only
/// after that checkpoint has committed. Per destination and origin, sequence numbers arrive without gaps and duplicates are identical. An
/// entry is removed from the outbox only after delivery, and every delivered entry is removed eventually.
/// </summary>
internal sealed class OutboxChecker(Cluster cluster)
{
    private readonly Dictionary<(string Topic, string Origin), OutboxEntry> committed = [];
    private readonly MessageChecker messages = new(cluster);
    private readonly Dictionary<(string Topic, string Store, int Shard, int Partition), Run> runs = [];

    public void Committed(Committed entry, Action<Finding> report)
    {
        var checkpoint = entry.Checkpoint;
        var settings = cluster.Settings;
        var deadLetters = checkpoint.OutboxAdded.Count(added => added.Destination.Topic == settings.DeadLetterTopic);
        var uploads = checkpoint.OutboxAdded.Count(added => added.Destination.Topic != settings.DeadLetterTopic && !MessageChannel.Is(added.Destination));
        CompareCount(entry, "dead letters", entry.Events.OfType<DeadLettered>().Count(), deadLetters, report);
        var withdrawals = entry.Events.OfType<OutputsWithdrawn>().ToList();
        var neverCommitted = withdrawals.Sum(withdrawal => Withdraw(entry, withdrawal));
        CompareCount(entry, "uploads", entry.Events.Count(happened => happened is Uploaded or OutputRequeued) - neverCommitted, uploads, report);
        messages.Committed(checkpoint, report);
        foreach (var added in checkpoint.OutboxAdded.Where(added => !MessageChannel.Is(added.Destination)))
        {
            var text = added.Headers.FirstOrDefault(header => header.Key == Header.Origin).Value;
            if (!Origin.TryParse(text, out var origin) || origin.Shard != checkpoint.Shard || origin.Partition != added.Destination.Partition
                || origin.Sequence != added.Sequence)
            {
                report(new Finding($"shard {checkpoint.Shard}: entry {added.Sequence} to {added.Destination} has the origin '{text}'",
                    $"shard {checkpoint.Shard}"));
                continue;
            }

            var run = RunOf(added.Destination, origin);
            if (run.CommittedUpTo is { } upTo && added.Sequence != upTo + 1)
                report(new Finding($"shard {checkpoint.Shard}: entry {added.Sequence} to {added.Destination} was committed after {upTo}",
                    $"shard {checkpoint.Shard}"));
            run.CommittedUpTo = added.Sequence;
            run.LandedUpTo ??= added.Sequence - 1;
            committed[(added.Destination.Topic, text)] = added;
        }

        foreach (var deadLetter in checkpoint.DeadLettersAdded.Where(deadLetter => deadLetter.Reason.Code == "output-refused")) Refused(deadLetter);
        foreach (var removed in checkpoint.OutboxRemoved)
        {
            var run = runs.GetValueOrDefault((removed.Destination.Topic, settings.StoreId, checkpoint.Shard.Value, removed.Destination.Partition));
            if (run?.CommittedUpTo is not { } upTo) continue;
            SkipReplaced(run, removed, checkpoint.Shard, withdrawals);
            if (run.LandedUpTo >= Math.Min(upTo, removed.UpToSequence)) continue;
            report(new Finding(
                $"shard {checkpoint.Shard} removed what it sends to {removed.Destination} up to {removed.UpToSequence}; up to {run.LandedUpTo} have landed",
                $"shard {checkpoint.Shard}"));
        }
    }

    /// <summary>Handles a change of the shard count.</summary>
    public void Resharded() => messages.Resharded();

    public void Landed(TopicPartition partition, StoredRecord record, Action<Finding> report)
    {
        if (!Origin.TryParse(record.Origin, out var origin)) return;
        var name = $"{record.Origin} to {partition}";
        if (!committed.TryGetValue((partition.Topic, record.Origin!), out var entry))
        {
            report(new Finding($"output {name} landed, and no checkpoint that holds it has committed", $"shard {origin.Shard}"));
            return;
        }

        if (!record.Value.AsSpan().SequenceEqual(entry.Value))
            report(new Finding($"output {name} landed with another content than was committed", $"shard {origin.Shard}"));
        var run = RunOf(partition, origin);
        if (origin.Sequence > run.LandedUpTo + 1) report(new Finding($"output {name} landed after sequence {run.LandedUpTo}", $"shard {origin.Shard}"));
        run.LandedUpTo = Math.Max(run.LandedUpTo ?? -1, origin.Sequence);
    }

    /// <summary>
    /// Checks, after a graceful stop, that every committed output was delivered or is still in the outbox, and that no old entry remains.
    /// </summary>
    public void Verify(Action<Finding> report)
    {
        messages.Verify(report);
        foreach (var shard in Enumerable.Range(0, cluster.Settings.ShardCount).Select(number => new ShardId(number)))
        {
            var waiting = cluster.Store.Peek(shard).Outbox;
            // An owner that learns only at the end that it was fenced cannot remove entries.
            var isReleased = cluster.Store.Timeline.LastOrDefault(entry => entry.Shard == shard) is Committed { Checkpoint.Release: true };
            foreach (var old in waiting.Where(entry => isReleased && entry.TimestampMs < cluster.World.NowMs - 8_000))
                report(new Finding($"shard {shard} still keeps entry {old.Sequence} to {old.Destination} in its outbox", $"shard {shard}"));
            var kept = waiting.Select(entry => (entry.Destination, entry.Sequence)).ToHashSet();
            foreach (var added in cluster.Store.Timeline.OfType<Committed>().Where(entry => entry.Shard == shard)
                .SelectMany(entry => entry.Checkpoint.OutboxAdded).Where(entry => !MessageChannel.Is(entry.Destination)))
            {
                _ = Origin.TryParse(added.Headers.First(header => header.Key == Header.Origin).Value, out var origin);
                if (RunOf(added.Destination, origin).LandedUpTo >= added.Sequence || kept.Contains((added.Destination, added.Sequence))) continue;
                report(new Finding($"shard {shard}: entry {added.Sequence} to {added.Destination} never landed", $"shard {shard}"));
            }
        }
    }

    // The checkpoint that turns a rejected entry into a dead letter also removes the entry, so later entries may be delivered.
    private void Refused(DeadLetter deadLetter)
    {
        var text = deadLetter.Reason.Detail.Split(" output record ")[1].Split(':')[0];
        if (!Origin.TryParse(text, out var origin) || !committed.TryGetValue((deadLetter.Source.Topic, text), out var output)) return;
        var run = RunOf(output.Destination, origin);
        if (cluster.Network.HasRefused(output) && deadLetter.Bytes.Span.SequenceEqual(output.Value) && run.LandedUpTo == origin.Sequence - 1)
            run.LandedUpTo = origin.Sequence;
    }

    // A withdrawn entry must never land. Returns the number of those that no checkpoint has held.
    private int Withdraw(Committed entry, OutputsWithdrawn withdrawal)
    {
        var destination = withdrawal.Destination;
        foreach (var key in committed.Where(IsWithdrawn).Select(pair => pair.Key).ToList()) committed.Remove(key);
        var run = RunOf(destination, new Origin(entry.StoreId, entry.Shard, destination.Partition, 0));
        var storedUpTo = cluster.Store.Timeline.OfType<Committed>().Where(other => other.Shard == entry.Shard && other != entry)
            .SelectMany(other => other.Checkpoint.OutboxAdded).Last(added => added.Destination == destination).Sequence;
        if (run.CommittedUpTo is not null) run.CommittedUpTo = withdrawal.UpToSequence;
        return (int)(withdrawal.UpToSequence - storedUpTo);

        bool IsWithdrawn(KeyValuePair<(string Topic, string Origin), OutboxEntry> pair) =>
            pair.Value.Destination == destination && pair.Value.Sequence > withdrawal.RefusedSequence
            && Origin.TryParse(pair.Key.Origin, out var origin) && origin.Shard == entry.Shard && origin.Store == entry.StoreId;
    }

    // Parts or a dead letter replace an entry that was too large, which the workload checks. Copies replace the withdrawn entries behind it.
    private void SkipReplaced(Run run, OutboxAcknowledgement removed, ShardId shard, List<OutputsWithdrawn> withdrawals)
    {
        var destination = removed.Destination;
        var next = new Origin(cluster.Settings.StoreId, shard, destination.Partition, run.LandedUpTo!.Value + 1);
        var output = next.Sequence <= removed.UpToSequence ? committed.GetValueOrDefault((destination.Topic, next.ToString())) : null;
        if (output is not null && cluster.Network.IsTooLarge(output) && cluster.Network.HasRefused(output)) run.LandedUpTo = next.Sequence;
        if (withdrawals.Find(one => one.Destination == destination) is { } withdrawal && run.LandedUpTo == withdrawal.RefusedSequence)
            run.LandedUpTo = withdrawal.UpToSequence;
    }

    private static void CompareCount(Committed entry, string what, int reported, int added, Action<Finding> report)
    {
        if (reported != added)
            report(new Finding($"shard {entry.Shard}: checkpoint {entry.Checkpoint.Number} holds {added} {what}, the shard told of {reported}",
                $"shard {entry.Shard}"));
    }

    private Run RunOf(TopicPartition destination, Origin origin)
    {
        var key = (destination.Topic, origin.Store, origin.Shard.Value, destination.Partition);
        if (!runs.TryGetValue(key, out var run)) runs.Add(key, run = new Run());
        return run;
    }

    private sealed class Run
    {
        public long? CommittedUpTo { get; set; }
        public long? LandedUpTo { get; set; }
    }
}
