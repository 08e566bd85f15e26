using System.Text.Json.Nodes;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Kafka;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Hosting;
using Analytics.Actors.Node.Hosting.Administration;
using Analytics.Actors.Node.Http.Access;
using Analytics.Actors.Node.Http.Monitoring;
using Analytics.Actors.Node.Http.Peers;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace Analytics.Actors.Node.Http.Administration;

/// <summary>The routes that show and set source positions.</summary>
internal static class PositionApi
{
    public static void Map(IEndpointRouteBuilder routes, ClusterRoutes cluster, IShardAccess node, IAdminAccess admin, string root)
    {
        cluster.Get($"{root}/sources", async _ => await NodeApi.QueryAsync(node, async () =>
        {
            var sources = PositionViews.Sources(node, await node.Progress.SourcesAsync(), await node.Stored.PositionsAsync());
            return WaitViews.AddTo(sources, await WaitViews.CaptureAsync(node.Shards!));
        }), async (responses, request) =>
        {
            // Only one node lists a partition, but the shards of every node can wait for it.
            var peers = await cluster.FollowUpAsync(responses, $"{root}/shards", request.HttpContext.RequestAborted);
            var waits = peers.SelectMany(shards => ApiJson.ReadAll<ShardView>(shards.AsArray())).SelectMany(shard => TopicWait.Read(shard.Waits));
            var sources = PositionViews.WithStored(node, responses, await NodeApi.QueryAsync(node, node.Stored.PositionsAsync));
            return WaitViews.AddTo(sources, [.. await NodeApi.AskAsync(node, WaitViews.CaptureAsync), .. waits]);
        });
        cluster.Get($"{root}/positions", async request =>
        {
            var limit = JsonResponses.Limit(request, 1_000);
            return await NodeApi.QueryAsync(node, async () => PositionViews.Positions(
                node, await node.Progress.SourcesAsync(), await node.Stored.PositionsAsync(), limit));
        }, (responses, request) => PositionViews.Merged(responses, JsonResponses.Limit(request, 1_000)));
        routes.MapPost($"{root}/positions", async (HttpRequest request) => JsonResponses.Json(await SetAsync(admin, request))).Needs(Right.Steer);
    }

    private static async Task<JsonNode> SetAsync(IAdminAccess node, HttpRequest request)
    {
        var (topic, partition, to, by) = await ReadAsync(request);
        if (!PositionText.TryRead(to, node.Pipeline.TimeZone, out var position)) throw CommandBody.Refused($"to: value \"{to}\": must be {PositionText.Form}");
        if (node.Admin?.Positions is not { } positions) throw RequestRefusedException.NodeIsStarting();
        try
        {
            return PositionViews.Set(await positions.SetAsync(topic, partition, position, to, Caller.Of(request.HttpContext).Sign(by)));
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

    private static Task<(string Topic, int? Partition, string To, string By)> ReadAsync(HttpRequest request)
    {
        const string must = """The request body must be {"topic": NAME, "to": POSITION, "partition": NUMBER or "all", "by": USER}""";
        return CommandBody.ReadAsync(request, must, body =>
        {
            if (body is null) throw CommandBody.Refused(must);
            var by = CommandBody.Text(body, "by", "somebody");
            return body["topic"]?.GetValue<string>() is { } topic && body["to"]?.GetValue<string>() is { } to && body["partition"] is { } partition
                ? (topic, $"{partition}" == "all" ? (int?)null : partition.GetValue<int>(), to, by)
                : throw CommandBody.Refused(must);
        });
    }
}
