using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Changes;
using Analytics.Actors.Core.Records.Json;
using Analytics.Actors.Core.Windows.Tables;
using Google.Protobuf;

namespace Analytics.Actors.Engine.Routing.Tables;

/// <summary>What a tombstone means in a topic that is not declared as a table.</summary>
internal static class Tombstones
{
    /// <summary>Returns the item that removes one row, if the key has more columns than the station id. Otherwise returns null.</summary>
    public static byte[]? RowRemovalOf(ReadOnlyMemory<byte> recordKey)
    {
        var key = RowKey.Of(new ConnectEnvelopes().Open(recordKey).Span);
        if (key.ColumnCount < 2) return null;
        var columns = ByteString.CopyFrom(key.Json.Span);
        return RowChanges.ToItem(new RowChange { Kind = RowChange.Types.Kind.Tombstone, Key = columns, Before = { columns } });
    }

    /// <summary>Returns the rejection of a tombstone whose key identifies something, but no station. Returns null for any other key.</summary>
    public static Rejection? ExplainNoStation(ReadOnlyMemory<byte> recordKey)
    {
        if (BinaryText.IsBinary(recordKey.Span))
            return new Rejection(DeadLetter.DeleteFailed, $"The tombstone deletes nothing.{BinaryText.Advise(recordKey.Span)}");
        var key = RowKey.Of(new ConnectEnvelopes().Open(recordKey).Span);
        if (!key.HasNames) return null;
        return new Rejection(DeadLetter.DeleteFailed, $"The key {JsonText.Display(key.Json.Span)} of the tombstone names no station. "
            + "Declare the topic as a table with \"unwrap\": \"debezium\", so that the node remembers the station of each key.");
    }
}
