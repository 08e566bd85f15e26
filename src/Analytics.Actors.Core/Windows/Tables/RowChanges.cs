using Analytics.Actors.Core.Protocol;
using Google.Protobuf;

namespace Analytics.Actors.Core.Windows.Tables;

/// <summary>Converts a <see cref="RowChange"/> to and from an item.</summary>
internal static class RowChanges
{
    public const string ReplicaIdentityRemedy =
        "Make the database report the whole previous row. In PostgreSQL, run ALTER TABLE ... REPLICA IDENTITY FULL.";

    // No JSON value begins with these bytes, so no producer and no module can send a change.
    private const byte DataMark = 1, OtherMark = 2;

    public static bool IsChange(ReadOnlySpan<byte> item) => item is [DataMark or OtherMark, ..];

    /// <summary>True if all items are changes that bring a station no data. They call no module, and take part in no batch.</summary>
    public static bool AreSilent(ReadOnlySpan<ReadOnlyMemory<byte>> items)
    {
        foreach (var item in items)
            if (item.Span is not [OtherMark, ..]) return false;
        return !items.IsEmpty;
    }

    /// <param name="isForKey">True if the change goes to the actor of a key.</param>
    public static byte[] ToItem(RowChange change, bool isForKey = false)
    {
        var item = new byte[1 + change.CalculateSize()];
        item[0] = change.Items.Count > 0 && !isForKey ? DataMark : OtherMark;
        change.WriteTo(item.AsSpan(1));
        return item;
    }

    public static RowChange Read(ReadOnlySpan<byte> item) => RowChange.Parser.ParseFrom(item[1..]);

    /// <summary>Returns the data that an item brings: the new items of a change, or else the item itself.</summary>
    public static IEnumerable<ReadOnlyMemory<byte>> DataOf(ReadOnlyMemory<byte> item) => item.Span switch
    {
        [DataMark, ..] => Read(item.Span).Items.Select(data => data.Memory),
        [OtherMark, ..] => [],
        _ => [item],
    };

    /// <summary>Returns the first of <see cref="DataOf"/>, or empty memory.</summary>
    public static ReadOnlyMemory<byte> FirstOf(ReadOnlyMemory<byte> item) => IsChange(item.Span) ? DataOf(item).FirstOrDefault() : item;

    /// <summary>True if both versions come from one record. Shards may have given a record without a timestamp different times.</summary>
    public static bool IsSame(this RowVersion version, RowVersion other) =>
        (version.Partition, version.Incarnation, version.Offset) == (other.Partition, other.Incarnation, other.Offset);

    /// <summary>Orders versions by their offsets within a partition, and otherwise by their timestamps.</summary>
    public static bool Precedes(this RowVersion version, RowVersion other) =>
        version.Partition >= 0 && (version.Partition, version.Incarnation) == (other.Partition, other.Incarnation)
            ? version.Offset < other.Offset : version.TimestampMs < other.TimestampMs;
}
