using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Core.Windows;

namespace Analytics.Actors.Tool.Export;

/// <summary>
/// Writes each example as one Parquet row, with one column per field of the input. A grid's numbers and times never pass through JSON.
/// </summary>
internal sealed class ParquetExamples : IExampleWriter
{
    private static readonly ColumnType Text = new(0, LeafType.Text), UtcTime = new(0, LeafType.UtcTime), Numbers = new(1, LeafType.Number);
    private static readonly Cell True = Cell.OfJson("true"u8.ToArray()), False = Cell.OfJson("false"u8.ToArray());

    private readonly PipelineConfiguration pipeline;
    private readonly CancellationToken cancellation;
    private readonly ParquetTableWriter table;
    private readonly HashSet<string> taken = new(StringComparer.Ordinal);
    private readonly Dictionary<string, int> fields = new(StringComparer.Ordinal);
    private readonly Dictionary<string, ((PeriodAxis, long, int) Key, long[] Times)> latestTimes = new(StringComparer.Ordinal);
    private readonly PooledBuffer json = new();
    private readonly int station, time, batch, origin, windowFull, label, window, quality;
    private Cell latestQuality;

    public ParquetExamples(string path, PipelineConfiguration pipeline, ModuleConfiguration module, CancellationToken cancellation)
    {
        this.pipeline = pipeline;
        this.cancellation = cancellation;
        table = new ParquetTableWriter(path);
        station = AddColumn("station", Text);
        time = AddColumn("time", UtcTime);
        batch = AddColumn("batch_id", Text);
        if (module.Forecast is not null)
        {
            origin = AddColumn("origin", UtcTime);
            windowFull = AddColumn("window_full", True.Type);
            label = AddColumn("label", Numbers);
        }

        if (module.Span is not null) window = AddColumn("_window", ColumnType.Json);
        quality = AddColumn("_data_quality", ColumnType.Json);
    }

    /// <inheritdoc cref="ParquetTableWriter.JsonColumns"/>
    public IEnumerable<string> JsonColumns => table.JsonColumns;

    public void Write(Example example)
    {
        var input = example.Input;
        table.Set(station, new Cell(Text, input.Station));
        table.Set(time, new Cell(UtcTime, input.TimeMs));
        table.Set(batch, new Cell(Text, example.BatchId));
        if (example.Label is { } values)
        {
            table.Set(origin, new Cell(UtcTime, example.OriginMs));
            table.Set(windowFull, example.IsWindowFull ? True : False);
            table.Set(label, new Cell(Numbers, new NumericSeries(values, values.Length, 1)));
        }

        if (input.Span is { } span && window > 0)
        {
            json.Clear();
            ModuleInput.Write(span, json);
            table.Set(window, Cell.OfJson(json.ToArray()));
        }

        json.Clear();
        input.WriteQuality(json);
        if (latestQuality.Value is not ReadOnlyMemory<byte> same || !same.Span.SequenceEqual(json.Written))
            latestQuality = new Cell(ColumnType.Json, (ReadOnlyMemory<byte>)json.ToArray());
        table.Set(quality, latestQuality);
        foreach (var name in input.Names)
        {
            if (!fields.TryGetValue(name, out var column)) fields.Add(name, column = AddColumn(name, default));
            table.Set(column, CellOf(input, name));
        }

        table.EndRow();
    }

    public void Complete() => table.Complete(cancellation);

    public void Dispose()
    {
        json.Dispose();
        table.Dispose();
    }

    private int AddColumn(string name, ColumnType type)
    {
        while (name.Length == 0 || !taken.Add(name)) name = $"input_{name}";
        return table.AddColumn(name, type);
    }

    private Cell CellOf(ModuleInput input, string name)
    {
        var (topic, fragment) = input.Fragments[input.FragmentIndexOf(name)];
        if (pipeline.Topics.GetValueOrDefault(topic)?.Grid is not { } grid) return Cell.OfJson(input.GetJson(name));
        if (name == grid.TimesName && TimesOf(topic, fragment!, name) is { } times)
            return new Cell(new ColumnType(1, LeafType.LocalTime), times);
        var depth = Contains(grid.RowSeries, name) ? 1 : Contains(grid.KeyedSeries, name) ? 2 : 0;
        return depth > 0 && input.TryGetSeries(name, out var series)
            ? new Cell(Numbers with { Depth = depth }, series) : Cell.OfJson(input.GetJson(name));
    }

    private static bool Contains(IReadOnlyList<FieldSelection> series, string name)
    {
        for (var index = 0; index < series.Count; index++)
            if (series[index].Name == name) return true;
        return false;
    }

    // Consecutive inputs usually belong to different stations and cover the same periods.
    private long[]? TimesOf(string topic, InputFragment fragment, string name)
    {
        if (fragment.FindMeasured(name) is not { } periods) return null;
        var key = (periods.Axis, periods.NewestMs, periods.Count);
        if (latestTimes.TryGetValue(topic, out var latest) && latest.Key == key) return latest.Times;
        var times = new long[periods.Count];
        for (var row = 0; row < times.Length; row++) times[row] = periods.Axis.LocalMs(periods.OldestMs + row * periods.PeriodMs);
        latestTimes[topic] = (key, times);
        return times;
    }
}
