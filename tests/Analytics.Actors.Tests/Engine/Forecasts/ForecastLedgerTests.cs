using System.Text;
using System.Text.Json;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Forecasts;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Shards;
using Analytics.Actors.Simulation;
using Analytics.Actors.Tests.Core.Pipeline;
using Xunit.Abstractions;
using static Analytics.Actors.Simulation.ForecastWorkload;

namespace Analytics.Actors.Tests.Engine.Forecasts;

/// <summary>Checks how the core scores forecasts: against an independent computation, across changes of the pipeline, and within its limits.</summary>
public class ForecastLedgerTests(ITestOutputHelper output)
{
    private const string Hourly = """ "mode": "merge", "shape": { "kind": "grid", "times": "t", "rowSeries": ["kw"] } """;

    public static TheoryData<int> Seeds => [.. Enumerable.Range(1, 12)];

    [Theory]
    [MemberData(nameof(Seeds))]
    [Trait("Tier", "Gate")]
    public void Scores_equal_the_reference_however_late_results_arrive_and_whenever_the_node_restarts(int seed)
    {
        var random = new Random(seed);
        var pipeline = PipelineFiles.Valid(ForecastWorkload.Pipeline);
        var node = new CoreNode(pipeline, new CoreNodeOptions { Shards = 2, Adjust = settings => settings with { Entities = 1 } }).Hold(Module);
        List<LoadRow> rows = [.. ((string[])["A", "B", "C"]).SelectMany(station => Draw(random, station)).OrderBy(row => row.Number)];
        foreach (var row in rows)
        {
            node.Produce(Topic, row.ToJson());
            if (random.Next(25) == 0) CompleteAll();
            if (random.Next(40) == 0) node.Restart();
        }

        CompleteAll();
        ReferenceScores.Of(rows).Count.ShouldBeGreaterThan(100);
        ReferenceScores.Compare(rows, Totals(node)!.Scores).ShouldBeNull();
        node.Reshard(seed % 2 == 0 ? 1 : 3).ShouldBeEmpty();
        ReferenceScores.Compare(rows, Totals(node)!.Scores).ShouldBeNull();

        void CompleteAll()
        {
            while (node.WaitingCalls is [var call, ..])
                node.Complete(Module, call.Station, new CallOutcome(CallOutcomeKind.Result, ResultOf(call.Call.Input), ""));
        }
    }

    [Theory]
    [InlineData(Hourly, 6)]
    [InlineData(""" "mode": "merge", "shape": { "kind": "grid", "times": "t", "rowSeries": ["kw"], "member": "load" } """, 6)]
    [InlineData(""" "shape": { "kind": "grid", "times": "t", "rowSeries": [{ "from": "kw", "kind": "delta" }] } """, 5)]
    public void Plain_nested_and_sampled_grids_are_scored_from_the_first_full_window(string shape, int count)
    {
        var node = new CoreNode(Build(horizon: 1, window: 3, shape)).Module("m", _ => Constant(12, 1));
        Feed(node, 0, 10);
        var scores = Totals(node)!.Scores;
        (scores.All.Count, scores.All.Mae, scores.All.Wape, scores.All.Bias).ShouldBe((count, 2, 0.2, 2));
        scores.Yesterday.Count.ShouldBe(0, "the window is shorter than a day");
    }

    [Fact]
    public void A_new_version_restarts_the_totals_and_earlier_forecasts_still_reach_the_metrics()
    {
        var node = new CoreNode(Build(horizon: 2, window: 2)).Module("m", _ => Constant(11, 2) with { Version = "old" });
        Feed(node, 0, 6);
        node.Module("m", _ => Constant(7, 2) with { Version = "new" }).Restart();
        Feed(node, 6, 12);
        var totals = Totals(node)!;
        (totals.Version, totals.Scores.All.Count, totals.Scores.All.Bias).ShouldBe(("new", 7, -3));
        node.Shard.Stations["S1"].Forecasts.ShouldHaveSingleItem().Ledger.Totals.ShouldBe(totals);
        var events = node.Events.OfType<ForecastScored>().Aggregate(default(ErrorSums), (sum, scored) => sum + scored.Scores.All);
        (events.Count, events.Error).ShouldBe((10 + 7, 10 * 1 + 7 * -3));
    }

    [Fact]
    public void The_declared_mean_is_scored_by_rmse_across_a_restart()
    {
        var pipeline = Build(horizon: 3, window: 2).Replace("\"values\":", "\"mean\": \"expected\", \"values\":", StringComparison.Ordinal);
        var node = new CoreNode(pipeline).Module("m", _ => CoreNode.Result("""{"next": [9, 9, 9], "expected": [13, null, 7]}"""));
        Feed(node, 0, 4);
        node.Restart();
        Feed(node, 4, 8);
        // The origins 1 to 5 have 5, 4 and 3 final values at the three lead times.
        var errors = Totals(node)!.Scores.All;
        (errors.Count, errors.Mae, errors.Bias).ShouldBe((12, 1, -1));
        (errors.Mean.Count, errors.Mean.Rmse, errors.Mean.Bias).ShouldBe((8, 3, (5 * 3 - 3 * 3) / 8.0));
    }

    [Fact]
    public void A_changed_declaration_restarts_the_scores_and_another_change_of_the_pipeline_keeps_them()
    {
        var node = new CoreNode(Build(horizon: 1, window: 2)).Module("m", _ => Constant(11, 2));
        Feed(node, 0, 6);
        node.Restart(PipelineFiles.Valid(Build(horizon: 1, window: 3)));
        Feed(node, 6, 8);
        Totals(node)!.Scores.All.Count.ShouldBe(5);
        node.Restart(PipelineFiles.Valid(Build(horizon: 2, window: 3)));
        Totals(node).ShouldBeNull();
        Feed(node, 8, 11);
        Totals(node)!.Scores.All.Count.ShouldBe(1);
    }

    [Fact]
    public void The_stored_ledger_of_another_declaration_is_deleted()
    {
        var forecast = PipelineFiles.Valid(Build(horizon: 1, window: 2)).Modules["m"].Forecast!;
        var saved = Google.Protobuf.MessageExtensions.ToByteArray(
            new Analytics.Actors.Core.Protocol.ForecastLedgerState { Declaration = forecast.Hash, Newest = 5 });
        new ForecastLedger(forecast, saved).IsDirty.ShouldBeFalse();

        var changed = new ForecastLedger(PipelineFiles.Valid(Build(horizon: 2, window: 2)).Modules["m"].Forecast!, saved);
        changed.IsDirty.ShouldBeTrue();
        changed.Save().ShouldBeNull();
    }

    [Theory]
    [InlineData("""{"next":[null]}""")]
    [InlineData("""{"next":["12"]}""")]
    [InlineData("""{"next":[1e999]}""")]
    [InlineData("""{"next":[]}""")]
    [InlineData("""{"next":{"a":1}}""")]
    [InlineData("""{"other":[12]}""")]
    public void A_result_without_a_finite_forecast_is_uploaded_and_not_scored(string result)
    {
        var node = new CoreNode(Build(horizon: 1, window: 2)).Module("m", _ => CoreNode.Result(result));
        Feed(node, 0, 6);
        node.Uploads("m").Count.ShouldBe(6);
        node.Events.OfType<ForecastScored>().ShouldBeEmpty();
    }

    [Theory]
    [InlineData("forget")]
    [InlineData("tombstone")]
    [InlineData("ttl")]
    public void The_ledger_is_deleted_with_the_data_of_its_station(string cause)
    {
        var node = new CoreNode(Build(horizon: 2, window: 2, Hourly + """, "ttl": "200d" """)).Module("m", _ => Constant(11, 2));
        Feed(node, 0, 6);
        LedgerRows(node).Last().State.ShouldNotBeNull();
        if (cause == "forget") node.Send(new StationCommandIssued(1, new ShardId(0), node.Shard.Epoch, "S1", StationCommand.Forget, "anna"));
        if (cause == "tombstone") node.WriteTombstone("T", "S1");
        if (cause == "ttl") node.Crash();
        node.Advance(cause == "ttl" ? 200 * TimeSpan.MillisecondsPerDay : 0);
        if (cause == "ttl") node.Start();
        node.Advance(20 * 60_000);
        LedgerRows(node).Last().State.ShouldBeNull();
        Totals(node)!.Scores.All.Count.ShouldBe(5, "the module's totals keep what the station has added");
    }

    [Theory]
    [InlineData(24, 123.45, 1_700)]
    [InlineData(24, Math.PI, 3_600)]
    [InlineData(180, Math.PI, 160_000)]
    [InlineData(1_000, Math.PI, 170_000)]
    [Trait("Tier", "Gate")]
    public void The_size_of_a_ledger_is_bounded(int horizon, double value, int bytesMax)
    {
        var result = Constant(value, horizon);
        var node = new CoreNode(Build(horizon, window: 24)).Module("m", _ => result);
        var largest = 0;
        for (var hour = 0; hour < horizon + 100; hour++, node.Checkpoints.Clear())
        {
            Feed(node, hour, hour + 1);
            largest = Math.Max(largest, LedgerRows(node).Max(row => row.State!.Length));
        }

        output.WriteLine($"horizon {horizon}, value {value}: {largest} bytes");
        largest.ShouldBeLessThan(bytesMax);
        Totals(node)!.Scores.All.Mae!.Value.ShouldBe(Math.Abs(value - 10), 1e-9);
        ForecastLedger.SpacingOf(horizon).ShouldBe(horizon == 1_000 ? 31 : 1);
    }

    [Fact]
    public void Packing_keeps_every_number()
    {
        var random = new Random(1);
        double[] special = [0, 0.001, -0.001, 1e12, -1e15, double.MaxValue, double.Epsilon, double.NaN];
        Span<byte> packed = stackalloc byte[PackedForecast.PeriodBytesMax];
        for (var round = 0; round < 20_000; round++)
        {
            var (value, baseline, position) = (Next(), random.Next(2) == 0 ? Next() : (double?)null, 0);
            var length = PackedForecast.Write(packed, value, baseline);
            PackedForecast.Read(packed, ref position).ShouldBe((value, baseline));
            position.ShouldBe(length);
        }

        double Next() => random.Next(3) switch
        {
            0 => special[random.Next(special.Length)],
            1 => BitConverter.Int64BitsToDouble(random.NextInt64(long.MinValue, long.MaxValue)),
            _ => Math.Round((random.NextDouble() - 0.5) * Math.Pow(10, random.Next(14)), random.Next(5)),
        };
    }

    private static string Build(int horizon, int window, string shape = Hourly) => SmallPipelines.Build(
        $$""" "T": { "envelope": "object", "time": "t", "period": "1h", "window": {{window}}, "fill": "zero", {{shape}} } """,
        $$""" "m": { "topics": ["T"], "forecast": { "values": "next", "of": "kw", "horizon": {{horizon}} } } """);

    private static CallOutcome Constant(double value, int count) =>
        new(CallOutcomeKind.Result, Encoding.UTF8.GetBytes(JsonSerializer.Serialize(new { next = Enumerable.Repeat(value, count) })), "");

    // The station measures 10 in every hour.
    private static void Feed(CoreNode node, int fromHour, int toHour)
    {
        for (var hour = fromHour; hour < toHour; hour++)
            node.Produce("T", JsonSerializer.Serialize(new { stationId = "S1", t = new DateTime(2025, 9, 1, 0, 30, 0).AddHours(hour), kw = 10 }));
    }

    private static VersionScores? Totals(CoreNode node) => VersionScores.Merge(node.Core.Running.SelectMany(shard => shard.Scores.Modules.Values));

    private static IEnumerable<EntityState> LedgerRows(CoreNode node) =>
        node.Checkpoints.SelectMany(checkpoint => checkpoint.Entities).Where(row => ForecastRows.IsLedger(row.Key));
}
