using System.Text.Json.Nodes;
using Analytics.Actors.Core;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Node.Hosting;
using Analytics.Actors.Node.Hosting.Deployments;
using Analytics.Actors.Node.Hosting.Rehearsals.Comparing;
using Analytics.Actors.Node.Http.Peers;
using Microsoft.AspNetCore.Http;

namespace Analytics.Actors.Node.Http.Administration;

/// <summary>Divides a rehearsal among the running nodes. Each node rehearses only while its request is open, so no failure leaves work behind.</summary>
internal sealed class NodeRehearsals(IClusterAccess node, NodePeers peers, DeploymentService deployments)
{
    public const string Route = "/api/v1/modules/compare";

    /// <summary>Covers the loads of both versions and the calls.</summary>
    public static readonly TimeSpan Limit = TimeSpan.FromMinutes(8);

    private const string BodyFormat = """The request body must be {"current": VERSION, "text": PIPELINE, "archive": HASH or null, "shards": [NUMBER]}""";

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

        var responses = await nodes.AskAsync(Route, BodyFor, body => RunHereAsync(body, cancellation), Limit, cancellation);
        var earlier = responses.FindAll(response => response.Status == StatusCodes.Status404NotFound);
        var gaps = new RehearsalReport
        {
            NotCompared = earlier.ConvertAll(response => $"The stations of {response.Node}, because its release has no rehearsals."),
            Warnings = [.. nodes.Running.Except(responses.Select(response => response.Node))
                .Select(name => $"{name} has stopped during the rehearsal, so its stations were not compared. Check its log.")],
        };
        var reports = responses.Where(response => response.Status == StatusCodes.Status200OK)
            .Select(one => ApiJson.Read<RehearsalReport>(one.Body["rehearsal"]));
        return ([.. responses.Except(earlier).SelectMany(CodeReports.Refusals), .. responses.Count == 0 ? [CodeReports.NoNode] : (PlannedChange[])[]],
            RehearsalReport.Merge([.. reports, gaps]));

        JsonObject BodyFor(string name) => new()
        {
            ["by"] = by,
            ["current"] = candidate.Current.Number,
            ["text"] = candidate.Text,
            ["archive"] = candidate.Code.Archive,
            ["shards"] = new JsonArray([.. owners.Index().Where(owner => owner.Item == name).Select(owner => (JsonNode)owner.Index)]),
        };
    }

    /// <summary>Responds to the request of the node that runs the deployment.</summary>
    public async Task<JsonObject> RespondAsync(HttpRequest request) =>
        await await CommandBody.ReadAsync(request, BodyFormat, body => RunHereAsync(body, request.HttpContext.RequestAborted));

    private Task<JsonObject> RunHereAsync(JsonObject? body, CancellationToken cancellation)
    {
        return body?["current"]?.GetValue<long>() is { } current && body["text"]?.GetValue<string>() is { } text && body["shards"] is JsonArray numbers
            ? ReportAsync(CodePreparation.HashIn(body["archive"]), [.. numbers.Select(number => number?.GetValue<int>() ?? -1)])
            : throw CommandBody.Refused(BodyFormat);

        async Task<JsonObject> ReportAsync(string? archive, HashSet<int> shards)
        {
            var (check, report) = await deployments.RehearseAsync(current, text, archive, shards, cancellation);
            var response = CodeReports.ToJson(check);
            response["rehearsal"] = ApiJson.ToObject(report);
            return response;
        }
    }
}
