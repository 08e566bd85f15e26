using Analytics.Actors.Core;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Node.Hosting;
using Analytics.Actors.Node.Hosting.Deployments;
using Analytics.Actors.Node.Hosting.Rehearsals.Comparing;
using Analytics.Actors.Node.Http.Contract;
using Analytics.Actors.Node.Http.Peers;

namespace Analytics.Actors.Node.Http.Administration;

/// <summary>Divides a rehearsal among the running nodes. Each node rehearses only while its request is open, so no failure leaves work behind.</summary>
internal sealed class NodeRehearsals(IClusterAccess node, NodePeers peers, DeploymentService deployments)
{
    /// <summary>Covers the loads of both versions and the calls.</summary>
    public static readonly TimeSpan Limit = TimeSpan.FromMinutes(8);

    /// <returns>The code that a node cannot load, and the comparison.</returns>
    public async Task<(IReadOnlyList<PlannedChange> Refused, RehearsalReport Report)> RunAsync(Candidate candidate, string by, CancellationToken cancellation)
    {
        var nodes = await ShardNodes.FindAsync(node, peers, cancellation);
        List<string> owners = [];
        for (var shard = 0; shard < node.Options.Shards && nodes.Running.Count > 0; shard++)
        {
            // The owner has the libraries that will run the stations, but any node can read them from the store.
            var owner = (await deployments.Store.OwnerAsync(new ShardId(shard), cancellation)).Name;
            owners.Add(nodes.Running.Contains(owner) ? owner : nodes.Running[shard % nodes.Running.Count]);
        }

        var responses = await nodes.AskAsync(ApiRoutes.Modules.Compare, OrderFor, order => RespondAsync(order, cancellation), Limit, cancellation);
        var gaps = new RehearsalReport
        {
            Warnings = [.. nodes.Running.Except(responses.Select(response => response.Node))
                .Select(name => $"{name} has stopped during the rehearsal, so its stations were not compared. Check its log.")],
        };
        var reports = responses.Select(response => response.Body?.Rehearsal).OfType<RehearsalReport>();
        return (responses.Count == 0 ? [CodeReports.NoNode] : [.. responses.SelectMany(CodeReports.Refusals)], RehearsalReport.Merge([.. reports, gaps]));

        CompareOrder OrderFor(string name) => new(
            candidate.Current.Number, candidate.Text, [.. owners.Index().Where(owner => owner.Item == name).Select(owner => owner.Index)],
            candidate.Code.Archive, by);
    }

    /// <summary>Responds to the request of the node that runs the deployment.</summary>
    public async Task<CodeReportView> RespondAsync(CompareOrder order, CancellationToken cancellation)
    {
        var archive = CodePreparation.HashIn(order.Archive);
        var (check, report) = await deployments.RehearseAsync(order.Current, order.Text, archive, order.Shards.ToHashSet(), cancellation);
        return CodeReportView.Of(check) with { Rehearsal = report };
    }
}
