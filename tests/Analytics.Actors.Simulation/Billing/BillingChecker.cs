using System.Text.Json.Nodes;

namespace Analytics.Actors.Simulation;

/// <summary>Checks the invariants <c>consistent-inputs</c>, <c>complete-periods</c> and <c>ordered-uploads</c> at the end of a run.</summary>
internal sealed class BillingChecker(Cluster cluster, BillingWorkload workload)
{
    private const double Tolerance = 1e-6;

    private readonly List<CommittedCall> calls = CommittedCall.AllIn(cluster.Store);

    public void Verify()
    {
        foreach (var (station, sessions) in workload.Sent) VerifyInputs(station, sessions);
        VerifyPeriods();
        VerifyOrder();
    }

    private void Wrong(string text, string station) => cluster.Checkers.Report(new Finding(text, station));

    private List<CommittedCall> CallsOf(string module, string station) => calls.FindAll(call => call.Module == module && call.Station == station);

    private void VerifyInputs(string station, List<string> sessions)
    {
        var rebated = CallsOf("rebate", station).ConvertAll(call => call.Text("session"));
        if (!rebated.Order(StringComparer.Ordinal).SequenceEqual(sessions.Order(StringComparer.Ordinal)))
            Wrong($"the calls of {station} that waited for a discount have the sessions {string.Join(' ', rebated)}", station);

        var invoices = CallsOf("invoice", station);
        foreach (var call in invoices.Where(call => !call.Text("cost_saw").Contains($"{call.Text("session")}\\u0022", StringComparison.Ordinal)))
            Wrong($"session {call.Text("session")} was invoiced with the cost of {call.Text("cost_saw")}", station);
        var priced = CallsOf("cost", station).Select(call => call.Text("session"));
        foreach (var session in priced.Except(invoices.Select(call => call.Text("session")))) Wrong($"session {session} has a cost but no invoice", station);
    }

    // The first period lacks the seconds before the first readings. Those of an offline connector are complete only in the last input.
    private void VerifyPeriods()
    {
        foreach (var (station, isSteady) in ((string, bool)[])[("M0", true), ("M1", false)])
        {
            var inputs = CallsOf("metered", station).OrderBy(call => call.EndMs).ToList();
            var complete = inputs.TakeLast(1).SelectMany(call => call.Cells("kwh")).Count(cell => IsComplete(cell.Value));
            if (complete != 2 * (BillingWorkload.Periods - 1)) Wrong($"the last input of {station} has {complete} complete periods", station);
            if (!isSteady || inputs.Count == 0) continue;
            var firstMs = inputs[^1].Cells("kwh").Min(cell => cell.StartMs);
            var untilMs = firstMs + (BillingWorkload.Periods * TelemetryPipeline.PeriodMs);
            var cells = inputs.SelectMany(call => call.Cells("kwh")).Where(cell => cell.StartMs > firstMs && cell.StartMs < untilMs);
            foreach (var cell in cells.Where(cell => !IsComplete(cell.Value)).Take(1))
                Wrong($"the period of {station} from {cell.StartMs} closed with {cell.Value} kWh for connector {cell.Key}", station);
        }

        static bool IsComplete(double kwh) => Math.Abs(kwh - BillingWorkload.PeriodKwh) < Tolerance;
    }

    private void VerifyOrder()
    {
        var results = from partition in cluster.Log.Partitions
                      where partition.Topic == BillingWorkload.OrderedOutput
                      from record in cluster.Log.AllRecords(partition).Where(record => !record.IsMarker).DistinctBy(record => record.Origin)
                      from result in JsonNode.Parse(record.Value)!["stations"]!.AsArray()
                      select (partition.Partition, Station: (string)result!["station_id"]!, Session: ((string)result!["cost_saw"]!).Split('"')[1]);
        foreach (var station in results.GroupBy(result => result.Station))
        {
            if (station.DistinctBy(result => result.Partition).Count() > 1) Wrong($"the results of {station.Key} are in several partitions", station.Key);
            var read = station.Select(result => result.Session).ToList();
            if (!read.SequenceEqual(workload.Sent[station.Key].Intersect(read))) Wrong($"a consumer reads {string.Join(' ', read)}", station.Key);
        }
    }
}
