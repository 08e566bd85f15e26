using Analytics.Actors.Node.Hosting;
using Analytics.Actors.Node.Http.Contract;
using Analytics.Actors.Node.Http.Peers;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace Analytics.Actors.Node.Http.Administration;

/// <summary>The routes that make every node reload a module's code, give up its suspension, or reset its private state.</summary>
internal sealed class ModuleRoutes(IModuleAccess node, IAdminAccess admin, NodePeers peers)
{
    // A reset loads every station that has a state.
    private static readonly TimeSpan ResetLimit = TimeSpan.FromMinutes(10);

    public void Map(IEndpointRouteBuilder routes)
    {
        routes.Serve(ApiRoutes.Modules.Reload, (request, order) => RunOnAllAsync(request, ApiRoutes.Modules.Reload, order, NodePeers.LoadLimit, ReloadAsync));
        routes.Serve(ApiRoutes.Modules.Skip, (request, order) => RunOnAllAsync(request, ApiRoutes.Modules.Skip, order, NodePeers.LoadLimit, SkipAsync));
        routes.Serve(ApiRoutes.Modules.ResetState, async (request, order) =>
        {
            var station = order.Station is null ? null : node.StationIdOf(order.Station);
            var response = await RunOnAllAsync(request, ApiRoutes.Modules.ResetState, order with { Station = station }, ResetLimit, ResetStateAsync);
            var done = response.Nodes.SelectMany(one => one.Shards ?? []).Distinct().Count();
            return response with { Complete = done == (station is null ? node.Options.Shards : 1) };
        });
    }

    private async Task<NodeOutcomeView> ResetStateAsync(ModuleOrder order)
    {
        _ = NodeApi.ModuleOf(node, order.Module, StatusCodes.Status404NotFound);
        var stations = (admin.Admin ?? throw RequestRefusedException.NodeIsStarting()).Stations;
        var (count, shards, problem) = await stations.ResetStateAsync(order.Module, order.Station, order.By);
        return new NodeOutcomeView(node.Options.NodeId, problem, Stations: count, Shards: shards);
    }

    private async Task<NodeOutcomeView> ReloadAsync(ModuleOrder order)
    {
        var module = NodeApi.ModuleOf(node, order.Module, StatusCodes.Status404NotFound).Name;
        var problem = await node.ReloadModuleAsync(module, order.By);
        return new NodeOutcomeView(
            node.Options.NodeId, problem, node.Modules.VersionOf(module), Deployed: node.Pipeline.Deployment.ArchiveOf(module) is not null);
    }

    // The name of a module also stands for its batch handler.
    private Task<NodeOutcomeView> SkipAsync(ModuleOrder order)
    {
        var module = node.Pipeline.Handlers.FirstOrDefault(handler => handler.Name == order.Module)
            ?? NodeApi.ModuleOf(node, order.Module, StatusCodes.Status404NotFound);
        var suspended = new[] { module, module.Handler }.Where(code => code is not null && node.Calls?.Skip(code.Name) == true).ToList();
        var problem = node.Calls is null && node.Options.Roles.Shard ? "the node is starting" : null;
        return Task.FromResult(new NodeOutcomeView(node.Options.NodeId, problem, WasSuspended: suspended.Count > 0));
    }

    private async Task<ModuleOrderedView> RunOnAllAsync(
        HttpRequest request, PostRoute<ModuleOrder, ModuleOrderedView> route, ModuleOrder given, TimeSpan limit,
        Func<ModuleOrder, Task<NodeOutcomeView>> runHere)
    {
        var order = new ModuleOrder(CommandBody.NotEmpty(given.Module, "module"), CommandBody.Author(request, given.By), given.Station);
        List<NodeOutcomeView> done = [await runHere(order)];
        if (!ClusterRoutes.IsForNode(request)) done.AddRange(await Task.WhenAll(peers.Running.Select(other => RunOnAsync(other.Node))));
        return new ModuleOrderedView(order.Module, order.By, done);

        async Task<NodeOutcomeView> RunOnAsync(string other) => await peers.PostAsync(other, route, order, limit, CancellationToken.None) switch
        {
            { Body: { } response } => response.Nodes[0],
            { Status: StatusCodes.Status404NotFound } => new NodeOutcomeView(other, "the node does not know the module"),
            _ => new NodeOutcomeView(other, "the node is not responding"),
        };
    }
}
