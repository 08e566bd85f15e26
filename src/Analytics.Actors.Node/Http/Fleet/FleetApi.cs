using Analytics.Actors.Node.Hosting;
using Analytics.Actors.Node.Hosting.Loop;
using Analytics.Actors.Node.Http.Contract;
using Analytics.Actors.Node.Http.Peers;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace Analytics.Actors.Node.Http.Fleet;

/// <summary>
/// Serves the states, the uptime and the failed attempts of all stations. The queried node reads every shard from the store, and asks the
/// other nodes only whether their shards are up to date.
/// </summary>
internal sealed class FleetApi(IShardAccess node, INodeStatus status, NodePeers peers)
{
    private static readonly TimeSpan StationListWait = TimeSpan.FromSeconds(2);

    private readonly FleetReader reader = new(node.Stored, TimeProvider.System, pauseFactor: 20, maxAge: TimeSpan.FromSeconds(10));

    public void Map(IEndpointRouteBuilder routes)
    {
        routes.Serve(ApiRoutes.Stations.Fleet, ListAsync);
        routes.ServeResult(ApiRoutes.Stations.FleetFile, async request =>
            Results.File(FleetCsv.Write((await MatchAsync(request)).Stations), "text/csv; charset=utf-8", "fleet.csv"));
    }

    /// <summary>
    /// Adds the fleet's summary and the figures of each station to a page of the station list, if they exist and can be read in time.
    /// </summary>
    public async Task<StationsView> AddToAsync(StationsView page, HttpRequest request)
    {
        if (ReliabilityViews.Of(node.Pipeline) is not { Count: > 0 } views) return page;
        if (await TryReadAsync(views, request) is not var (fleet, summary)) return page;
        var byId = fleet.Stations.ToDictionary(station => station.Id, StringComparer.Ordinal);
        var lines = page.Stations.Select(line =>
            byId.TryGetValue(line.Station, out var station) ? line with { Reliability = FleetViews.Station(station) } : line);
        return page with { Stations = [.. lines], Fleet = summary };
    }

    private async Task<(FleetQuery Query, FleetView? Summary, List<FleetStation> Stations)> MatchAsync(HttpRequest request)
    {
        var views = ReliabilityViews.Of(node.Pipeline);
        var query = FleetQuery.Of(node, request, views);
        var period = FleetQuery.PeriodOf(request, views);
        var (fleet, summary) = views.Count > 0 ? await ReadAsync(views, period, request, Timeout.InfiniteTimeSpan) : default;
        return (query, summary, query.Apply(fleet?.Stations ?? []));
    }

    private async Task<FleetPageView> ListAsync(HttpRequest request)
    {
        var (query, summary, matching) = await MatchAsync(request);
        return new FleetPageView(
            summary, matching.Count, [.. matching.Skip(query.Offset).Take(query.Limit).Select(FleetViews.Station)],
            NextOffset: matching.Count - query.Limit > query.Offset ? query.Offset + query.Limit : null);
    }

    private async Task<(FleetSnapshot Fleet, FleetView Summary)?> TryReadAsync(IReadOnlyList<SourceViews> views, HttpRequest request)
    {
        try
        {
            return await ReadAsync(views, default, request, node.QueryTimeout(StationListWait));
        }
        catch (Exception failure) when (failure is not OperationCanceledException)
        {
            // The station list does not depend on the figures. The fleet's own route reports the failure.
            return null;
        }
    }

    /// <param name="wait">How long to wait for the store, within the time limit of every query.</param>
    private async Task<(FleetSnapshot Fleet, FleetView Summary)> ReadAsync(
        IReadOnlyList<SourceViews> views, PeriodChoice period, HttpRequest request, TimeSpan wait)
    {
        var isForNode = ClusterRoutes.IsForNode(request);
        var shards = isForNode ? await NodeApi.AskAsync(node, router => router.SelectAsync(shard => shard.Id)) : null;
        var wanted = FleetRequest.Of(node, views, shards) with { Period = period, HasTrend = true };
        var reading = NodeApi.QueryAsync(node, () => reader.ReadAsync(wanted).WaitAsync(wait));
        var freshness = await FleetFreshness.ReadAsync(
            node, status, isForNode ? null : peers, views, wanted.Shards.Count, request.HttpContext.RequestAborted);
        if (!isForNode) ClusterRoutes.SetUnreachable(request.HttpContext, freshness.UnreachableNodes);
        var fleet = await reading;
        var silences = freshness.Silences.Select(silence => (silence.Topic, silence.SinceMs));
        string[] warnings = [.. SourceSilences.Warnings(node.Pipeline, silences), .. freshness.Warnings];
        return (fleet, FleetViews.Summary(fleet, warnings));
    }
}
