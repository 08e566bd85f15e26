using System.Globalization;
using System.Text.Unicode;
using Analytics.Actors.Workshop.Bench.Workloads;

namespace Analytics.Actors.Benchmarks.Feeds;

/// <summary>
/// A workload of OCPP 1.6 MeterValues frames with five measurands. Each charger has two guns, and each gun reports once per minute during
/// one long transaction. The pipeline builds the hourly grid of the view <c>power</c>.
/// </summary>
internal sealed class OcppWorkload(int stations = 200, WorkloadOptions? options = null)
    : Workload(stations, options ?? new WorkloadOptions())
{
    public const string Topic = "OCPP-FRAMES", View = "POWER";
    public const int Guns = 2;

    /// <summary>A register is up to this much above the line that the gun's average power defines.</summary>
    public const int NoiseWh = 50;

    public override string Name => "ocpp";

    public override IReadOnlyList<string> Topics { get; } = [Topic];

    private long FramesPerMinute => (long)Stations * Guns;

    /// <summary>The average power of a gun. Guns are counted from 0.</summary>
    public static int AverageKw(int station, int gun) => 30 + 6 * ((station + gun) % 16);

    /// <summary>The time from the first frame to the frame with this number.</summary>
    public long TimeOf(long number) => number * 60_000 / FramesPerMinute;

    public override WorkloadRecord At(long number)
    {
        var station = (int)(number % Stations);
        var gun = (int)(number / Stations % Guns);
        var minute = number / FramesPerMinute;
        var timeMs = Options.StartMs + TimeOf(number);
        var wh = 1_000_000 + minute * AverageKw(station, gun) * 1_000 / 60 + (long)(Draw(number, 1) % NoiseWh);
        var watts = AverageKw(station, gun) * 1_000 - 500 + (int)(Draw(number, 2) % 1_000);
        var volts = 380 + (int)(Draw(number, 3) % 40);
        Utf8.TryWrite(Text, CultureInfo.InvariantCulture,
            $$"""[2,"{{Draw(number, 4):x16}}","MeterValues",{"connectorId":{{gun + 1}},"transactionId":{{station * Guns + gun + 1}},"meterValue":["""
            + $$"""{"timestamp":"{{DateTime.UnixEpoch.AddMilliseconds(timeMs):s}}Z","sampledValue":["""
            + $$"""{"value":"{{wh}}","context":"Sample.Periodic","measurand":"Energy.Active.Import.Register","unit":"Wh"},"""
            + $$"""{"value":"{{watts}}","context":"Sample.Periodic","measurand":"Power.Active.Import","unit":"W"},"""
            + $$"""{"value":"{{(double)watts / volts:F1}}","context":"Sample.Periodic","measurand":"Current.Import","unit":"A"},"""
            + $$"""{"value":"{{volts}}","context":"Sample.Periodic","measurand":"Voltage","unit":"V"},"""
            + $$"""{"value":"{{20 + minute % 70}}","context":"Sample.Periodic","measurand":"SoC","unit":"Percent"}]}]}]""",
            out var length);
        return Record(Topic, StationId(station), timeMs, Text[..length]);
    }

    public override string Pipeline(bool keyed) =>
        $$"""
        {
          "timeZone": "+08:00",
          "topics": {
            "{{View}}": { "source": "{{Topic}}", "ocpp": "power", "start": "earliest", "keyed": {{(keyed ? "true" : "false")}} }
          },
          "modules": {}
        }
        """;
}
