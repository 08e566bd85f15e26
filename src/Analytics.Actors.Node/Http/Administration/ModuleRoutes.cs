using System.Text.Json.Nodes;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Hosting;
using Analytics.Actors.Node.Http.Access;
using Analytics.Actors.Node.Http.Peers;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace Analytics.Actors.Node.Http.Administration;

/// <summary>The routes that make every node reload a module's code, give up its suspension, or reset its private state.</summary>
internal sealed class ModuleRoutes(IModuleAccess node, IAdminAccess admin, NodePeers peers)
{
    private const string Root = "/api/v1/modules";

    // A reset loads every station that has a state.
    private static readonly TimeSpan ResetLimit = TimeSpan.FromMinutes(10);

    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapPost($"{Root}/reload", (HttpRequest request) => RunOnAllAsync(request, $"{Root}/reload", ReloadAsync)).Needs(Right.Steer);
        routes.MapPost($"{Root}/skip", (HttpRequest request) => RunOnAllAsync(request, $"{Root}/skip", SkipAsync)).Needs(Right.Steer);
        routes.MapPost($"{Root}/reset-state", (HttpRequest request) => ConfigurationApi.Respond(() => ResetStateAsync(request))).Needs(Right.Steer);
    }

    private async Task<JsonObject> ResetStateAsync(HttpRequest request)
    {
        var given = await CommandBody.ReadAsync(
            request, "The request body must be JSON, and its station a string", body => body?["station"]?.GetValue<string>());
        var station = given is null ? null : node.StationIdOf(given);
        request.Body.Position = 0;
        var response = await CollectAsync(request, $"{Root}/reset-state", new JsonObject { ["station"] = station }, ResetLimit, async (module, by) =>
        {
            _ = NodeApi.ModuleOf(node, module, StatusCodes.Status404NotFound);
            var (count, shards, problem) = await (admin.Admin ?? throw RequestRefusedException.NodeIsStarting()).Stations.ResetStateAsync(module, station, by);
            return new JsonObject { ["node"] = node.Options.NodeId, ["problem"] = problem, ["stations"] = count, ["shards"] = ApiJson.ToArray(shards) };
        });
        var done = response["nodes"]!.AsArray().SelectMany(one => ApiJson.ReadAll<int>(one!["shards"]?.AsArray())).Distinct().Count();
        response["complete"] = done == (station is null ? node.Options.Shards : 1);
        return response;
    }

    private async Task<JsonObject> ReloadAsync(string module, string by)
    {
        _ = NodeApi.ModuleOf(node, module, StatusCodes.Status404NotFound);
        var problem = await node.ReloadModuleAsync(module, by);
        return new JsonObject
        {
            ["node"] = node.Options.NodeId, ["problem"] = problem, ["version"] = node.Modules.VersionOf(module),
            ["deployed"] = node.Pipeline.Deployment.ArchiveOf(module) is not null,
        };
    }

    // The name of a module also stands for its batch handler.
    private Task<JsonObject> SkipAsync(string name, string by)
    {
        var module = node.Pipeline.Handlers.FirstOrDefault(handler => handler.Name == name) ?? NodeApi.ModuleOf(node, name, StatusCodes.Status404NotFound);
        var suspended = new[] { module, module.Handler }.Where(code => code is not null && node.Calls?.Skip(code.Name) == true).ToList();
        var problem = node.Calls is null && node.Options.Roles.Shard ? "the node is starting" : null;
        return Task.FromResult(new JsonObject { ["node"] = node.Options.NodeId, ["problem"] = problem, ["was_suspended"] = suspended.Count > 0 });
    }

    private async Task<IResult> RunOnAllAsync(HttpRequest request, string path, Func<string, string, Task<JsonObject>> runHere) =>
        JsonResponses.Json(await CollectAsync(request, path, [], NodePeers.LoadLimit, runHere));

    /// <param name="body">Further fields of the request to the other nodes.</param>
    private async Task<JsonObject> CollectAsync(
        HttpRequest request, string path, JsonObject body, TimeSpan limit, Func<string, string, Task<JsonObject>> runHere)
    {
        var (module, by) = await CommandBody.ReadAsync(request, "module");
        List<JsonNode> done = [await runHere(module, by)];
        if (!ClusterRoutes.IsForNode(request))
        {
            (body["module"], body["by"]) = (module, by);
            done.AddRange(await Task.WhenAll(peers.Running.Select(other => RunOnAsync(other.Node, path, body, limit))));
        }

        return new JsonObject { ["module"] = module, ["by"] = by, ["nodes"] = new JsonArray([.. done]) };
    }

    private async Task<JsonNode> RunOnAsync(string other, string path, JsonObject body, TimeSpan limit) =>
        await peers.SendAsync(other, HttpMethod.Post, path, body, limit, CancellationToken.None) switch
        {
            { Status: StatusCodes.Status200OK } response => response.Body["nodes"]![0]!.DeepClone(),
            { Status: StatusCodes.Status404NotFound } =>
                new JsonObject { ["node"] = other, ["problem"] = "the node does not know the module, or its release lacks this command" },
            _ => new JsonObject { ["node"] = other, ["problem"] = "the node is not responding" },
        };
}
