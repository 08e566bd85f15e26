using System.Text.Json.Nodes;
using Analytics.Actors.Core.Routing;
using Analytics.Actors.Node.Hosting.Calls;
using Microsoft.AspNetCore.Http;

namespace Analytics.Actors.Node.Http.Peers;

/// <summary>The JSON in which a node reports whether it has loaded the code of a pipeline.</summary>
internal static class CodeReports
{
    public static readonly PlannedChange NoNode = new("code", "not loaded", "no node with the role \"shard\" is running. Start one, and try again");

    public static JsonObject ToJson(CodeCheck check) => new()
    {
        ["problems"] = new JsonArray([.. check.Problems.Select(one => new JsonObject { ["module"] = one.Module, ["problem"] = one.Problem })]),
        ["versions"] = new JsonArray([.. check.Versions.Select(one => new JsonObject
        {
            ["module"] = one.Module, ["from"] = one.From, ["to"] = one.To, ["doubtful"] = one.IsDoubtful,
        })]),
    };

    public static IEnumerable<PlannedChange> Refusals(string node, JsonNode report) =>
        report["problems"]!.AsArray().Select(one =>
            new PlannedChange($"{one!["module"]}" is { Length: > 0 } name ? $"module {name}" : "pipeline", $"on {node}", $"{one["problem"]}"));

    public static IEnumerable<PlannedChange> Refusals(NodeResponse response) => response.Status == StatusCodes.Status200OK
        ? Refusals(response.Node, response.Body) : [new PlannedChange("code", $"on {response.Node}", $"{response.Body["error"]}")];

    public static IEnumerable<VersionChange> Versions(JsonNode report) =>
        report["versions"]!.AsArray().Select(one =>
            new VersionChange($"{one!["module"]}", one["from"]?.ToString(), $"{one["to"]}") { IsDoubtful = (bool)one["doubtful"]! });
}
