using System.Text.Json.Nodes;
using Analytics.Actors.Core.Cluster;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Routing;
using Analytics.Actors.Node.Hosting;
using Analytics.Actors.Node.Hosting.Calls;
using Analytics.Actors.Node.Hosting.Deployments;
using Analytics.Actors.Node.Http.Peers;
using Analytics.Actors.Node.Modules.Archives;
using Microsoft.AspNetCore.Http;

namespace Analytics.Actors.Node.Http.Administration;

/// <summary>The result of asking all nodes to load a candidate.</summary>
/// <param name="Loaded">The nodes that have loaded the code.</param>
/// <param name="Absent">The nodes that are down or starting. They get the code from the store.</param>
internal sealed record PreparedNodes(
    IReadOnlyList<string> Loaded, IReadOnlyList<string> Absent, IReadOnlyList<PlannedChange> Refused, IReadOnlyList<VersionChange> Versions);

/// <summary>Makes every running node with the role <c>shard</c> load the code of a candidate. Only a node without a heartbeat may stay silent.</summary>
internal sealed class CodePreparation(IClusterAccess node, NodePeers peers, DeploymentService deployments)
{
    public const string Route = "/api/v1/modules/prepare";

    private const string BodyFormat =
        """The request body must be {"current": VERSION, "text": PIPELINE, "archive": HASH or null, "restored": {MODULE: HASH or null}}""";

    // A node reads the archives from the store before it loads the modules.
    private static readonly TimeSpan Limit = NodePeers.LoadLimit + TimeSpan.FromSeconds(40);

    // The heartbeat of a node that has died expires within this time.
    private static readonly TimeSpan HeartbeatLimit = TimeSpan.FromMilliseconds(NodeRow.VanishedAfterMs + 2_000);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500);

    public async Task<PreparedNodes> RunAsync(Candidate candidate, string by, CancellationToken cancellation)
    {
        await node.Cluster!.RefreshAsync(cancellation);
        var others = peers.Rows.Where(row => row.IsExpected && row.Entry.Node != node.Options.NodeId && row.Entry.Roles.Contains("shard")).ToList();
        var asked = others.Where(row => row is { IsAlive: true, Entry.State: NodeState.Running })
            .Select(row => AskAsync(row.Entry, candidate, by, cancellation));
        var responses = (await Task.WhenAll(node.Options.Roles.Shard ? [PrepareHereAsync(candidate, cancellation), .. asked] : asked))
            .OfType<NodeResponse>().ToList();
        var reports = responses.FindAll(response => response.Status == StatusCodes.Status200OK);
        List<PlannedChange> refused =
        [
            .. reports.SelectMany(report => CodeReports.Refusals(report.Node, report.Body)),
            .. responses.Except(reports).Select(response => new PlannedChange("code", $"on {response.Node}", $"{response.Body["error"]}")),
        ];
        if (responses.Count == 0) refused.Add(new PlannedChange("code", "not loaded", "no node with the role \"shard\" is running. Start one, and try again"));
        return new PreparedNodes(
            [.. reports.Where(report => !CodeReports.Refusals(report.Node, report.Body).Any()).Select(report => report.Node)],
            [.. others.Select(row => row.Entry.Node).Except(responses.Select(response => response.Node))],
            refused, [.. reports.SelectMany(report => CodeReports.Versions(report.Body))]);
    }

    /// <summary>Responds to the request of the node that runs the deployment.</summary>
    public async Task<JsonObject> RespondAsync(HttpRequest request)
    {
        var (current, text, code) = await CommandBody.ReadAsync(request, BodyFormat, body =>
            body?["current"]?.GetValue<long>() is { } version && body["text"]?.GetValue<string>() is { } pipeline && body["restored"] is JsonObject restored
                ? (version, pipeline, new Deployment(HashIn(body["archive"]), 0)
                {
                    Restored = restored.ToDictionary(module => module.Key, module => new RestoredCode(HashIn(module.Value), "")),
                })
                : throw CommandBody.Refused(BodyFormat));
        return CodeReports.ToJson(await deployments.PrepareAsync(current, text, code, request.HttpContext.RequestAborted));
    }

    public static string? HashIn(JsonNode? value) => value?.GetValue<string>() is not { } text ? null
        : CodeArchive.IsHash(text) ? text : throw CommandBody.Refused("archive: must be the hash that the upload has returned");

    private async Task<NodeResponse?> PrepareHereAsync(Candidate candidate, CancellationToken cancellation) => new NodeResponse(
        node.Options.NodeId, StatusCodes.Status200OK,
        CodeReports.ToJson(await deployments.PrepareAsync(candidate.Current.Number, candidate.Text, candidate.Code, cancellation)));

    // Returns null if the node's process has ended or is frozen.
    private async Task<NodeResponse?> AskAsync(NodeEntry other, Candidate candidate, string by, CancellationToken cancellation)
    {
        var body = new JsonObject
        {
            ["by"] = by,
            ["current"] = candidate.Current.Number,
            ["text"] = candidate.Text,
            ["archive"] = candidate.Code.Archive,
            ["restored"] = new JsonObject(candidate.Code.Restored.Select(module => KeyValuePair.Create(module.Key, (JsonNode?)module.Value.Archive))),
        };
        using var unneeded = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        try
        {
            var request = peers.SendAsync(other.Node, HttpMethod.Post, Route, body, Limit, unneeded.Token);
            for (var silent = TimeSpan.Zero; silent < HeartbeatLimit; silent += request.IsCompleted ? PollInterval : TimeSpan.Zero)
            {
                var pause = Task.Delay(PollInterval, cancellation);
                if (await Task.WhenAny(request, pause) == request && await request is { Status: not StatusCodes.Status503ServiceUnavailable } response)
                    return response;
                await pause;
                if (!(await deployments.Store.ReadNodesAsync(cancellation))
                    .Any(row => row is { IsAlive: true, Entry.State: NodeState.Running } && row.Entry.Session == other.Session))
                    return null;
            }

            const string Silent = "the node is running, but did not respond. Check that this node can reach its HTTP API, and try again";
            return await request ?? new NodeResponse(other.Node, StatusCodes.Status504GatewayTimeout, new JsonObject { ["error"] = Silent });
        }
        finally
        {
            await unneeded.CancelAsync();
        }
    }
}
