using System.Globalization;
using System.Text.Json.Nodes;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Charging;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Hosting;
using Analytics.Actors.Node.Hosting.Loop;
using Analytics.Actors.Node.Http.Access;
using Analytics.Actors.Node.Http.Peers;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace Analytics.Actors.Node.Http.Fleet;

/// <summary>
/// Serves the states, the uptime and the failed attempts of all stations. The queried node reads every shard from the store, and asks the
/// other nodes only whether their shards are up to date.
/// </summary>
internal sealed class FleetApi(IShardAccess node, INodeStatus status, NodePeers peers)
{
    // The dashboard's overview highlights lag above the same number.
    private const long BacklogRecords = 1_000;

    private static readonly TimeSpan StationListWait = TimeSpan.FromSeconds(2);

    private readonly FleetReader reader = new(node.Stored, TimeProvider.System, pauseFactor: 20, maxAge: TimeSpan.FromSeconds(10));

    public void Map(IEndpointRouteBuilder routes, string root) =>
        routes.MapGet($"{root}/fleet", async (HttpRequest request) => JsonResponses.Json(await ListAsync(request))).Needs(Right.Read);

    /// <summary>
    /// Adds the fleet's summary and the figures of each station to a page of the station list, if they exist and can be read in time.
    /// </summary>
    public async Task<JsonNode> AddToAsync(JsonObject page, HttpRequest request)
    {
        if (ReliabilityViews.Of(node.Pipeline) is not { Count: > 0 } views) return page;
        if (await TryReadAsync(views, request) is not var (fleet, summary)) return page;
        var byId = fleet.Stations.ToDictionary(station => station.Id, StringComparer.Ordinal);
        foreach (var line in page["stations"]!.AsArray())
        {
            if (byId.TryGetValue((string)line!["station"]!, out var station)) line["reliability"] = FleetJson.Station(station);
        }

        page["fleet"] = summary;
        return page;
    }

    private async Task<JsonObject> ListAsync(HttpRequest request)
    {
        var views = ReliabilityViews.Of(node.Pipeline);
        var query = FleetQuery.Of(node, request, views);
        var (fleet, summary) = views.Count > 0 ? await ReadAsync(views, request, Timeout.InfiniteTimeSpan) : default;
        var matching = query.Apply(fleet?.Stations ?? []);
        return new JsonObject
        {
            ["fleet"] = summary,
            ["matching"] = matching.Count,
            ["stations"] = new JsonArray([.. matching.Skip(query.Offset).Take(query.Limit).Select(FleetJson.Station)]),
            ["next_offset"] = matching.Count - query.Limit > query.Offset ? query.Offset + query.Limit : null,
        };
    }

    private async Task<(FleetSnapshot Fleet, JsonObject Summary)?> TryReadAsync(IReadOnlyList<SourceViews> views, HttpRequest request)
    {
        try
        {
            return await ReadAsync(views, request, node.QueryTimeout(StationListWait));
        }
        catch (Exception failure) when (failure is not OperationCanceledException)
        {
            // The station list does not depend on the figures. The fleet's own route reports the failure.
            return null;
        }
    }

    /// <param name="wait">How long to wait for the store, within the time limit of every query.</param>
    private async Task<(FleetSnapshot Fleet, JsonObject Summary)> ReadAsync(
        IReadOnlyList<SourceViews> views, HttpRequest request, TimeSpan wait)
    {
        var isForNode = ClusterRoutes.IsForNode(request);
        var shards = isForNode
            ? await NodeApi.AskAsync(node, router => router.SelectAsync(shard => shard.Id))
            : [.. Enumerable.Range(0, node.Options.Shards).Select(number => new ShardId(number))];
        var reading = NodeApi.QueryAsync(node, () => reader.ReadAsync(views, shards).WaitAsync(wait));
        var lines = await ShardLinesAsync(request.HttpContext, isForNode);
        var fleet = await reading;
        return (fleet, FleetJson.Summary(fleet, Warnings(shards.Count, lines)));
    }

    private async Task<List<JsonObject>> ShardLinesAsync(HttpContext context, bool isForNode)
    {
        List<JsonObject> lines = [.. (await NodeApi.ShardsAsync(node)).OfType<JsonObject>()];
        if (isForNode) return lines;
        var (responses, silent) = await peers.AskAllAsync(
            "/api/v1/shards", response => response.Status == StatusCodes.Status200OK, context.RequestAborted);
        ClusterRoutes.SetUnreachable(context, silent.Select(row => row.Entry.Node));
        return [.. lines, .. responses.SelectMany(ClusterMerge.Take)];
    }

    // The figures assume that each gun's last state still holds, which only a shard that keeps up with its source can confirm.
    private IEnumerable<string> Warnings(int shardCount, List<JsonObject> shards)
    {
        const string Outdated = "so states may be outdated.";
        var silences = shards.SelectMany(shard => shard["silent_sources"] as JsonArray ?? [])
            .Select(source => ((string)source!["topic"]!, (long)ClusterMerge.Number(source["since"])));
        foreach (var warning in SourceSilences.Warnings(node.Pipeline, silences)) yield return warning;

        var running = shards.Where(shard => (string?)shard["phase"] == "running")
            .DistinctBy(shard => ClusterMerge.Number(shard["shard"])).Count();
        if (running < shardCount)
            yield return $"Only {running} of {shardCount} shards are known to be running, {Outdated} Run: analytics cluster status";
        if (status.ReadConditions().BrokersAwayFor is not null)
            yield return $"Kafka is unreachable, {Outdated} Run: analytics cluster status";
        var sources = node.Pipeline.DeviceWindows.Values.Where(protocol => protocol.HasReliability).Select(protocol => protocol.SourceName);
        foreach (var topic in sources.Intersect(node.Observer.Metrics.StoppedPartitions.Keys.Select(partition => partition.Topic)))
            yield return $"A partition of topic {topic} is not being consumed, {Outdated} Run: analytics sources";
        if (shards.Select(shard => ClusterMerge.Number(shard["lag"])).DefaultIfEmpty().Max() is > BacklogRecords and var lag)
            yield return string.Create(
                CultureInfo.InvariantCulture, $"A shard has a lag of {lag:N0} records, {Outdated} Run: analytics sources");
    }
}
