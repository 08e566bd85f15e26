using System.Text.Json.Serialization;
using Analytics.Actors.Tool.Demo.Fleet;

namespace Analytics.Actors.Tool.Demo.Verification;

/// <summary>The name and result of one demo check.</summary>
/// <param name="Detail">Figures, or the first faults found.</param>
internal sealed record LedgerCheck(string Name, bool Passed, string Detail);

/// <summary>The number of stations that were ready for a module, and how many of them the module was called for.</summary>
/// <param name="ReadyStations">Stations whose required records were all acknowledged, and whose required module outputs were all uploaded. If the module
/// then waits for a trigger, that trigger has been sent too.</param>
/// <param name="CalledStations">Ready stations that have a result in one of the module's uploads.</param>
internal sealed record ModuleReport(string Module, int ReadyStations, int CalledStations)
{
    /// <summary>The minimum share with which a demo passes.</summary>
    public const double MinShare = 0.95;

    /// <summary>The share of ready stations that were called. It is 1.0 if no station was ready.</summary>
    public double CalledShare => ReadyStations == 0 ? 1 : Math.Round((double)CalledStations / ReadyStations, 4);

    /// <summary>The outcomes of the batch handler's calls, or null without a handler. The demo cannot find the stations in a handler's payloads.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? HandlerOutcomes { get; init; }
}

/// <summary>One kind of fault in uploads, with its count and the first examples.</summary>
internal sealed record UploadFault(string Fault, long Count, IReadOnlyList<string> Examples);

/// <summary>The latency histograms of a demo, one per kind of batch.</summary>
internal sealed class LatencyDetails
{
    /// <summary>The batches of all records except charging orders, measured from the acknowledgement of the record that completed the trigger.</summary>
    public LatencyHistogram Events { get; } = new();

    /// <summary>The batches of charging orders, measured from the closing of the order's one-second window. See <see cref="OrderSeconds"/>.</summary>
    public LatencyHistogram Orders { get; } = new();

    /// <summary>The batches of dependent modules, measured from the same time as the modules that they wait for.</summary>
    public LatencyHistogram Chained { get; } = new();

    /// <summary>The batches that timed out, and late revisions.</summary>
    public LatencyHistogram Deadline { get; } = new();

    /// <summary>The batches with a station that was called while a required topic was still missing. Their delay is intended.</summary>
    public LatencyHistogram Incomplete { get; } = new();

    /// <summary>The latencies of events and orders that start after the warm-up, including bursts. See <see cref="DemoLedger.SteadyFromMs"/>.</summary>
    [JsonIgnore]
    public LatencyHistogram Steady { get; } = new();

    /// <summary>The latencies of events and orders that start during the warm-up.</summary>
    [JsonIgnore]
    public LatencyHistogram WarmUp { get; } = new();

    /// <summary>Returns events and orders combined, which is the demo's overall latency.</summary>
    public LatencyHistogram All()
    {
        var all = new LatencyHistogram();
        all.Add(Events);
        all.Add(Orders);
        return all;
    }
}

/// <summary>The current counters of the ledger, for the live view and for drain detection.</summary>
internal sealed record LedgerProgress(long DeadLettersRead, long UploadsRead, long UploadFaults)
{
    /// <summary>The latency after the warm-up, or null if none has been measured.</summary>
    public LatencyReport? Latency { get; init; }

    /// <summary>The latency of steady traffic, or null if none has been measured.</summary>
    public LatencyReport? BetweenBursts { get; init; }

    /// <summary>The latency during bursts, or null if none has been measured.</summary>
    public LatencyReport? DuringBursts { get; init; }
}
