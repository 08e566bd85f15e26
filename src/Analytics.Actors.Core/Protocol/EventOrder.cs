using Analytics.Actors.Core.Times;

namespace Analytics.Actors.Core.Protocol;

/// <summary>Converts an <see cref="OrderKey"/> to and from its wire format.</summary>
internal sealed partial class EventOrder
{
    public OrderKey Key => new(TimeMs, Rank, Partition, Offset, Index);

    public static EventOrder Of(in OrderKey key) =>
        new() { TimeMs = key.TimeMs, Rank = key.Rank, Partition = key.Partition, Offset = key.Offset, Index = key.Index };
}
