using Analytics.Actors.Engine.Cluster;
using Analytics.Actors.Node.Hosting;
using Analytics.Actors.Node.Http.Contract;
using Analytics.Actors.Node.Http.Monitoring;
using Microsoft.Extensions.Logging;

namespace Analytics.Actors.Node.Http.Peers;

/// <summary>
/// Keeps a starting node that cannot load a module from taking shards away from nodes that can. If no node can load the module, all
/// nodes join, so that the other modules keep running.
/// </summary>
internal sealed class ModuleAdmission(NodeFacade node, ILogger logger)
{
    // A node that never responds, for example because of a wrong token, must not keep the others out of the cluster.
    private const int FailedRequestsMax = 10;

    private int failedRequests;

    /// <summary>Returns why the node must not take shards yet, or null if it may.</summary>
    public async Task<string?> CheckAsync(CancellationToken cancellation)
    {
        var registrar = node.Cluster!;
        if (registrar.Rows.Count == 0) await registrar.RefreshAsync(cancellation).ConfigureAwait(false);
        var others = registrar.Rows.Where(row => row.IsAlive && row.Entry.Node != node.Options.NodeId).Select(row => row.Entry)
            .Where(other => other.Roles.Contains("shard") && other.State is NodeState.Starting or NodeState.Running)
            .Where(other => other.Address.Length > 0).ToList();
        if (others.Exists(other => other.Shards > 0)) await node.Modules.LoadedAsync().WaitAsync(cancellation).ConfigureAwait(false);

        var failing = node.Pipeline.Modules.Values.Concat(node.Pipeline.Handlers)
            .Select(module => (module.Name, Problem: WorkViews.Problem(node, module), IsDeclared: module.Code is not null))
            .Where(module => module.Problem is not null).ToList();
        if (failing.Count == 0 || others.Count == 0) return null;

        using var peers = new NodePeers(node.Options.NodeId, node.Options.Access, () => registrar.Rows, logger);
        foreach (var other in others)
        {
            var response = await peers.GetAsync(other.Node, ApiRoutes.Modules.List, node.QueryTimeout(peers.Limit), cancellation)
                .ConfigureAwait(false);
            var failingThere = other.State == NodeState.Running && response?.Body is { } modules ? FailingIn(modules) : null;
            // Two starting nodes that lack different modules must not wait for each other.
            if (other.Shards == 0 && failingThere is not []) continue;
            // For a while, a node with shards that does not respond is taken to have the declared code.
            failedRequests = failingThere is null ? failedRequests + 1 : 0;
            if (failedRequests > FailedRequestsMax) continue;
            if (failing.Find(module => failingThere is null ? module.IsDeclared : !failingThere.Contains(module.Name)) is not ({ } name, var problem, _))
                continue;
            return $"This node takes no shards from {other.Node}, because it cannot load module {name}: {problem!.TrimEnd('.')}. "
                + (node.Pipeline.Deployment.Archives.Any()
                    ? "Fix the cause, and restart the node." : "Install the code, and reload the module or restart the node.");
        }

        return null;
    }

    private static List<string> FailingIn(IReadOnlyList<ModuleView> modules) =>
    [
        .. modules.Where(module => module.Problem is not null).Select(module => module.Module),
        .. modules.Where(module => module.Handler?.Problems.Count > 0).Select(module => $"{module.Module}.handler"),
    ];
}
