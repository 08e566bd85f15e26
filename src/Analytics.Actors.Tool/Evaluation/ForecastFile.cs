using System.Globalization;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Engine.Forecasts;
using Analytics.Actors.Node.Configuration;

namespace Analytics.Actors.Tool.Evaluation;

/// <summary>Writes each forecast value of a backtest beside its actual value and the baselines, for <c>evaluate --out</c>.</summary>
internal sealed class ForecastFile(IRowWriter writer) : IDisposable
{
    private readonly List<string> columns =
        ["module", "station", "origin", "time", "lead", "actual", "forecast", "mean", .. Baseline.All.Select(one => one.Code)];
    private readonly Dictionary<double, int> levelColumns = [];
    private readonly List<object?> row = [];

    public long Rows { get; private set; }

    /// <summary>
    /// Returns a function that creates a writer for a path, in the format that the extension of <paramref name="name"/> selects.
    /// </summary>
    public static Func<string, IRowWriter> FormatOf(string name) => Path.GetExtension(name).ToUpperInvariant() switch
    {
        ".CSV" => path => new CsvRows(path),
        ".PARQUET" or ".PQ" => path => new ParquetRows(path),
        ".JSONL" or ".NDJSON" => path => new JsonRows(path),
        _ => throw new BadArgumentsException($"--out {name}: The file name must end with .csv, .parquet or .jsonl."),
    };

    /// <param name="originMs">The position of the input's newest period on the axis.</param>
    public void Write(string module, string station, PeriodAxis axis, long originMs, Prediction prediction, double[] actual)
    {
        foreach (var level in prediction.Quantiles.Keys)
        {
            if (levelColumns.Count < ForecastValues.LevelsMax && levelColumns.TryAdd(level, columns.Count))
                columns.Add(string.Create(CultureInfo.InvariantCulture, $"q{level}"));
        }

        Span<double> baselines = stackalloc double[Baseline.All.Count];
        for (var lead = 0; lead < prediction.Values.Length; lead++)
        {
            if (double.IsNaN(prediction.Values[lead])) continue;
            row.Clear();
            row.AddRange(module, station, Time(originMs), Time(originMs + (lead + 1) * axis.PeriodMs), lead + 1);
            row.AddRange(Number(actual[lead]), prediction.Values[lead], Number(prediction.Means[lead]));
            prediction.Baselines.CopyTo(baselines, lead);
            foreach (var value in baselines) row.Add(Number(value));
            while (row.Count < columns.Count) row.Add(null);
            foreach (var (level, quantiles) in prediction.Quantiles)
                if (levelColumns.TryGetValue(level, out var column)) row[column] = Number(quantiles[lead]);
            writer.Write(columns, row);
            Rows++;
        }

        DateTimeOffset Time(long axisMs) => DateTimeOffset.FromUnixTimeMilliseconds(axis.UtcMs(axisMs));

        static double? Number(double value) => double.IsFinite(value) ? value : null;
    }

    public void Complete(CancellationToken cancellation) => writer.Complete(cancellation);

    public void Dispose() => writer.Dispose();
}
