using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Timestamps;
using Analytics.Actors.Core.Windows.Devices;
using Analytics.Actors.Core.Windows.Validation;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Progress;
using Analytics.Actors.Node.Hosting.Diagnostics;
using Analytics.Actors.Node.Http.Contract;
using Analytics.Actors.Node.Http.Fleet;
using Analytics.Actors.Node.Http.Monitoring;
using Analytics.Actors.Node.Texts;
using TopicPartition = Analytics.Actors.Core.TopicPartition;

namespace Analytics.Actors.Node.Http.Stations;

/// <summary>The facts from which the node diagnoses why a station has no results.</summary>
/// <param name="Captured">The station's snapshot. It has no windows if the station does not exist.</param>
/// <param name="Lag">The lag of the station's shard in records, or null if it is unknown.</param>
/// <param name="DeadLetters">The station's latest open dead letters, newest first.</param>
/// <param name="Issues">Warnings about the station's records, and the modules whose last call for it failed.</param>
/// <param name="Idle">The modules that do not run on the shard's node, each with the reason.</param>
/// <param name="Near">For an unknown or new id, a similar known id that may have been intended. Null if there is none.</param>
/// <param name="Silent">The node that runs the shard, if it does not respond. Empty otherwise.</param>
internal sealed record StationFacts(
    CapturedStation Captured, long? Lag, IReadOnlyList<StoredDeadLetter> DeadLetters, IReadOnlyList<StationIssue> Issues,
    IReadOnlyDictionary<string, string> Idle, string? Near, string Silent)
{
    /// <summary>The maximum number of dead letters that are read. If this many are found, there may be more.</summary>
    public const int MaxDeadLetters = 100;

    /// <summary>How long the oldest unread record of the station's shard is known to have been waiting.</summary>
    public TimeSpan LagAge { get; init; }

    /// <summary>The stopped source partitions that the station's shard reads, each with the reason.</summary>
    public IReadOnlyList<KeyValuePair<TopicPartition, string>> Stopped { get; init; } = [];

    /// <summary>What the topics of the station's shard wait for.</summary>
    public IReadOnlyList<TopicWait> Waits { get; init; } = [];

    /// <summary>The modules that are suspended or failing, with the totals of the cluster.</summary>
    public IReadOnlyList<OutageView> Outages { get; init; } = [];

    /// <summary>The arrival time of the first record if the station is one of a few new stations; otherwise null.</summary>
    public DateTimeOffset? NewAt { get; init; }

    /// <summary>A new station whose id is almost the same as this one, or null if there is none.</summary>
    public string? NewLookalike { get; init; }

    /// <summary>If this station is new, an older station whose id is almost the same. Null if there is none.</summary>
    public string? OldLookalike { get; init; }
}

/// <summary>
/// Diagnoses why a station has no results. It checks whether records arrive, what happened to the latest ones, and what each module
/// returned. Each cause is reported once, together with the modules that it blocks. Normal activity is reported as a note, and a station
/// without problems is OK.
/// </summary>
internal sealed class StationDiagnosis
{
    private const string Held = "held", Dead = "dead-letter", Skipped = "passed-over", Absent = "nothing";
    private const string Succeeds = "answers", Fails = "fails", NoCode = "no-code", Misses = "misses", Waits = "waits",
        NotCalled = "not-called", Unknown = "unknown", Pending = "owed", NoResult = "nothing", Paused = "paused", Suspended = "suspended";

    // The dashboard's overview highlights lag above the same number.
    private const long BacklogRecords = 1_000;

    private static readonly TimeSpan SlowAfter = TimeSpan.FromSeconds(5), StuckAfter = TimeSpan.FromSeconds(30);

    // Older warnings about accepted records do not describe the current window contents.
    private static readonly TimeSpan WarningMaxAge = TimeSpan.FromHours(1);

    private readonly PipelineConfiguration pipeline;
    private readonly StationFacts facts;
    private readonly CapturedStation station;
    private readonly string id;
    private readonly DateTimeOffset now;
    private readonly Dictionary<string, CapturedWindow> windows;
    private readonly Dictionary<string, TopicStatus> statuses;
    private readonly List<ModuleState> modules;
    private readonly List<DeviceEntry> entries;

    private StationDiagnosis(PipelineConfiguration pipeline, StationFacts facts, DateTimeOffset now)
    {
        this.pipeline = pipeline;
        this.facts = facts;
        this.now = now;
        station = facts.Captured;
        id = CommandText.Quote(facts.Captured.Id);
        windows = station.Windows.Concat(station.Globals).ToDictionary(window => window.Topic, StringComparer.Ordinal);
        entries = DeviceViews.EntriesOf(pipeline, station);
        var consumed = pipeline.SourceTopics.Select(topic => topic.Name).ToHashSet(StringComparer.Ordinal);
        statuses = pipeline.Topics.Values.Where(topic => consumed.Contains(topic.SourceName) || pipeline.SendersOf(topic.Name).Any()).Select(StatusOf)
            .ToDictionary(status => status.Topic, StringComparer.Ordinal);
        modules = [.. pipeline.Modules.Values.Where(module => module.Enabled).Select(StateOf)];
    }

    /// <summary>One finding of the diagnosis, with a suggested next command.</summary>
    /// <param name="IsProblem">False for a note about normal activity.</param>
    private sealed record Finding(string What, string Detail, string Next, bool IsProblem = true);

    /// <summary>The status of the station's last record in a topic.</summary>
    /// <param name="CameMs">The record's arrival time, or null if it is unknown.</param>
    /// <param name="Why">The cause, worded to follow a colon. Empty if nothing is wrong or no record arrived.</param>
    private sealed record TopicStatus(string Topic, string State, long? CameMs, long? NewestMs, string Why, string Next);

    /// <summary>The state of one module for the station.</summary>
    /// <param name="Missing">The required topics without data, which prevent the module from being called.</param>
    private sealed record ModuleState(string Module, string State, long? AtMs, string Why, string Next, IReadOnlyList<string> Missing);

    private bool Exists => station.Windows.Any(window => !window.IsEmpty) || station.IsPaused || station.Calls.Count > 0 || station.Timers.Count > 0;

    private bool IsDeviceOnly => !Exists && (station.IsDeviceOnly || entries.Count > 0);

    /// <summary>True if the shard's owner responded and has no trace of the station.</summary>
    private bool IsUnknown => !Exists && facts.DeadLetters.Count == 0 && facts.Issues.Count == 0 && facts.Silent.Length == 0;

    public static WhyView Diagnose(PipelineConfiguration pipeline, StationFacts facts, string node, DateTimeOffset now) =>
        new StationDiagnosis(pipeline, facts, now).Diagnose(node);

    /// <summary>Describes a station that has only dead letters.</summary>
    public static string DescribeRejected(IReadOnlyList<StoredDeadLetter> deadLetters)
    {
        var count = deadLetters.Count == 1 ? "1 open dead letter"
            : $"{deadLetters.Count}{(deadLetters.Count >= StationFacts.MaxDeadLetters ? " or more" : "")} open dead letters";
        var latest = deadLetters[0];
        return $"It has only {count}. The latest is {latest.Id}, from topic {latest.DeadLetter.Source.Topic}: {latest.DeadLetter.Reason}";
    }

    public static string NotFound(string id) => $"Station \"{id}\" was not found.";

    /// <summary>Returns a message suffix that suggests a similar station id, or an empty string.</summary>
    public static string SimilarHint(string? known) => known is null ? "" : $" Did you mean \"{known}\"?";

    private WhyView Diagnose(string node)
    {
        List<Finding> found = IsDeviceOnly ? [.. OfEntries(), .. OfDevice(), .. OfCharger(), .. OfStation(), .. OfLag()]
            : IsUnknown ? [OfUnknown(), .. OfWaits()] :
        [
            .. OfStation(), .. OfOutages(), .. OfGuns(), .. OfEntries(), .. OfOpenPeriods(), .. OfNew(),
            .. OfRecords(isLost: true), .. OfModules(isProblem: true), .. OfSlowCalls(), .. OfRecords(isLost: false), .. OfCharger(),
            .. OfLag(), .. OfAbsent(), .. OfModules(isProblem: false), .. OfReasons(), .. OfTimers(), .. OfUnsentItems(),
        ];
        var findings = found.OrderByDescending(finding => finding.IsProblem).ToList();
        var isOk = !findings.Exists(finding => finding.IsProblem);
        var isStation = !IsUnknown && !IsDeviceOnly;
        return new WhyView(
            station.Id, Known: Exists, Near: IsDeviceOnly ? null : facts.Near, node, station.Shard.Value, isOk, Summary(findings, isOk),
            findings.ConvertAll(finding => new FindingView(finding.What, finding.Detail, finding.Next, finding.IsProblem ? "problem" : "info")),
            isStation ? [.. statuses.Values.Select(status => new TopicStateView(status.Topic, status.State, status.CameMs, status.NewestMs, status.Why))] : [],
            isStation ? modules.ConvertAll(module => new ModuleStateView(module.Module, module.State, module.AtMs, module.Why, module.Next)) : [],
            facts.DeadLetters.Count, facts.Lag, TopicWait.ToViews(facts.Waits),
            IsDeviceOnly ? entries.ConvertAll(entry => new DeviceView(entry.Lookup, entry.Station, entry.HeldItems)) : null);
    }

    private string Summary(List<Finding> findings, bool isOk)
    {
        if (IsDeviceOnly) return entries.Count > 0
            ? string.Join(' ', entries.Select(entry => DeviceViews.Describe(station.Id, entry))) : findings[0].What;
        if (IsUnknown) return NotFound(station.Id) + (facts.Waits.Count > 0 ? " Its first record may still be waiting." : "") + SimilarHint(facts.Near);
        var bad = statuses.Values.Where(status => status.State is Dead or Skipped).OrderByDescending(status => status.CameMs).ToList();
        if (bad.Count > 0 && !station.Windows.Any(window => !window.IsEmpty))
        {
            var alike = bad.Where(status => status.State == bad[0].State).Select(status => status.Topic).ToList();
            return $"All records from {ProblemGroups.Listed(alike)} {(bad[0].State == Dead ? "became dead letters" : "were skipped")}: {bad[0].Why}";
        }

        if (facts.Silent.Length > 0 || station.IsPaused) return findings[0].What;
        var withResults = modules.Count(module => module.State == Succeeds);
        var results = modules.Count == 0 ? "No modules are enabled."
            : withResults == modules.Count ? "All modules have results."
            : withResults > 0 ? $"{withResults} of {modules.Count} modules {(withResults == 1 ? "has" : "have")} results."
            : isOk && modules.Exists(module => module.State == Pending) ? "Module calls are in progress."
            : isOk && station.Windows.Any(window => window.FirstPeriod is not null) ? "The station's first period has not closed yet."
            : modules.TrueForAll(module => module.State == NotCalled) ? "No module was called recently."
            : "No module has a result.";
        if (isOk) return OfSlowCalls().FirstOrDefault() is { } slow ? $"OK. {results} {slow.What}" : $"OK. {results}";
        return OfGuns().Any() ? $"{findings[0].What} {results}" : $"{results} {findings[0].What}";
    }

    private Finding OfUnknown() => new(
        $"No {(facts.Waits.Count > 0 ? "processed " : "")}record or dead letter contains this station id.", "",
        facts.Near is { } near ? $"analytics station {CommandText.Quote(near)} why" : "analytics stations");

    private IEnumerable<Finding> OfStation()
    {
        if (facts.Silent.Length > 0)
            yield return new Finding($"Node {facts.Silent}, which owns the station's shard, is unreachable.",
                "This diagnosis uses the last checkpoint in the database.", "analytics cluster status");
        if (station.IsPaused)
            yield return new Finding(
                "The station is paused.", "Its windows are updated, but module calls are skipped.", $"analytics station {id} resume");
    }

    private IEnumerable<Finding> OfOutages() => facts.Outages.Select(outage => new Finding(outage.Text, "", "analytics modules list"));

    private IEnumerable<Finding> OfTimers() =>
        from timer in station.Timers.OrderBy(timer => timer.DueMs).DistinctBy(timer => timer.Module)
        let others = station.Timers.Count(other => other.Module == timer.Module) - 1
        let wait = timer.DueMs < now.ToUnixTimeMilliseconds() ? "It waits until the shard has processed the records that precede it." : ""
        select new Finding(
            $"Module {timer.Module} has the timer \"{timer.Name}\" for {RecordTimestamp.Format(timer.DueMs)}{(others > 0 ? $", and {others} more" : "")}.",
            wait, $"analytics station {id}", IsProblem: false);

    private IEnumerable<Finding> OfUnsentItems() =>
        from unsent in station.UnsentItems
        group unsent.Count by (unsent.Module, unsent.Topic) into counts
        select new Finding(
            $"Module {counts.Key.Module} has items for {counts.Key.Topic} that have not left yet: {counts.Sum()}.",
            "They wait for the calls of earlier records and timers in this shard.", "analytics modules list", IsProblem: false);

    private IEnumerable<Finding> OfEntries()
    {
        foreach (var entry in entries.Where(
            entry => IsDeviceOnly || (entry.Station != station.Id && (entry.Station is not null || entry.HeldItems > 0))))
        {
            var (detail, next) = entry.Station is { } target
                ? ("", $"analytics station {CommandText.Quote(target)} why") : DeviceViews.Advice(pipeline, entry);
            yield return new Finding(DeviceViews.Describe(station.Id, entry), detail, next, IsProblem: entry.Station is null);
        }
    }

    private IEnumerable<Finding> OfDevice()
    {
        if (entries.Count == 0)
            yield return new Finding(
                $"Charger \"{station.Id}\" has sent OCPP messages, but they have not produced an item for any view yet.", "",
                "analytics stations", IsProblem: false);
        if (facts.DeadLetters is [var latest, ..])
            yield return new Finding(
                $"The device has open dead letters. The latest is {latest.Id}, from topic {latest.DeadLetter.Source.Topic}: {latest.DeadLetter.Reason}", "",
                $"analytics dead-letters show {latest.Id}");
    }

    private IEnumerable<Finding> OfGuns() =>
        GunOutages.Describe(pipeline, station.GunsOf, DateTimeOffset.UtcNow.ToUnixTimeMilliseconds())
            .Select(outage => new Finding(outage.What, outage.Detail, ""));

    // An old warning stays visible as a note, because the energy that it concerns is still in the views.
    private IEnumerable<Finding> OfCharger() =>
        from issue in facts.Issues
        where issue.Total is not null && pipeline.Topics.ContainsKey(issue.Origin)
        let total = issue.Total!.Value
        let energy = total.Kwh > 0 ? FormattableString.Invariant($", which concern {total.Kwh:0.###} kWh") : ""
        select new Finding(
            $"Warning {issue.Kind}: {issue.Text}", total.Count == 1 ? "" : $"This is the latest of {total.Count} such warnings{energy}.",
            $"analytics records {pipeline.Topics[issue.Origin].SourceName} --station {id}", IsProblem: now - issue.At < WarningMaxAge);

    private IEnumerable<Finding> OfOpenPeriods() =>
        from window in station.Windows
        where window.FirstPeriod is not null
        let idle = window.FirstPeriod!.DueMs is { } dueMs ? $", or at about {RecordTimestamp.Format(dueMs)} if no sample arrives" : ""
        select new Finding(
            $"The first period of {window.Topic} has not closed yet, and modules receive only closed periods.",
            $"The period closes with the first sample at or after {RecordTimestamp.Format(window.FirstPeriod!.EndMs)}{idle}. "
                + "Set \"openPeriod\": true to include the running period.",
            $"analytics station {id} --watch", IsProblem: false);

    // A new id may be a misspelling of a known one.
    private IEnumerable<Finding> OfNew()
    {
        if (facts.NewLookalike is { } twin)
            yield return new Finding(
                $"The new station \"{twin}\" has an almost identical id. Its records may be intended for this station.", "",
                $"analytics station {CommandText.Quote(twin)} why");
        if (facts.OldLookalike is { } meant)
            yield return new Finding(
                $"The station is new, and its id is almost identical to \"{meant}\". One of the ids may be misspelled.", "",
                $"analytics station {CommandText.Quote(meant)} why");
        else if (facts.NewAt is { } at)
            yield return new Finding(
                $"The station is new. Its first record arrived at {RecordTimestamp.Format(at.ToUnixTimeMilliseconds())}.",
                facts.Near is null ? "" : $"Station \"{facts.Near}\" has a similar id.",
                facts.Near is { } near ? $"analytics station {CommandText.Quote(near)}" : "analytics stations", IsProblem: false);
    }

    // Warnings about accepted records rank below failing modules.
    private IEnumerable<Finding> OfRecords(bool isLost)
    {
        foreach (var status in statuses.Values.Where(status => status.Why.Length > 0 && status.State != Held == isLost))
        {
            var what = status.State switch
            {
                Dead => $"The latest record from {status.Topic} became a dead letter: {status.Why}",
                Skipped => $"Records from {status.Topic} are skipped: {status.Why}",
                _ => $"Topic {status.Topic} has a warning: {status.Why}",
            };
            yield return new Finding(what, Needing([status.Topic]), status.Next);
        }
    }

    private IEnumerable<Finding> OfLag()
    {
        foreach (var (partition, reason) in facts.Stopped.Take(ProblemGroups.MaxListed))
            yield return new Finding(
                $"Partition {partition.Partition} of {partition.Topic} is not being read: {reason}", "", "analytics sources");
        foreach (var wait in OfWaits()) yield return wait;
        if (facts.Lag is not (> 0 and var lag)) yield break;
        var records = lag == 1 ? "1 record" : $"{lag} records";
        var what = facts.LagAge >= StuckAfter
            ? $"The station's shard has a lag of {records}. The oldest has been waiting for at least {Rounded(facts.LagAge)}."
            : lag > BacklogRecords ? $"The station's shard has a backlog of {records}."
            : $"The station's shard has {records} in transit.";
        yield return new Finding(
            what, "Newer records of this station may be among the unread records.", "analytics sources",
            facts.LagAge >= StuckAfter || lag > BacklogRecords);
    }

    private IEnumerable<Finding> OfWaits()
    {
        if (WaitViews.Stalled(facts.Waits) is { } stalled) yield return new Finding(stalled, WaitViews.StalledAdvice, "analytics sources");
        var nowMs = now.ToUnixTimeMilliseconds();
        foreach (var wait in facts.Waits.Where(wait => wait.Reason != WaitReason.None))
            yield return new Finding(
                WaitViews.Cause(wait), WaitViews.Detail(wait, nowMs), WaitViews.NextCommand(wait), nowMs - wait.SinceMs >= StuckAfter.TotalMilliseconds);
    }

    // An earlier result does not excuse a slow call. A call may run for its whole timeout, so it is only a note before that.
    private IEnumerable<Finding> OfSlowCalls() =>
        from call in station.Calls.Where(call => call.CapturedMs is not null).OrderBy(call => call.CapturedMs).DistinctBy(call => call.Module)
        let age = now - DateTimeOffset.FromUnixTimeMilliseconds(call.CapturedMs!.Value)
        let isStuck = age >= StuckAfter && age.TotalMilliseconds >= (pipeline.Modules.GetValueOrDefault(call.Module)?.CallTimeoutMs ?? 0)
        where isStuck || (age >= SlowAfter && modules.Exists(module => module.Module == call.Module && module.State == Succeeds))
        select new Finding(
            $"A call of module {call.Module} has been pending for {Rounded(age)}.", $"State: {call.State}. Attempts: {call.Attempts}.",
            "analytics modules list", isStuck);

    // Few stations send every topic, for example because they have no solar panels. Missing data is a problem only if no module can work
    // without it.
    private IEnumerable<Finding> OfAbsent()
    {
        var missed = modules.Where(module => module.State != Succeeds).SelectMany(module => module.Missing)
            .ToHashSet(StringComparer.Ordinal);
        var absent = statuses.Values.Where(status => status.State == Absent && missed.Contains(status.Topic))
            .Select(status => status.Topic).ToList();
        if (absent.Count > 0)
            yield return new Finding(
                $"The station has no data from {string.Join(", ", absent)}.",
                $"No record has arrived, or the data has expired. {SendersOf(absent)}{Needing(absent)}",
                statuses[absent[0]].Next, IsProblem: !Exists || !modules.Exists(module => module.State is Succeeds or Pending or NoResult));
        else if (!Exists)
            yield return new Finding(
                "The station has no data.", "No record was accepted, or the data has expired.", "analytics dead-letters list");
    }

    // A module that lacks a topic or waits for another module is reported with that cause.
    private IEnumerable<Finding> OfModules(bool isProblem) =>
        from module in modules
        where module.State is not (Succeeds or Misses or Waits or Unknown or Paused or Suspended) && (module.State is Fails or NoCode) == isProblem
        let how = module.State switch
        {
            NoCode => "is not running",
            Pending => "has a call in progress",
            NoResult => "has no output",
            NotCalled => "was not called recently",
            _ => "failed",
        }
        select new Finding($"Module {module.Module} {how}: {module.Why}", "", module.Next, isProblem);

    // The module's own reason may be unrelated to the topic that it lacks, or newer than the result that the station still holds.
    private IEnumerable<Finding> OfReasons() =>
        from module in modules
        where module.State is Succeeds or Misses or Waits
        let last = station.Recent.FirstOrDefault(outcome => outcome.Module == module.Module)
        where last is { Outcome: Outcome.Nothing, Call: not null, Reason: not (CallOutcome.NoReason or CallOutcome.NoCode) }
        select new Finding(
            $"The latest call of module {module.Module} returned no result: {last.Reason}", "",
            $"analytics modules try {module.Module} --station {id}", false);

    private string SendersOf(List<string> topics) => string.Concat(
        from topic in topics.Where(pipeline.IsItemTopic)
        select $"{topic} receives the items of {string.Join(", ", pipeline.Topics[topic].Writers)}. ");

    private string Needing(List<string> topics)
    {
        var needing = modules.Where(module => module.State != Succeeds && module.Missing.Any(topics.Contains))
            .Select(module => module.Module).ToList();
        return needing.Count == 0 ? "" : $"Required by {string.Join(", ", needing)}.";
    }

    private static string Rounded(TimeSpan age) =>
        age.TotalMinutes < 2 ? $"{(long)age.TotalSeconds} s" : age.TotalHours < 2
            ? $"{(long)age.TotalMinutes} min" : $"{(long)age.TotalHours} h";

    private TopicStatus StatusOf(TopicConfiguration topic)
    {
        var name = topic.Name;
        var window = windows.GetValueOrDefault(topic.Name);
        // The command "records" cannot resolve the devices of a lookup that comes from a topic.
        var only = topic.Scope == TopicScope.Global || topic.Lookup is { Entries: null } ? "" : $" --station {id}";
        var records = $"analytics records {topic.SourceName}{only}";
        var warnings = facts.Issues.Where(
            note => note.Origin == name && note is { Kind: not (StationIssue.DeadLetter or StationIssue.Call), Total: null })
            .ToList();
        var deadLetter = facts.DeadLetters.FirstOrDefault(
            stored => stored.DeadLetter.Source.Topic == name && stored.DeadLetter.Form != RejectedForm.Internal);
        if (deadLetter is not null && deadLetter.DeadLetter.TimeMs >= (window?.ArrivedMs ?? window?.NewestMs ?? 0))
        {
            var reason = $"{deadLetter.DeadLetter.Reason}";
            var show = $"analytics dead-letters show {deadLetter.Id}";
            // If the window was updated at the same time, the rest of the record was accepted.
            return window is { IsSkipped: false } && window.ArrivedMs == deadLetter.DeadLetter.TimeMs
                ? Of(Held, window.ArrivedMs, $"part of the latest record became a dead letter: {reason}", show)
                : Of(Dead, deadLetter.DeadLetter.TimeMs, reason, show);
        }

        if (window?.IsSkipped != false && warnings.Find(note => WindowWarnings.IsSkipped(note.Kind)) is { } skipped)
        {
            var of = skipped.RecordMs > 0 ? $"the latest record has the timestamp {RecordTimestamp.Format(skipped.RecordMs)}; " : "";
            var why = skipped.Kind == WindowWarnings.TooOldKind && topic.TtlMs is { } ttl
                ? $"the window starts at {RecordTimestamp.Format(now.ToUnixTimeMilliseconds() - ttl)}, {DurationText.Of(ttl)} ago (\"ttl\")"
                : skipped.Text;
            return Of(Skipped, window?.ArrivedMs ?? skipped.At.ToUnixTimeMilliseconds(), of + why);
        }

        if (window is not { IsEmpty: false }) return Of(Absent, window?.ArrivedMs, "");
        var remark = window.Failure
            ?? warnings.Where(note => note.Kind != WindowWarnings.MissingSeriesKind && now - note.At < WarningMaxAge)
                .Select(note => note.Text).FirstOrDefault()
            ?? (window.Lacking is { } lacking ? $"the latest row has no {lacking}" : "");
        return Of(Held, window.ArrivedMs, remark);

        TopicStatus Of(string state, long? arrivedMs, string why, string? next = null) =>
            new(name, state, arrivedMs, window?.NewestMs, why, next ?? (pipeline.IsItemTopic(name) ? "analytics modules list" : records));
    }

    // The station's shard does not learn that a result was too large or too late for its upload.
    private StoredDeadLetter? FindLostResult(ModuleConfiguration module)
    {
        var latestCallMs = LatestCallMs(module);
        return facts.DeadLetters.FirstOrDefault(stored => stored.DeadLetter.TimeMs >= latestCallMs && IsResultOf(module, stored.DeadLetter));
    }

    // After a restart, the newest input stands for the call.
    private long LatestCallMs(ModuleConfiguration module)
    {
        if (station.LastOutcomes().TryGetValue(module.Name, out var call)) return call.AtMs;
        var inputs = module.Topics.Where(topic => pipeline.Triggers(topic, module)).Select(topic => windows.GetValueOrDefault(topic));
        return inputs.Max(window => window?.ArrivedMs ?? window?.NewestMs) ?? long.MaxValue;
    }

    private static bool IsResultOf(ModuleConfiguration module, DeadLetter deadLetter)
    {
        var isUnsentOutput = deadLetter.Source.Topic == module.OutputTopic && deadLetter.Offset < 0;
        var namesModule = deadLetter.Reason.Detail.StartsWith(DeadLetter.ResultOf(module.Name), StringComparison.Ordinal);
        return deadLetter.Form == RejectedForm.Internal && (isUnsentOutput || namesModule);
    }

    private ModuleState StateOf(ModuleConfiguration module)
    {
        var name = module.Name;
        var last = station.Recent.Where(outcome => outcome.Module == name).Select(outcome => (RecentOutcome?)outcome).FirstOrDefault();
        var missing = StationViews.Missing(module, topic => windows.GetValueOrDefault(topic) is { HasInput: true });
        var tryIt = $"analytics modules try {name} --station {id}";
        if (facts.Idle.TryGetValue(name, out var idle)) return Is(NoCode, idle, "analytics modules list");
        if (station.IsPaused) return Is(Paused, "the station is paused", $"analytics station {id} resume");
        if (station.Calls.Any(call => call.Module == name)
            && facts.Outages.FirstOrDefault(outage => outage.IsSuspended && IsNeededBy(module, outage.Module)) is { } cause)
            return Is(Suspended, $"its calls wait, because module {cause.Module} is suspended", "analytics modules list", cause.Since);
        if (facts.Issues.FirstOrDefault(call => call.Origin == name && call.Kind == StationIssue.Call) is { } failing)
            return Is(Fails, failing.Text, tryIt, failing.At.ToUnixTimeMilliseconds());
        if (FindLostResult(module) is { } lost)
            return Is(Fails, $"its latest result became a dead letter: {lost.DeadLetter.Reason}", $"analytics dead-letters show {lost.Id}",
                lost.DeadLetter.TimeMs);
        if (last is not { Outcome: Outcome.Result }
            && station.Calls.FirstOrDefault(call => call.Module == name && call.CapturedMs is not null) is { } pending)
            return Is(Pending, $"{pending.State}, attempt {Math.Max(1, pending.Attempts)}", $"analytics station {id} --watch",
                pending.CapturedMs);
        if (last is { Outcome: Outcome.Result }) return Is(Succeeds, "", $"analytics results {name} --station {id}");
        if (missing.Count > 0 && missing.TrueForAll(topic => windows.GetValueOrDefault(topic)?.FirstPeriod is not null))
            return Is(NotCalled, $"it waits for the first period of {string.Join(", ", missing)} to close",
                $"analytics station {id} --watch");
        if (missing.Exists(topic => pipeline.Topics[topic].OutputOf is null || pipeline.IsItemTopic(topic)))
            return Is(Misses, string.Join(", ", missing), statuses.GetValueOrDefault(missing[0])?.Next ?? $"analytics station {id}");
        if (missing.Count > 0)
            return Is(Waits, string.Join(", ", missing.Select(topic => pipeline.Topics[topic].OutputOf)), $"analytics station {id}");
        // A result remains valid after its call has left the history, and after a later call has returned no result.
        if (HasResult(module))
        {
            var resultMs = station.Recent.Where(outcome => outcome.Module == name && outcome.Outcome == Outcome.Result).Max(outcome => (long?)outcome.AtMs);
            var why = last is { } later ? $"a later call had no result{(later.Reason.Length > 0 ? $": {later.Reason}" : "")}" : "";
            return Is(Succeeds, why, $"analytics results {name} --station {id}")
                with { AtMs = resultMs ?? windows.GetValueOrDefault(module.OutputTopic)?.NewestMs };
        }

        if (last is { } outcome) return Is(NoResult, outcome.Reason, tryIt);
        if (facts.Silent.Length > 0) return Is(Unknown, $"node {facts.Silent} is unreachable", "analytics cluster status");
        var callers = module.Topics.Where(topic => pipeline.Triggers(topic, module)).DefaultIfEmpty("its interval");
        return Is(NotCalled, $"it is triggered by {string.Join(", ", callers)}", $"analytics station {id}");

        ModuleState Is(string state, string why, string next, long? atMs = null) =>
            new(name, state, atMs ?? last?.AtMs, why, next, missing);
    }

    private bool IsNeededBy(ModuleConfiguration module, string other) =>
        pipeline.Plans.OfModule(other).Find(module.Name) is not null;

    private bool HasResult(ModuleConfiguration module) =>
        windows.GetValueOrDefault(module.OutputTopic) is { IsEmpty: false } || station.Results.Any(result => result.Module == module.Name);
}
