using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Records.Timestamps;
using Analytics.Actors.Core.Windows.Validation;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Modules.Code.Assemblies;
using Analytics.Actors.Modules.Workers;
using Analytics.Actors.Node.Hosting;
using Analytics.Actors.Node.Hosting.Consuming;
using Analytics.Actors.Node.Hosting.Diagnostics;
using Analytics.Actors.Node.Hosting.Loop;
using Analytics.Actors.Node.Http.Access;
using Analytics.Actors.Node.Http.Contract;
using Analytics.Actors.Node.Http.Fleet;
using Analytics.Actors.Node.Http.Peers;
using Analytics.Actors.Node.Http.Stations;
using Analytics.Actors.Node.Texts;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace Analytics.Actors.Node.Http.Monitoring;

/// <summary>
/// Builds a node's health report. <c>unhealthy</c> (503) means that an essential dependency is unavailable. <c>degraded</c> (200) means
/// that the node works but needs attention. <c>problems</c> lists every reason.
/// </summary>
internal sealed class NodeHealth(INodeStatus node, IShardAccess shards, IModuleAccess modules, IClusterAccess cluster, IAdminAccess admin)
{
    /// <summary>The time without any acknowledgement of in-flight messages after which a broker counts as unavailable.</summary>
    public static readonly TimeSpan StalledAfter = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan QueryTimeout = TimeSpan.FromSeconds(2);

    /// <summary>A snapshot of the executors' state for the health report.</summary>
    private sealed record LoopView(
        IReadOnlyList<ShardStatus> Shards, int Stations, long LastDeadLetterMs, IReadOnlyList<(string Topic, long SinceMs)> Silences,
        IReadOnlyList<TopicWait> Waits, IReadOnlyList<OutageView> Outages, IReadOnlyList<string> SlowModules, long DeadLettersDropped = 0);

    private const string Failing = "failing";

    private static readonly TimeSpan DeadLetterAge = TimeSpan.FromMinutes(10);

    public static NodeHealth Of(NodeFacade node) => new(node, node, node, node, node);

    /// <summary>Returns this node's own health report, in which <c>nodes</c> lists only this node.</summary>
    public async Task<HealthView> DescribeAsync()
    {
        List<string> critical = [], minor = [];
        var isReady = await node.IsReadyAsync().ConfigureAwait(false);
        var isStarting = !node.WasReady;
        var (view, mainLoop) = await AskLoopAsync(critical).ConfigureAwait(false);
        var conditions = node.ReadConditions();
        // Check the store and the brokers first. Their outage causes most other problems, which are then not reported.
        var store = Store(critical);
        var waitsFor = node.IsStopping ? null : AwaitedBrokers(conditions, isStarting, critical, minor);
        var isExplained = store == Failing || waitsFor is not null;
        var consumer = Consumer(conditions, isStarting, waitsFor is not null, critical, minor);
        var producer = Producer(conditions, waitsFor is not null, critical, minor);
        if (waitsFor is null && !node.IsStopping) minor.AddRange(conditions.SilentConnections);
        if (conditions.RivalCluster is { } rival) minor.Add(rival);
        if (node.Observer.StoreLoss is { } loss) minor.Add(loss);
        minor.AddRange(view.Outages.Select(outage => outage.Text));
        var stuck = modules.Pool?.Stuck ?? [];
        minor.AddRange(StuckCalls(stuck));
        if (WaitViews.Stalled(view.Waits) is { } stalled) minor.Add($"{stalled} {WaitViews.StalledAdvice}");
        List<string> notes =
            [.. conditions.ModulesWithoutCode.Select(module => $"Module {module} has no code and produces no results ({CallOutcome.NoCode}).")];
        if (conditions.MissingSources is { Count: > 0 } missing)
            notes.Add(missing.Count == 1
                ? $"Topic {ProblemGroups.Listed(missing)} does not exist yet. Once it is created, it will be read from its first record."
                : $"Topics {ProblemGroups.Listed(missing)} do not exist yet. Once they are created, they will be read from their first record.");
        if (conditions.TopicsWithFewReplicas is { Count: > 0 } few)
            notes.Add($"The replication factor of {ProblemGroups.Listed(few)} is lower than that of a source topic. A broker outage can delay results, and a "
                + "disk failure can lose them, while the input is still available. Add replicas with kafka-reassign-partitions.sh.");
        notes.AddRange(conditions.CompactionWarnings);
        notes.AddRange(node.Pipeline.Deployment.Notices.Select(notice => notice.Text));
        if (conditions.StoreWarning is { } storeWarning) notes.Add(storeWarning);
        notes.AddRange(conditions.MachineWarnings);
        notes.AddRange([.. node.Observer.Splits.Warnings(), .. isExplained ? [] : view.SlowModules]);
        if (store != Failing && admin.Admin is { } services) notes.AddRange(await services.FailedCallReport.NotesAsync().ConfigureAwait(false));
        var issues = node.Observer.Issues.Recent();
        notes.AddRange(Of("Module", "failed in its last call for", issues[StationIssue.Call]));
        notes.AddRange(Of("Topic", "has dead letters for", issues[StationIssue.DeadLetter]));
        notes.AddRange(Of("Topic", "has records that are too old for its window for", issues[WindowWarnings.TooOldKind]));
        notes.AddRange(issues.Where(alike => WindowWarnings.SuggestsConfigChange(alike.Key))
            .SelectMany(alike => alike.DistinctBy(issue => issue.Origin))
            .OrderBy(issue => issue.Origin, StringComparer.Ordinal).Select(issue => $"Topic {issue.Origin}: {issue.Text}"));
        if (!isExplained) notes.InsertRange(0, SourceSilences.Warnings(node.Pipeline, view.Silences));
        if (!isExplained && view.Silences.Count == 0
            && node.Observer.LastHour.SilentSince(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds()) is { } silentMs)
            notes.Add(
                $"No record has arrived since {RecordTimestamp.Format(silentMs)}, which is an unusually long pause. "
                + "Check that the stations and their gateway are sending.");
        if (mainLoop == "running") notes.AddRange(await NewStationNotesAsync(view.Stations).ConfigureAwait(false));
        if (view.LastDeadLetterMs > 0 && DateTimeOffset.UtcNow - DateTimeOffset.FromUnixTimeMilliseconds(view.LastDeadLetterMs) is { } ago
            && ago < DeadLetterAge)
        {
            notes.Add($"A dead letter was created {Math.Max(0, ago.TotalSeconds):0} s ago. Run: analytics dead-letters list");
            if (view.DeadLettersDropped > 0)
                notes.Add($"{view.DeadLettersDropped} earlier dead letters exceed deadLetters.keptPerShard, and are only in the dead-letter topic.");
        }

        foreach (var module in node.Pipeline.Callables)
        {
            var code = modules.Modules.All.GetValueOrDefault(module.Name);
            notes.AddRange(ModuleInstances.LogOf(code)?.Notes ?? []);
            if (StaleLibraries.Describe(code) is { } stale)
            {
                // The note expires, but the problem lasts until a restart.
                notes.RemoveAll(note => note.Contains(stale, StringComparison.Ordinal));
                minor.Add($"In module {module.Name}, {stale}.");
            }

            var expectsCode = code is not null || module.Code is not null || module.HandlerOf is not null;
            if (expectsCode && WorkViews.Problem(modules, module) is { } reason && !isStarting)
                minor.Add($"Module {module.Name} is not running: {reason}");
        }

        minor.AddRange(view.Shards.Select(slot => slot.Failure).OfType<Exception>().Select(ShardStatus.Describe));
        if (!isStarting) minor.AddRange(IdleShards(isExplained ? [] : view.Shards));
        // A starting node is expected to be no member yet, unless something keeps it out.
        var membership = isStarting ? conditions.JoinObstacle : conditions.MembershipProblem;
        if (membership is not null && !node.IsStopping && !isExplained) minor.Add($"The node is not a cluster member: {membership}");
        if (conditions.IdConflict is { } conflict) minor.Add(conflict);
        if (conditions.StandbyReason is { } standby) minor.Add(standby);
        if (!isExplained && conditions.ConfigurationProblem is { } configuration) minor.Add(configuration);
        if (!isExplained && !node.IsStopping) minor.AddRange([.. conditions.HistoryProblems, .. node.Observer.Metrics.Notifications.Problems]);
        var status = critical.Count > 0 ? "unhealthy"
            : node.IsStopping ? "stopping"
            : isStarting ? "starting"
            : minor.Count > 0 || !isReady ? "degraded"
            : "healthy";
        var id = node.Options.NodeId;
        var own = new NodeShardsView(id, status, [.. view.Shards.Select(slot => new ShardPhaseView(slot.Shard.Value, Name(slot.Phase), slot.Epoch?.Value))]);
        var versions = node.Pipeline.Modules.Keys.Select(module => (Module: module, Version: modules.Modules.VersionOf(module)))
            .Where(loaded => loaded.Version is not null).ToDictionary(loaded => loaded.Module, loaded => loaded.Version!);
        var lags = node.Observer.Metrics.History.Lag();
        return new HealthView(
            status, DateTimeOffset.UtcNow, NodeApi.Version, id, node.Options.Group, node.StartedAt == default ? null : node.StartedAt,
            conditions.ConfigurationVersion, mainLoop, consumer, producer, store, waitsFor, [own], view.Stations,
            [.. stuck.Select(call => new StuckCallView(call.Module, call.Station, Math.Round(call.Seconds, 3)))], [.. critical, .. minor], notes)
        {
            Outages = view.Outages.NullIfEmpty(),
            ModuleVersions = versions.Count == 0 ? null : versions,
            History = lags.Count == 0 ? null : new HistoryLagView(id, lags.Sum(lag => lag.Records), lags.Max(lag => lag.Seconds)),
        };
    }

    /// <summary>
    /// Merges the other nodes' shards, stations, stuck calls and problems into this node's report. The status remains this node's own,
    /// except that an unresponsive node or an outage of a module degrades it, because an operator must investigate.
    /// </summary>
    public static HealthView Merged(ClusterResponses<HealthView> responses)
    {
        var reports = responses.Received.Select(response => response.Body).ToList();
        var own = reports[0];
        var outages = OutageViews.Merge(reports.SelectMany(report => report.Outages ?? []));
        List<string> problems = [.. OutageViews.OtherProblems(own.Problems, own.Outages), .. outages.Select(outage => outage.Text)];
        List<string> notes = [.. own.Notes];
        foreach (var other in reports.Skip(1))
        {
            problems.AddRange(OutageViews.OtherProblems(other.Problems, other.Outages).Select(problem => $"{other.Node}: {problem}"));
            // Report a note only once if several nodes have it.
            notes.AddRange(other.Notes.Except(own.Notes).Select(note => $"{other.Node}: {note}"));
        }

        notes.AddRange(DifferentVersions(reports.Select(report => (report.Node, report.ModuleVersions))));
        var nodes = reports.SelectMany(report => report.Nodes).ToList();
        foreach (var silent in responses.Silent)
        {
            nodes.Add(new NodeShardsView(silent.Entry.Node, "unreachable", []) { Stale = true, AgeSeconds = silent.AgeMs / 1000.0 });
            problems.Add($"Node {silent.Entry.Node} is not responding. Its last heartbeat was {silent.AgeMs / 1000.0:0.#} s ago.");
            if (responses.ErrorOf(silent) is { } error) problems.Add(error);
        }

        return own with
        {
            Status = own.Status == "healthy" && responses.Silent.Count + outages.Count > 0 ? "degraded" : own.Status,
            Nodes = nodes,
            StationCount = reports.Sum(report => report.StationCount),
            StuckCalls = [.. reports.SelectMany(report => report.StuckCalls)],
            Problems = problems,
            Notes = notes,
            Outages = outages.NullIfEmpty(),
            History = reports.Select(report => report.History).LastOrDefault(history => history is not null),
        };
    }

    public static string DescribeVersions(string module, ILookup<string, string> nodesByVersion) =>
        $"The nodes run different code for module {module}: "
        + string.Join("; ", nodesByVersion.Select(nodes => $"version {nodes.Key} on {string.Join(", ", nodes)}"))
        + $". Copy the same files to all nodes, and run: analytics modules reload {module}";

    /// <summary>Responds with 503 if the node cannot work. Another user of the machine gets no texts, because they name stations and quote errors.</summary>
    public IResult Respond(HealthView health, HttpContext context)
    {
        if (node.Options.Access.IsOpen && !LocalUsers.IsOwner(context))
            health = health with { Problems = [], Notes = [], StuckCalls = [], WaitsFor = null, Outages = null };
        return Probe(health, health.Status is not ("unhealthy" or "stopping"));
    }

    /// <summary>Maps the probes for supervisors and load balancers. Every port that reports health serves them.</summary>
    public void MapStatus(IEndpointRouteBuilder routes)
    {
        routes.ServeResult(ApiRoutes.Health.Live, _ => Task.FromResult(Live()));
        routes.ServeResult(ApiRoutes.Health.Ready, _ => ReadyAsync());
    }

    /// <summary>Responds to the liveness probe, which passes if no thread of the node has ended unexpectedly.</summary>
    public IResult Live()
    {
        var isLive = node.FailureReason is null;
        return Probe(new LiveView(isLive), isLive);
    }

    /// <summary>Responds to the readiness probe, which passes if everything that is assigned to this node is running.</summary>
    public async Task<IResult> ReadyAsync()
    {
        var isReady = await node.IsReadyAsync().ConfigureAwait(false);
        return Probe(new ReadyView(isReady), isReady);
    }

    public static string Name(ShardPhase phase) => phase switch
    {
        ShardPhase.TakingOver => "taking-over",
        ShardPhase.Waiting => "waiting",
        ShardPhase.Running => "running",
        ShardPhase.Releasing => "releasing",
        _ => throw new ArgumentOutOfRangeException(nameof(phase), phase, "Unknown shard phase."),
    };

    public static IEnumerable<string> DifferentVersions(IEnumerable<(string Node, IReadOnlyDictionary<string, string>? Versions)> reports) =>
        from report in reports
        from module in report.Versions?.AsEnumerable() ?? []
        group (Version: module.Value, report.Node) by module.Key into module
        let nodesByVersion = module.ToLookup(loaded => loaded.Version, loaded => loaded.Node)
        where nodesByVersion.Count > 1
        select DescribeVersions(module.Key, nodesByVersion);

    private static IResult Probe(ApiRecord report, bool isGood) =>
        JsonResponses.Json(report, isGood ? StatusCodes.Status200OK : StatusCodes.Status503ServiceUnavailable);

    private async Task<(LoopView View, string State)> AskLoopAsync(List<string> critical)
    {
        var nothing = new LoopView([], 0, 0, [], [], [], []);
        if (node.Observer.Failure is { } failure)
        {
            critical.Add($"A processing loop has failed: {failure.Split('\n')[0]}");
            return (nothing, "failed");
        }

        if (shards.Shards is not { } router) return (nothing, "starting");
        var limit = node.QueryTimeout(QueryTimeout);
        try
        {
            var phases = router.PhasesAsync();
            var nowMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
            var running = router.SelectAsync(
                shard => (shard.StationCount, LastTimeMs: shard.LastDeadLetterMs, Dropped: shard.DroppedDeadLetters,
                    Silences: shard.SilentSources.ToList(), Queues: SlowModules.QueuesOf(shard, nowMs)));
            var waits = WaitViews.CaptureAsync(router);
            var outages = OutageViews.ReadAsync(modules, router);
            await Task.WhenAll(phases, running, waits, outages).WaitAsync(limit).ConfigureAwait(false);
            var counts = await running.ConfigureAwait(false);
            var view = new LoopView(
                await phases.ConfigureAwait(false), (int)counts.Sum(shard => shard.StationCount),
                counts.Select(shard => shard.LastTimeMs).DefaultIfEmpty().Max(), [.. counts.SelectMany(shard => shard.Silences)],
                await waits.ConfigureAwait(false), await outages.ConfigureAwait(false),
                [.. SlowModules.Warnings(counts.SelectMany(shard => shard.Queues), node.Pipeline)], counts.Sum(shard => shard.Dropped));
            return (view, "running");
        }
        catch (TimeoutException)
        {
            critical.Add($"The shard loop did not respond within {limit.TotalSeconds:0} s.");
            return (nothing, "not answering");
        }
        catch (OperationCanceledException)
        {
            return (nothing, "stopped");
        }
    }

    // Returns a description of the brokers if they are unreachable, or null otherwise.
    private string? AwaitedBrokers(NodeConditions conditions, bool isStarting, List<string> critical, List<string> minor)
    {
        // A mirror with the store's cluster id responds, but the node does not read it.
        if (conditions is { BrokersAwayFor: null, ForeignBrokers: null }) return null;
        var brokers = $"Kafka at {node.Options.Kafka.BootstrapServers}";
        var isStalled = conditions.ForeignBrokers is not null || conditions.BrokersAwayFor >= StalledAfter;
        // A starting node is not unhealthy for this reason, because it has nothing to lose yet.
        (isStalled && !isStarting ? critical : minor).Add(
            conditions.ForeignBrokers ?? $"Waiting for {brokers}, which has been unreachable for {conditions.BrokersAwayFor?.TotalSeconds:0} s.");
        return brokers;
    }

    private static IEnumerable<string> StuckCalls(IReadOnlyList<(string Module, string Station, double Seconds)> stuck) =>
        stuck.GroupBy(call => call.Module).Select(calls =>
    {
        var (module, station, seconds) = calls.MaxBy(call => call.Seconds);
        var subject = $"{(module.EndsWith(".handler", StringComparison.Ordinal) ? "batch" : "station")} {station}";
        return calls.Count() == 1 ? $"A call of module {module} for {subject} has not returned for {seconds:0} s."
            : $"{calls.Count()} calls of module {module} have not returned. The oldest, for {subject}, has been running for {seconds:0} s.";
    });

    // The issues are ordered newest first.
    private static IEnumerable<string> Of(string kind, string what, IEnumerable<StationIssue> issues) =>
        issues.GroupBy(issue => issue.Origin).OrderBy(alike => alike.Key, StringComparer.Ordinal).Select(alike =>
        {
            IReadOnlyList<string> stations = [.. alike.Select(issue => issue.Station)];
            return $"{kind} {alike.Key} {what} {(stations.Count == 1 ? "station" : $"{stations.Count} stations:")} {ProblemGroups.Listed(stations)}. "
                + $"Latest: {alike.First().Text.TrimEnd('.')}. Run: analytics station {CommandText.Quote(stations[0])} why";
        });

    private async Task<IReadOnlyList<string>> NewStationNotesAsync(int all)
    {
        try
        {
            List<string> notes =
            [
                .. (await StationApi.LookalikesAsync(shards).ConfigureAwait(false)).Select(twin =>
                    $"Station {twin.Id} is new, and its id is almost the same as {twin.Lookalike}. One of the ids may be misspelled. "
                    + $"Run: analytics station {CommandText.Quote(twin.Id)} why"),
            ];
            if (node.Observer.NewStations.RecentIfFew(all) is { Count: > 0 } stations)
                notes.Add(await ListedAsync(stations).ConfigureAwait(false));
            return notes;
        }
        catch (Exception stopping) when (stopping is RequestRefusedException or OperationCanceledException)
        {
            // The loop has ended in the meantime, which the rest of the report shows.
            return [];
        }
    }

    private async Task<string> ListedAsync(IReadOnlyList<NewStation> stations)
    {
        var text = $"{stations.Count} new station{(stations.Count == 1 ? "" : "s")} in the last hour: "
            + ProblemGroups.Listed([.. stations.Select(station => station.Id)]) + ".";
        foreach (var station in stations.Take(ProblemGroups.MaxListed))
        {
            // The search scans all station ids, so it runs only once per new station.
            station.SimilarId ??= await StationApi.SimilarAsync(shards, station.Id).ConfigureAwait(false) ?? "";
            if (station.SimilarId.Length > 0) text += $" The id {station.Id} is similar to {station.SimilarId}.";
        }

        return text;
    }

    private static IEnumerable<string> IdleShards(IEnumerable<ShardStatus> slots) =>
        slots.Where(slot => slot.Phase != ShardPhase.Running)
        .GroupBy(slot => slot.Phase)
        .Select(group => group.Count() == 1
            ? $"Shard {group.First().Shard} is in the phase \"{Name(group.Key)}\"."
            : $"{group.Count()} shards are in the phase \"{Name(group.Key)}\".");

    private string Consumer(NodeConditions conditions, bool isStarting, bool isWithoutBrokers, List<string> critical, List<string> minor)
    {
        if (node.Observer.Failure is null && node.FailureReason is { } failure)
        {
            critical.Add($"A consumer has failed: {failure}");
            return "failed";
        }

        if (node.IsStopping) return "stopped";
        minor.AddRange(
            ProblemGroups.OfPartitions(conditions.MissingRights, "cannot be consumed until the missing ACL is granted",
                "cannot be consumed until the missing ACLs are granted"));
        foreach (var (topic, why) in conditions.MissingTopics)
        {
            var module = node.Pipeline.Modules.Values.FirstOrDefault(module => module.OutputTopic == topic);
            minor.Add($"{(module is null ? "Outputs" : $"Results of module {module.Name}")} are on hold while other processing continues: {why}");
        }

        var stopped = node.Observer.Metrics.StoppedPartitions.Where(
            partition => !isWithoutBrokers || partition.Value != SourceOpener.BrokerUnavailable)
            .Select(partition => KeyValuePair.Create(partition.Key.ToString(), partition.Value));
        minor.AddRange(ProblemGroups.OfPartitions(stopped, "is not being consumed", "are not being consumed"));
        return node.Observer.Metrics.StoppedPartitions.Count > 0 ? "partitions stopped" : isStarting ? "starting" : "running";
    }

    // Missing topics are already reported with their reason.
    private static IEnumerable<KeyValuePair<string, string>> OutputsWaiting(NodeConditions conditions) =>
        conditions.BlockedOutputs.Where(waiting => !conditions.MissingTopics.ContainsKey(waiting.Key.Topic))
        .Select(waiting => KeyValuePair.Create(waiting.Key.ToString(), waiting.Value));

    private string Producer(NodeConditions conditions, bool isWithoutBrokers, List<string> critical, List<string> minor)
    {
        if (shards.Shards is null) return "starting";
        var stalled = node.Observer.Sending.StalledFor;
        var isStalled = stalled >= StalledAfter;
        if (!isWithoutBrokers && conditions.OutputFailure is var (error, age))
        {
            (age >= StalledAfter ? critical : minor).Add($"Exactly-once outputs are on hold. {error}");
            return "stalled";
        }

        if (!isWithoutBrokers)
        {
            (isStalled
                ? critical
                : minor).AddRange(
                    ProblemGroups.OfPartitions(OutputsWaiting(conditions), "is not accepting outputs, so they are on hold",
                        "are not accepting outputs, so they are on hold"));
            if (isStalled)
                critical.Add($"The brokers are reachable but have acknowledged no record for {stalled.TotalSeconds:0} s. "
                    + $"Records in flight: {node.Observer.Sending.InFlight}.");
        }

        return isStalled ? "stalled" : node.IsStopping ? "stopped" : "running";
    }

    private string Store(List<string> critical)
    {
        if (cluster.StoreId.Length == 0) return "starting";
        if ((node.Observer.StoreFailure ?? cluster.Cluster?.StoreFailure) is not { } failure) return "running";
        critical.Add($"The store is failing: {failure}");
        return Failing;
    }
}
