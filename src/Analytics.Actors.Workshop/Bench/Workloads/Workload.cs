using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Analytics.Actors.Charging;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Tool.Demo.Fleet;

namespace Analytics.Actors.Workshop.Bench.Workloads;

/// <summary>One record of a workload.</summary>
/// <param name="Key">The station ID, as producers of station-keyed topics write it. Empty for a global record.</param>
/// <param name="TimestampMs">The record timestamp in Unix milliseconds.</param>
internal readonly record struct WorkloadRecord(string Topic, byte[] Key, long TimestampMs, byte[] Value);

/// <summary>
/// Generates the records of a benchmark and the pipeline that consumes them. A record depends only on the seed, the start time and its number, and
/// timestamps increase with the number. Records can therefore be generated repeatedly and in any order. Their contents are defined in
/// Bench/README.md. This class is not thread-safe.
/// </summary>
internal abstract class Workload(int stations, WorkloadOptions options)
{
    private const long FirstId = 1_734_000_000_000_000_001, IdStep = 7_919_000_003;

    /// <summary>The name of the workload.</summary>
    public abstract string Name { get; }

    /// <summary>The topics of the workload's records.</summary>
    public abstract IReadOnlyList<string> Topics { get; }

    public int Stations => stations;

    protected WorkloadOptions Options => options;

    /// <summary>A buffer for building records of benchmark-specific types.</summary>
    private protected byte[] Text { get; } = new byte[2_048];

    /// <summary>Returns the record with this number, counted from 0.</summary>
    public abstract WorkloadRecord At(long number);

    /// <summary>Returns the pipeline's text. The product's own topics are declared as in cluster-config/pipeline.json.</summary>
    /// <param name="keyed">True to key the station topics by station, so that only one shard reads each partition.</param>
    public abstract string Pipeline(bool keyed);

    /// <summary>Returns the parsed pipeline.</summary>
    public PipelineConfiguration Configuration(bool keyed)
    {
        var reading = ChargingPipeline.Read(Encoding.UTF8.GetBytes(Pipeline(keyed)), Name);
        return reading.Configuration
            ?? throw new InvalidOperationException($"The pipeline of workload {Name} is invalid: {string.Join("; ", reading.Problems)}");
    }

    /// <summary>Returns the id of a station, with 19 digits as on many platforms.</summary>
    public static string StationId(int station) => (FirstId + station * IdStep).ToString(CultureInfo.InvariantCulture);

    private protected static long StationNumber(int station) => FirstId + station * IdStep;

    private protected static WorkloadRecord Record(string topic, string station, long timeMs, byte[] value) =>
        new(topic, Encoding.ASCII.GetBytes(station), timeMs, value);

    /// <summary>Returns a pseudo-random number that depends only on the seed, the record number and the purpose.</summary>
    private protected ulong Draw(long number, int purpose) =>
        Noise.Mix(((ulong)options.Seed << 40) ^ ((ulong)purpose << 56) ^ Noise.Mix((ulong)number + 0x9e3779b97f4a7c15));

    /// <summary>Returns the product's pipeline with only these topics and modules.</summary>
    private protected static string Product(bool keyed, IReadOnlyList<string> topics, params IReadOnlyList<string> modules)
    {
        // Use the file beside the program and not the one in the current directory, so that a workload depends only on the program's version.
        var path = Path.Combine(AppContext.BaseDirectory, "cluster-config", "pipeline.json");
        var readers = new JsonDocumentOptions { CommentHandling = JsonCommentHandling.Skip, AllowTrailingCommas = true };
        var pipeline = JsonNode.Parse(File.ReadAllBytes(path), documentOptions: readers)!.AsObject();
        Keep(pipeline["topics"]!.AsObject(), topics);
        Keep(pipeline["modules"]!.AsObject(), modules);
        // A workload measures processing. Storing its results would be additional work for the same processors.
        foreach (var (_, module) in pipeline["modules"]!.AsObject()) module!.AsObject().Remove("history");
        foreach (var (_, topic) in pipeline["topics"]!.AsObject())
        {
            // A benchmark processes every record from the beginning.
            topic!["start"] = "earliest";
            if (keyed && topic["scope"]?.GetValue<string>() != "global") topic["keyed"] = "station";
        }

        return pipeline.ToJsonString();
    }

    private static void Keep(JsonObject section, IReadOnlyList<string> names)
    {
        foreach (var name in section.Select(field => field.Key).Except(names).ToList()) section.Remove(name);
    }
}

/// <summary>The seed and the start time of a workload.</summary>
internal sealed record WorkloadOptions
{
    public int Seed { get; init; } = 1;

    /// <summary>The time of the first record in Unix milliseconds. The default is 2025-11-04T00:00:00Z.</summary>
    public long StartMs { get; init; } = 1_762_214_400_000;
}
