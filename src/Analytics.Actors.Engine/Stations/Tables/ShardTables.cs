using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Windows.Devices;
using Analytics.Actors.Engine.Checkpoints;
using Google.Protobuf;

namespace Analytics.Actors.Engine.Stations.Tables;

/// <summary>
/// What a shard knows about whole tables: their truncations, and the rows of global topics. A truncation reaches a passivated station when that
/// station is next loaded.
/// </summary>
internal sealed class ShardTables
{
    private readonly Dictionary<string, TableState> tables = new(StringComparer.Ordinal);
    private readonly HashSet<string> changed = new(StringComparer.Ordinal);

    public bool IsDirty => changed.Count > 0;

    public bool HasTruncations { get; private set; }

    /// <summary>Returns the version of a row that a record writes.</summary>
    public static RowVersion VersionOf(TopicConfiguration reader, in ItemOrigin origin) => new()
    {
        TimestampMs = origin.TimestampMs, Incarnation = origin.Source.Incarnation, Offset = origin.Offset,
        Partition = origin.Source.Topic == reader.SourceName ? origin.Source.Partition : -1,
    };

    public TableState Of(TopicConfiguration reader)
    {
        if (!tables.TryGetValue(reader.Name, out var table)) tables.Add(reader.Name, table = new TableState());
        return table;
    }

    /// <summary>Returns the state of a table, and includes it in the next checkpoint.</summary>
    public TableState Edit(TopicConfiguration reader)
    {
        changed.Add(reader.Name);
        return Of(reader);
    }

    public void Truncate(TopicConfiguration reader, string table, RowVersion version)
    {
        var state = Edit(reader);
        if (state.Truncations.FirstOrDefault(known => known.Table == table) is { } earlier) state.Truncations.Remove(earlier);
        state.Truncations.Add(new TruncationState { Table = table, Version = version });
        state.TruncationCount++;
        HasTruncations = true;
    }

    /// <summary>True if the stored rows of an actor precede a truncation.</summary>
    public bool IsBehind(TopicConfiguration reader, byte[] stored) =>
        Of(reader).TruncationCount is > 0 and var count && WindowState.Parser.ParseFrom(stored).Table?.TruncationCount < count;

    public void Restore(TopicConfiguration reader, byte[] state)
    {
        var table = tables[reader.Name] = TableState.Parser.ParseFrom(state);
        HasTruncations |= table.TruncationCount > 0;
    }

    public void TakeChanged(List<EntityState> entities)
    {
        foreach (var name in changed) entities.Add(new EntityState(EntityKind.Global, name + TableWindows.RowsSuffix, tables[name].ToByteArray()));
        changed.Clear();
    }
}
