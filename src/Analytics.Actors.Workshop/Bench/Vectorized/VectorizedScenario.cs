using System.Diagnostics;
using System.Globalization;
using System.Text.Json.Nodes;
using Analytics.Actors.Core;
using static Analytics.Actors.Workshop.Bench.Vectorized.VectorizedWorkload;

namespace Analytics.Actors.Workshop.Bench.Vectorized;

/// <summary>
/// Measures the time from sending one record with many stations to reading its upload. One node runs all variants, and they take turns. The
/// baseline of the empty function is its variant with single calls. The baseline of the model is the same function on ready arrays in plain
/// Python.
/// </summary>
internal sealed class VectorizedScenario : IBenchScenario
{
    private const int DefaultStations = 1_000, Shards = 16, RoundsPerRun = 5, WarmUpRounds = 20;
    private const double GoalNothingMs = 40, GoalOverheadMs = 50;

    // The node's last checkpoint of a round follows the upload. It counts as CPU time of that round, and must not delay the next round.
    private static readonly TimeSpan Settling = TimeSpan.FromMilliseconds(100);

    public string Name => "vectorized";

    public string Description => "One record with 1,000 stations until its upload: single calls, vectorized calls and plain Python.";

    public async Task<IReadOnlyList<BenchFigure>> RunAsync(BenchOptions options, IBenchProgress progress, CancellationToken cancellation)
    {
        if (await NumPyInterpreter.FindAsync(cancellation).ConfigureAwait(false) is not { } python)
        {
            progress.Report($"skipped, because NumPy is not installed for {string.Join(" or ", NumPyInterpreter.Candidates)}");
            return [];
        }

        var folder = Directory.CreateTempSubdirectory("analytics-vectorized-").FullName;
        try
        {
            await File.WriteAllTextAsync(Path.Combine(folder, CodeFile), Code, cancellation).ConfigureAwait(false);
            return await MeasureAsync(python, folder, options, progress, cancellation).ConfigureAwait(false);
        }
        finally
        {
            Directory.Delete(folder, true);
        }
    }

    private async Task<IReadOnlyList<BenchFigure>> MeasureAsync(
        string python, string folder, BenchOptions options, IBenchProgress progress, CancellationToken cancellation)
    {
        var stations = Math.Min(options.Stations ?? DefaultStations, DefaultStations);
        await using var broker = await BenchBroker.StartAsync(options, progress, cancellation, partitions: 1).ConfigureAwait(false);
        Dictionary<CallVariant, TopicPartition> sources = [];
        List<TopicPartition> outputs = [];
        foreach (var variant in Variants)
        {
            sources[variant] = (await broker.AddTopicAsync(variant.Topic, cancellation).ConfigureAwait(false))[0];
            outputs.AddRange(await broker.AddOutputAsync(variant.Function, cancellation).ConfigureAwait(false));
        }

        await using var node = new BenchNode();
        var code = new JsonObject { ["folders"] = new JsonArray(folder), ["pythons"] = new JsonArray(python) };
        await node.StartAsync(broker, Pipeline(), cancellation, new JsonObject { ["code"] = code, ["shards"] = Shards })
            .ConfigureAwait(false);
        await node.AwaitShardsAsync(cancellation).ConfigureAwait(false);
        using var uploads = new UploadReader(broker, outputs);
        using var feed = new BenchFeed(broker.Kafka, ("linger.ms", "0"), ("compression.type", "none"));
        await feed.PrepareAsync(sources.Values.Select(source => source.Topic)).ConfigureAwait(false);

        var runs = Variants.ToDictionary(variant => variant, _ => new List<Round>());
        List<double> plain = [];
        var number = 0;
        for (var run = options.FirstRun; run <= options.Runs; run++)
        {
            var rounds = Variants.ToDictionary(variant => variant, _ => new List<Round>());
            for (var round = 0; round < (run == 0 ? WarmUpRounds : RoundsPerRun); round++)
            {
                var record = Record(stations, number++);
                foreach (var variant in Variants)
                    rounds[variant].Add(await RoundAsync(variant, record, isMeasured: run > 0).ConfigureAwait(false));
            }

            var printed = await NumPyInterpreter.RunAsync(python, [Path.Combine(folder, CodeFile)], Record(stations, 0), cancellation)
                .ConfigureAwait(false);
            var plainMs = double.Parse(printed, CultureInfo.InvariantCulture);
            var times = Variants.Select(
                variant => string.Create(CultureInfo.InvariantCulture, $"{variant.Name} {Round.Of(rounds[variant]).Ms:0.0} ms"));
            progress.Report(string.Create(
                CultureInfo.InvariantCulture, $"{Runs.Label(run, options)}: {string.Join("; ", times)}; plain {plainMs:0.0} ms"));
            if (run == 0) continue;
            plain.Add(plainMs);
            foreach (var variant in Variants) runs[variant].Add(Round.Of(rounds[variant]));
        }

        await node.StopAsync(cancellation).ConfigureAwait(false);
        return [.. Figures(runs, plain)];

        async Task<Round> RoundAsync(CallVariant variant, byte[] record, bool isMeasured)
        {
            var nodeBefore = node.Process.ProcessorSeconds();
            var pythonBefore = node.Process.ChildProcessorSeconds();
            var sentAt = Stopwatch.GetTimestamp();
            feed.Send(sources[variant], [], record);
            feed.Finish();
            var took = Stopwatch.GetElapsedTime(sentAt, uploads.Read(variant.Function, stations, cancellation));
            if (isMeasured) await Task.Delay(Settling, cancellation).ConfigureAwait(false);
            return new Round(
                took.TotalMilliseconds, (node.Process.ProcessorSeconds() - nodeBefore) * 1_000,
                Math.Max(0, node.Process.ChildProcessorSeconds() - pythonBefore) * 1_000);
        }
    }

    private IEnumerable<BenchFigure> Figures(Dictionary<CallVariant, List<Round>> runs, List<double> plain)
    {
        List<double> Times(CallVariant variant) => runs[variant].ConvertAll(run => run.Ms);
        yield return Medians.Figure(Name, SingleNothing.Name, Times(SingleNothing), "ms");
        yield return Medians.Figure(
            Name, VectorizedNothing.Name, Times(VectorizedNothing), "ms", Times(SingleNothing), BenchGoal.AtMost(GoalNothingMs));
        yield return Medians.Figure(Name, "model, plain Python", plain, "ms");
        yield return Medians.Figure(Name, SingleModel.Name, Times(SingleModel), "ms", plain);
        yield return Medians.Figure(Name, VectorizedModel.Name, Times(VectorizedModel), "ms", plain);
        yield return Medians.Figure(
            Name, $"{VectorizedModel.Name}, overhead", [.. Times(VectorizedModel).Zip(plain, (ours, alone) => ours - alone)], "ms",
            BenchGoal.AtMost(GoalOverheadMs));
        foreach (var variant in Variants)
        {
            yield return Medians.Figure(Name, $"{variant.Name}, node CPU", runs[variant].ConvertAll(run => run.NodeMs), "ms");
            yield return Medians.Figure(Name, $"{variant.Name}, Python CPU", runs[variant].ConvertAll(run => run.PythonMs), "ms");
        }
    }

    /// <summary>The latency of one record, and the CPU time that the node and its workers used for it.</summary>
    private sealed record Round(double Ms, double NodeMs, double PythonMs)
    {
        // The system counts CPU time in steps of 10 ms, so a mean is more precise than a median.
        public static Round Of(List<Round> rounds) =>
            new(Medians.Of(rounds.Select(round => round.Ms)), rounds.Average(round => round.NodeMs),
                rounds.Average(round => round.PythonMs));
    }
}
