using System.IO.Compression;
using System.Text.Json;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Node.Tracing;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tests.Tidy;

namespace Analytics.Actors.Tests.Core.Windows;

/// <summary>Tests the warnings of a grid that receives raw samples although its series declare no kind.</summary>
public class UndeclaredKindTests
{
    private const long StartMs = 1_762_214_400_000, MinuteMs = 60_000;

    [Theory]
    [InlineData("energyWh", 4_120, 60, 4, 5, 12)]
    [InlineData("energyWh", 4_120, 5, 4, 5, 12)]
    [InlineData("energyWh", 4_120, 60, 168, 60, 4)]
    [InlineData("value", 4_120, 60, 4, 5, 30)]
    [InlineData("power", 0, 60, 168, 60, 24)]
    [InlineData("value", 0, 15, 672, 15, 96)]
    public void A_series_that_only_grows_is_reported(string name, int first, int periodMinutes, int window, int stepMinutes, int samples) =>
        Warnings(name, periodMinutes, window, Samples(samples, stepMinutes * MinuteMs, sample => first + (sample * 3)))
            .First(warning => warning.Kind == "probable-counter").What.ShouldContain($"series {name}, which only grows");

    [Theory]
    [InlineData("power", 60, 100, 5)]
    [InlineData("power", 15, 150_000, 100)]
    [InlineData("kwh", 60, 10, 1)]
    [InlineData("value", 15, 0, 2)]
    public void A_load_that_rises_for_half_of_each_day_is_not_reported(string name, int minutes, int lowest, int step)
    {
        var perDay = 1440 / minutes;
        Warnings(name, minutes, 168, Samples(3 * perDay, minutes * MinuteMs, sample => lowest + (step * Math.Min(sample % perDay, perDay - (sample % perDay)))))
            .ShouldBeEmpty();
    }

    [Theory]
    [InlineData("power")]
    [InlineData("kwh")]
    [InlineData("value")]
    public void A_series_that_has_fallen_or_is_interpolated_is_not_reported(string name)
    {
        Warnings(name, 60, 24, Samples(100, 60 * MinuteMs, hour => 10 + Math.Abs(hour - 2))).ShouldBeEmpty();
        Warnings(name, 60, 24, Samples(100, 60 * MinuteMs, hour => hour * 22 / 7.0)).ShouldBeEmpty();
    }

    [Theory]
    [InlineData("kwh", 50_002.999)]
    [InlineData("value", 0)]
    public void A_counter_with_a_glitch_is_reported(string name, double glitch) =>
        Warnings(name, 60, 168, Samples(40, 60 * MinuteMs, hour => hour == 2 ? glitch : 50_000 + (3 * hour))).ShouldContain(one => one.Kind == "probable-counter");

    [SharedDataFact, Trait("Suite", "properties")]
    public void No_published_series_is_reported_but_the_running_total_of_each_load_is()
    {
        List<string> wrong = [];
        string[] files = ["charged_mel_volume", "charged_mel_duration", "charged_mel_e_price", "charged_mel_weather", "shenzhen_weather_central", "pv_hourly"];
        foreach (var file in files)
        {
            using var text = new StreamReader(new GZipStream(File.OpenRead(SharedData.Path("data", $"{file}.csv.gz")), CompressionMode.Decompress));
            var rows = text.ReadToEnd().TrimEnd().Split('\n').Select(line => line.Split(',')).ToList();
            foreach (var (index, column) in rows[0].Index())
            {
                var values = rows.Skip(1).Select(row => double.TryParse(row[index], out var value) ? value : double.NaN).Where(double.IsFinite).ToList();
                string[] names = file == "charged_mel_volume" ? ["loadKw", "kwh", "value"] : ["value"];
                wrong.AddRange(names.Where(name => IsReported(name, values)).Select(name => $"{file} {column} as {name}"));
                var total = 0.0;
                var totals = values.Take(1_000).Select(value => Math.Round(total += value, 3)).ToList();
                // A smooth total that is named like power cannot be told from an interpolated load.
                if (totals.Distinct().Count() > 100) wrong.AddRange(names.Skip(1).Where(name => !IsReported(name, totals)).Select(name => $"total of {column} as {name}"));
            }
        }

        wrong.ShouldBeEmpty();

        static bool IsReported(string name, List<double> values) => Warnings(name, 60, 168, values.Select((value, hour) => (hour * 60 * MinuteMs, 1, value)))
            .Exists(warning => warning.Kind == "probable-counter");
    }

    [Fact]
    public void A_load_that_rises_after_a_constant_day_is_not_reported() =>
        Warnings("power", 15, 672, Samples(120, 15 * MinuteMs, sample => 2 + Math.Max(0, sample - 96))).ShouldBeEmpty();

    [Theory]
    [InlineData("power", 120_000, "\"kind\": \"gauge\"")]
    [InlineData("power", 10_000, "\"kind\": \"gauge\"")]
    [InlineData("power", 437_123, "\"kind\": \"gauge\"")]
    [InlineData("kwh", 1_123_000, "\"delta\" for an amount")]
    public void Several_samples_in_a_period_are_reported_with_the_kind_to_declare(string name, long stepMs, string advice)
    {
        var (kind, what) = Warnings(name, 60, 4, Samples(3, stepMs, _ => 7)).Distinct().ShouldHaveSingleItem();
        kind.ShouldBe("finer");
        what.ShouldContain(advice);
        what.ShouldNotContain("\"period\"");
    }

    [Fact]
    public void Guns_that_report_once_per_period_at_different_times_are_not_reported() =>
        Warnings("power", 60, 4, Enumerable.Range(0, 12).Select(i => (((i / 2 * 60) + (i % 2 * 15)) * MinuteMs, i % 2, 7.0))).ShouldBeEmpty();

    [Fact]
    public void A_status_in_a_series_is_rejected_with_the_kind_to_declare() =>
        Window("status", 60, 4).Apply(DefaultTopics.Items($$"""{"t": {{StartMs}}, "gun": 1, "status": "Charging"}"""), StartMs, StartMs)
            .Rejected.ShouldHaveSingleItem().Reason.Detail.ShouldContain("\"kind\": \"state\"");

    [Fact]
    public void Telemetry_streams_with_pipelines_that_declare_no_kind_raise_warnings()
    {
        Trace("05-energy-counters").ShouldContain("\"reason\":\"probable-counter\"");
        Trace("06-readings-within-an-hour").ShouldContain("\"reason\":\"finer\"");
        Trace("06-readings-within-an-hour").ShouldNotContain("probable-counter");
        Trace("07-sessions-over-several-hours").ShouldContain("such as the energy of a session");

        static string Trace(string name)
        {
            using var output = new StringWriter();
            TraceFile.Run(PipelineFiles.Valid(File.ReadAllText(Repository.Input("telemetry", name, "pipeline.json"))), new Dictionary<string, IModule>(),
                name, File.ReadAllText(Repository.Input("telemetry", name, "records.jsonl")), output);
            return output.ToString();
        }
    }

    // Each record has one gun. The second gun is idle.
    private static IEnumerable<(long AfterMs, int Gun, double Value)> Samples(int count, long stepMs, Func<int, double> value) =>
        Enumerable.Range(0, count).SelectMany(sample => new[] { (sample * stepMs, 1, value(sample)), (sample * stepMs, 2, 0) });

    private static List<(string Kind, string What)> Warnings(string name, int periodMinutes, int size, IEnumerable<(long AfterMs, int Gun, double Value)> samples)
    {
        var window = Window(name, periodMinutes, size);
        List<(string, string)> warnings = [];
        foreach (var (afterMs, gun, value) in samples)
        {
            var item = JsonSerializer.Serialize(new Dictionary<string, double> { ["t"] = StartMs + afterMs, ["gun"] = gun, [name] = value });
            window.Apply(DefaultTopics.Items(item), StartMs + afterMs, StartMs + afterMs).Rejected.ShouldBeEmpty();
            warnings.AddRange(window.Context.Times.TakeWarnings().Describe("S1").Select(warning => (warning.Kind, warning.What)));
        }

        return warnings;
    }

    private static TopicWindow Window(string name, int periodMinutes, int size) => TopicWindows.Create(PipelineFiles.Valid(PipelineFiles.WithTopic($$"""
        "time": "t", "mode": "merge", "period": "{{periodMinutes}}min", "window": {{size}},
        "shape": { "kind": "grid", "times": "times", "keys": "gun", "series": ["{{name}}"] }
        """)).Topics["T"], LocalClock.Utc);
}
