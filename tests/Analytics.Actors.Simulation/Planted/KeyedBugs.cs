using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Shards;
using Google.Protobuf;
using static Analytics.Actors.Simulation.PlantedBugs;

namespace Analytics.Actors.Simulation;

/// <summary>Planted bugs in how shards consume a source that is keyed by station.</summary>
internal static class KeyedBugs
{
    public static IReadOnlyList<Func<PlantedBug>> All { get; } =
    [
        () => InOutbox("misplaced-dropped", "events-once: an event in the wrong partition is forwarded to its station's shard", MessageChannel.Events, value =>
        {
            var envelope = EventsEnvelope.Parser.ParseFrom(value);
            // One in five.
            foreach (var record in envelope.Records.Where(record => record.Offset % 5 == 4).ToList()) envelope.Records.Remove(record);
            return envelope;
        }),
        () => InOutbox("misplaced-sent-twice", "events-once: an event is forwarded with only one position", MessageChannel.Events, value =>
        {
            var envelope = EventsEnvelope.Parser.ParseFrom(value);
            // Skip records that a new owner resends, because they were already changed.
            foreach (var record in envelope.Records.Where(record => record.Events[^1].Ordinal == 0))
            {
                var again = record.Events[^1].Clone();
                again.Ordinal++;
                record.Events.Add(again);
            }

            return envelope;
        }),
        () => InOutbox("manifest-sent-twice", "one-outcome: a batch is announced once", MessageChannel.Batches, value =>
        {
            var envelope = BatchEnvelope.Parser.ParseFrom(value);
            foreach (var manifest in envelope.Manifests.Where(_ => envelope.Manifests.All(other => other.Index == 0)).ToList())
            {
                var again = manifest.Clone();
                again.Index++;
                envelope.Manifests.Add(again);
            }

            return envelope;
        }),
        () => InOutbox("keyed-manifest-not-sent", "one-outcome: every batch is announced", MessageChannel.Batches, value =>
        {
            var envelope = BatchEnvelope.Parser.ParseFrom(value);
            if (envelope.Manifests.Count > 0 && envelope.Manifests[0].Offset % 5 == 4) envelope.Manifests.RemoveAt(0);
            return envelope;
        }),
        MisplacedAppliedHere,
    ];

    // Applies the change to both the stored outbox entries and the sent messages.
    private static PlantedBug InOutbox(string name, string breaks, string kind, Func<byte[], IMessage> change)
    {
        ShardMessage Change(ShardMessage message)
        {
            var changed = message.Clone();
            foreach (var entry in changed.Entries.Where(entry => entry.Channel.StartsWith(kind, StringComparison.Ordinal)))
                entry.Value = change(entry.Value.ToByteArray()).ToByteString();
            return changed;
        }

        return new PlantedBug(name, breaks)
        {
            OnEffect = (_, effect) => [effect switch
            {
                Commit commit => new Commit(commit.Checkpoints.Select(checkpoint => checkpoint with
                {
                    OutboxAdded =
                        [.. checkpoint.OutboxAdded.Select(entry => entry.Destination.Topic.StartsWith(kind, StringComparison.Ordinal)
                            ? entry with { Value = change(entry.Value).ToByteArray() }
                            : entry)],
                }).ToList()),
                SendMessage send => new SendMessage(Change(send.Message)),
                _ => effect,
            }],
        };
    }

    // Renames a station of another shard so that it hashes to this shard, which then applies the station event.
    private static PlantedBug MisplacedAppliedHere()
    {
        var shards = 0;
        var bug = InRecords("misplaced-applied-here", "events-once: only the shard of its station applies an event", (partition, record) =>
        {
            if (partition.Topic != Workload.Meters) return record.Value.ToArray();
            var text = System.Text.Encoding.UTF8.GetString(record.Value.Span);
            foreach (var station in Enumerable.Range(1, 12).Select(number => $"S{number}")
                .Where(station => Murmur2.Partition(station, shards) != partition.Partition))
            {
                var own = Enumerable.Range(0, 100).Select(number => $"{station}-{number}")
                    .First(name => Murmur2.Partition(name, shards) == partition.Partition);
                text = text.Replace($"\"{station}\"", $"\"{own}\"", StringComparison.Ordinal);
            }

            return System.Text.Encoding.UTF8.GetBytes(text);
        });
        return bug with
        {
            OnSource = (process, record) =>
            {
                shards = process.Settings.ShardCount;
                return bug.OnSource(process, record);
            },
        };
    }
}
