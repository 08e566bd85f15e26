using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Positions;

namespace Analytics.Actors.Engine.Brokers;

/// <summary>Why the positions of a partition cannot be placed on other brokers.</summary>
internal enum PlacementFailure
{
    /// <summary>The search has reached its limit before the record of the last position.</summary>
    LimitReached,

    /// <summary>The store has neither a record nor a time for any position.</summary>
    NothingKnown,

    /// <summary>Between two positions, the brokers have more records than the source had.</summary>
    ForeignRecords,
}

/// <summary>The exception that is thrown when the positions of a partition cannot be placed.</summary>
internal sealed class PlacementException(PlacementFailure failure) : Exception(failure.ToString())
{
    public PlacementFailure Failure => failure;
}

/// <summary>Where the shards resume a source partition on other brokers.</summary>
/// <param name="Cuts">The places of the distinct positions, in ascending order.</param>
internal sealed record PartitionPlacement(StoredSource Source, OffsetNumbering Numbering, IReadOnlyList<Cut> Cuts)
{
    /// <summary>The number of offsets that the slowest shard has yet to read.</summary>
    public required long Backlog { get; init; }

    /// <summary>The number of repeated records that the search has seen. No shard reads them.</summary>
    public required long RepeatCount { get; init; }

    /// <inheritdoc cref="MirrorRecords.DuplicateCount"/>
    public required long DuplicateCount { get; init; }

    /// <inheritdoc cref="MirrorSearch.UnreadCount"/>
    public required long UnreadCount { get; init; }

    /// <inheritdoc cref="SpanBuilder.UnidentifiedCount"/>
    public required int UnidentifiedCount { get; init; }

    /// <summary>True if the log starts after the first position, and nothing proves that no record lay between them.</summary>
    public required bool StartsLate { get; init; }

    public bool IsExact => Cuts.All(cut => cut.IsExact);

    /// <summary>Returns the shift for the next brokers of a store.</summary>
    public static long NextShift(long shift, IEnumerable<StoredSource> sources)
    {
        var highest = sources.Select(source => source.Anchors[^1].Next).Append(shift).Max();
        return ((highest / OffsetNumbering.ShiftStep) + 1) * OffsetNumbering.ShiftStep;
    }

    /// <summary>Places the positions of a finished search.</summary>
    /// <exception cref="PlacementException">The positions cannot be placed.</exception>
    public static PartitionPlacement Of(MirrorSearch search, long shift)
    {
        if (search.IsCutShort) throw new PlacementException(PlacementFailure.LimitReached);
        search.Records.End();
        var records = search.Records.All;
        var cuts = PositionCuts.Of(search) ?? throw new PlacementException(PlacementFailure.NothingKnown);
        var spans = new SpanBuilder(search.Source, records);
        foreach (var (from, to) in cuts.Zip(cuts.Skip(1)))
        {
            if (to.Index - from.Index > to.Anchor.Next - from.Anchor.Next) throw new PlacementException(PlacementFailure.ForeignRecords);
            spans.AddBetween(from, to);
        }

        var afterLastPosition = cuts[^1].Index == 0 ? search.From : records[cuts[^1].Index - 1].Offset + 1;
        var shiftedFrom = Math.Max(afterLastPosition, search.Records.RepeatsUntil);
        spans.AddShifted(cuts[^1], shiftedFrom, shift);
        var numbering = new OffsetNumbering(shift)
        {
            Spans = spans.Spans, ShiftedFrom = shiftedFrom, SlowestShard = search.Source.Readers.MinBy(reader => reader.Position.Next).Shard.Value,
        };
        var isAtLogStart = cuts[0] is { IsExact: false, Index: 0 } && search.From == search.Log.Low;
        return new PartitionPlacement(search.Source, numbering, cuts)
        {
            Backlog = search.Log.High - numbering.BrokerPosition(cuts[0].Anchor.Next),
            RepeatCount = search.Records.RepeatCount,
            DuplicateCount = search.Records.DuplicateCount,
            UnreadCount = search.UnreadCount,
            UnidentifiedCount = spans.UnidentifiedCount,
            StartsLate = isAtLogStart && (cuts.Any(cut => cut is { Kind: CutKind.RecordMissing, Index: 0 }) || search.Log.Low > 0),
        };
    }

    /// <summary>Returns the partition's row for the new brokers.</summary>
    /// <param name="liveFrom">The broker offset at which an unfinished warm history ends. If null, it ends at the last position.</param>
    public PartitionRow RowWith(string topicId, long? liveFrom)
    {
        var row = Source.Row with { TopicId = topicId };
        if (!Source.IsWarming) return row;
        var last = Cuts[^1].Anchor.Next;
        var hasWarmRecords = liveFrom > Numbering.BrokerPosition(last);
        return row with { GapTo = hasWarmRecords ? Numbering.StoredPosition(liveFrom!.Value) : last };
    }

    /// <summary>Returns true if a shard has yet to read this offset, and the offset does not name its former record any more.</summary>
    public bool Displaces(long offset) => offset >= Cuts[0].Anchor.Next && (offset >= Cuts[^1].Anchor.Next || Numbering.BrokerOffsetOf(offset) is null);

    /// <summary>The positions that were placed by a time. They keep that time, because nothing else could place them at the next switch.</summary>
    public IEnumerable<ShardPosition> TimedPositions =>
        from reader in Source.Readers
        join cut in Cuts on reader.Position.Next equals cut.Anchor.Next
        where cut is { Kind: CutKind.ByTime, Anchor.SinceMs: not null }
        select reader with { Position = reader.Position with { LastTimestampMs = Math.Max(0, cut.Anchor.TimeMs!.Value), LastChecksum = 0 } };
}
