using System.Text.Json;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Json;

namespace Analytics.Actors.Engine.Routing;

/// <summary>Recognizes the uploads of <c>recompute --publish</c>. They hold past results, which must not replace the current ones in a window.</summary>
internal sealed class RecomputedRecords(PipelineConfiguration pipeline)
{
    private static readonly FieldLocator Field = new(["recomputed"]);

    // Replication tools may drop headers, so the field counts too. In other topics, a field of that name belongs to the user.
    private readonly HashSet<string> outputs = pipeline.SourceTopics.Where(topic => topic.OutputOf is not null).Select(topic => topic.Name)
        .ToHashSet(StringComparer.Ordinal);

    public bool Matches(in LogRecord record) =>
        record.IsRecomputed || (outputs.Count > 0 && outputs.Contains(record.Partition.Topic) && HasField(record.Value.Span));

    private static bool HasField(ReadOnlySpan<byte> value) =>
        value.IndexOf("\"recomputed\""u8) >= 0 && Field.First(value) is { IsPresent: true, Kind: JsonTokenType.True };
}
