using System.Text.Json.Nodes;
using Analytics.Actors.Charging;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Core.Windows.Samples;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Outputs;
using static Analytics.Actors.Simulation.TelemetryPipeline;
using static Analytics.Actors.Simulation.TelemetryWorkload;

namespace Analytics.Actors.Simulation;

/// <summary>
/// Checks the invariants of sampled grids and lookups at the end of a run. A grid equals the reference for any order and any repeats. Energy is
/// conserved, also over the stations of a device that moves. An input holds closed periods only. A module is called at most once per closed period and once per
/// record. A sample does not rewrite the snapshot. Every item of a device reaches exactly one station or becomes a dead letter.
/// </summary>
internal sealed class TelemetryChecker(Cluster cluster, TelemetryWorkload workload, Action<Finding> report)
{
    private const double Tolerance = 1e-6;
    private const long IdleMs = 5_000;

    private static readonly string[] GridModules = ["grid", "site", "power", "site_power"];

    private readonly List<CommittedCall> calls = CommittedCall.AllIn(cluster.Store);
    private readonly List<ShardEvent> events = [.. cluster.Store.Timeline.OfType<Committed>().SelectMany(entry => entry.Events)];

    private IEnumerable<DeadLetter> DeadLetters => events.OfType<DeadLettered>().Select(lettered => lettered.DeadLetter);

    public static bool HasClosedAll(SimulatedStore store) => CommittedCall.AllIn(store).Where(call => GridModules.Contains(call.Module))
        .GroupBy(call => (call.Module, call.Station)).All(station => station.Last().EndMs >= LastMs);

    public void Verify()
    {
        // A shard may already run a version without the declaration NOTES when it reads a record of the version before.
        foreach (var deadLetter in DeadLetters.Where(deadLetter =>
            (deadLetter.Reason.Code, deadLetter.Source.Topic) is not (("unknown-device", SiteGrid or Tickets or Receipts) or ("unknown-topic", "NOTES")
                or ("output-refused", _))))
            report(new Finding($"{deadLetter.Source} offset {deadLetter.Offset} is an unexpected dead letter: {deadLetter.Reason}", deadLetter.Station));
        VerifyClosedPeriods();
        VerifyCallsPerPeriod();
        VerifyCallsPerRecord();
        VerifyStationGrids();
        VerifyDeviceGrids();
        VerifyChargers();
        VerifyTickets();
        VerifySnapshots();
    }

    private IEnumerable<CommittedCall> CallsOf(string module) => calls.Where(call => call.Module == module);

    // From this time on, the checkpoints of all shards show that their devices and stations have no backlog.
    private long CaughtUpMs => caughtUpMs ??= cluster.Store.Timeline.OfType<Committed>().GroupBy(entry => entry.Shard).Max(checkpoints =>
        checkpoints.Reverse().TakeWhile(entry => ShardState.Parser.ParseFrom(entry.Checkpoint.ShardState).GroupClocks is { Count: > 1 } clocks
            && clocks.All(clock => clock.BacklogFromMs == 0)).LastOrDefault()?.TimeMs ?? long.MaxValue);

    private long? caughtUpMs;

    private List<CommittedCall> LastCallsOf(string module) => [.. CallsOf(module).GroupBy(call => call.Station).Select(station => station.Last())];

    private void VerifyClosedPeriods()
    {
        foreach (var call in GridModules.SelectMany(LastCallsOf).Where(call => call.EndMs != LastMs))
            report(new Finding($"the last input of {call.Module} for {call.Station} ends at {call.EndMs}, its closed periods at {LastMs}", call.Station));
        foreach (var call in CallsOf("grid"))
        {
            // The watermark is the end of the newest sample, plus the time for which the station has been idle.
            var watermarkMs = workload.StationSamples.Where(sent => sent.Sample.Owner == call.Station && sent.ProducedMs <= call.CommittedMs).Max(sent =>
                sent.Sample.UntilMs + Math.Max(0, IdleInBacklogMs(sent, call) + call.CommittedMs - sent.ProducedMs + cluster.ClockSpreadMs - IdleMs));
            if (call.EndMs > watermarkMs)
                report(new Finding($"an input of {call.Station} ends at {call.EndMs}, after the watermark {watermarkMs}", call.Station));
        }
    }

    // A shard that finds records when it starts measures idle time by their timestamps, until it has caught up.
    private long IdleInBacklogMs(Delivery sent, CommittedCall call)
    {
        var endMs = Math.Min(call.CommittedMs, CaughtUpMs);
        if (sent.ProducedMs > endMs) return 0;
        var newestMs = workload.Produced.Where(record => record.AtMs <= endMs).Max(record => record.TimestampMs);
        return newestMs + RecordAge.LiveMs - cluster.Log.At(new(Telemetry, sent.Partition), sent.Offset).TimestampMs;
    }

    private void VerifyCallsPerPeriod()
    {
        foreach (var station in GridModules.SelectMany(CallsOf).GroupBy(call => (call.Module, call.Station)))
        {
            foreach (var (before, call) in station.Zip(station.Skip(1)).Where(pair => pair.Second.EndMs <= pair.First.EndMs).Take(1))
                report(new Finding($"{call.Module} was called for {call.Station} until {call.EndMs} after a call until {before.EndMs}", call.Station));
        }
    }

    private void VerifyCallsPerRecord()
    {
        foreach (var (name, station) in workload.Events)
        {
            var seen = CallsOf("event").Where(call => call.Text("level") == name || call.Text("alarm") == name).ToList();
            if (seen is not [var only] || (only.Station, only.Text("level"), only.Text("alarm")) != (station, name, name))
                report(new Finding($"{name} must be in both windows of one call for {station}, and is in {seen.Count} calls", station, name));
        }
    }

    private void VerifyStationGrids()
    {
        var measured = workload.StationSamples.Select(sent => sent.Sample).Where(sample => sample.TimeMs < LastMs);
        foreach (var gun in measured.GroupBy(sample => (sample.Owner, sample.Gun)))
        {
            var last = LastCallsOf("grid").FindAll(call => call.Station == gun.Key.Owner);
            var samples = CompareSeries(last, gun);
            Compare(last, gun.Key.Owner, gun.Key.Gun, "mean", startMs => ReferenceGrid.Mean(samples, startMs));
        }
    }

    // The grids of all sites together must equal the grid of the device.
    private void VerifyDeviceGrids()
    {
        var rejected = DeadLetters.Where(deadLetter => deadLetter.Source.Topic == SiteGrid)
            .Select(deadLetter => (deadLetter.Source.Partition, deadLetter.Offset)).ToList();
        if (rejected.Distinct().Count() < rejected.Count) report(new Finding("a sample of a device has several dead letters"));
        var last = LastCallsOf("site");
        foreach (var device in workload.DeviceSamples.GroupBy(sent => sent.Sample.Owner))
        {
            CompareSeries(last, device.Where(sent => !rejected.Contains((sent.Partition, sent.Offset))).Select(sent => sent.Sample), device.First().Sample);
            foreach (var call in last.Where(call => call.Cells("busy").Any(cell => cell.Key == device.Key))) RequireEntry(device.Key, call.Station);
        }
    }

    private void VerifyChargers()
    {
        const string Power = "outputPowerPerGunAvg";
        foreach (var charger in workload.Transactions.GroupBy(readings => readings[0].Owner))
        {
            double Kw(long startMs) => charger.Sum(readings => ReferenceGrid.Energy(readings, startMs)) * 3_600_000 / PeriodMs;
            Compare(LastCallsOf("power").FindAll(call => call.Station == charger.Key), charger.Key, "1", Power, Kw);
            Compare(LastCallsOf("site_power"), charger.Key, charger.Key + "/1", Power, Kw);
            var reported = CallsOf("sessions").Where(call => call.Station == charger.Key).SelectMany(call => call.Orders)
                .Select(order => Math.Round((double?)order!["chargedEnergy"] ?? -1, 3)).Order().ToList();
            var charged = charger.Select(readings => Math.Round(readings[^1].Kwh - readings[0].Kwh, 3)).Order().ToList();
            if (!reported.SequenceEqual(charged))
                report(new Finding($"the sessions of {charger.Key} have [{string.Join(' ', reported)}] kWh for [{string.Join(' ', charged)}]", charger.Key));
        }

        var warned = events.OfType<ChargerWarned>().Where(raised => raised.Charger == FaultyCharger).Select(raised => raised.Warning.Name);
        foreach (var missing in ((string[])["wrong-clock", "start-register", "counter-glitch", "foreign-id"]).Except(warned))
            report(new Finding($"{FaultyCharger} did not get the warning {missing}", FaultyCharger));
    }

    private void VerifyTickets()
    {
        int Rejections(string topic, string field, string name) =>
            DeadLetters.Count(deadLetter => deadLetter.Source.Topic == topic && (string?)JsonNode.Parse(deadLetter.Bytes.Span)![field] == name);
        foreach (var (name, device) in workload.TicketDevices)
        {
            // A full device rejects the ticket before the receipt of the same record, so every call has a new receipt.
            var seen = CallsOf("ticket").Where(call => call.Text("receipt") == name).ToList();
            var receipts = seen.Count + Rejections(Receipts, "receipt", name);
            var tickets = seen.Count(call => call.Text("ticket") == name) + Rejections(Tickets, "ticket", name);
            if ((tickets, receipts) != (1, 1))
                report(new Finding($"the two items of {name} from {device} are in {tickets} and {receipts} calls or dead letters", device, name));
            foreach (var call in seen) RequireEntry(device, call.Station);
        }
    }

    private void VerifySnapshots()
    {
        var written = cluster.Store.Timeline.OfType<Committed>().SelectMany(entry => entry.Checkpoint.Entities)
            .Where(row => row is { Kind: EntityKind.Window, State: not null }).ToLookup(row => row.Key);
        foreach (var (station, samples) in workload.StationSamples.CountBy(sent => sent.Sample.Owner))
        {
            var snapshots = written[$"{station}\u001f{Grid}#{SampleWindow.ExtraRowCount}"].Count();
            if (snapshots > 2 + samples / 25) report(new Finding($"{samples} samples of {station} caused {snapshots} snapshots", station));
        }
    }

    private void RequireEntry(string device, string station)
    {
        if (!workload.Entries.Contains((device, station))) report(new Finding($"{station} has data of {device}, which never belonged to it", device, station));
    }

    /// <param name="any">A sample that names the key, if <paramref name="delivered"/> may be empty.</param>
    private List<Measurement> CompareSeries(List<CommittedCall> last, IEnumerable<Measurement> delivered, Measurement? any = null)
    {
        var samples = delivered.Distinct().OrderBy(sample => sample.TimeMs).ToList();
        var (owner, key) = ((any ?? samples[0]).Owner, (any ?? samples[0]).Gun);
        var growth = samples.Count == 0 ? 0 : samples[^1].Kwh - samples[0].Kwh;
        var total = last.SelectMany(call => call.Cells("energy")).Where(cell => cell.Key == key).Sum(cell => cell.Value);
        if (Math.Abs(total - growth) > Tolerance) report(new Finding($"counter {key} of {owner} grew by {growth}, and its periods add up to {total}", owner));
        Compare(last, owner, key, "energy", startMs => ReferenceGrid.Energy(samples, startMs));
        Compare(last, owner, key, "cost", startMs => ReferenceGrid.Cost(samples, startMs));
        // The last state of a device ends with its entry. Which entry that is depends on the order in which the two topics are read.
        var mayEndMs = workload.LeavingDevices.Contains(owner) && samples.Count > 0 ? samples[^1].TimeMs : long.MaxValue;
        var busy = last.SelectMany(call => call.Cells("busy")).Where(cell => cell.Key == key).ToLookup(cell => cell.StartMs, cell => cell.Value);
        List<Measurement> ended = [.. samples.Select(sample => sample.TimeMs == mayEndMs ? sample with { IsCharging = false } : sample)];
        Compare(last, owner, key, "busy", startMs =>
            Math.Clamp(busy[startMs].Sum(), ReferenceGrid.Busy(ended, startMs), ReferenceGrid.Busy(samples, startMs)));
        return samples;
    }

    private void Compare(List<CommittedCall> last, string owner, string key, string series, Func<long, double> expected)
    {
        var cells = last.SelectMany(call => call.Cells(series)).Where(cell => cell.Key == key).ToLookup(cell => cell.StartMs, cell => cell.Value);
        for (var startMs = FirstMs; startMs < LastMs; startMs += PeriodMs)
        {
            if (Math.Abs(cells[startMs].Sum() - expected(startMs)) <= Tolerance) continue;
            report(new Finding($"{series} of key {key} of {owner} is {cells[startMs].Sum()} from {startMs}, and must be {expected(startMs)}", owner));
            return;
        }
    }
}
