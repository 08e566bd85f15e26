using Analytics.Actors.Core.Times;

namespace Analytics.Actors.Core.Protocol;

/// <summary>Converts an <see cref="OrderKey"/> to and from its wire format.</summary>
internal sealed partial class EventOrder
{
    public OrderKey Key => new(TimeMs, Rank, Partition, Offset, Index) { Hops = Hops, Path = Path.Length > 0 ? Path : null };

    public static EventOrder Of(in OrderKey key) => new()
    {
        TimeMs = key.TimeMs, Rank = key.Rank, Partition = key.Partition, Offset = key.Offset, Index = key.Index, Hops = key.Hops, Path = key.Path ?? "",
    };
}
