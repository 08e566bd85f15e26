using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Kafka;
using Analytics.Actors.Node.Hosting;
using Analytics.Actors.Node.Hosting.Administration;
using Analytics.Actors.Node.Http.Contract;
using Analytics.Actors.Node.Http.Monitoring;
using Analytics.Actors.Node.Http.Peers;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace Analytics.Actors.Node.Http.Administration;

/// <summary>The routes that show and set source positions.</summary>
internal static class PositionApi
{
    public static void Map(IEndpointRouteBuilder routes, ClusterRoutes cluster, IShardAccess node, IAdminAccess admin)
    {
        cluster.Get(ApiRoutes.Sources.List, async _ => await NodeApi.QueryAsync(node, async () =>
        {
            var sources = PositionViews.Sources(node, await node.Progress.SourcesAsync(), await node.Stored.PositionsAsync());
            return WaitViews.AddTo(sources, await WaitViews.CaptureAsync(node.Shards!));
        }), async (responses, request) =>
        {
            // Only one node lists a partition, but the shards of every node can wait for it.
            var others = responses.Received.Skip(1).Select(response => response.Node);
            var peers = await cluster.FollowUpAsync(others, ApiRoutes.Cluster.Shards, request.HttpContext.RequestAborted);
            var waits = peers.SelectMany(shards => shards).SelectMany(shard => TopicWait.Read(shard.Waits));
            var sources = PositionViews.WithStored(node, responses, await NodeApi.QueryAsync(node, node.Stored.PositionsAsync));
            return WaitViews.AddTo(sources, [.. await NodeApi.AskAsync(node, WaitViews.CaptureAsync), .. waits]);
        });
        cluster.Get(ApiRoutes.Sources.Positions, async request =>
        {
            var limit = JsonResponses.Limit(request);
            return await NodeApi.QueryAsync(node, async () => PositionViews.Positions(
                node, await node.Progress.SourcesAsync(), await node.Stored.PositionsAsync(), limit));
        }, (responses, request) => PositionViews.Merged(responses, JsonResponses.Limit(request)));
        routes.Serve(ApiRoutes.Sources.SetPosition, (request, order) => SetAsync(admin, request, order));
    }

    private static async Task<List<PositionSetView>> SetAsync(IAdminAccess node, HttpRequest request, PositionOrder order)
    {
        var (topic, to, by) = (order.Topic, order.To, CommandBody.AuthorOrSomebody(request, order.By));
        int? partition = order.Partition switch
        {
            int number => number,
            "all" => null,
            _ => throw CommandBody.Refused("partition: must be a number or \"all\""),
        };
        if (!PositionText.TryRead(to, node.Pipeline.TimeZone, out var position)) throw CommandBody.Refused($"to: value \"{to}\": must be {PositionText.Form}");
        if (node.Admin?.Positions is not { } positions) throw RequestRefusedException.NodeIsStarting();
        try
        {
            return PositionViews.Set(await positions.SetAsync(topic, partition, position, to, by));
        }
        catch (PositionRefusedException wrong)
        {
            throw CommandBody.Refused(wrong.Message);
        }
        catch (Exception unavailable) when (unavailable is BrokerUnavailableException or StoreUnavailableException)
        {
            throw new RequestRefusedException(StatusCodes.Status503ServiceUnavailable, unavailable.Message);
        }
    }
}
