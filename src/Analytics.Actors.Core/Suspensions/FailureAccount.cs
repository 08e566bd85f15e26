using Analytics.Actors.Core.Modules;

namespace Analytics.Actors.Core.Suspensions;

/// <summary>Counts the calls of a module that have failed since its last success, and reports those of an outage so that they can be recomputed.</summary>
internal sealed class FailureAccount(string module, ISupervisorHost host)
{
    // Reports of a long outage become rare, because the cluster's event log has a fixed size.
    private const long FirstReportMs = 10_000, ReportMaxMs = 300_000;

    // The retries of bad stations end after the calls of the good ones, so only failures this long after the last success show an outage.
    private const long NoSuccessMs = 60_000;
    private const int FailingCalls = 3;

    private readonly HashSet<string> stations = new(StringComparer.Ordinal);
    private long? succeededMs;
    private long fromMs, toMs, reportedCount, intervalMs = FirstReportMs;
    private bool isOutage;

    public long Count { get; private set; }

    /// <summary>When the first of the counted calls failed.</summary>
    public long SinceMs { get; private set; }

    public long? DueMs { get; private set; }

    /// <param name="hasAllStations">False if the node may run only the bad stations of a cluster.</param>
    public bool IsFailing(bool hasAllStations) => isOutage || (hasAllStations && succeededMs is null && Count >= FailingCalls);

    /// <param name="isDuringOutage">False if the failure may be the fault of its station or record.</param>
    public void Add(ModuleCall call, bool isDuringOutage, long nowMs)
    {
        if (Count++ == 0) (SinceMs, fromMs, toMs) = (nowMs, call.RecordMs, call.RecordMs);
        (fromMs, toMs) = (Math.Min(fromMs, call.RecordMs), Math.Max(toMs, call.RecordMs));
        if (!isOutage && !(nowMs - succeededMs < NoSuccessMs)) stations.Add(call.Input.Station);
        if (isOutage || isDuringOutage || stations.Count >= OutageEvidence.StationsNeeded) BlameOutage(nowMs);
    }

    /// <summary>Attributes the counted calls to an outage.</summary>
    public void BlameOutage(long nowMs)
    {
        if (Count == reportedCount) return;
        isOutage = true;
        DueMs ??= nowMs + intervalMs;
    }

    public void Succeeded(long nowMs)
    {
        succeededMs = nowMs;
        if (Count == 0) return;
        if (isOutage) host.Report(new CallsLost(module, Count, fromMs, toMs, IsFinal: true));
        stations.Clear();
        (Count, reportedCount, isOutage, DueMs, intervalMs) = (0, 0, false, null, FirstReportMs);
    }

    public void Flush()
    {
        if (DueMs is null) return;
        host.Report(new CallsLost(module, Count, fromMs, toMs, IsFinal: false));
        (reportedCount, DueMs, intervalMs) = (Count, null, Math.Min(2 * intervalMs, ReportMaxMs));
    }
}
