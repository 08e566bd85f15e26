using Analytics.Actors.Node.Configuration;

namespace Analytics.Actors.Tool.RecordFiles;

/// <summary>Presents a table with a time column and one column per station as a table with one row per station and time.</summary>
internal sealed class WideTable : ITable
{
    private readonly ITable source;
    private readonly int time;
    private readonly int[] stations;

    /// <param name="field">The field that the cells hold.</param>
    public WideTable(ITable source, string stationField, string timeField, string field)
    {
        this.source = source;
        var columns = source.Columns.Index().ToList();
        var first = source.Rows().FirstOrDefault().Cells;
        time = columns.FindIndex(column => TopicFields.Simplify(column.Item.Name) == TopicFields.Simplify(timeField));
        if (time < 0) time = columns.FindIndex(column => TopicFields.IsTimeName(column.Item.Name));
        if (time < 0) time = first is null ? 0 : Array.FindIndex(first, TimeColumn.LooksLikeTime);
        if (time < 0) throw new BadArgumentsException($"{Name}: --wide needs a column of times. Name that column {timeField}.");
        stations = [.. columns.Where(column => column.Index != time && !TopicFields.IsIndexName(column.Item.Name)).Select(column => column.Index)];
        if (stations.CountBy(index => source.Columns[index].Name).FirstOrDefault(name => name.Value > 1).Key is { } repeated)
            throw new BadArgumentsException($"{Name}: station {repeated} has two columns. Remove one of them.");
        var type = stations.All(index => source.Columns[index].Type == CellType.Json) ? CellType.Json : CellType.Unknown;
        Columns = [(stationField, CellType.Text), (timeField, source.Columns[time].Type), (field, type)];
    }

    public string Name => source.Name;
    public IReadOnlyList<(string Name, CellType Type)> Columns { get; }
    public bool SuggestsDecimalPoint => source.SuggestsDecimalPoint;

    public IEnumerable<TableRow> Rows()
    {
        foreach (var (line, cells) in source.Rows())
        {
            foreach (var index in stations)
                if (cells[index].Length > 0) yield return new TableRow(line, [source.Columns[index].Name, cells[time], cells[index]]);
        }
    }
}
