using System.Text.Json.Nodes;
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
using Analytics.Actors.Node.Http.Fleet;
using Analytics.Actors.Node.Http.Peers;
using Analytics.Actors.Node.Http.Stations;
using Analytics.Actors.Node.Texts;
using Microsoft.AspNetCore.Builder;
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
    public async Task<JsonObject> DescribeAsync()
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
        var health = new JsonObject
        {
            ["status"] = status,
            ["timestamp"] = DateTimeOffset.UtcNow.ToString("O"),
            ["version"] = NodeApi.Version,
            ["node"] = node.Options.NodeId,
            ["group"] = node.Options.Group,
            ["started"] = node.StartedAt == default ? null : node.StartedAt.ToString("O"),
            ["configuration_version"] = conditions.ConfigurationVersion,
            ["main_loop"] = mainLoop,
            ["consumer"] = consumer,
            ["producer"] = producer,
            ["store"] = store,
            ["waits_for"] = waitsFor,
            ["nodes"] = new JsonArray(new JsonObject
            {
                ["node"] = node.Options.NodeId,
                ["status"] = status,
                ["shards"] = new JsonArray([.. view.Shards.Select(slot => (JsonNode)new JsonObject
                {
                    ["shard"] = slot.Shard.Value,
                    ["phase"] = Name(slot.Phase),
                    ["epoch"] = slot.Epoch?.Value,
                })]),
            }),
            ["station_count"] = view.Stations,
            ["stuck_calls"] = new JsonArray([.. stuck.Select(call => (JsonNode)new JsonObject
            {
                ["module"] = call.Module,
                ["station"] = call.Station,
                ["seconds"] = Math.Round(call.Seconds, 3),
            })]),
            ["problems"] = new JsonArray([.. critical.Concat(minor).Select(text => (JsonNode)text)]),
            ["notes"] = new JsonArray([.. notes.Select(text => (JsonNode)text)]),
        };
        OutageView.Write(view.Outages, health);
        var versions = node.Pipeline.Modules.Keys.Select(module => KeyValuePair.Create(module, (JsonNode?)modules.Modules.VersionOf(module)));
        if (new JsonObject(versions.Where(version => version.Value is not null)) is { Count: > 0 } loaded) health["module_versions"] = loaded;
        if (node.Observer.Metrics.History.Lag() is { Count: > 0 } lags)
        {
            health["history"] = new JsonObject
            {
                ["node"] = node.Options.NodeId,
                ["lag_records"] = lags.Sum(lag => lag.Records),
                ["lag_seconds"] = lags.Max(lag => lag.Seconds),
            };
        }

        return health;
    }

    /// <summary>
    /// Merges the other nodes' shards, stations, stuck calls and problems into this node's report. The status remains this node's own,
    /// except that an unresponsive node or an outage of a module degrades it, because an operator must investigate.
    /// </summary>
    public static JsonObject Merged(ClusterResponses responses)
    {
        var health = responses.Received[0].Body.AsObject();
        var nodes = health["nodes"]!.AsArray();
        var stuck = health["stuck_calls"]!.AsArray();
        var outages = OutageView.Merge(responses.Received.SelectMany(response => OutageView.In(response.Body)));
        var problems = new JsonArray([.. OutageView.OtherProblems(health).Concat(outages.Select(outage => outage.Text)).Select(text => (JsonNode)text)]);
        health["problems"] = problems;
        OutageView.Write(outages, health);
        var notes = health["notes"]!.AsArray();
        var stations = ClusterMerge.Number(health["station_count"]);
        foreach (var response in responses.Received.Skip(1))
        {
            stations += ClusterMerge.Number(response.Body["station_count"]);
            foreach (var entry in response.Body["nodes"] as JsonArray ?? []) nodes.Add(entry?.DeepClone());
            foreach (var call in response.Body["stuck_calls"] as JsonArray ?? []) stuck.Add(call?.DeepClone());
            foreach (var problem in OutageView.OtherProblems(response.Body)) problems.Add($"{response.Node}: {problem}");
            if (response.Body["history"] is { } history) health["history"] = history.DeepClone();
            // Report a note only once if several nodes have it.
            foreach (var note in response.Body["notes"] as JsonArray ?? [])
            {
                if (!notes.Any(known => known?.ToString() == note?.ToString())) notes.Add($"{response.Node}: {note}");
            }
        }

        foreach (var difference in DifferentVersions(responses.Received.Select(response => (response.Node, response.Body)))) notes.Add(difference);
        foreach (var silent in responses.Silent)
        {
            nodes.Add(ClusterMerge.Stale(new JsonObject { ["status"] = "unreachable", ["shards"] = new JsonArray() }, silent.Entry.Node,
                silent.AgeMs / 1000.0));
            problems.Add($"Node {silent.Entry.Node} is not responding. Its last heartbeat was {silent.AgeMs / 1000.0:0.#} s ago.");
            if (responses.ErrorOf(silent) is { } error) problems.Add(error);
        }

        health["station_count"] = stations;
        if (responses.Silent.Count + outages.Count > 0 && health["status"]!.ToString() == "healthy") health["status"] = "degraded";
        return health;
    }

    public static string DescribeVersions(string module, ILookup<string, string> nodesByVersion) =>
        $"The nodes run different code for module {module}: "
        + string.Join("; ", nodesByVersion.Select(nodes => $"version {nodes.Key} on {string.Join(", ", nodes)}"))
        + $". Copy the same files to all nodes, and run: analytics modules reload {module}";

    /// <summary>Responds with 503 if the node cannot work. Another user of the machine gets no texts, because they name stations and quote errors.</summary>
    public IResult Respond(JsonObject health, HttpContext context)
    {
        if (node.Options.Access.IsOpen && !LocalUsers.IsOwner(context))
        {
            foreach (var list in (string[])["problems", "notes", "stuck_calls"]) health[list] = new JsonArray();
            health["waits_for"] = null;
            health.Remove("outages");
        }

        var isUp = health["status"]!.ToString() is not ("unhealthy" or "stopping");
        return JsonResponses.Json(health, isUp ? StatusCodes.Status200OK : StatusCodes.Status503ServiceUnavailable);
    }

    /// <summary>Maps the probes for supervisors and load balancers. Every port that reports health serves them.</summary>
    public void MapStatus(IEndpointRouteBuilder routes)
    {
        routes.MapGet("/health/live", () => Live()).AllowAnyone();
        routes.MapGet("/health/ready", () => ReadyAsync()).AllowAnyone();
    }

    /// <summary>Responds to the liveness probe, which passes if no thread of the node has ended unexpectedly.</summary>
    public IResult Live() => Status(node.FailureReason is null, "live");

    /// <summary>Responds to the readiness probe, which passes if everything that is assigned to this node is running.</summary>
    public async Task<IResult> ReadyAsync() => Status(await node.IsReadyAsync().ConfigureAwait(false), "ready");

    public static string Name(ShardPhase phase) => phase switch
    {
        ShardPhase.TakingOver => "taking-over",
        ShardPhase.Waiting => "waiting",
        ShardPhase.Running => "running",
        ShardPhase.Releasing => "releasing",
        _ => throw new ArgumentOutOfRangeException(nameof(phase), phase, "Unknown shard phase."),
    };

    /// <param name="reports">The health report or the status of each node.</param>
    public static IEnumerable<string> DifferentVersions(IEnumerable<(string Node, JsonNode Body)> reports) =>
        from response in reports
        from module in response.Body["module_versions"] as JsonObject ?? []
        group (Version: $"{module.Value}", response.Node) by module.Key into module
        let nodesByVersion = module.ToLookup(loaded => loaded.Version, loaded => loaded.Node)
        where nodesByVersion.Count > 1
        select DescribeVersions(module.Key, nodesByVersion);

    private static IResult Status(bool good, string name) =>
        JsonResponses.Json(new JsonObject { [name] = good }, good ? StatusCodes.Status200OK : StatusCodes.Status503ServiceUnavailable);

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
            var outages = OutageView.ReadAsync(modules, router);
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
