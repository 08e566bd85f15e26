using System.Globalization;
using System.Text.Json.Nodes;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Cluster;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Hosting;
using Analytics.Actors.Node.Http.Access;
using Analytics.Actors.Node.Http.Peers;
using Analytics.Actors.Node.Membership;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.Logging;

namespace Analytics.Actors.Node.Http.Monitoring;

/// <summary>The overview routes for operators: status, activity and log of the nodes, and the cluster's node list and events from the store.</summary>
internal static class OverviewApi
{
    public static void MapCluster(IEndpointRouteBuilder routes, IClusterAccess node)
    {
        // The store holds all nodes and all events, so these routes need not query the other nodes.
        routes.MapGet("/api/v1/nodes", async () => JsonResponses.Json(Nodes(await WithOwnedShardsAsync(Registrar(node)), node.Members))).Needs(Right.Read);
        routes.MapGet("/api/v1/events", async (HttpRequest request) => JsonResponses.Json(await EventsAsync(Registrar(node).Store, request))).Needs(Right.Read);
    }

    public static void MapNode(ClusterRoutes cluster, INodeStatus node, IShardAccess shards, IClusterAccess access, NodeHealth health)
    {
        cluster.Get("/api/v1/status", async _ => await StatusAsync(shards, await health.DescribeAsync()), (responses, _) => ClusterMerge.Order(
            responses.Received.SelectMany(ClusterMerge.Take).Concat(responses.Silent.Select(row => Unreachable(row, responses.ErrorOf(row)))), "node"));
        cluster.Get("/api/v1/history", _ => Task.FromResult<JsonNode>(Activity(node)), (responses, _) => ActivityAsync(access, responses));
        cluster.Get("/api/v1/log", request => Task.FromResult<JsonNode>(Log(node, request)), (responses, request) =>
            ClusterMerge.Last(ClusterMerge.List(responses, "number", "node"), JsonResponses.Limit(request, 200)));
    }

    private static JsonObject Unreachable(NodeRow row, string? error)
    {
        var status = new JsonObject { ["status"] = "unreachable", ["version"] = row.Entry.Version };
        if (error is not null) status["problems"] = new JsonArray(error);
        return ClusterMerge.Stale(status, row.Entry.Node, row.AgeMs / 1000.0);
    }

    private static ClusterRegistrar Registrar(IClusterAccess node) =>
        node.Cluster ?? throw RequestRefusedException.NodeIsStarting();

    // A heartbeat still counts the shards that other nodes have taken since. The store has one owner for each shard.
    private static async Task<IReadOnlyList<NodeRow>> WithOwnedShardsAsync(ClusterRegistrar registrar)
    {
        try
        {
            var owners = await registrar.Store.ReadOwnersAsync(CancellationToken.None).AsTask().WaitAsync(NodePeers.DefaultTimeout);
            return [.. registrar.Rows.Select(row => row with { Entry = row.Entry with { Shards = owners.Count(shard => shard.Owner == row.Entry.Node) } })];
        }
        catch (Exception unavailable) when (unavailable is StoreUnavailableException or TimeoutException)
        {
            return [.. registrar.Rows.Select(row => row.IsGone ? row with { Entry = row.Entry with { Shards = 0 } } : row)];
        }
    }

    /// <summary>Returns the status of this node as an array with one element.</summary>
    public static async Task<JsonArray> StatusAsync(IShardAccess node, JsonObject health)
    {
        long? sources = null, shards = null;
        JsonObject? pending = null;
        if (node.Shards is not null && health["main_loop"]!.GetValue<string>() == "running")
        {
            var positions = await NodeApi.QueryAsync(node, node.Progress.SourcesAsync);
            sources = positions.Sum(position => Math.Max(0, (position.End ?? position.Next) - position.Next));
            shards = (await NodeApi.QueryAsync(node, node.Progress.LagsAsync)).Values.DefaultIfEmpty().Max();
            var calls = await NodeApi.QueryAsync(node, node.PendingCallsAsync);
            pending = new JsonObject
            {
                ["calls"] = calls.Count,
                ["oldest_seconds"] = Rounded(calls.OldestSeconds),
                ["done_in_seconds"] = Rounded(calls.DoneInSeconds),
            };
        }

        static JsonNode? Rounded(double? seconds) => seconds is { } known ? Math.Round(known, 1) : null;

        return new JsonArray(new JsonObject
        {
            ["node"] = node.Options.NodeId,
            ["status"] = health["status"]!.DeepClone(),
            ["version"] = NodeApi.Version,
            ["started"] = health["started"]?.DeepClone(),
            ["main_loop"] = health["main_loop"]!.DeepClone(),
            ["consumer"] = health["consumer"]!.DeepClone(),
            ["producer"] = health["producer"]!.DeepClone(),
            ["store"] = health["store"]!.DeepClone(),
            ["waits_for"] = health["waits_for"]?.DeepClone(),
            ["shard_count"] = node.Options.Shards,
            ["shards"] = new JsonArray(
                [.. health["nodes"]![0]!["shards"]!.AsArray().Where(shard => (string?)shard!["phase"] == "running")
                    .Select(shard => shard!["shard"]!.DeepClone())]),
            ["executors"] = new JsonArray([.. node.Observer.Metrics.Executors.Loads().Select(load =>
                (JsonNode)new JsonObject { ["shards"] = load.Shards, ["busy_seconds"] = Math.Round(load.Busy.TotalSeconds, 3) })]),
            ["stations"] = health["station_count"]!.DeepClone(),
            ["source_lag"] = sources,
            ["shard_lag"] = shards,
            ["owed"] = pending,
            ["stuck_calls"] = health["stuck_calls"]!.DeepClone(),
            ["problems"] = health["problems"]!.DeepClone(),
            ["notes"] = health["notes"]!.DeepClone(),
            [OutageView.Field] = health[OutageView.Field]?.DeepClone() ?? new JsonArray(),
            ["module_versions"] = health["module_versions"]?.DeepClone() ?? new JsonObject(),
        });
    }

    /// <summary>Returns all nodes, sorted by id. An expected node whose heartbeats have stopped has the state <c>vanished</c>.</summary>
    /// <param name="members">The cluster members as the queried node sees them.</param>
    public static JsonArray Nodes(IReadOnlyList<NodeRow> rows, IReadOnlyList<MemberView> members) =>
        new([.. rows.OrderBy(row => row.Entry.Node, StringComparer.Ordinal)
            .Select(row => row.IsGone ? row with { Entry = row.Entry with { Load = default } } : row)
            .Select(row => Node(row, members.FirstOrDefault(member => member.Address == row.Entry.Member.Address)))]);

    public static string State(NodeRow row) => row.IsVanished ? "vanished" : row.Entry.State.ToString().ToLowerInvariant();

    private static JsonObject Node(NodeRow row, MemberView? member) => new()
    {
        ["node"] = row.Entry.Node,
        ["address"] = row.Entry.Address.Length == 0 ? null : row.Entry.Address,
        ["version"] = row.Entry.Version,
        ["roles"] = new JsonArray([.. row.Entry.Roles.Select(role => (JsonNode)role)]),
        ["state"] = State(row),
        ["shards"] = row.Entry.Shards,
        ["records_per_second"] = Math.Round(row.Entry.Load.RecordsPerSecond, 1),
        ["calls_running"] = row.Entry.Load.CallsRunning,
        ["cpu"] = Math.Round(row.Entry.Load.CpuShare, 3),
        ["memory_bytes"] = row.Entry.Load.MemoryBytes,
        ["configuration_version"] = row.Entry.ConfigurationVersion,
        ["started"] = row.Entry.StartedMs,
        ["age_seconds"] = Math.Round(row.AgeMs / 1000.0, 1),
        ["member_address"] = row.Entry.Member.Address.Length == 0 ? null : row.Entry.Member.Address,
        ["member"] = member?.Status,
        ["reachable"] = member?.IsReachable,
        ["leader"] = member?.IsLeader,
        ["oldest"] = member?.IsOldest,
        ["problem"] = row.IsGone || row.Entry.Report.Problem.Length == 0 ? null : row.Entry.Report.Problem,
    };

    /// <summary>Returns the events after the requested number, or else the newest events, sorted by number.</summary>
    public static async Task<JsonArray> EventsAsync(IClusterStore store, HttpRequest request)
    {
        var events = await store.ReadEventsAsync(After(request), JsonResponses.Limit(request, 100), request.HttpContext.RequestAborted);
        return new JsonArray([.. events.Select(stored => (JsonNode)new JsonObject
        {
            ["number"] = stored.Number,
            ["time"] = stored.AtMs,
            ["kind"] = stored.Event.Kind,
            ["node"] = stored.Event.Node,
            ["shard"] = stored.Event.Shard?.Value,
            ["duration_ms"] = stored.Event.DurationMs,
            ["by"] = stored.Event.By.Length == 0 ? null : stored.Event.By,
            ["detail"] = stored.Event.Detail,
        })]);
    }

    /// <summary>Returns the time steps of the last hour that had activity, oldest first.</summary>
    public static JsonArray Activity(INodeInfo node) =>
        new([.. node.Observer.LastHour.Take(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds()).Select(step => step.ToJson())]);

    // The store has the steps of the processes that have ended or do not respond.
    private static async Task<JsonNode> ActivityAsync(IClusterAccess node, ClusterResponses responses)
    {
        var responding = node.Cluster?.Rows.Where(row => responses.Received.Skip(1).Any(response => response.Node == row.Entry.Node));
        var stored = node.Activity is { } archive ? await archive.ReadAsync(responding!.Select(row => row.Entry.Session)) : [];
        return ClusterMerge.Activity(responses.Received.SelectMany(ClusterMerge.Take).Concat(stored));
    }

    /// <summary>Returns the log entries of this node, oldest first.</summary>
    public static JsonArray Log(INodeStatus node, HttpRequest request)
    {
        var lowest = request.Query["level"].ToString() is { Length: > 0 } text ? Level(text) : LogLevel.Trace;
        var station = request.Query["station"].ToString() is { Length: > 0 } id ? id : null;
        // If the request names another node, this node's entries must not displace the requested entries.
        if (request.Query["node"].ToString() is { Length: > 0 } only && only != node.Options.NodeId) return [];
        var lines = node.Log.Take(After(request), JsonResponses.Limit(request, 200), lowest, station);
        return new JsonArray([.. lines.Select(line => (JsonNode)new JsonObject
        {
            ["number"] = line.Number,
            ["time"] = line.Time.ToUnixTimeMilliseconds(),
            ["node"] = node.Options.NodeId,
            ["level"] = line.Level,
            ["name"] = line.Name,
            ["event"] = line.Event.Length == 0 ? null : line.Event,
            ["station"] = line.Station.Length == 0 ? null : line.Station,
            ["message"] = line.Message,
        })]);
    }

    private static LogLevel Level(string text) => text.ToLowerInvariant() switch
    {
        "debug" => LogLevel.Debug,
        "info" or "information" => LogLevel.Information,
        "warning" => LogLevel.Warning,
        "error" => LogLevel.Error,
        "critical" => LogLevel.Critical,
        _ => throw new RequestRefusedException(StatusCodes.Status400BadRequest, $"level: value \"{text}\": must be debug, info, warning, error or critical"),
    };

    private static long? After(HttpRequest request)
    {
        if (!request.Query.TryGetValue("after", out var given)) return null;
        return long.TryParse(given.ToString(), NumberStyles.None, CultureInfo.InvariantCulture, out var number)
            ? number
            : throw new RequestRefusedException(StatusCodes.Status400BadRequest, $"after: value \"{given}\": must be the number of an event or a log entry");
    }
}
