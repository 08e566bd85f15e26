using System.Runtime.InteropServices;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Charging;
using Analytics.Actors.Core.Charging.Reliability;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Outputs;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records.Timestamps;
using Analytics.Actors.Core.Windows.Samples;
using Analytics.Actors.Core.Windows.Validation;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Offline;
using Analytics.Actors.Node.Tracing;
using Analytics.Actors.Tool.Offline;
using static System.FormattableString;
using static Analytics.Actors.Core.Times.Milliseconds;

namespace Analytics.Actors.Tool.Reporting;

/// <summary>
/// Runs past OCPP records, and builds a <see cref="FleetReport"/> from the items that the chargers produce for their views.
/// </summary>
internal sealed class ReportCollector : IOfflineObserver
{
    private const double MismatchKwh = 0.05, UnknownShare = 0.1;
    private const long LongGapMs = 30 * DayMs;

    private readonly ReportInput input;
    private readonly ReportCsv? tables;
    private readonly TopicConfiguration power;
    private readonly EventTimeValidator times;
    private readonly SampleReader samples;
    private readonly FleetHours hours;
    private readonly long sinceMs;
    private readonly Dictionary<(string Charger, string Gun), Gun> guns = [];
    private readonly Dictionary<string, long> firstMessageMs = new(StringComparer.Ordinal);
    private readonly HashSet<(string Charger, ChargeAttempt Attempt)> undecided = [];
    private readonly ErrorCodes errors = new();
    private long firstMs = long.MaxValue, lastMs = long.MinValue;
    private long? silentFromMs;

    // After the last record, time passes only to release waiting sessions. It must not make chargers offline.
    private bool isFrozen;

    private ReportCollector(ReportInput input, ReportCsv? tables)
    {
        this.input = input;
        this.tables = tables;
        power = input.Records.Pipeline.Topics.Values.Single(topic => topic.Ocpp == OcppView.Power);
        times = new EventTimeValidator(input.Zone, null, power.AheadMaxMs ?? HourMs);
        samples = new SampleReader(power, times);
        hours = new FleetHours(input.Zone);
        // Energy is known per hour, so all figures begin at a full hour.
        sinceMs = input.SinceMs is { } ms ? hours.Periods.Floor(ms) : long.MinValue;
    }

    private DataWarnings Warnings => input.Warnings;

    /// <param name="tables">Receives each session and each attempt of the report.</param>
    /// <exception cref="BadArgumentsException">The records show no charger in the requested time.</exception>
    public static FleetReport Run(ReportInput input, ReportCsv? tables, TextWriter error, CancellationToken cancellation)
    {
        var collector = new ReportCollector(input, tables);
        var records = input.Records with { Lines = collector.UntilFlushed(input.Records.Lines), DivertsViewItems = true };
        return collector.Finish(OfflineRun.Run(records, collector, error, cancellation, TextWriter.Null));
    }

    CallOutcome? IOfflineObserver.OnCall(OfflineRunner runner, ModuleCall call) => PastCalls.Skipped;

    void IOfflineObserver.OnEvent(OfflineRunner runner, ShardEvent happened)
    {
        switch (happened)
        {
            case ViewItemDiverted { Topic.Ocpp: OcppView.Power } item:
                TakeSample(item, runner.NowMs);
                break;
            case ViewItemDiverted { Topic.Ocpp: OcppView.Sessions } item:
                TakeSession(ReportedSession.Read(item.Device, item.Item));
                break;
            case ViewItemDiverted { Topic.Ocpp: OcppView.Availability } item when !isFrozen:
                TakeIntervals(ReliabilityJson.ReadAvailability(item.Item), item.FinalUntilMs);
                break;
            case ViewItemDiverted { Topic.Ocpp: OcppView.Attempts } item:
                TakeAttempt(item.Item);
                break;
            case ViewItemDiverted { Topic.Ocpp: OcppView.Errors } item:
                errors.Take(item.Device, item.Item, isCounted: item.RecordMs >= sinceMs);
                break;
            case ChargerWarned { Warning: var warning, Charger: var charger }
                when warning.AffectsUptime ? !isFrozen && UptimeDoubts.Concerns(runner.NowMs, sinceMs) : runner.NowMs >= sinceMs:
                Warnings.Add(warning.Name, () => warning.Describe(charger), charger, warning.Kwh);
                break;
            case WarningsRaised { Station: var station } raised when runner.NowMs >= sinceMs:
                foreach (var (kind, what, count) in raised.Warnings.Describe(station))
                    Warnings.Add(kind, () => WindowWarnings.Format(count, what), station);
                break;
            case SourceSilent silent:
                silentFromMs = silent.UntilMs is null ? silent.FromMs : null;
                if (silent.UntilMs is { } untilMs && untilMs > sinceMs) WarnOfSilence(silent.FromMs, untilMs);
                break;
            default:
                break;
        }
    }

    private IEnumerable<RecordedLine> UntilFlushed(IEnumerable<RecordedLine> lines)
    {
        long restMs = 0;
        foreach (var line in lines)
        {
            if (!line.IsRecord) continue;
            var isEntry = line.Topic == input.Lookup?.Topic;
            if (isEntry) input.Lookup?.Add(line);
            if (line.Topic != power.SourceName)
            {
                if (!isEntry) WarnOfOtherTopic(line.Topic);
                continue;
            }

            if (line.VirtualTimeMs >= input.UntilMs)
            {
                if (firstMs <= lastMs) restMs = RestUntil(input.UntilMs.Value, line.VirtualTimeMs);
                break;
            }

            if (line.VirtualTimeMs is var timeMs and not RecordTimestamp.None) NoteRecord(timeMs);
            yield return line;
        }

        // The timers that the last record has set may be due at its own time.
        yield return new RecordedLine(0, null, null) { AdvanceMs = restMs };
        lastMs += restMs;
        if (firstMs <= lastMs && input.ExpectedUntilMs - lastMs > HourMs)
            Warnings.Add("no-recent-records",
                () => $"The report ends at the last record, {RecordTimestamp.Format(lastMs)}. Later outages are missing.");
        if (silentFromMs is { } fromMs) WarnOfSilence(fromMs, lastMs);
        isFrozen = true;
        // A message that fits no gun is held for half of the lateness, and its session can then wait another hour.
        yield return new RecordedLine(0, null, null) { AdvanceMs = power.LatenessMs / 2 + 2 * HourMs };
    }

    // A record after a long gap may have a wrong timestamp, so it does not show that the input covers the requested time.
    private long RestUntil(long untilMs, long nextRecordMs)
    {
        if (nextRecordMs - lastMs <= LongGapMs) return untilMs - lastMs;
        Warnings.Add("long-gap", () => $"The report ends at {RecordTimestamp.Format(lastMs)}, because the next record is from "
            + $"{RecordTimestamp.Format(nextRecordMs)}. If that timestamp is right, an outage is missing. Omit --until to include it.");
        return 0;
    }

    private void NoteRecord(long timeMs)
    {
        if (firstMs <= lastMs && timeMs - lastMs > LongGapMs && timeMs > sinceMs + LongGapMs)
        {
            Warnings.Add("long-gap", () => $"There is no record from {RecordTimestamp.Format(lastMs)} to {RecordTimestamp.Format(timeMs)}. "
                + "If a timestamp is wrong, exclude it with --since or --until, because the gap can count as offline.");
        }

        firstMs = Math.Min(firstMs, timeMs);
        lastMs = Math.Max(lastMs, timeMs);
    }

    private void WarnOfSilence(long fromMs, long untilMs) =>
        Warnings.Add(
            "source-silent", () => $"No charger sent a message from {RecordTimestamp.Format(fromMs)} to {RecordTimestamp.Format(untilMs)}. "
            + "The backend or its log is the probable cause, so this time does not count as offline.");

    private void WarnOfOtherTopic(string? topic) =>
        Warnings.Add("other-topic", () => $"A record of the topic {topic} was skipped, because the report reads {power.SourceName}.");

    private Gun GunOf(string charger, string name) =>
        CollectionsMarshal.GetValueRefOrAddDefault(guns, (charger, name), out _) ??= new Gun();

    private void TakeSample(ViewItemDiverted item, long nowMs)
    {
        times.Begin(item.RecordMs, nowMs);
        if (samples.Read(item.Item.Span, item.RecordMs) is { } rejected)
        {
            Warnings.Add(rejected.Code, () => $"Charger {item.Device}: {rejected.Detail}", item.Device);
            return;
        }

        var gun = GunOf(item.Device, samples.Keys[0]);
        gun.Energy ??= NewEnergy(gun.Totals);
        if (!gun.Energy.Add(samples.Samples[0], samples.Samples.ValuesOf(0))) WarnOfLateSample(item.Device, samples.Samples[0].TimeMs);
    }

    private GunEnergy NewEnergy(Totals totals) => new(samples.Buffers, hours.Periods, power.LatenessMs, (hourMs, kwh) =>
    {
        if (hourMs < sinceMs) return;
        totals.EnergyKwh += kwh;
        hours.At(hourMs).EnergyKwh += kwh;
    });

    private void WarnOfLateSample(string charger, long timeMs) => Warnings.Add("late-sample",
        () => $"Charger {charger}: The reading of {RecordTimestamp.Format(timeMs)} arrived too late, and is missing from the energy.",
        charger);

    private void TakeSession(ReportedSession session)
    {
        var gun = GunOf(session.Station, session.Gun!);
        gun.SessionsKwh += session.EnergyKwh ?? 0;
        if (session.EndMs < sinceMs) return;
        gun.Totals.Sessions++;
        hours.At(session.EndMs).Sessions++;
        tables?.Add(session);
    }

    private void TakeIntervals(AvailabilityItem item, long finalUntilMs)
    {
        var gun = GunOf(item.Charger, item.Gun);
        if (item.IsRemoved) gun.Timeline = null;
        if (item.Intervals is not [var first, ..]) return;
        firstMessageMs.TryAdd(item.Charger, first.StartMs);
        if (gun.Timeline is null)
        {
            gun.Timeline = new GunHistory(Math.Max(sinceMs, firstMessageMs[item.Charger]), gun.Totals, hours);
            // The first named gun inherits the outages of the gun that has stood for the charger.
            if (item.Gun != ChargerIds.WholeCharger
                && guns.GetValueOrDefault((item.Charger, ChargerIds.WholeCharger))?.Timeline is { } whole)
                gun.Timeline.Inherit(whole);
        }

        gun.Timeline.Apply(item);
        // The gun that stands for the charger can still be removed, so it is counted only at the end.
        if (item.Gun != ChargerIds.WholeCharger) gun.Timeline.Settle(finalUntilMs);
    }

    private void TakeAttempt(ReadOnlyMemory<byte> json)
    {
        var item = ReliabilityJson.ReadAttempt(json);
        if (item.Attempt is not { } attempt || attempt.StartMs < sinceMs) return;
        if (item.IsWithdrawn && undecided.Remove((item.Charger, attempt))) return;
        // The driver may have plugged in after the last record.
        if (isFrozen && !item.IsWithdrawn && attempt.Failure == AttemptFailure.NoTransaction
            && attempt.EndMs + ChargerIds.TimeoutMs > lastMs)
        {
            undecided.Add((item.Charger, attempt));
            return;
        }

        var step = item.IsWithdrawn ? -1 : 1;
        GunOf(item.Charger, item.Gun).Totals.Add(attempt.Failure, step);
        hours.At(attempt.StartMs).Add(attempt.Failure, step);
        errors.Take(attempt, step);
        tables?.Attempts.Add(json, attempt.StartMs);
    }

    private FleetReport Finish(OfflineSummary summary)
    {
        List<string> rejected = [.. summary.DeadLettersByReason.Select(entry =>
            Invariant($"{entry.Reason}: Rejected messages: {entry.Count:N0}, first {entry.Example}"))];
        if (firstMs > lastMs)
            throw new BadArgumentsException($"{input.Name} has no records of the topic {power.SourceName} in the requested time.");
        if (lastMs < sinceMs)
            throw new BadArgumentsException(
                $"{input.Name} ends at {RecordTimestamp.Format(lastMs)}, which is before --since. Pass an earlier time.");

        List<GunReport> reports = [];
        foreach (var ((charger, name), gun) in guns.OrderBy(entry => entry.Key.Charger, StringComparer.Ordinal)
            .ThenBy(entry => entry.Key.Gun.Length)
            .ThenBy(entry => entry.Key.Gun, StringComparer.Ordinal))
        {
            gun.Timeline?.Finish(lastMs);
            gun.Energy?.Finish();
            if (gun is { Timeline: null, Totals: { Attempts: 0, Sessions: 0, EnergyKwh: 0 } }) continue;
            Check(charger, name, gun);
            reports.Add(new GunReport(charger, name, gun.Totals, gun.Timeline));
        }

        if (guns.Values.Any(gun => gun.Totals.CountOf(AttemptFailure.NoTransaction) > 0)
            && guns.Values.All(gun => gun.Totals.Sessions == 0))
            Warnings.Add("no-sessions", () => "No session has ended. If the input lacks the transactions, its attempts only seem to fail.");
        if (reports.Count == 0)
            throw new BadArgumentsException(string.Join('\n', rejected.Prepend($"{input.Name} has no valid OCPP message of a charger.")));
        return new FleetReport(
            Math.Max(firstMs, sinceMs), lastMs, input.Zone, reports, hours.All, errors.Finish(reports), [.. Warnings.Lines, .. rejected]);
    }

    private void Check(string charger, string name, Gun gun)
    {
        var unknownMs = gun.Totals.MsOf(Availability.Unknown);
        if (unknownMs > UnknownShare * gun.Totals.ObservedMs)
        {
            var percent = 100.0 * unknownMs / gun.Totals.ObservedMs;
            Warnings.Add(
                "unknown-state",
                () => Invariant($"Charger {charger}, connector {name}: The state is unknown for {percent:0}% of the time, ")
                + "and the uptime covers only the rest. Chargers report only changes, so earlier records may have the status.", charger);
        }

        if (gun.Energy is { IsStale: true })
        {
            Warnings.Add("stale-counter",
                () => $"Charger {charger}, connector {name}: The register is updated less often than it is reported, "
                    + "so its energy counts in later hours.", charger);
        }

        var kwh = gun.Energy?.Kwh ?? 0;
        var excessKwh = kwh - gun.SessionsKwh;
        if (Math.Abs(excessKwh) <= MismatchKwh || (excessKwh > 0 && gun.Energy!.IsCharging)) return;
        Warnings.Add("energy-mismatch",
            () => Invariant(
                $"Charger {charger}, connector {name}: The readings give {kwh:0.###} kWh, but the sessions add up to {gun.SessionsKwh:0.###} kWh."),
            charger, excessKwh);
    }

    private sealed class Gun
    {
        public Totals Totals { get; } = new();
        public GunHistory? Timeline { get; set; }
        public GunEnergy? Energy { get; set; }

        /// <summary>The energy of all sessions, also of those before the start of the report.</summary>
        public double SessionsKwh { get; set; }
    }
}
