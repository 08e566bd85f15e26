using System.Collections.Concurrent;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Times;
using static Analytics.Actors.Core.Times.Milliseconds;

namespace Analytics.Actors.Tool.Demo.Ocpp;

/// <summary>
/// Records the hourly energy in the inputs that a module receives from the node. Late samples correct an hour, so the last input that
/// contains the hour counts.
/// </summary>
internal sealed class InputRecorder(LocalClock timeZone)
{
    private readonly ConcurrentDictionary<GunHour, double> energyKwh = new();

    public IReadOnlyDictionary<GunHour, double> EnergyKwh => energyKwh;

    /// <summary>Returns a module that records each input and then calls the given module.</summary>
    public IModule Wrap(IModule module) => new RecordingModule(this, module);

    // Calls for one station never overlap, so an older input cannot overwrite a newer one.
    private void Record(ModuleInput input)
    {
        if (!input.TryGetSeries("outputPowerPerGunAvg", out var power) || !input.TryGetTimes("sendTime", out var times) || times.IsEmpty)
            return;
        var guns = input.GetElement("gunNo").EnumerateArray().Select(gun => gun.ToString()).ToList();
        for (var row = 0; row < power.Rows; row++)
        {
            var startMs = StartOf(times.Span, row);
            for (var column = 0; column < power.Columns; column++)
            {
                // The average power of an hour in kW is its energy in kWh.
                var key = new GunHour(input.Station, guns[column], startMs);
                var kwh = power.Values.Span[row * power.Columns + column];
                if (double.IsNaN(kwh)) energyKwh.TryRemove(key, out _);
                else energyKwh[key] = kwh;
            }
        }
    }

    // A local hour occurs twice when daylight saving time ends. At the start of the window, only the second occurrence may be left.
    private long StartOf(ReadOnlySpan<DateTime> times, int row)
    {
        var (firstMs, secondMs) = timeZone.ToUtcCandidates((long)(times[row] - DateTime.UnixEpoch).TotalMilliseconds);
        var isSecond = secondMs == firstMs + HourMs && (row > 0 ? times[row - 1] == times[row] : times.Length > 1 && times[1] != times[0]);
        return isSecond ? secondMs : firstMs;
    }

    private sealed class RecordingModule(InputRecorder recorder, IModule module) : IModule
    {
        public string Name => module.Name;

        public ValueTask<ModuleResult> CallAsync(ModuleInput input, CancellationToken cancellation)
        {
            recorder.Record(input);
            return module.CallAsync(input, cancellation);
        }
    }
}
