using System.Text.Json.Nodes;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Modules.Code.Archives;
using Analytics.Actors.Node.Hosting;
using Analytics.Actors.Node.Hosting.Calls;
using Analytics.Actors.Node.Hosting.Deployments;
using Analytics.Actors.Node.Http.Peers;
using Microsoft.AspNetCore.Http;

namespace Analytics.Actors.Node.Http.Administration;

/// <summary>The result of asking all nodes to load a candidate.</summary>
/// <param name="Loaded">The nodes that have loaded the code.</param>
/// <param name="Absent">The nodes that are down or starting. They get the code from the store.</param>
internal sealed record PreparedNodes(
    IReadOnlyList<string> Loaded, IReadOnlyList<string> Absent, IReadOnlyList<PlannedChange> Refused, IReadOnlyList<VersionChange> Versions)
{
    public IReadOnlyList<NeededRestart> Restarts { get; init; } = [];
}

/// <summary>A node that keeps other versions of these native libraries until it restarts.</summary>
internal sealed record NeededRestart(string Node, IReadOnlyList<string> Libraries);

/// <summary>Makes every running node with the role <c>shard</c> load the code of a candidate.</summary>
internal sealed class CodePreparation(IClusterAccess node, NodePeers peers, DeploymentService deployments)
{
    public const string Route = "/api/v1/modules/prepare";

    private const string BodyFormat =
        """The request body must be {"current": VERSION, "text": PIPELINE, "archive": HASH or null, "restored": {MODULE: HASH or null}}""";

    // A node reads the archives from the store before it loads the modules.
    private static readonly TimeSpan Limit = NodePeers.LoadLimit + TimeSpan.FromSeconds(40);

    public async Task<PreparedNodes> RunAsync(Candidate candidate, string by, CancellationToken cancellation)
    {
        var body = new JsonObject
        {
            ["by"] = by,
            ["current"] = candidate.Current.Number,
            ["text"] = candidate.Text,
            ["archive"] = candidate.Code.Archive,
            ["restored"] = new JsonObject(candidate.Code.Restored.Select(module => KeyValuePair.Create(module.Key, (JsonNode?)module.Value.Archive))),
        };
        var nodes = await ShardNodes.FindAsync(node, peers, cancellation);
        var responses = await nodes.AskAsync(
            Route, _ => body,
            async _ => CodeReports.ToJson(await deployments.PrepareAsync(candidate.Current.Number, candidate.Text, candidate.Code, cancellation)),
            Limit, cancellation);
        var checks = responses.Where(response => response.Status == StatusCodes.Status200OK)
            .Select(response => (response.Node, Check: ApiJson.Read<CodeCheck>(response.Body))).ToList();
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
}
