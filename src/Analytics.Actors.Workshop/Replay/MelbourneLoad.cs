using System.Globalization;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Windows.Shaping;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Samples;

namespace Analytics.Actors.Workshop.Replay;

/// <summary>
/// The hourly load of the Melbourne stations, and the contents of their windows at any hour. The last 20 % of the hours are the test set.
/// </summary>
/// <param name="Times">The start of each hour.</param>
/// <param name="Load">The kWh of each hour, per station.</param>
internal sealed record MelbourneLoad(IReadOnlyList<string> Stations, IReadOnlyList<DateTime> Times, IReadOnlyList<double[]> Load)
{
    public const int WindowHours = 168;

    private static readonly LoadPrediction Predictor = new();

    public int FirstTestHour => Times.Count * 8 / 10;

    /// <summary>The time range of the test set, formatted for reports.</summary>
    public string TestTime => string.Create(CultureInfo.InvariantCulture, $"from {Times[FirstTestHour]:yyyy-MM-dd HH:mm} to {Times[^1]:yyyy-MM-dd HH:mm}");

    public static MelbourneLoad Read(string directory, IReadOnlyList<string> ids)
    {
        var table = new DataSetTable(directory, "charged_mel_volume.csv.gz");
        var columns = ids.Select(table.Column).ToArray();
        var times = new List<DateTime>();
        var load = columns.Select(_ => new List<double>()).ToArray();
        foreach (var row in table.Rows())
        {
            times.Add(table.Time(row[0]));
            for (var station = 0; station < columns.Length; station++)
                load[station].Add(double.Parse(table.Number(row[columns[station]]), CultureInfo.InvariantCulture));
        }

        if (times.Count < (WindowHours + AnalogDays.Horizon) * 5)
            throw new BadArgumentsException(
                $"The data in {directory} covers only {times.Count} hours. The last 20% of the data must cover at least one week plus one day.");
        return new MelbourneLoad(ids, times, [.. load.Select(values => values.ToArray())]);
    }

    /// <summary>Returns the grid of the hours before this hour, and the calendar.</summary>
    public IReadOnlyList<TopicFragment> Fragments(int station, int hour, int hours = WindowHours)
    {
        var today = DateOnly.FromDateTime(Times[hour]);
        var dates = Enumerable.Range(-7, 15).Select(today.AddDays).ToList();
        return
        [
            new("SCHEDULE-STATION-REALTIME-DATA", new ColumnsFragment()
                .Add("sendTime",
                    Enumerable.Range(hour - hours, hours).Select(past => Times[past].ToString("yyyy-MM-dd HH:mm:ss", CultureInfo.InvariantCulture)))
                .Add("outputPowerPerStationAvg", Load[station][(hour - hours)..hour])),
            new("SCHEDULE-ENVIRONMENT-CALENDAR", new ColumnsFragment()
                .Add("date", dates.Select(date => date.ToString("yyyy-MM-dd", CultureInfo.InvariantCulture)))
                .Add("isHoliday", [.. dates.Select(date => MelbourneStations.Holidays.Contains(date) ? 1.0 : 0.0)])
                .Add("isWeekend", [.. dates.Select(date => date.DayOfWeek is DayOfWeek.Saturday or DayOfWeek.Sunday ? 1.0 : 0.0)])),
        ];
    }

    public ModuleInput Input(int station, int hour, IReadOnlyList<TopicFragment> fragments) =>
        StudiedModule.InputOf(Stations[station], Times[hour], fragments);

    /// <summary>Returns the result of load_prediction at the start of this hour, as dependent modules receive it.</summary>
    /// <remarks>A longer window stands in for the module's private state, so that the calls can run in any order.</remarks>
    public JsonFragment Forecast(int station, int hour) =>
        JsonFragment.Parse(Predictor.Call(Input(station, hour, Fragments(station, hour, Math.Min(hour, LoadHistory.HoursMax))), CancellationToken.None).Json);
}
