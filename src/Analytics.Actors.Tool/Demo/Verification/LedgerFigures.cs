using System.Text.Json.Serialization;
using Analytics.Actors.Tool.Demo.Fleet;

namespace Analytics.Actors.Tool.Demo.Verification;

/// <summary>The name and result of one demo check.</summary>
/// <param name="Detail">Figures, or the first faults found.</param>
internal sealed record LedgerCheck(string Name, bool Passed, string Detail);

/// <summary>The number of stations that were ready for a module, and how many of them the module was called for.</summary>
/// <param name="ReadyStations">Stations whose required records were all acknowledged, and whose required module outputs were all uploaded.</param>
/// <param name="CalledStations">Ready stations that have a result in one of the module's uploads.</param>
internal sealed record ModuleReport(string Module, int ReadyStations, int CalledStations)
{
    /// <summary>The least share with which a demo passes.</summary>
    public const double Least = 0.95;

    /// <summary>1.0 where no station was ready: then there was nothing to call.</summary>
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
    /// <summary>Batches of all records but orders: from the acknowledgement of the record that completed the trigger.</summary>
    public LatencyHistogram Events { get; } = new();

    /// <summary>Batches of orders: from the closing of the order's second (see <see cref="OrderSeconds"/>).</summary>
    public LatencyHistogram Orders { get; } = new();

    /// <summary>Batches of modules that wait for others: from the same moment as those.</summary>
    public LatencyHistogram Chained { get; } = new();

    /// <summary>Batches that ended by deadline, and late revisions.</summary>
    public LatencyHistogram Deadline { get; } = new();

    /// <summary>Batches with a station that was called although something required was still missing: their wait is intended.</summary>
    public LatencyHistogram Incomplete { get; } = new();

    /// <summary>The latencies of events and orders that start after the warm-up, including bursts. See <see cref="DemoLedger.SteadyFromMs"/>.</summary>
    [JsonIgnore]
    public LatencyHistogram Steady { get; } = new();

    /// <summary>Events and orders together: the demo's latency.</summary>
    public LatencyHistogram All()
    {
        var all = new LatencyHistogram();
        all.Add(Events);
        all.Add(Orders);
        return all;
    }
}

/// <summary>The current counters of the ledger, for the live view and for drain detection.</summary>
internal sealed record LedgerProgress(long DeadLettersRead, long UploadsRead, long UploadFaults, long LatencyP50Ms, long LatencyP99Ms)
{
    /// <summary>The latency of steady traffic, or null if none has been measured.</summary>
    public LatencyReport? BetweenBursts { get; init; }

    /// <summary>The latency during bursts, or null if none has been measured.</summary>
    public LatencyReport? DuringBursts { get; init; }
}
