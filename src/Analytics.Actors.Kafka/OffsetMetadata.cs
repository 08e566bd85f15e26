using System.Text;
using Confluent.Kafka;
using static Analytics.Actors.Kafka.KafkaNative;
using TopicPartition = Analytics.Actors.Core.TopicPartition;

namespace Analytics.Actors.Kafka;

/// <summary>
/// Commits and reads a group's offsets together with a metadata string, which Confluent.Kafka does not support. The group is never joined.
/// </summary>
internal static unsafe class OffsetMetadata
{
    /// <summary>Commits the offsets and waits up to the limit for the response.</summary>
    public static void Commit(IntPtr client, IReadOnlyCollection<PartitionOffset> positions, string note, TimeSpan limit)
    {
        var offsets = rd_kafka_topic_partition_list_new(positions.Count);
        var queue = rd_kafka_queue_new(client);
        try
        {
            var bytes = Encoding.UTF8.GetBytes(note);
            foreach (var position in positions)
            {
                var added = rd_kafka_topic_partition_list_add(offsets, position.Partition.Topic, position.Partition.Partition);
                added->Offset = position.Next;
                if (bytes.Length == 0) continue;
                // The list frees this memory.
                added->Note = rd_kafka_mem_malloc(client, (nuint)bytes.Length);
                added->NoteSize = (nuint)bytes.Length;
                bytes.CopyTo(new Span<byte>((void*)added->Note, bytes.Length));
            }

            Require((ErrorCode)rd_kafka_commit_queue(client, offsets, queue, IntPtr.Zero, IntPtr.Zero));
            var response = rd_kafka_queue_poll(queue, (int)limit.TotalMilliseconds);
            if (response == IntPtr.Zero) throw new KafkaException(ErrorCode.Local_TimedOut);
            var outcome = (ErrorCode)rd_kafka_event_error(response);
            rd_kafka_event_destroy(response);
            Require(outcome);
        }
        finally
        {
            rd_kafka_queue_destroy(queue);
            rd_kafka_topic_partition_list_destroy(offsets);
        }
    }

    /// <summary>Returns the group's committed offsets with their metadata strings. Partitions without a committed offset are omitted.</summary>
    public static List<(PartitionOffset Position, string Note)> Read(IntPtr client, IEnumerable<TopicPartition> partitions, TimeSpan limit)
    {
        var offsets = rd_kafka_topic_partition_list_new(0);
        try
        {
            foreach (var partition in partitions) rd_kafka_topic_partition_list_add(offsets, partition.Topic, partition.Partition);
            Require((ErrorCode)rd_kafka_committed(client, offsets, (int)limit.TotalMilliseconds));
            List<(PartitionOffset, string)> found = [];
            for (var index = 0; index < offsets->Count; index++)
            {
                var offset = offsets->Elements[index];
                var note = offset.NoteSize > 0 ? Encoding.UTF8.GetString((byte*)offset.Note, (int)offset.NoteSize) : "";
                var partition = new TopicPartition(NativeClient.Text(offset.Topic), offset.Partition);
                if (offset.Offset >= 0) found.Add((new PartitionOffset(partition, offset.Offset), note));
            }

            return found;
        }
        finally
        {
            rd_kafka_topic_partition_list_destroy(offsets);
        }
    }

    private static void Require(ErrorCode code)
    {
        if (code != ErrorCode.NoError) throw new KafkaException(code);
    }
}
