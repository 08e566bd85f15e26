using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Node.Tracing;

namespace Analytics.Actors.Tool.RecordFiles;

/// <summary>Orders consecutive records with the same timestamp by their topics, as a node does in a backlog.</summary>
internal static class TiedRecords
{
    // Bounds the memory for a file whose records all have the same timestamp.
    private const int CountMax = 100_000;

    public static IEnumerable<RecordedLine> Sort(IEnumerable<RecordedLine> lines, TopicGroups groups)
    {
        List<RecordedLine> tied = [];
        foreach (var line in lines.Append(null))
        {
            if (tied is [var first, ..] && (line is not { IsRecord: true } || line.TimestampMs != first.TimestampMs || tied.Count == CountMax))
            {
                foreach (var next in tied.Count == 1 ? tied.AsEnumerable() : tied.OrderBy(record => groups.RankOf(record.Topic!))) yield return next;
                tied.Clear();
            }

            if (line is { IsRecord: true }) tied.Add(line);
            else if (line is not null) yield return line;
        }
    }
}
