namespace Analytics.Actors.Core.Pipeline;

/// <summary>The device windows that keep the rows of a table for one declaration or lookup.</summary>
internal static class TableWindows
{
    public const string RowsSuffix = "#rows";

    /// <summary>The name of the window in which a station keeps its rows.</summary>
    public static string RowsName(TopicConfiguration reader) => reader.Name + RowsSuffix;

    /// <summary>The name of the window in which the actor of a key keeps the stations of its row.</summary>
    public static string KeysName(TopicConfiguration reader) => reader.Name + "#keys";

    public static TopicConfiguration[] Of(TopicConfiguration reader)
    {
        var rows = new TopicConfiguration
        {
            Name = RowsName(reader), Source = reader.SourceName, Protocol = reader.Protocol, Envelope = [], StationPaths = [], RowsOf = reader,
            IsDeviceWindow = true, IsDerived = true, Triggers = false,
        };
        return [rows, rows with { Name = KeysName(reader), IsKeyIndex = true }];
    }

    /// <summary>
    /// True for a grid whose samples are identified by their key and time. Its table can be far too large to remember the station of each row.
    /// </summary>
    public static bool IsSeries(TopicConfiguration reader) => reader is { Grid.IsSampled: true, IdField: null };
}
