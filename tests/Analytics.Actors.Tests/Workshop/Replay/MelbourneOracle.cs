using System.Globalization;
using System.IO.Compression;

namespace Analytics.Actors.Tests.Workshop.Replay;

/// <summary>
/// Computes directly from the CSV files the state that a station must have after a replay of the Melbourne data. This independent check shares no
/// code with the replay, the windows or the modules.
/// </summary>
public sealed class MelbourneOracle
{
    private readonly string dataDirectory;
    private readonly List<string> times = [];
    private readonly Dictionary<string, int> rows;
    private readonly Dictionary<string, List<string>> volume;
    private readonly Dictionary<string, List<string>> price;

    public MelbourneOracle(string dataDirectory)
    {
        this.dataDirectory = dataDirectory;
        volume = Load(Path.Combine(dataDirectory, "charged_mel_volume.csv.gz"), times);
        price = Load(Path.Combine(dataDirectory, "charged_mel_e_price.csv.gz"), null);
        rows = times.Select((time, row) => (time, row)).ToDictionary(pair => pair.time, pair => pair.row);
    }

    /// <summary>The 37 stations that the data's README recommends.</summary>
    public static IReadOnlyList<string> Stations { get; } =
        "0 1 10 11 13 14 19 2 21 22 23 24 25 26 28 29 31 32 34 39 40 43 45 46 5 52 53 54 55 56 57 58 59 6 62 7 9".Split(' ');

    /// <summary>
    /// Returns the grid after the push at a midnight. It has 168 periods and ends with the last hour before that midnight. Periods before the start of the
    /// data are zero.
    /// </summary>
    /// <param name="days">The midnight of the push, in whole days since the start of the data, 2023-04-01 00:00.</param>
    public ExpectedWindow Window(string station, int days)
    {
        var pushed = new DateTime(2023, 4, 1).AddDays(days);
        var sendTime = new string[168];
        var power = new string[168];
        for (var i = 0; i < 168; i++)
        {
            sendTime[i] = pushed.AddHours(i - 168).ToString("yyyy-MM-dd HH:mm:ss", CultureInfo.InvariantCulture);
            power[i] = rows.TryGetValue(sendTime[i], out var row) ? volume[station][row] : "0";
        }

        return new ExpectedWindow(sendTime, power);
    }

    /// <summary>
    /// Returns the expected results of evaluation_model for that window. The revenue is computed only if the station's price is constant within each
    /// of its days, for which the replayed tariffs are exact.
    /// </summary>
    public ExpectedEvaluation Evaluation(string station, int days)
    {
        var load = Window(station, days).OutputPowerPerStationAvg.Select(text => double.Parse(text, CultureInfo.InvariantCulture)).ToList();
        double energy = 0, peak = 0;
        foreach (var kilowatts in load)
        {
            energy += kilowatts;
            peak = Math.Max(peak, kilowatts);
        }

        var hours = Math.Min(168, days * 24);
        var prices = price[station].GetRange((days * 24) - hours, hours).ConvertAll(text => double.Parse(text, CultureInfo.InvariantCulture));
        var isExact = prices.Chunk(24).All(day => day.Distinct().Count() == 1);
        double? revenue = isExact ? load.TakeLast(hours).Zip(prices, (kwh, fee) => kwh * fee).Sum() : null;
        return new ExpectedEvaluation(energy, energy / hours, peak, energy == 0 ? null : peak / (energy / hours), revenue);
    }

    /// <summary>
    /// Returns the calendar that is published at that midnight. It covers one week in each direction, with Victoria's public holidays and weekends.
    /// </summary>
    public static IReadOnlyList<(string Date, bool IsHoliday, bool IsWeekend)> Calendar(int days)
    {
        string[] holidays = ["2023-04-07", "2023-04-10", "2023-04-25", "2023-06-12", "2023-09-29"];
        return [.. Enumerable.Range(days - 7, 15).Select(day =>
        {
            var date = new DateTime(2023, 4, 1).AddDays(day);
            var text = date.ToString("yyyy-MM-dd", CultureInfo.InvariantCulture);
            return (text, holidays.Contains(text), date.DayOfWeek is DayOfWeek.Saturday or DayOfWeek.Sunday);
        })];
    }

    /// <summary>
    /// Returns the grid capacities in kW. Each is the largest number of plug-hours in an hour, rounded up, times the average power of a plug.
    /// </summary>
    public IReadOnlyDictionary<string, double> GridCapacities()
    {
        var plugHours = Load(Path.Combine(dataDirectory, "charged_mel_duration.csv.gz"), null);
        var lines = File.ReadAllLines(Path.Combine(dataDirectory, "charged_mel_stations.csv"));
        var names = lines[0].Replace("\"", "").Split(',');
        int id = Array.IndexOf(names, "station_id"), power = Array.IndexOf(names, "avg_power");
        return lines.Skip(1).Where(line => line.Length > 0).Select(line => line.Split(',')).Where(values => plugHours.ContainsKey(values[id])).ToDictionary(
            values => values[id],
            values => (double)((decimal)Math.Ceiling(plugHours[values[id]].Max(text => double.Parse(text, CultureInfo.InvariantCulture)) - 1e-9)
                * decimal.Parse(values[power], NumberStyles.Float, CultureInfo.InvariantCulture)));
    }

    private static Dictionary<string, List<string>> Load(string path, List<string>? times)
    {
        using var reader = new StreamReader(new GZipStream(File.OpenRead(path), CompressionMode.Decompress));
        var names = reader.ReadLine()!.Split(',');
        var columns = names.Skip(1).ToDictionary(name => name, _ => new List<string>());
        while (reader.ReadLine() is { Length: > 0 } line)
        {
            var values = line.Split(',');
            times?.Add(values[0]);
            for (var i = 1; i < names.Length; i++) columns[names[i]].Add(values[i]);
        }

        return columns;
    }
}

/// <summary>The expected fields of the grid. Values are as in the file, with "0" for a filled period.</summary>
public sealed record ExpectedWindow(IReadOnlyList<string> SendTime, IReadOnlyList<string> OutputPowerPerStationAvg);

/// <summary>The expected evaluation of a station.</summary>
/// <param name="Revenue">Null if the station's price changes within the day.</param>
public sealed record ExpectedEvaluation(
    double EnergyKwh, double AveragePowerKw, double PeakPowerKw, double? PeakToAverageRatio, double? Revenue);
