namespace Analytics.Actors.Core.Records.Changes;

/// <summary>What has happened to a row, or to its whole table.</summary>
internal enum RowOperation { Insert, Update, Delete, Truncate }

/// <summary>The change of one table row, as a connector reports it.</summary>
/// <param name="Before">The previous row, or empty. A database may report only its key.</param>
/// <param name="After">The new row. Empty for a delete.</param>
internal readonly record struct RowEvent(RowOperation Operation, ReadOnlyMemory<byte> Before, ReadOnlyMemory<byte> After)
{
    /// <summary>Empty if the record does not name its table.</summary>
    public string Table { get; init; } = "";

    /// <summary>The primary key as a JSON object, if the value states it. Otherwise the record key is the primary key.</summary>
    public ReadOnlyMemory<byte>? Key { get; init; }
}
