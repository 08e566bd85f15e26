using System.Text;
using System.Text.Json;
using Analytics.Actors.Charging;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Node.Offline;
using Analytics.Actors.Tool.Evaluation;

namespace Analytics.Actors.Tests.Tool.Evaluation;

/// <summary>A forecast module of a test. It maps the input to the result object, or to null for no result.</summary>
internal sealed class TestForecast(string name, int horizon, Func<ModuleInput, object?> forecast) : SynchronousModule
{
    public override string Name => name;
    public int Horizon => horizon;

    /// <summary>Further keys of the <c>forecast</c> declaration, each followed by a comma.</summary>
    public string Declared { get; init; } = "";

    public static double[] Series(ModuleInput input) =>
        [.. input.GetElement("kw").EnumerateArray().Select(value => value.ValueKind == JsonValueKind.Number ? value.GetDouble() : 0)];

    public override ModuleResult Call(ModuleInput input, CancellationToken cancellation) =>
        forecast(input) is { } result ? ModuleResult.FromJson(JsonSerializer.SerializeToUtf8Bytes(result)) : ModuleResult.Nothing;
}

/// <summary>Feeds rows of one grid topic to a <see cref="Backtest"/>.</summary>
internal sealed class BacktestRig
{
    /// <summary>Two days before daylight saving time ends in Melbourne.</summary>
    public static readonly long StartMs = new DateTimeOffset(2023, 3, 30, 16, 0, 0, TimeSpan.Zero).ToUnixTimeMilliseconds();

    private readonly OfflineRunner runner;
    private readonly long periodMs;
    private long offset;

    public BacktestRig(int periodMinutes, int window, TestForecast[] modules, Func<BacktestOptions, BacktestOptions>? adjust = null, string series = "\"kw\"")
    {
        periodMs = periodMinutes * 60_000L;
        var declared = modules.Select(module => $$"""
            "{{module.Name}}": { "topics": ["LOAD"], "retries": 1,
                                 "forecast": { {{module.Declared}} "values": "next", "of": "kw", "horizon": {{module.Horizon}} } }
            """);
        var reading = ChargingPipeline.Read(Encoding.UTF8.GetBytes($$"""
            {
              "timeZone": "Australia/Melbourne",
              "topics": { "LOAD": { "time": "time", "mode": "merge", "period": "{{periodMinutes}}min", "window": {{window}}, "fill": "zero",
                                    "shape": { "kind": "grid", "times": "time", "rowSeries": [{{series}}] } } },
              "modules": { {{string.Join(',', declared)}} }
            }
            """), "pipeline.json");
        var pipeline = reading.Configuration.ShouldNotBeNull(string.Join('\n', reading.Problems));
        var options = new BacktestOptions([.. modules.Select(module => module.Name)]) { KeepsSamples = true };
        Backtest = new Backtest(
            pipeline, modules.ToDictionary(module => module.Name, IModule (module) => module), adjust?.Invoke(options) ?? options, CancellationToken.None);
        runner = new OfflineRunner(pipeline, Backtest, StartMs);
    }

    public Backtest Backtest { get; }

    /// <param name="period">The row's time, in periods since <see cref="StartMs"/>.</param>
    public void Send(string station, double period, double kw, int delayPeriods = 0)
    {
        var timeMs = StartMs + (long)(period * periodMs);
        runner.AdvanceTo(timeMs + delayPeriods * periodMs);
        var row = new { stationId = station, time = DateTime.UnixEpoch.AddMilliseconds(timeMs), kw };
        runner.Record(new LogRecord(new TopicPartition("LOAD", 0), offset++, runner.NowMs, JsonSerializer.SerializeToUtf8Bytes(row)));
    }

    public IReadOnlyList<ModuleEvaluation> Finish()
    {
        runner.Advance(60_000);
        Backtest.Finish();
        return Backtest.Modules;
    }
}
