using System.Text;
using System.Text.Json;
using Analytics.Actors.Charging;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records.Binary;

namespace Analytics.Actors.Simulation;

/// <summary>How a module fails during an outage. A deployment begins and ends with a reload, and its hanging code never returns.</summary>
internal enum OutageKind
{
    ServiceRefuses, ServiceHangs, DeployedRaises, DeployedHangs, Unloadable,

    /// <summary>The calls fail until their process renews its workers after the end of the outage. Some get an instance of their own.</summary>
    StaleWorkers,

    /// <summary>Only the records after the start of the outage fail. The calls of one station lag behind, and still succeed.</summary>
    NewerRecords,
    SomeStations,
    Flaky,
}

/// <summary>The times are relative to the start of the run.</summary>
internal sealed record Outage(string Module, OutageKind Kind, long FromMs, long UntilMs)
{
    public bool IsDeployed => Kind is OutageKind.DeployedRaises or OutageKind.DeployedHangs or OutageKind.Unloadable;
}

/// <summary>
/// A module with private state, a dependent module with a batch handler, and an independent module. Some stations and records
/// make the first module fail.
/// </summary>
internal sealed class OutageWorkload
{
    public const string First = "count", Dependent = "double", Handler = "double.handler", Independent = "other", NeverWorks = "broken";
    public const int StepMs = 500, CallTimeoutMs = 1_000;

    private const int FirstOutageMs = 8_000;

    private readonly HashSet<string> badStations = [];
    private readonly HashSet<int> badRecords = [];
    private readonly List<string[]> records = [];

    /// <param name="isStrict">True for a run without other faults, in which no call may be lost. Its shards can have too few stations for a suspension.</param>
    /// <param name="isOverlong">True if one outage lasts longer than <c>maxPause</c>.</param>
    /// <param name="isIrregular">True to allow partial outages, sparse traffic and a fleet of two stations, which need not cause a suspension.</param>
    public OutageWorkload(World world, int shards, bool isStrict, bool isOverlong, bool isIrregular)
    {
        var perShard = isStrict && shards >= 3 ? world.Random.Next(1, 4) : 3;
        var ids = Enumerable.Range(0, 1_000).Select(number => $"S{number}").ToLookup(id => Murmur2.Partition(id, shards));
        Stations = [.. ids.SelectMany(ofShard => ofShard.Take(perShard))];
        while (!isOverlong && world.Chance(0.3)) badStations.Add($"B{badStations.Count}");
        Stations.AddRange(badStations);
        if (isIrregular && world.Chance(0.3)) Stations = Stations[^2..];

        var endMs = FirstOutageMs + world.Between(0, 2_000);
        // The stations that a bad record has just failed are no evidence of an outage, so a strict run has bad records only after its last outage began.
        var hasBadRecords = !isOverlong && world.Chance(0.4);
        for (var count = isOverlong || (isStrict && hasBadRecords) ? 1 : world.Random.Next(1, 4); count > 0; count--)
        {
            var module = isOverlong ? First : world.Random.GetItems([First, First, Dependent, Handler], 1)[0];
            var fromMs = endMs + (Outages.Count == 0 ? 0 : world.Between(200, 12_000));
            endMs = fromMs + (isOverlong ? 3_600_000 : world.Between(8_000, world.Chance(0.15) ? 60_000 : 25_000));
            var kind = (OutageKind)world.Random.Next(1 + (int)(isIrregular ? OutageKind.Flaky : isOverlong ? OutageKind.Unloadable : OutageKind.NewerRecords));
            if (isIrregular && world.Chance(0.3)) kind = world.Chance(0.5) ? OutageKind.SomeStations : OutageKind.Flaky;
            if (isOverlong && kind is OutageKind.DeployedHangs or OutageKind.ServiceHangs) kind = OutageKind.ServiceRefuses;
            // Three stations must fail beside the one that lags.
            if (isStrict && kind == OutageKind.NewerRecords && Stations.Count - badStations.Count <= 3) kind = OutageKind.ServiceRefuses;
            Outages.Add(new Outage(kind == OutageKind.NewerRecords ? First : module, kind, fromMs, endMs));
        }

        Records = isOverlong ? 60 : (int)((endMs + 6_000) / StepMs);
        for (var count = hasBadRecords ? world.Random.Next(1, 5) : 0; count > 0; count--)
            badRecords.Add(world.Random.Next((int)(Outages[0].FromMs / StepMs) + 4, Records - 2));
        var (recordShare, stationShare) = isIrregular && world.Chance(0.5) ? (world.Chance(0.5) ? 0.1 : 1, world.Chance(0.5) ? 0.2 : 1) : (1, 1);
        for (var seq = 0; seq < Records; seq++) records.Add(world.Chance(recordShare) ? [.. Stations.Where(_ => world.Chance(stationShare))] : []);
        HasBrokenModule = world.Chance(0.15);
        // Bad records that fill a shard cannot be told from an outage, so only maxPause ends their suspension.
        Pipeline = Read(world.Random.Next(3), world.Chance(0.5) ? 20 : 120, isOverlong ? "3s" : hasBadRecords ? "100s" : "unlimited");
    }

    public static TopicPartition Source { get; } = new("METERS", 0);

    public List<string> Stations { get; }

    public List<Outage> Outages { get; } = [];

    public bool HasBadData => badRecords.Count + badStations.Count > 0;

    public int Records { get; }

    /// <summary>True if the pipeline also has a module whose code has never been loadable.</summary>
    public bool HasBrokenModule { get; }

    public PipelineConfiguration Pipeline { get; }

    public long DurationMs => (long)Records * StepMs;

    /// <summary>Every station's records, in their order.</summary>
    public IEnumerable<(string Station, int Seq)> Inputs => records.SelectMany((stations, seq) => stations.Select(station => (station, seq)));

    public void Plan(Cluster cluster)
    {
        foreach (var seq in Enumerable.Range(0, Records).Where(seq => records[seq].Length > 0))
        {
            var items = JsonSerializer.SerializeToUtf8Bytes(records[seq].Select(stationId => new { stationId, seq }));
            cluster.World.After(seq * StepMs, () => cluster.Log.Append(Source, cluster.World.NowMs, null, items, null));
        }
    }

    /// <summary>Returns true if the station's previous call has succeeded, unless an outage has failed it.</summary>
    public bool IsEvidence(ModuleCall call) => call.Module.Name != First || (!badStations.Contains(call.Input.Station) && !badRecords.Contains(SeqOf(call) - 1));

    /// <summary>Returns the outcome of a call outside an outage. A replay runs code that accepts the bad data.</summary>
    public CallOutcome OutcomeOf(ModuleCall call)
    {
        var input = call.Input;
        switch (call.Module.Name)
        {
            case First when !call.IsReplay && (badStations.Contains(input.Station) || badRecords.Contains(SeqOf(call))):
                return new CallOutcome(CallOutcomeKind.Error, default, "bad data");
            case First:
                var count = 1 + (input.State.IsEmpty ? 0 : JsonElement.Parse(input.State.Span).GetProperty("n").GetInt32());
                return Result(new { seq = SeqOf(call), n = count }) with { State = JsonSerializer.SerializeToUtf8Bytes(new { n = count }) };
            case Dependent: return Result(new { seq = SeqOf(call), twice = 2 * input.GetElement("n").GetInt32() });
            case Handler: return Result(new { batch_id = input.Station, stations = input.GetElement("results"), missing = input.GetElement("missing") });
            case NeverWorks when !call.IsReplay: return new CallOutcome(CallOutcomeKind.Error, default, "never worked") { IsUnloadable = true };
            default: return Result(new { seq = SeqOf(call) });
        }

        static CallOutcome Result(object result) => new(CallOutcomeKind.Result, JsonSerializer.SerializeToUtf8Bytes(result), "");
    }

    public static int SeqOf(ModuleCall call) => call.Input.GetElement("seq").GetInt32();

    private PipelineConfiguration Read(int retries, int retryDelayMs, string maxPause)
    {
        var common = $$"""
            "coalesce": "every", "retries": {{retries}}, "retryDelay": "{{retryDelayMs}}ms", "callTimeout": "{{CallTimeoutMs}}ms", "maxPause": "{{maxPause}}"
            """;
        return ChargingPipeline.Read(Encoding.UTF8.GetBytes($$"""
            {
              "timeZone": "Z",
              "topics": { "METERS": { "start": "earliest", "envelope": "list", "window": 1, "fields": ["seq"] } },
              "modules": {
                "count": { "topics": ["METERS"], {{common}}, "batch": { "deadline": "12s" } },
                "double": { "topics": [], "dependsOn": ["count"], {{common}}, "batch": { "deadline": "1s", "handler": true } },
                "other": { "topics": ["METERS"], {{common}}, "batch": { "deadline": "12s" } },
                "broken": { "topics": ["METERS"], "enabled": {{(HasBrokenModule ? "true" : "false")}}, "retries": 0, "batch": "none" }
              }
            }
            """), "simulation").Configuration!;
    }
}
