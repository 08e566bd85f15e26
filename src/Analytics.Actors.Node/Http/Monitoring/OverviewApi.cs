using System.Globalization;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Cluster;
using Analytics.Actors.Node.Hosting;
using Analytics.Actors.Node.Hosting.Diagnostics;
using Analytics.Actors.Node.Http.Contract;
using Analytics.Actors.Node.Http.Peers;
using Analytics.Actors.Node.Membership;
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
        routes.Serve(ApiRoutes.Cluster.Nodes, async _ => Nodes(await WithOwnedShardsAsync(Registrar(node)), node.Members));
        routes.Serve(ApiRoutes.Cluster.Events, request => EventsAsync(Registrar(node).Store, request));
    }

    public static void MapNode(ClusterRoutes cluster, INodeStatus node, IShardAccess shards, IClusterAccess access, NodeHealth health)
    {
        cluster.Get(ApiRoutes.Cluster.Status, async _ => [await StatusAsync(shards, await health.DescribeAsync())], (responses, _) =>
            responses.Items().Concat(responses.Silent.Select(row => Unreachable(row, responses.ErrorOf(row))))
                .OrderBy(status => status.Node, StringComparer.Ordinal).ToList());
        cluster.Get(ApiRoutes.Cluster.Activity, _ => Task.FromResult(Activity(node)), (responses, _) => ActivityAsync(access, responses));
        cluster.Get(ApiRoutes.Cluster.Log, request => Task.FromResult(Log(node, request)), (responses, request) =>
            responses.Items().OrderBy(line => line.Number).ThenBy(line => line.Node, StringComparer.Ordinal).TakeLast(JsonResponses.Limit(request)).ToList());
    }

    private static NodeStatusView Unreachable(NodeRow row, string? error) =>
        new(row.Entry.Node, "unreachable", row.Entry.Version, Started: null, WaitsFor: null, SourceLag: null, ShardLag: null, Owed: null)
        {
            Problems = error is null ? null : [error], Stale = true, AgeSeconds = row.AgeMs / 1000.0,
        };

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

    /// <summary>Returns the status of this node.</summary>
    public static async Task<NodeStatusView> StatusAsync(IShardAccess node, HealthView health)
    {
        long? sources = null, shards = null;
        PendingCallsView? pending = null;
        if (node.Shards is not null && health.MainLoop == "running")
        {
            var positions = await NodeApi.QueryAsync(node, node.Progress.SourcesAsync);
            sources = positions.Sum(position => Math.Max(0, (position.End ?? position.Next) - position.Next));
            shards = (await NodeApi.QueryAsync(node, node.Progress.LagsAsync)).Values.DefaultIfEmpty().Max();
            var calls = await NodeApi.QueryAsync(node, node.PendingCallsAsync);
            pending = new PendingCallsView(calls.Count, Rounded(calls.OldestSeconds), Rounded(calls.DoneInSeconds));
        }

        return new NodeStatusView(health.Node, health.Status, health.Version, health.Started, health.WaitsFor, sources, shards, pending)
        {
            MainLoop = health.MainLoop,
            Consumer = health.Consumer,
            Producer = health.Producer,
            Store = health.Store,
            ShardCount = node.Options.Shards,
            Shards = [.. health.Nodes[0].Shards.Where(shard => shard.Phase == "running").Select(shard => shard.Shard)],
            Executors = [.. node.Observer.Metrics.Executors.Loads().Select(load => new ExecutorView(load.Shards, Math.Round(load.Busy.TotalSeconds, 3)))],
            Stations = health.StationCount,
            StuckCalls = health.StuckCalls,
            Problems = health.Problems,
            Notes = health.Notes,
            Outages = health.Outages ?? [],
            ModuleVersions = health.ModuleVersions ?? new Dictionary<string, string>(),
        };

        static double? Rounded(double? seconds) => seconds is { } known ? Math.Round(known, 1) : null;
    }

    /// <summary>Returns all nodes, sorted by id. An expected node whose heartbeats have stopped has the state <c>vanished</c>.</summary>
    /// <param name="members">The cluster members as the queried node sees them.</param>
    public static List<NodeView> Nodes(IReadOnlyList<NodeRow> rows, IReadOnlyList<MemberView> members) =>
        [.. rows.OrderBy(row => row.Entry.Node, StringComparer.Ordinal)
            .Select(row => row.IsGone ? row with { Entry = row.Entry with { Load = default } } : row)
            .Select(row => Node(row, members.FirstOrDefault(member => member.Address == row.Entry.Member.Address)))];

    public static string State(NodeRow row) => row.IsVanished ? "vanished" : row.Entry.State.ToString().ToLowerInvariant();

    private static NodeView Node(NodeRow row, MemberView? member)
    {
        var (entry, load) = (row.Entry, row.Entry.Load);
        return new NodeView(
            entry.Node, NullIfEmpty(entry.Address), entry.Version, entry.Roles, State(row), entry.Shards, Math.Round(load.RecordsPerSecond, 1),
            load.CallsRunning, Math.Round(load.CpuShare, 3), load.MemoryBytes, entry.ConfigurationVersion, entry.StartedMs, Math.Round(row.AgeMs / 1000.0, 1),
            NullIfEmpty(entry.Member.Address), member?.Status, Reachable: member?.IsReachable, Leader: member?.IsLeader, Oldest: member?.IsOldest,
            Problem: row.IsGone ? null : NullIfEmpty(entry.Report.Problem));
    }

    private static string? NullIfEmpty(string text) => text.Length == 0 ? null : text;

    /// <summary>Returns the events after the requested number, or else the newest events, sorted by number.</summary>
    public static async Task<List<EventView>> EventsAsync(IClusterStore store, HttpRequest request)
    {
        var events = await store.ReadEventsAsync(After(request), JsonResponses.Limit(request), request.HttpContext.RequestAborted);
        return [.. events.Select(stored => new EventView(
            stored.Number, stored.AtMs, stored.Event.Kind, stored.Event.Node, stored.Event.Shard?.Value, stored.Event.DurationMs,
            NullIfEmpty(stored.Event.By), stored.Event.Detail))];
    }

    /// <summary>Returns the time steps of the last hour that had activity, oldest first.</summary>
    public static List<StepView> Activity(INodeInfo node) =>
        [.. node.Observer.LastHour.Take(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds()).Select(step => ViewOf(step, node.Options.NodeId))];

    private static StepView ViewOf(ActivityBucket step, string? node) =>
        new(step.StartMs, step.Records, step.Outcomes, step.Results, step.Errors, step.DeadLetters, step.WaitedMs, step.LongestMs, step.Uploads, node);

    // The store has the steps of the processes that have ended or do not respond.
    private static async Task<List<StepView>> ActivityAsync(IClusterAccess node, ClusterResponses<List<StepView>> responses)
    {
        var responding = node.Cluster?.Rows.Where(row => responses.Received.Skip(1).Any(response => response.Node == row.Entry.Node));
        var stored = node.Activity is { } archive ? await archive.ReadAsync(responding!.Select(row => row.Entry.Session)) : [];
        return ClusterMerge.Activity(responses.Items().Concat(stored.Select(step => ViewOf(step, null))));
    }

    /// <summary>Returns the log entries of this node, oldest first.</summary>
    public static List<LogLineView> Log(INodeStatus node, HttpRequest request)
    {
        var lowest = request.Query["level"].ToString() is { Length: > 0 } text ? Level(text) : LogLevel.Trace;
        var station = request.Query["station"].ToString() is { Length: > 0 } id ? id : null;
        // If the request names another node, this node's entries must not displace the requested entries.
        if (request.Query["node"].ToString() is { Length: > 0 } only && only != node.Options.NodeId) return [];
        var lines = node.Log.Take(After(request), JsonResponses.Limit(request), lowest, station);
        return [.. lines.Select(line => new LogLineView(
            line.Number, line.Time.ToUnixTimeMilliseconds(), node.Options.NodeId, line.Level, line.Name, NullIfEmpty(line.Event),
            NullIfEmpty(line.Station), line.Message))];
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
