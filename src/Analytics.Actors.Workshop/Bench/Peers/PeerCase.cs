using System.Globalization;
using System.Text.Json.Nodes;
using Analytics.Actors.Workshop.Bench.Workloads;
using static Analytics.Actors.Core.Times.Milliseconds;

namespace Analytics.Actors.Workshop.Bench.Peers;

/// <summary>One job that the node and Kafka Streams both run, and the results that both must produce.</summary>
/// <param name="MainClass">The Java class of the Kafka Streams job.</param>
/// <param name="Pipeline">The node's pipeline. It has one module.</param>
/// <param name="ReadNode">Returns the results in a record of the node's output topic.</param>
/// <param name="ReadPeer">Returns the result in a record of the output topic of Kafka Streams.</param>
internal sealed record PeerCase(
    Workload Workload, long Records, string MainClass, string Pipeline, ExpectedResults Expected,
    Func<JsonNode, IEnumerable<JobResult>> ReadNode, Func<JsonNode, JobResult> ReadPeer)
{
    private const int DefaultStations = 2_500, DefaultMeasurements = 1_800_000, DefaultBlocks = 3;

    // Both programs keep 168 hours, and their last result must cover the whole run.
    private const int BlocksMax = 27;

    public static IReadOnlyList<string> Names { get; } = ["uc2", "ocpp"];

    /// <param name="nowMs">The Unix time. All records are older.</param>
    public static PeerCase Create(string name, BenchOptions options, long nowMs) => name == "uc2"
        ? Uc2(options.Stations ?? DefaultStations, options.Records, ((nowMs / MinuteMs) - 1) * MinuteMs)
        : Ocpp(options.Stations ?? DefaultStations, options.Records, ((nowMs / HourMs) - 1) * HourMs);

    // The minute that begins at endMs stays open, so it is not checked.
    private static PeerCase Uc2(int sensors, int? records, long endMs)
    {
        var seconds = Math.Max(1, ((records ?? DefaultMeasurements) / sensors) - 1L);
        var workload = Uc2Workload.EndingAt(endMs, sensors, (seconds + 1) * sensors);
        // An installed program does not contain the module, so every node loads it from this assembly.
        var code = $"csharp:{Path.GetFileName(typeof(Uc2Statistics).Assembly.Location)}#{typeof(Uc2Statistics).FullName}";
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

    private static long UnixMs(JsonNode? time) =>
        DateTimeOffset.Parse((string)time!, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal).ToUnixTimeMilliseconds();
}
