using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Core.Windows.Devices;
using Analytics.Actors.Core.Windows.Samples;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Forecasts;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Shards;
using Analytics.Actors.Engine.Stations;
using Analytics.Actors.Engine.Stations.Timers;
using Analytics.Actors.Engine.Views;
using Analytics.Actors.Modules.Code;
using Analytics.Actors.Node.Hosting;
using Analytics.Actors.Node.Http.Contract;
using Analytics.Actors.Node.Http.Fleet;
using Analytics.Actors.Node.Http.Peers;

namespace Analytics.Actors.Node.Http.Stations;

/// <summary>One row of the station list.</summary>
internal readonly record struct StationLine(
    string Id, int Shard, int Topics, long? NewestMs, int PendingCalls, bool IsPaused, bool IsInMemory)
{
    /// <summary>The open dead letters of a station that has no windows; 0 for all other stations.</summary>
    public long DeadLetters { get; init; }
}

/// <summary>A snapshot of a window. The fragment is immutable, so it can be read outside the loop's thread.</summary>
internal sealed record CapturedWindow(string Topic, bool IsEmpty, long Bytes, long? NewestMs, InputFragment? Fragment, string? Failure)
{
    /// <summary>The arrival time of the window's last record in milliseconds, or null if it is unknown.</summary>
    public long? ArrivedMs { get; init; }

    /// <summary>The module whose results the window holds, or null.</summary>
    public string? OutputOf { get; init; }

    /// <summary>Whether the last record was skipped and changed nothing.</summary>
    public bool IsSkipped { get; init; }

    /// <summary>See <see cref="TopicWindow.MissingSeries"/>.</summary>
    public string? Lacking { get; init; }

    /// <summary>For a grid of samples whose first period has not closed, that period. Null for all other windows.</summary>
    public OpenPeriod? FirstPeriod { get; init; }

    public CapturedGuns Guns { get; init; } = CapturedGuns.None;

    /// <summary>True if the window holds data that a module may receive.</summary>
    public bool HasInput => !IsEmpty && FirstPeriod is null;
}

/// <summary>A period that has not closed yet.</summary>
/// <param name="EndMs">The end of the period in event time.</param>
/// <param name="DueMs">When the period closes if no further sample arrives. Null if only a sample can close it.</param>
internal sealed record OpenPeriod(long EndMs, long? DueMs);

/// <summary>A snapshot of a station.</summary>
/// <param name="Globals">The global windows of the station's shard, which its modules also receive.</param>
internal sealed record CapturedStation(
    string Id, ShardId Shard, Epoch Epoch, bool IsInMemory, bool IsPaused, IReadOnlyList<OpenCall> Calls,
    IReadOnlyList<RecentOutcome> Recent,
    IReadOnlyList<CapturedWindow> Windows, IReadOnlyList<CapturedWindow> Globals)
{
    /// <summary>The latest results that no window holds, since the current owner took over the shard.</summary>
    public IReadOnlyList<(string Module, ReadOnlyMemory<byte> Json)> Results { get; init; } = [];

    /// <summary>The pending calls of a station that is not in memory.</summary>
    public int StoredCalls { get; init; }

    public IReadOnlyList<ModuleTimer> Timers { get; init; } = [];

    /// <summary>The items that wait for the calls of earlier causes, as one number for each call and topic.</summary>
    public IReadOnlyList<(string Module, string Topic, int Count)> UnsentItems { get; init; } = [];

    /// <summary>The last call of each module since the station was loaded.</summary>
    public IReadOnlyList<(string Module, EndedCall Call)> LastCalls { get; init; } = [];

    /// <summary>Returns the last known outcome of each module. The outcomes from before a passivation have no results.</summary>
    public Dictionary<string, EndedCall> LastOutcomes()
    {
        var outcomes = LastCalls.ToDictionary();
        // An entry without an attempt can stand for a skipped record or for a skipped call, so the module's outcome is then unknown.
        var latestCalls = Recent.DistinctBy(outcome => outcome.Module).Where(outcome => outcome.Attempt > 0);
        foreach (var call in latestCalls) outcomes.TryAdd(call.Module, new EndedCall(call.AtMs, call.Outcome, call.Reason));
        return outcomes;
    }

    /// <summary>The private states of the station's modules.</summary>
    public IReadOnlyList<ModuleState> States { get; init; } = [];

    /// <summary>Returns the module's private state, or empty memory if it has none.</summary>
    public ReadOnlyMemory<byte> StateOf(string module) => States.FirstOrDefault(state => state.Name == module).Json;

    /// <summary>The station's forecast scores, for each module that has a ledger.</summary>
    public IReadOnlyList<(string Module, VersionScores? Totals)> Scores { get; init; } = [];

    /// <summary>Returns the snapshot without the scores of module versions that have been replaced.</summary>
    public CapturedStation WithCurrentScores(IModuleAccess node) => this with
    {
        Scores = [.. Scores.Where(scores => scores.Totals?.IsCurrent(ModuleVersions.Of(node.Modules.All.GetValueOrDefault(scores.Module))) == true)],
    };

    /// <summary>Returns the station's guns in a view, or none if the station lacks the window.</summary>
    public CapturedGuns GunsOf(string? topic) => Windows.FirstOrDefault(window => window.Topic == topic)?.Guns ?? CapturedGuns.None;

    /// <summary>Returns an empty snapshot for a station that is unknown on this node.</summary>
    public static CapturedStation Unknown(string id, ShardId shard, Epoch epoch) => new(id, shard, epoch, false, false, [], [], [], []);

    /// <summary>The station's own time zone, or null if the pipeline's time zone applies.</summary>
    public LocalClock? Clock { get; init; }

    /// <summary>For a passivated station, returns the time that the group clock of a window has not passed. Null if the shard runs elsewhere.</summary>
    public Func<PipelineConfiguration, TopicConfiguration, long>? ClockLimitOf { get; init; }

    /// <summary>True if the id belongs to a device and not to a station.</summary>
    public bool IsDeviceOnly { get; init; }

    /// <summary>The state of the id as a device, for each lookup in which it has a window.</summary>
    public IReadOnlyList<DeviceEntry> DeviceEntries { get; init; } = [];
}

/// <summary>
/// Captures station snapshots and describes them. Only the capture runs on the loop's thread, because windows can be large and
/// stations numerous.
/// </summary>
internal static class StationViews
{
    private const int OutcomesShown = 20;

    // A record may be nested 64 levels deep, and the input adds a few levels around it.
    private static readonly JsonDocumentOptions Deep = new() { MaxDepth = 128 };

    /// <summary>Returns the recent unresolved station issues, newest first.</summary>
    public static List<TroubleView> Issues(INodeInfo node, int limit) =>
    [
        .. node.Observer.Issues.Recent().SelectMany(alike => alike).Where(issue => issue.Station.Length > 0).OrderByDescending(issue => issue.At).Take(limit)
            .Select(issue => new TroubleView(issue.Station, node.Options.NodeId, issue.Origin, issue.Kind, issue.At.ToUnixTimeMilliseconds(), issue.Text)),
    ];

    /// <summary>
    /// Returns the first matching stations in memory, sorted by id. A shard may have 100,000 stations, and it processes no records during
    /// this call.
    /// </summary>
    public static List<StationLine> Lines(ReadOnlyShard? shard, Func<string, bool> isWanted, int most) => shard is not null
        ? shard.Residents.Where(station => isWanted(station.Id) && !station.IsEmpty && !station.IsDeviceOnly)
            .OrderBy(station => station.Id, StringComparer.Ordinal).Take(most)
            .Select(station => new StationLine(
                station.Id, shard.Id.Value, station.Windows.Count(window => !window.IsEmpty), station.NewestTimeMs,
                station.CallCount, station.IsPaused, true)).ToList()
        : [];

    /// <summary>Builds the list rows of passivated stations from their stored windows.</summary>
    public static IEnumerable<StationLine> Lines(PipelineConfiguration pipeline, ShardId shard, IEnumerable<EntityState> windows) => windows
        .GroupBy(row => StationRows.StationOf(row.Key), StringComparer.Ordinal)
        .Select(rows =>
        {
            var held = StationRows.LoadWindows(rows, pipeline).Where(window => !window.IsEmpty).ToList();
            return new StationLine(rows.Key, shard.Value, held.Count, held.Max(window => window.NewestTimeMs), 0, false, false);
        });

    public static StationLineView Line(in StationLine line, string node) =>
        new(line.Id, node, line.Shard, line.Topics, line.NewestMs, line.PendingCalls, line.IsPaused, line.IsInMemory, line.DeadLetters);

    /// <summary>Captures a station that is in memory. Runs on the thread of the shard's executor.</summary>
    public static CapturedStation? Capture(ReadOnlyShard? shard, string id) =>
        CaptureState(shard, id, globals: null) is { } station ? station with { Recent = shard!.RecentOutcomesOf(id, OutcomesShown) } : null;

    /// <summary>Like <see cref="Capture(ReadOnlyShard, string)"/>, but without the recent outcomes, whose search takes most of the time.</summary>
    /// <param name="globals">The topics whose global windows are wanted, or null for all.</param>
    public static CapturedStation? CaptureState(ReadOnlyShard? shard, string id, IReadOnlyList<string>? globals)
    {
        if (shard?.FindResident(id) is not { IsEmpty: false } station) return null;
        return new CapturedStation(
            id, shard.Id, shard.Epoch, true, station.IsPaused, station.Calls, [],
            [.. station.Windows.Select(window => CaptureNow(window, station.TimeZone))], Globals(shard, globals))
        {
            IsDeviceOnly = station.IsDeviceOnly,
            DeviceEntries = station.DeviceEntries,
            Clock = station.TimeZone,
            Scores = station.Scores,
            States = station.States,
            Timers = station.Timers,
            UnsentItems = station.UnsentItems,
            Results = station.LastResults,
            LastCalls = station.LastCalls,
        };
    }

    /// <summary>Captures what only the shard knows about a passivated station. Runs on the thread of the shard's executor.</summary>
    /// <param name="globals">The topics whose global windows are wanted, or null for all.</param>
    public static CapturedStation? ShardContext(ReadOnlyShard? shard, string id, IReadOnlyList<string>? globals = null) => shard is not null
        ? new CapturedStation(id, shard.Id, shard.Epoch, false, false, [], shard.RecentOutcomesOf(id, OutcomesShown), [], Globals(shard, globals))
        {
            ClockLimitOf = shard.CaptureClockLimits(),
        }
        : null;

    /// <summary>Restores the snapshot of a passivated station from its stored rows. Returns null if there are no rows.</summary>
    public static CapturedStation? Restore(INodeInfo node, CapturedStation context, IReadOnlyList<EntityState> rows)
    {
        // Pending calls are only counted here, because the shard loads their stations soon after a takeover.
        if (rows.Count == 0) return null;
        var pipeline = node.Pipeline;
        var zone = StationRows.ZoneOf(rows, pipeline);
        var windows = StationRows.LoadWindows(rows, pipeline, zone).ToList();
        var nowMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
        foreach (var window in windows) window.Expire(Math.Min(nowMs, context.ClockLimitOf?.Invoke(pipeline, window.Topic) ?? nowMs));
        var isPaused = rows.Any(row => row.Kind == EntityKind.Station && StationRows.IsPaused(row));
        var areOfDevice = rows.Where(row => row.Kind == EntityKind.Window).Select(row => StationRows.IsDeviceRow(node.Pipeline, row));
        return context with
        {
            IsPaused = isPaused,
            Clock = zone,
            StoredCalls = rows.Where(row => row.Kind == EntityKind.Station).Sum(StationRows.CountCalls),
            Timers = [.. rows.Where(row => row.Kind == EntityKind.Station).SelectMany(StationRows.TimersOf)],
            Scores = ScoresOf(rows.Select(row => ForecastRows.Read(row, node.Pipeline)).OfType<StationForecast>()),
            States = [.. rows.Select(ModuleStateRows.Read).OfType<ModuleState>()],
            Windows = windows.ConvertAll(Capture),
            IsDeviceOnly = !isPaused && areOfDevice.Distinct().ToList() is [true],
            DeviceEntries = DeviceViews.Load(node.Pipeline, context.Id, rows),
        };
    }

    /// <param name="lag">The number of unread records of the station's shard, or null if it is unknown.</param>
    /// <param name="inputOf">The module whose complete input is included, or empty for none.</param>
    public static StationView Station(INodeInfo node, CapturedStation station, long? lag, string inputOf)
    {
        var pipeline = node.Pipeline;
        var nowMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
        var clock = station.Clock ?? pipeline.TimeZone;
        var windows = station.Windows.OrderBy(window => window.Topic, StringComparer.Ordinal).ToDictionary(window => window.Topic, window => new WindowView(
            window.IsEmpty, window.Bytes, Age(window.NewestMs, nowMs), window.Failure, window.FirstPeriod?.EndMs,
            window.Fragment is { } fragment ? Fields(fragment) : null));
        // Clients need the code tables to display coded window values, such as tariffs.
        var codeTables = JsonSerializer.SerializeToNode(pipeline.CodeTables)!.AsObject();
        var results = new JsonObject(station.Results.Select(result => KeyValuePair.Create(result.Module, Parse(result.Json))));
        return new StationView(
            station.Id, node.Options.NodeId, station.Shard.Value, station.Epoch.Value, station.IsInMemory, station.IsPaused,
            station.Windows.Max(window => window.NewestMs), clock.ToLocalTime(nowMs).ToString("yyyy-MM-dd HH:mm:ss", CultureInfo.InvariantCulture), clock.Text,
            lag, station.Calls.Count, windows, codeTables, results,
            [.. pipeline.Modules.Values.Where(module => module.Enabled).Select(module => Module(pipeline, module, station, nowMs))],
            [.. station.Calls.Select(call => new CallView(call.Module, call.State, call.Attempts, call.CapturedMs, call.DueMs, call.Batches))],
            [.. station.Recent.Select(outcome => Answer(pipeline, outcome))])
        {
            Timers = [.. station.Timers.OrderBy(timer => timer.DueMs).Select(timer => new TimerView(timer.Module, timer.Name, timer.DueMs))],
            Reliability = StationReliability.Of(
                station.Id, station.Shard.Value, ReliabilityViews.Of(pipeline), FleetPolicies.Of(pipeline), station.GunsOf, nowMs),
            Input = inputOf.Length == 0 ? null : Parse(Input(NodeApi.ModuleOf(node, inputOf), station).ToJson())?.AsObject(),
            State = station.StateOf(inputOf) is { IsEmpty: false } state ? Parse(state)?.AsObject() : null,
        };
    }

    // Builds the input that a call of the module would currently receive.
    public static ModuleInput Input(ModuleConfiguration module, CapturedStation station)
    {
        var now = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
        var windows = station.Windows.Concat(station.Globals).Where(window => window.HasInput)
            .ToDictionary(window => window.Topic, StringComparer.Ordinal);
        var held = module.Topics.Where(windows.ContainsKey).Select(topic => windows[topic]).ToList();
        var fragments = held.Where(window => window.Fragment is not null)
            .Select(window => new TopicFragment(window.Topic, window.Fragment)).ToList();
        return new ModuleInput(station.Id, now, fragments, new DataQuality
        {
            AvailableTopics = [.. fragments.Select(fragment => fragment.Topic)],
            MissingTopics = [.. module.Topics.Where(topic => !windows.ContainsKey(topic))],
            FailedTopics = [.. held.Where(window => window.Failure is not null).Select(window => KeyValuePair.Create(window.Topic, window.Failure!))],
            TotalTopics = module.Topics.Count,
            AgeSeconds =
                [.. held.Where(window => window.Fragment is not null).Select(window => KeyValuePair.Create(window.Topic, Age(window.NewestMs, now) ?? 0))],
            FilledPeriods = [.. held.Where(window => window.Fragment?.FilledPeriods is not null)
                .Select(window => KeyValuePair.Create(window.Topic, window.Fragment!.FilledPeriods!.Value))],
            FilledRanges = [.. held.Where(window => window.Fragment?.FilledRanges is [_, ..])
                .Select(window => KeyValuePair.Create(window.Topic, window.Fragment!.FilledRanges))],
            StaleTopics = [.. held.Where(window => window.Fragment is not null && IsStale(window)).Select(window => window.Topic)],
            Overwritten = ModuleInput.FindOverwritten(fragments),
        }) { State = station.StateOf(module.Name) };

        bool IsStale(CapturedWindow window) => window.OutputOf is { } dependency && module.DependsOn.Contains(dependency)
            && station.LastOutcomes().GetValueOrDefault(dependency).Outcome is Core.Protocol.Outcome.Nothing or Core.Protocol.Outcome.Error;
    }

    private static AnswerView Answer(PipelineConfiguration pipeline, RecentOutcome outcome) => new(
        outcome.AtMs, outcome.Module, outcome.BatchId.Length == 0 ? null : outcome.BatchId, outcome.Outcome.ToString().ToLowerInvariant(), outcome.Reason,
        outcome.Attempt, Began: outcome.Call is { BeganMs: > 0 and var began } ? began : null, outcome.Call?.TookMs, outcome.Call?.TookUs,
        Without: [.. outcome.Call?.Without ?? []], After: [.. Before(pipeline, outcome)]);

    public static JsonObject Fields(InputFragment fragment) =>
        new(fragment.Names.Select(name => KeyValuePair.Create(name, Parse(fragment.GetJson(name)))));

    public static JsonNode? Parse(ReadOnlyMemory<byte> json) => JsonNode.Parse(json.Span, documentOptions: Deep);

    // Returns the modules whose outputs the call waited for. A batch is named after the record that triggered the execution plan.
    private static IEnumerable<string> Before(PipelineConfiguration pipeline, in RecentOutcome outcome)
    {
        var topic = outcome.BatchId.Split(':')[0];
        var module = outcome.Module;
        // The batch of a derived declaration may be named after its source.
        var declarations = pipeline.Topics.Values.Where(declared => declared.IsDerived && declared.SourceName == topic)
            .Select(declared => declared.Name);
        var plan = declarations.Select(name => pipeline.Plans.Of(name)).FirstOrDefault(candidate => candidate.Find(module) is not null)
            ?? pipeline.Plans.Of(topic);
        return plan.Find(outcome.Module)?.WaitsFor.Select(place => plan.Steps[place].Module.Name) ?? [];
    }

    // Describes the topics that are currently available to a call of the module.
    private static StationModuleView Module(PipelineConfiguration pipeline, ModuleConfiguration module, CapturedStation station, long nowMs)
    {
        var windows = station.Windows.Concat(station.Globals).ToDictionary(window => window.Topic, StringComparer.Ordinal);
        bool Has(string topic) => windows.TryGetValue(topic, out var window) && window is { HasInput: true, Failure: null };
        var available = module.Topics.Where(Has).ToList();
        var dependencies =
            from name in module.DependsOn
            let topic = pipeline.Modules[name].OutputTopic
            select new DependencyView(name, Has(topic), Age(windows.GetValueOrDefault(topic)?.NewestMs, nowMs));
        return new StationModuleView(
            module.Name, module.OutputTopic, Ready: Missing(module, Has).Count == 0,
            AvailabilityRatio: module.Topics.Count == 0 ? 0 : Math.Round((double)available.Count / module.Topics.Count, 3),
            station.StateOf(module.Name).Length, available,
            MissingTopics: [.. module.Topics.Where(topic => !windows.TryGetValue(topic, out var window) || !window.HasInput)],
            FailedTopics: [.. module.Topics.Where(topic => windows.TryGetValue(topic, out var window) && window.Failure is not null)], [.. dependencies])
        {
            Scores = module.Forecast is { } forecast
                ? ScoreViews.Of(forecast.Of, station.Scores.FirstOrDefault(scores => scores.Module == module.Name).Totals) : null,
            HistorySeconds = module.HistoryMs / 1000.0,
            Forecast = module is { HistoryMs: not null, Forecast: { } compared } ? ForecastViews.Of(compared, station) : null,
        };
    }

    private static List<(string Module, VersionScores? Totals)> ScoresOf(IEnumerable<StationForecast> forecasts) =>
        [.. forecasts.Select(forecast => (forecast.Module, forecast.Ledger.Totals))];

    /// <summary>Returns the required topics without data. The list is empty if the module can be called.</summary>
    public static List<string> Missing(ModuleConfiguration module, Predicate<string> has)
    {
        var missing = module.RequiredTopics.Where(topic => !has(topic)).ToList();
        return module.IsCompleteWithout(missing.Count) ? [] : missing;
    }

    private static OpenPeriod FirstPeriodOf(TopicWindow window, long closedMs)
    {
        var periods = new Periods(window.Context.Axis);
        return new OpenPeriod(periods.StartOf(periods.IndexOf(closedMs) + 1), window.DueMs == DueTimes.Never ? null : window.DueMs);
    }

    private static double? Age(long? thenMs, long nowMs) => thenMs is { } then ? Math.Max(0, nowMs - then) / 1000.0 : null;

    private static List<CapturedWindow> Globals(ReadOnlyShard shard, IReadOnlyList<string>? topics) =>
        [.. shard.Globals.Where(window => topics?.Contains(window.Topic.Name) != false).Select(window => CaptureNow(window, stationZone: null))];

    // Only a call or a sweep expires a window, and lets the next tariff take effect.
    private static CapturedWindow CaptureNow(TopicWindow window, LocalClock? stationZone) =>
        Capture(TopicWindows.AsOf(window, stationZone, DateTimeOffset.UtcNow.ToUnixTimeMilliseconds())) with
        {
            ArrivedMs = window.LastRecordMs > 0 ? window.LastRecordMs : null,
            IsSkipped = window.WasLastSkipped,
        };

    /// <summary>Captures a snapshot of a window. If shaping fails, the snapshot contains the reason.</summary>
    public static CapturedWindow Capture(TopicWindow window)
    {
        var captured = new CapturedWindow(window.Topic.Name, window.IsEmpty, window.SizeBytes, window.NewestTimeMs, null, null)
        {
            OutputOf = window.Topic.OutputOf,
            Lacking = window.MissingSeries,
            Guns = CapturedGuns.Of(window),
            FirstPeriod = window is { IsEmpty: false, HasInput: false, ClosedPeriodEndMs: { } closedMs }
                ? FirstPeriodOf(window, closedMs) : null,
        };
        try
        {
            return captured with { Fragment = window.Shape() };
        }
        catch (ShapeException failure)
        {
            return captured with { Failure = failure.Message };
        }
    }
}
