using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Windows.Devices;
using Analytics.Actors.Core.Windows.Tables;
using Kind = Analytics.Actors.Core.Protocol.RowChange.Types.Kind;

namespace Analytics.Actors.Engine.Stations.Tables;

/// <summary>
/// The behavior of the actor of a row's key. It remembers the stations of the row, and withdraws the row from a station that a delete or an update does
/// not name. The rows themselves go directly to their stations, so they keep their order and their batches.
/// </summary>
internal static class KeyIndex
{
    private static readonly Rejection NoSample = new(DeadLetter.DeleteFailed,
        "The delete has only the primary key of the row, and a grid finds a sample by its station, key and time. "
        + $"{RowChanges.ReplicaIdentityRemedy} For a table of sessions, you can declare \"id\" instead.");

    /// <param name="rows">The configuration of the window in which the stations keep their rows.</param>
    public static void Apply(TableState index, TopicConfiguration rows, RowChange change, in ItemOrigin origin, IDeviceOutput output, long clockMs)
    {
        var version = ShardTables.VersionOf(rows.RowsOf!, origin);
        if (change.Items.Count > 0 && index.IsSuperseded(change.Key, version)) return;
        if (change.Kind == Kind.Withdraw) index.End(change.Key, change.Version, change.DueMs, clockMs);
        else if (TableWindows.IsSeries(rows.RowsOf!)) CheckDelete(index, rows.RowsOf!, change, origin, output, clockMs);
        else if (change.Items.Count > 0 || TableRows.IsSameTable(index.Find(change.Key)?.Table ?? "", change.Table))
        {
            foreach (var old in index.RemoveAll(row => row.Key == change.Key))
            {
                var withdrawal = new RowChange { Kind = Kind.Withdraw, Key = old.Key, Version = old.Version, DueMs = origin.TimestampMs };
                foreach (var station in old.Items.Except(change.Items).Except(change.Before))
                    output.Forward(station.ToStringUtf8(), rows, RowChanges.ToItem(withdrawal), origin);
            }

            if (change.Items.Count > 0) index.Rows.Add(new RowState { Key = change.Key, Table = change.Table, Items = { change.Items }, Version = version });
        }

        index.TakeEnded(clockMs);
    }

    // A delete that has not reached its station becomes one dead letter, whether it comes as an event, as a tombstone, or as both.
    private static void CheckDelete(TableState index, TopicConfiguration reader, RowChange change, in ItemOrigin origin, IDeviceOutput output, long clockMs)
    {
        var followsEvent = change.Kind == Kind.Tombstone && index.Ends.Count > 0;
        index.Ends.Clear();
        if (change.Kind == Kind.Delete) index.End(change.Key, ShardTables.VersionOf(reader, origin), clockMs, clockMs);
        if (!followsEvent && change.Before.Count == 0) output.Reject(reader.Name, NoSample, change.Key.Memory, origin);
    }
}
