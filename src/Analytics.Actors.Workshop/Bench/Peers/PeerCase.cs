using System.Globalization;
using System.Text.Json.Nodes;
using Analytics.Actors.Workshop.Bench.Workloads;
using static Analytics.Actors.Core.Times.Milliseconds;

namespace Analytics.Actors.Workshop.Bench.Peers;

/// <summary>One job that the node and Kafka Streams both run, and the results that both must produce.</summary>
/// <param name="MainClass">The Java class of the Kafka Streams job.</param>
/// <param name="Pipeline">The node's pipeline.</param>
/// <param name="ReadNode">Returns the results in a record of one of the node's output topics.</param>
/// <param name="ReadPeer">Returns the result in a record of an output topic of Kafka Streams.</param>
internal sealed record PeerCase(
    Workload Workload, long Records, string MainClass, string Pipeline, ExpectedResults Expected,
    Func<JsonNode, IEnumerable<JobResult>> ReadNode, Func<JsonNode, JobResult> ReadPeer)
{
    private const int MainStations = 5_000, MainRecords = 10_000, MainWindow = 24, LiveStations = 1_000;
    private const int DefaultStations = 2_500, DefaultMeasurements = 1_800_000, DefaultBlocks = 3;

    // Both programs keep 168 hours, and their last result must cover the whole run.
    private const int BlocksMax = 27;

    public static IReadOnlyList<string> Names { get; } = ["main", "main-plain", "main-python", "uc2", "ocpp"];

    /// <summary>The partition count of all topics.</summary>
    public int Partitions { get; private init; } = 16;

    /// <summary>The folder with the code of the node's modules.</summary>
    public string CodeFolder { get; private init; } = AppContext.BaseDirectory;

    /// <summary>The record whose latency is measured after the backlog, or null. It causes one result per module.</summary>
    public WorkloadRecord? Live { get; private init; }

    /// <summary>The names of the node's modules. Each has its own output topic in both programs.</summary>
    public IEnumerable<string> Modules => JsonNode.Parse(Pipeline)!["modules"]!.AsObject().Select(module => module.Key);

    /// <param name="nowMs">The Unix time. All records are older.</param>
    public static PeerCase Create(string name, BenchOptions options, long nowMs) => name switch
    {
        "uc2" => Uc2(options.Stations ?? DefaultStations, options.Records, ((nowMs / MinuteMs) - 1) * MinuteMs),
        "ocpp" => Ocpp(options.Stations ?? DefaultStations, options.Records, ((nowMs / HourMs) - 1) * HourMs),
        _ => MainJob(options.Stations ?? MainStations, options.Records ?? MainRecords, name, nowMs - MinuteMs),
    };

    private static PeerCase MainJob(int stations, int records, string name, long endMs)
    {
        var workload = new ListWorkload(stations, MainWindow, new WorkloadOptions { StartMs = endMs - (records * 1_000L) });
        var isPython = name == "main-python";
        var pipeline = name switch
        {
            "main" => workload.PipelineWith(CodeOf(typeof(WindowMean)), CodeOf(typeof(MeanFee))),
            "main-plain" => workload.PipelineWith(CodeOf(typeof(PlainMean)), CodeOf(typeof(PlainFee))),
            _ => workload.PipelineWith("python:main_job:mean", "python:main_job:fee"),
        };
        static JobResult Result(JsonNode upload)
        {
            var results = upload["stations"]!.AsArray();
            var module = results[0]![ListWorkload.Fee] is null ? ListWorkload.Mean : ListWorkload.Fee;
            var isWhole = results.Count == (int)upload["expected_count"]!;
            return new JobResult($"{module} {upload["batch_id"]}", results.Sum(result => (double)result![module]!), isWhole);
        }

        var expected = new ExpectedResults(2L * records, workload.SumOfMeans(records) * (1 + ListWorkload.Price), "as means and fees", Tolerance: 1e-9);
        return new PeerCase(workload, records, "Batches", pipeline, expected, upload => [Result(upload)], Result)
        {
            Partitions = 4, CodeFolder = isPython ? JavaJobs.SourceFolder : AppContext.BaseDirectory,
            Live = workload.ListOf(records, 0, Math.Min(LiveStations, stations)),
        };
    }

    // The minute that begins at endMs stays open, so it is not checked.
    private static PeerCase Uc2(int sensors, int? records, long endMs)
    {
        var seconds = Math.Max(1, ((records ?? DefaultMeasurements) / sensors) - 1L);
        var workload = Uc2Workload.EndingAt(endMs, sensors, (seconds + 1) * sensors);
        var code = CodeOf(typeof(Uc2Statistics));
        var pipeline = BenchPipelines.Edit(workload.Pipeline(keyed: true), root => root["modules"]![Uc2Workload.Module]!["code"] = code);
        JobResult Result(JsonNode? sensor, long minuteMs, JsonNode? count) =>
            new($"{sensor} {minuteMs}", (double)count!, IsChecked: minuteMs < endMs);

        return new PeerCase(
            workload, (seconds + 1) * sensors, "Minutes", pipeline,
            new ExpectedResults(sensors * ((seconds + 59) / 60), sensors * seconds, "records", Tolerance: 0),
            record => [Result(record["station_id"], UnixMs(record["window"]!["start"]), record["output"]!["count"])],
            record => Result(record["identifier"], (long)record["minute"]!, record["count"]));
    }

    private static PeerCase Ocpp(int chargers, int? records, long endMs)
    {
        var blocks = Math.Clamp(records / chargers / EnergyWorkload.FramesPerBlock ?? DefaultBlocks, 1, BlocksMax);
        var workload = new EnergyWorkload(chargers, blocks, new WorkloadOptions { StartMs = endMs - (blocks * EnergyWorkload.BlockMs) });
        JobResult Result(JsonNode? charger, long windowEndMs, JsonNode? kwh) =>
            new($"{charger}", (double?)kwh ?? 0, IsChecked: windowEndMs >= endMs);

        return new PeerCase(
            workload, workload.Frames, "Hours", workload.Pipeline(keyed: false),
            new ExpectedResults(chargers, workload.EnergyKwh, "kWh", Tolerance: 1e-6),
            record => record["stations"]!.AsArray().Select(one => Result(one!["station_id"], UnixMs(one["windowTo"]), one["energyKwh"])),
            record => Result(record["station"], ((long)record["hour"]! + 1) * HourMs, record["energyKwh"]));
    }

    // An installed program does not contain the modules, so every node loads them from this assembly.
    private static string CodeOf(Type module) => $"csharp:{Path.GetFileName(module.Assembly.Location)}#{module.FullName}";

    private static long UnixMs(JsonNode? time) =>
        DateTimeOffset.Parse((string)time!, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal).ToUnixTimeMilliseconds();
}
