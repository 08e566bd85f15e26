using System.Text;
using Confluent.Kafka;
using static Analytics.Actors.Kafka.KafkaNative;
using TopicPartition = Analytics.Actors.Core.TopicPartition;

namespace Analytics.Actors.Kafka;

/// <summary>
/// Commits and reads a group's offsets together with a metadata string, which Confluent.Kafka does not support.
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
            foreach (var position in positions) Add(client, offsets, position, note);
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

    /// <summary>Stores the offset of an assigned partition for the next automatic commit. A partition that is no longer assigned is ignored.</summary>
    public static void Store(IntPtr client, PartitionOffset position, int? leaderEpoch, string note)
    {
        var offsets = rd_kafka_topic_partition_list_new(1);
        try
        {
            rd_kafka_topic_partition_set_leader_epoch(Add(client, offsets, position, note), leaderEpoch ?? -1);
            _ = rd_kafka_offsets_store(client, offsets);
        }
        finally
        {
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

    private static PartitionEntry* Add(IntPtr client, PartitionList* offsets, PartitionOffset position, string note)
    {
        var added = rd_kafka_topic_partition_list_add(offsets, position.Partition.Topic, position.Partition.Partition);
        added->Offset = position.Next;
        var size = Encoding.UTF8.GetByteCount(note);
        if (size == 0) return added;
        // The list frees this memory.
        added->Note = rd_kafka_mem_malloc(client, (nuint)size);
        added->NoteSize = (nuint)size;
        Encoding.UTF8.GetBytes(note, new Span<byte>((void*)added->Note, size));
        return added;
    }

    private static void Require(ErrorCode code)
    {
        if (code != ErrorCode.NoError) throw new KafkaException(code);
    }
}
