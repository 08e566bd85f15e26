using System.Runtime.InteropServices;
using Analytics.Actors.Charging;
using Analytics.Actors.Charging.Reliability;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Charging.Reliability;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records.Timestamps;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Core.Windows.Samples;
using Analytics.Actors.Core.Windows.Validation;
using Analytics.Actors.Engine.Outputs;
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
    /// <summary>The records of this time after the end complete the last attempts, sessions and silences.</summary>
    public const long LookAheadMs = 30 * DayMs;

    private const double MismatchKwh = 0.05, UnknownShare = 0.1;
    private const long LongGapMs = 30 * DayMs;

    private readonly ReportInput input;
    private readonly ReportCsv? tables;
    private readonly TopicConfiguration power;
    private readonly EventTimeValidator times;
    private readonly SampleReader samples;
    private readonly FleetHours hours;
    private readonly Periods energyPeriods;
    private readonly long sinceMs, untilMs;
    private readonly Dictionary<string, int> laterDeadLetters = new(StringComparer.Ordinal);
    private readonly Dictionary<(string Charger, string Gun), Gun> guns = [];
    private readonly ServiceDates service;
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
        sinceMs = input.SinceMs ?? long.MinValue;
        untilMs = input.UntilMs ?? long.MaxValue;
        service = new ServiceDates(input.Chargers, sinceMs, untilMs, hours);
        var hasFullHours = new[] { input.SinceMs, input.UntilMs }.OfType<long>().All(boundMs => hours.Periods.Floor(boundMs) == boundMs);
        energyPeriods = hasFullHours ? hours.Periods : new Periods(new PeriodAxis(input.Zone, MinuteMs));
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
                AddSample(item, runner.NowMs);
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
                errors.Take(item.Device, item.Item, isCounted: IsReported(item.RecordMs));
                break;
            case ChargerWarned { Warning: var warning, Charger: var charger } when ConcernsReport(warning, runner.NowMs):
                Warnings.Add(warning.Name, () => warning.Describe(charger), charger, warning.Kwh);
                break;
            case ChargerWarned { Warning: { AffectsUptime: false, Gun.Length: > 0 } later, Charger: var charger } when later.TimeMs >= untilMs:
                GunOf(charger, later.Gun).LaterWarnings.TryAdd(later.Name, later);
                break;
            case WarningsRaised { Station: var station } raised when IsReported(runner.NowMs):
                foreach (var (kind, what, count) in raised.Warnings.Describe(station))
                    Warnings.Add(kind, () => WindowWarnings.Format(count, what), station);
                break;
            case DeadLettered rejected when lastMs >= untilMs:
                CollectionsMarshal.GetValueRefOrAddDefault(laterDeadLetters, rejected.DeadLetter.Reason.Code, out _)++;
                break;
            case SourceSilent silent when silent.FromMs < untilMs:
                silentFromMs = silent.UntilMs is null ? silent.FromMs : null;
                if (silent.UntilMs is { } endMs && endMs > sinceMs) WarnOfSilence(silent.FromMs, endMs);
                break;
            default:
                break;
        }
    }

    private bool IsReported(long timeMs) => timeMs >= sinceMs && timeMs < untilMs;

    private bool ConcernsReport(ChargerWarning warning, long nowMs)
    {
        if (warning.TimeMs >= untilMs) return false;
        return warning.AffectsUptime ? input.ShowsStates && !isFrozen && UptimeDoubts.Concerns(nowMs, sinceMs) : nowMs >= sinceMs;
    }

    private IEnumerable<RecordedLine> UntilFlushed(IEnumerable<RecordedLine> lines)
    {
        foreach (var line in lines)
        {
            if (!line.IsRecord) continue;
            if (lastMs >= untilMs && line.Topic != power.SourceName) continue;
            var isEntry = line.Topic == input.Lookup?.Topic;
            if (isEntry) input.Lookup?.Add(line);
            if (line.Topic != power.SourceName)
            {
                if (!isEntry) WarnOfOtherTopic(line.Topic);
                continue;
            }

            if (line.VirtualTimeMs >= untilMs && EndsInput(line.VirtualTimeMs)) break;

            if (line.VirtualTimeMs is var timeMs and not RecordTimestamp.None) NoteRecord(timeMs);
            yield return line;
        }

        // The timers that the last record has set may be due at its own time.
        yield return new RecordedLine(0, null, null) { AdvanceMs = 0 };
        if (firstMs <= lastMs && input.ExpectedUntilMs - lastMs > HourMs)
            Warnings.Add("no-recent-records",
                () => $"The report ends at the last record, {RecordTimestamp.Format(lastMs)}. Later outages are missing.");
        if (silentFromMs is { } fromMs) WarnOfSilence(fromMs, lastMs);
        isFrozen = true;
        // A message that fits no gun is held for half of the lateness, and its session can then wait another hour.
        yield return new RecordedLine(0, null, null) { AdvanceMs = power.LatenessMs / 2 + 2 * HourMs };
    }

    // A record after a long gap may have a wrong timestamp, so it does not show that the input covers the requested time.
    private bool EndsInput(long nextRecordMs)
    {
        if (firstMs > lastMs) return true;
        if (lastMs >= untilMs) return nextRecordMs - untilMs > LookAheadMs;
        if (nextRecordMs - lastMs <= LongGapMs) return false;
        Warnings.Add("long-gap", () => $"The report ends at {RecordTimestamp.Format(lastMs)}, because the next record is from "
            + $"{RecordTimestamp.Format(nextRecordMs)}. If that timestamp is right, an outage is missing. Omit --until to include it.");
        return true;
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

    private void WarnOfSilence(long fromMs, long endMs) =>
        Warnings.Add(
            "source-silent", () => $"No charger sent a message from {RecordTimestamp.Format(fromMs)} to {RecordTimestamp.Format(endMs)}. "
            + "The backend or its log is the probable cause, so this time does not count as offline.");

    private void WarnOfOtherTopic(string? topic) =>
        Warnings.Add("other-topic", () => $"A record of the topic {topic} was skipped, because the report reads {power.SourceName}.");

    private Gun GunOf(string charger, string name) =>
        CollectionsMarshal.GetValueRefOrAddDefault(guns, (charger, name), out _) ??= new Gun();

    private void AddSample(ViewItemDiverted item, long nowMs)
    {
        times.Begin(item.RecordMs, nowMs);
        if (samples.Read(item.Item.Span, item.RecordMs) is { } rejected)
        {
            if (item.RecordMs < untilMs) Warnings.Add(rejected.Code, () => $"Charger {item.Device}: {rejected.Detail}", item.Device);
            return;
        }

        var gun = GunOf(item.Device, samples.Keys[0]);
        gun.Energy ??= NewEnergy(gun.Totals);
        var sample = samples.Samples[0];
        if (!gun.Energy.Add(sample, samples.Samples.ValuesOf(0)) && sample.TimeMs < untilMs) WarnOfLateSample(item.Device, sample.TimeMs);
    }

    private GunEnergy NewEnergy(Totals totals) => new(samples.Buffers, energyPeriods, power.LatenessMs, (startMs, kwh) =>
    {
        if (!IsReported(startMs)) return;
        totals.EnergyKwh += kwh;
        hours.At(startMs).EnergyKwh += kwh;
    });

    private void WarnOfLateSample(string charger, long timeMs) => Warnings.Add("late-sample",
        () => $"Charger {charger}: The reading of {RecordTimestamp.Format(timeMs)} arrived too late, and is missing from the energy.",
        charger);

    private void TakeSession(ReportedSession session)
    {
        var gun = GunOf(session.Station, session.Gun!);
        gun.SessionsKwh += session.EnergyKwh ?? 0;
        if (session.EndMs >= untilMs) gun.LastCountedMs ??= session.StartMs < untilMs ? session.EndMs : untilMs;
        if (!IsReported(session.EndMs)) return;
        gun.Totals.Sessions++;
        hours.At(session.EndMs).Sessions++;
        tables?.Add(session);
    }

    private void TakeIntervals(AvailabilityItem item, long finalUntilMs)
    {
        var gun = GunOf(item.Charger, item.Gun);
        if (!input.ShowsStates) return;
        if (item.IsRemoved) gun.Timeline = null;
        if (item.Intervals is not [var first, ..]) return;
        if (service.NoteMessage(item.Charger, first.StartMs) >= untilMs) return;
        if (gun.Timeline is null)
        {
            gun.Timeline = service.NewHistory(item.Charger, gun.Totals);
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
        if (item.Attempt is not { } attempt || !IsReported(attempt.StartMs)) return;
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
        var rejected = (
            from entry in summary.DeadLettersByReason
            let count = entry.Count - laterDeadLetters.GetValueOrDefault(entry.Reason)
            where count > 0
            select Invariant($"{entry.Reason}: Rejected messages: {count:N0}, first {entry.Example}")).ToList();
        if (firstMs > lastMs)
            throw new BadArgumentsException($"{input.Name} has no OCPP messages in the requested time.");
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
            var hasHiddenStates = !input.ShowsStates && name != ChargerIds.WholeCharger;
            if (gun is { Timeline: null, Totals: { Attempts: 0, Sessions: 0, EnergyKwh: 0 } } && !hasHiddenStates) continue;
            Check(charger, name, gun);
            reports.Add(new GunReport(charger, name, gun.Totals, gun.Timeline));
        }

        if (guns.Values.Any(gun => gun.Totals.CountOf(AttemptFailure.NoTransaction) > 0)
            && guns.Values.All(gun => gun.Totals.Sessions == 0))
            Warnings.Add("no-sessions", () => "No session has ended. If the input lacks the transactions, its attempts only seem to fail.");
        if (reports.Count == 0)
            throw new BadArgumentsException(string.Join('\n', rejected.Prepend($"{input.Name} has no valid OCPP message of a charger.")));
        return new FleetReport(
            Math.Max(firstMs, sinceMs), Math.Min(lastMs, untilMs), input.Zone, reports, hours.All, errors.Finish(reports),
            [.. Warnings.Lines, .. rejected]);
    }

    private void Check(string charger, string name, Gun gun)
    {
        // A doubt about a session that runs at the end also concerns its energy before the end.
        foreach (var warning in gun.LaterWarnings.Values.Where(warning => warning.TimeMs <= (gun.LastCountedMs ?? long.MaxValue)))
            Warnings.Add(warning.Name, () => warning.Describe(charger), charger, warning.Kwh);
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

        /// <summary>The first warning of each kind after the end of the report.</summary>
        public Dictionary<string, ChargerWarning> LaterWarnings => field ??= [];

        /// <summary>The end of the session that runs at the end of the report, or that end. Null until a later session shows it.</summary>
        public long? LastCountedMs { get; set; }
    }
}
