using Analytics.Actors.Core.Checkpoints;
using Analytics.Actors.Core.Outputs;
using Analytics.Actors.Core.Routing;

namespace Analytics.Actors.Core.Shards;

/// <summary>Tells what a shard has had before: by its place in the source, and where it is an output of ours by its origin.</summary>
internal sealed class Repeats(ShardSettings settings, ShardOutputs outputs, Marks marks)
{
    /// <summary>Under these names marks are kept of what others tell the shard: parts, and manifests and answers of batches. No topic has them.</summary>
    public TopicPartition PartsLog { get; } = new(settings.PartsTopic, outputs.Shard.Value);
    public TopicPartition BatchLog { get; } = new(settings.BatchTopic, outputs.Shard.Value);

    /// <summary>Parts dropped because they had been seen.</summary>
    public long PartCount { get; private set; }

    /// <summary>Records that senders named as sent and that never came.</summary>
    public long MissingRecords { get; set; }

    /// <summary>The mark of what the shard has had of a source, or of one writer's outputs.</summary>
    public Marks.Mark MarkOf(TopicPartition log, SourcePartition source) => marks.Of(log, source);

    public Marks.Mark MarkOf(TopicPartition log, in Origin origin, string topic) =>
        marks.Of(log, new OriginRun(origin.Store, origin.Shard, topic, origin.Partition));

    public bool IsNew(Marks.Mark mark, SourcePartition source, Place place)
    {
        if (mark.Advance(place)) return true;
        PartCount++;
        if (settings.DetailedEvents) outputs.Raise(new PartRepeated(outputs.Shard, source, place));
        return false;
    }

    /// <summary>
    /// An output of ours that its writer sent twice stands at two offsets; its origin tells. Its batch is that of the first copy, whose answer is
    /// given or on its way: one for the repeat could only take that one's place.
    /// </summary>
    /// <param name="mark">Of its writer; null: the record is none of ours.</param>
    public bool IsNewOutput(Marks.Mark? mark, Place place)
    {
        if (mark is null || mark.Advance(place)) return true;
        PartCount++;
        return false;
    }

    /// <summary>An output of ours from after the backup that the store was restored from: it is written again.</summary>
    public bool IsTakenBack(in Origin origin, string topic)
    {
        if (!settings.Earlier.TookBack(origin, topic)) return false;
        outputs.Raise(new OutputTakenBack(outputs.Shard, origin, topic));
        return true;
    }

    /// <summary>A copy that comes later may concern another shard than the first one did: a sequence not above the highest is a repeat for all.</summary>
    public void NoteWritten(in Origin origin, string topic)
    {
        if (settings.Earlier.TookBack(origin, topic)) return;
        var place = new Place(origin.Sequence, int.MaxValue, int.MaxValue);
        MarkOf(PartsLog, origin, topic).Advance(place);
        MarkOf(BatchLog, origin, topic).Advance(place);
    }

    /// <summary>A sender names the offset that it sent before: one above the mark never came.</summary>
    public void NoticeMissing(SourcePartition source, Marks.Mark mark, long previousOffset)
    {
        if (previousOffset <= mark.Highest.Offset) return;
        MissingRecords++;
        outputs.Raise(new RecordMissing(outputs.Shard, source, previousOffset));
    }
}
