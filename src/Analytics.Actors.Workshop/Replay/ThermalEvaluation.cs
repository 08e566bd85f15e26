using System.Text.Json.Nodes;
using Analytics.Actors.Core.Modules;

namespace Analytics.Actors.Workshop.Replay;

/// <summary>
/// Evaluates the fan energy and the temperature of a host under the cooling levels of thermal_management. It simulates measured loads in
/// ten-second steps. Every hour, the module is called as in production and the first hour of its plan is applied.
/// </summary>
/// <remarks>The data contains no temperatures, so the host is assumed to be a first-order thermal system. Its constants and their sources
/// are in the module's settings. Its maximum output equals the station's largest hourly load. At full fan speed, it covers 63 % of a
/// temperature step in 5 minutes. Fan power grows with the cube of the speed (hqcalculator.com/fan-law-calculator).</remarks>
internal static class ThermalEvaluation
{
    public const string ModuleName = "thermal_management";

    private const double AirC = 30, FullLoadRiseC = 20, StillAir = 0.1, Minutes = 5, BoostAtC = 52, BoostUntilC = 50;
    private const int StepsAnHour = 360;
    private const int Modules = 10, ModuleKw = 40;

    public static async Task<StudyTable> RunAsync(StudyRequest request, CancellationToken cancellation)
    {
        var data = MelbourneLoad.Read(request.Data, request.Melbourne);
        await using var module = new StudiedModule(request.Pipeline, ModuleName);
        var done = 0;
        var allHours = (double)data.Stations.Count * (data.Times.Count - data.FirstTestHour);
        var stations = await Task.WhenAll(Enumerable.Range(0, data.Stations.Count).Select(station => Task.Run(
            async () =>
            {
                var load = data.Load[station];
                var scale = Modules * ModuleKw / load.Max();
                Host planned = new(), thermostat = new(), following = new();
                for (var hour = data.FirstTestHour; hour < load.Length; hour++)
                {
                    var result = await module.CallAsync(Input(data, station, hour, scale), cancellation).ConfigureAwait(false);
                    var level = result["hosts"]![0]!["coolingLevel"]![0]!.GetValue<double>();
                    var share = load[hour] / load.Max();
                    planned.Hour(share, _ => level);
                    thermostat.Hour(share, _ => 0);
                    following.Hour(share, temperature => Math.Clamp((temperature - 40) / 10, 0, 1));
                    request.Done(Interlocked.Increment(ref done) / allHours);
                }

                return new[] { planned, following, thermostat };
            },
            cancellation))).ConfigureAwait(false);

        var usual = stations.Sum(hosts => hosts[2].FanHours);
        string[] names = [ModuleName, "speed rising from 40 to 50 degrees", "thermostat: full speed from 52 to 50 degrees"];
        return new StudyTable(
            ModuleName, "Fan energy relative to a thermostat (energy) and the highest host temperature in °C (degrees). The limit is 55 °C.",
            ["energy", "degrees"],
            [.. names.Select((name, method) => new StudyRow(
                name, [stations.Sum(hosts => hosts[method].FanHours) / usual, stations.Max(hosts => hosts[method].WarmestC)]))],
            [.. data.Stations.Zip(stations, (id, hosts) => new StudyRow(ModuleName, [hosts[0].FanHours / hosts[2].FanHours, hosts[0].WarmestC], id))]);
    }

    private static ModuleInput Input(MelbourneLoad data, int station, int hour, double scale)
    {
        var past = data.Load[station].AsSpan(hour - MelbourneLoad.WindowHours, MelbourneLoad.WindowHours).ToArray();
        var forecast = JsonNode.Parse(data.Forecast(station, hour).GetJson("loadMean").Span)!.AsArray();
        var host = new JsonObject
        {
            ["hostCode"] = "H1",
            ["dcPower"] = new JsonArray([.. Enumerable.Repeat(past[^1] * scale / Modules, Modules).Select(kw => (JsonNode)kw)]),
        };
        return data.Input(station, hour,
        [
            new("SCHEDULE-STATION-REALTIME-DATA",
                new ColumnsFragment().Add("outputPowerPerStationAvg", [.. past.Select(kw => kw * scale)])),
            new("SCHEDULE-DEVICE-HOST-DCDC", ColumnsFragment.OfJson("device_host_dcdc", new JsonArray(host).ToJsonString())),
            new("MODULE-OUTPUT-LOAD_PREDICTION",
                new ColumnsFragment().Add("loadMean", [.. forecast.Select(kw => kw!.GetValue<double>() * scale)])),
        ]);
    }

    /// <summary>A simulated host with its built-in thermostat.</summary>
    private sealed class Host
    {
        private double temperatureC = AirC;
        private bool boosts;

        /// <summary>The fans' energy use, in hours at full speed.</summary>
        public double FanHours { get; private set; }
        public double WarmestC { get; private set; }

        /// <param name="load">The load as a fraction of the host's maximum output.</param>
        /// <param name="speedAt">Returns the fan speed for a temperature while the thermostat is not boosting.</param>
        public void Hour(double load, Func<double, double> speedAt)
        {
            for (var step = 0; step < StepsAnHour; step++)
            {
                boosts = temperatureC >= BoostAtC || (boosts && temperatureC > BoostUntilC);
                var speed = boosts ? 1 : speedAt(temperatureC);
                var cooling = StillAir + ((1 - StillAir) * speed);
                var end = AirC + (FullLoadRiseC * load / cooling);
                temperatureC = end + ((temperatureC - end) * Math.Exp(-cooling * 60 / StepsAnHour / Minutes));
                WarmestC = Math.Max(WarmestC, temperatureC);
                FanHours += Math.Pow(speed, 3) / StepsAnHour;
            }
        }
    }
}
