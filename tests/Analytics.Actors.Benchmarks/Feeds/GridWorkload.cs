using Analytics.Actors.Tool.Demo.Fleet;
using Analytics.Actors.Workshop.Bench.Workloads;
using static Analytics.Actors.Core.Times.Milliseconds;

namespace Analytics.Actors.Benchmarks.Feeds;

/// <summary>
/// The workload that load_prediction reads. Every hour, each station pushes its last 168 hours for 8 guns (69.7 KB). A day consists of one calendar
/// record, one parameter record per station, and then 24 pushes per station.
/// </summary>
internal sealed class GridWorkload(int stations = 100, WorkloadOptions? options = null) : StationWorkload(stations, options ?? new WorkloadOptions())
{
    private const int PushesADay = 24;

    public override string Name => "grid";

    public override IReadOnlyList<string> Topics { get; } = [ScheduleTopics.StationParam, ScheduleTopics.RealtimeData, ScheduleTopics.Calendar];

    /// <summary>The number of records per day.</summary>
    public long Day => 1 + ((1L + PushesADay) * Stations);

    public override string Pipeline(bool keyed) => Product(keyed, Topics, "load_prediction");

    public override WorkloadRecord At(long number)
    {
        var day = number / Day;
        var within = number % Day;
        if (within == 0) return Calendar(day);
        if (within <= Stations) return Parameters((int)(within - 1), day);
        var push = within - 1 - Stations;
        return Push((int)(push % Stations), (day * PushesADay) + (push / Stations));
    }

    /// <summary>Returns the calendar record for the days around the given day.</summary>
    public WorkloadRecord Calendar(long day)
    {
        var timeMs = TimeOf(day * PushesADay);
        return new WorkloadRecord(ScheduleTopics.Calendar, [], timeMs, Payloads.Calendar(DateTime.UnixEpoch.AddMilliseconds(timeMs)));
    }

    /// <summary>Returns the parameter record, which describes a station's equipment.</summary>
    public WorkloadRecord Parameters(int station, long day) =>
        List(ScheduleTopics.StationParam, station, TimeOf(day * PushesADay), null, Payloads.Param);

    /// <summary>Returns a station's push that ends with the given hour, counted from the start.</summary>
    public WorkloadRecord Push(int station, long hour, int hours = 168) =>
        Hours(station, TimeOf(hour), hours) with { TimestampMs = TimeOf(hour) + (station * HourMs / Stations) };

    private long TimeOf(long hour) => Options.StartMs + (hour * HourMs);
}
