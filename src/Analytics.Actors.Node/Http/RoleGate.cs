using Analytics.Actors.Node.Hosting;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;

namespace Analytics.Actors.Node.Http;

/// <summary>
/// Middleware for a node without the api role. Such a node serves its health and node-scoped requests (<c>scope=node</c>), and rejects cluster-wide
/// requests.
/// </summary>
internal static class RoleGate
{
    public static void Use(IApplicationBuilder application, IClusterAccess node)
    {
        if (node.Options.Roles.Api) return;
        application.Use(async (context, next) =>
        {
            var isForCluster = context.Request.Path.StartsWithSegments("/api", StringComparison.OrdinalIgnoreCase) && context.Request.Query["scope"] != "node";
            if (isForCluster)
                throw new RequestRefusedException(StatusCodes.Status404NotFound,
                    $"Node {node.Options.NodeId} does not have the \"api\" role. Send the request to {Others(node)}.");
            await next(context).ConfigureAwait(false);
        });
    }

    private static string Others(IClusterAccess node)
    {
        var addresses = (node.Cluster?.Rows ?? []).Where(row => row.Entry.Roles.Contains("api") && !row.IsVanished && row.Entry.Address.Length > 0)
            .Select(row => row.Entry.Address).ToList();
        return addresses.Count == 0 ? "a node that has this role" : string.Join(" or ", addresses);
    }
}
