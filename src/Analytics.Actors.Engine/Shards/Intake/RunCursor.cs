using Analytics.Actors.Core;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Engine.Progress;
using Analytics.Actors.Engine.Sources;

namespace Analytics.Actors.Engine.Shards.Intake;

/// <summary>Finds the records of a run that concern one shard. It keeps its place, because a merge may switch between runs after every record.</summary>
internal sealed class RunCursor(ShardId shard, PartitionCursor partition)
{
    /// <summary>The value of <see cref="Offset"/> if the rest of the run has nothing for the shard.</summary>
    public const long None = long.MaxValue;

    private int nextRow, nextManifest, nextOutput;

    public PartitionCursor Partition => partition;

    public RoutedRun Run { get; private set; } = null!;

    /// <summary>The fast-path state for plain records of the run's incarnation, or null before the first such record.</summary>
    public PlainSource? Plain { get; set; }

    /// <summary>The offset of the shard's next record.</summary>
    public long Offset { get; private set; }

    /// <summary>The index of that record in the run, or else of the run's last record. It is -1 in a run without records.</summary>
    public int Index { get; private set; }

    /// <summary>The row with the shard's events of the record, or null if it has none.</summary>
    public int? Row => Run.RowsOf(shard.Value) is var rows && nextRow < rows.Length && Run.Events.Records[rows[nextRow]].Offset == Offset
        ? rows[nextRow] : null;

    public Manifest? Manifest => nextManifest < Run.Manifests.Count && Run.Manifests[nextManifest].Manifest is var next && next.Offset == Offset ? next : null;

    public Origin? WrittenBy => nextOutput < Run.Outputs.Count && Run.Outputs[nextOutput] is var next && next.Offset == Offset ? next.Origin : null;

    public void Begin(RoutedRun run)
    {
        if (Plain?.Source.Incarnation != run.Opening.Incarnation) Plain = null;
        Run = run;
        nextRow = nextManifest = nextOutput = Index = 0;
        Seek();
    }

    /// <summary>Moves to the first record that the shard has not received.</summary>
    public void Seek()
    {
        var records = Run.Records;
        var from = Run.Opening.Reader is null ? FindRouted(partition.Received) : partition.Received;
        if (records.IsEmpty || records[^1].Offset < from)
        {
            Offset = None;
            Index = records.Length - 1;
            return;
        }

        // Offsets are consecutive, unless transactions or compaction have left gaps.
        var guess = from - records[0].Offset;
        if ((ulong)guess < (ulong)records.Length && records[(int)guess].Offset == from) Index = (int)guess;
        while (records[Index].Offset < from) Index++;
        Offset = records[Index].Offset;
    }

    // A record's manifest and its station events are processed together.
    private long FindRouted(long from)
    {
        var rows = Run.RowsOf(shard.Value);
        var manifests = Run.Manifests;
        var outputs = Run.Outputs;
        while (nextRow < rows.Length && Run.Events.Records[rows[nextRow]].Offset < from) nextRow++;
        while (nextManifest < manifests.Count && !IsOwnAndUnread(nextManifest)) nextManifest++;
        while (nextOutput < outputs.Count && outputs[nextOutput].Offset < from) nextOutput++;
        var offset = nextRow < rows.Length ? Run.Events.Records[rows[nextRow]].Offset : None;
        if (nextManifest < manifests.Count) offset = Math.Min(offset, manifests[nextManifest].Manifest.Offset);
        return nextOutput < outputs.Count ? Math.Min(offset, outputs[nextOutput].Offset) : offset;

        bool IsOwnAndUnread(int index) => manifests[index].Shard == shard.Value && manifests[index].Manifest.Offset >= from;
    }
}
