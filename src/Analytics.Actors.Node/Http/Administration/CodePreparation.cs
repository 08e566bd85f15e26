using System.Diagnostics.CodeAnalysis;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Modules.Code.Archives;
using Analytics.Actors.Node.Hosting;
using Analytics.Actors.Node.Hosting.Calls;
using Analytics.Actors.Node.Hosting.Deployments;
using Analytics.Actors.Node.Http.Contract;
using Analytics.Actors.Node.Http.Peers;

namespace Analytics.Actors.Node.Http.Administration;

/// <summary>The result of asking all nodes to load a candidate.</summary>
/// <param name="Loaded">The nodes that have loaded the code.</param>
/// <param name="Absent">The nodes that are down or starting. They get the code from the store.</param>
internal sealed record PreparedNodes(
    IReadOnlyList<string> Loaded, IReadOnlyList<string> Absent, IReadOnlyList<PlannedChange> Refused, IReadOnlyList<VersionChange> Versions)
{
    public IReadOnlyList<NeededRestart> Restarts { get; init; } = [];
}

/// <summary>Makes every running node with the role <c>shard</c> load the code of a candidate.</summary>
internal sealed class CodePreparation(IClusterAccess node, NodePeers peers, DeploymentService deployments)
{
    // A node reads the archives from the store before it loads the modules.
    private static readonly TimeSpan Limit = NodePeers.LoadLimit + TimeSpan.FromSeconds(40);

    public async Task<PreparedNodes> RunAsync(Candidate candidate, string by, CancellationToken cancellation)
    {
        var restored = candidate.Code.Restored.ToDictionary(module => module.Key, module => module.Value.Archive);
        var body = new PrepareOrder(candidate.Current.Number, candidate.Text, restored, candidate.Code.Archive, by);
        var nodes = await ShardNodes.FindAsync(node, peers, cancellation);
        var responses = await nodes.AskAsync(
            ApiRoutes.Modules.Prepare, _ => body,
            async _ => CodeReportView.Of(await deployments.PrepareAsync(candidate.Current.Number, candidate.Text, candidate.Code, cancellation)),
            Limit, cancellation);
        var checks = responses.Where(response => response.Body is not null).Select(response => (response.Node, Check: response.Body!)).ToList();
        return new PreparedNodes(
            [.. responses.Where(response => !CodeReports.Refusals(response).Any()).Select(response => response.Node)],
            [.. nodes.Expected.Except(responses.Select(response => response.Node))],
            responses.Count == 0 ? [CodeReports.NoNode] : [.. responses.SelectMany(CodeReports.Refusals)],
            [.. checks.SelectMany(one => one.Check.Versions)])
        {
            Restarts = [.. checks.Where(one => one.Check.StaleLibraries.Count > 0).Select(one => new NeededRestart(one.Node, one.Check.StaleLibraries))],
        };
    }

    /// <summary>Responds to the request of the node that runs the deployment.</summary>
    public async Task<CodeReportView> RespondAsync(PrepareOrder order, CancellationToken cancellation)
    {
        var code = new Deployment(HashIn(order.Archive), 0)
        {
            Restored = order.Restored.ToDictionary(module => module.Key, module => new RestoredCode(HashIn(module.Value), "")),
        };
        return CodeReportView.Of(await deployments.PrepareAsync(order.Current, order.Text, code, cancellation));
    }

    [return: NotNullIfNotNull(nameof(text))]
    public static string? HashIn(string? text) =>
        text is null || CodeArchive.IsHash(text) ? text : throw CommandBody.Refused("archive: must be the hash that the upload has returned");
}
