using System.Globalization;
using System.Text.Unicode;
using Analytics.Actors.Tool.Demo.Fleet;

namespace Analytics.Actors.Workshop.Bench.Workloads;

/// <summary>
/// The workload of Theodolite's UC2 (downsampling). Each sensor sends one single-value record per second, and the pipeline computes six statistics
/// per sensor over one-minute tumbling windows.
/// </summary>
internal sealed class Uc2Workload(int stations = 1_000, WorkloadOptions? options = null) : Workload(stations, options ?? new WorkloadOptions())
{
    public const string Topic = "UC2-MEASUREMENT", Module = "uc2_statistics";

    public override string Name => "uc2";

    public override IReadOnlyList<string> Topics { get; } = [Topic];

    /// <summary>Creates a workload in which the last value of each sensor is in the first second of a minute, and closes the minute before.</summary>
    public static Uc2Workload EndingAt(long minuteMs, int stations, long records) =>
        new(stations, new WorkloadOptions { StartMs = minuteMs - ((records - stations) * 1_000 / stations) });

    public override WorkloadRecord At(long number)
    {
        var station = (int)(number % Stations);
        var timeMs = Options.StartMs + (number * 1_000 / Stations);
        var watts = new decimal(1_000 + (int)(Draw(number, 1) % 99_000), 0, 0, false, 2);
        Utf8.TryWrite(
            Text, CultureInfo.InvariantCulture,
            $$"""{"identifier":"{{StationNumber(station)}}","timestamp":{{timeMs}},"valueInW":{{watts}}}""", out var length);
        return Record(Topic, StationId(station), timeMs, Text[..length]);
    }

    public override string Pipeline(bool keyed) =>
        $$"""
        {
          "timeZone": "+08:00",
          "topics": {
            "{{Topic}}": {
              "station": ["identifier"], "mode": "append", "start": "earliest", "keyed": {{(keyed ? "true" : "false")}},
              "fields": [{ "from": "valueInW", "type": "number" }]
            }
          },
          "modules": {
            "{{Module}}": { "topics": ["{{Topic}}"], "trigger": { "window": "1min" }, "onIncomplete": "wait" }
          }
        }
        """;
}

/// <summary>
/// A workload of 99-byte meter records with little state, for any number of stations. Each round has exactly one record per station, and the next
/// round uses a different order.
/// </summary>
internal sealed class ScaleWorkload(int stations, WorkloadOptions? options = null) : StationWorkload(stations, options ?? new WorkloadOptions())
{
    // These primes exceed any station count, so their multiples visit every station in large steps. Stations that are adjacent in one round's order, like
    // rows in a table that was filled in that order, are far apart in the next round.
    private static readonly long[] Strides = [1_073_741_789, 1_220_703_137, 1_318_699_867, 1_610_612_741];

    public override string Name => "scale";

    public override IReadOnlyList<string> Topics { get; } = [ScheduleTopics.Meter];

    public override string Pipeline(bool keyed) => Product(keyed, Topics);

    /// <summary>Returns a record. The timestamps advance at 20,000 records/s for any number of stations.</summary>
    public override WorkloadRecord At(long number)
    {
        var station = (int)(number % Stations * (Strides[number / Stations % Strides.Length] % Stations) % Stations);
        return Device(ScheduleTopics.Meter, station, 0, Options.StartMs + (number / 20));
    }
}
