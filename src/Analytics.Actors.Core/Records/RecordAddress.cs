using System.Globalization;

namespace Analytics.Actors.Core.Records;

/// <summary>The topic, partition and offset of a source record.</summary>
internal readonly record struct RecordAddress(TopicPartition Partition, long Offset)
{
    public override string ToString() =>
        string.Create(CultureInfo.InvariantCulture, $"topic {Partition.Topic}, partition {Partition.Partition}, offset {Offset}");
}

/// <summary>The record that a shard is processing. Failure messages use it to name the record.</summary>
internal sealed class RecordCursor
{
    /// <summary>Null between records.</summary>
    public RecordAddress? Current { get; set; }
}

/// <summary>A record caused a failure that cannot become a dead letter. Its shard or the node stops.</summary>
internal sealed class RecordFailedException(RecordAddress record, Exception cause, ShardId? shard = null)
    : Exception($"Cannot process the record at {record}: {RecordFault.Describe(cause)}{(shard is null ? "" : $" (shard {shard})")}", cause)
{
    public RecordAddress Record => record;

    /// <summary>The message, followed by the command that skips the record.</summary>
    public string WithAdvice => $"{Message.TrimEnd('.')}. To turn this record into a dead letter, stop all nodes and run: "
        + $"analytics store skip {record.Partition.Topic} {record.Partition.Partition} {record.Offset}";
}
