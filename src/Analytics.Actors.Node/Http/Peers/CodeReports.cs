using System.Text.Json.Nodes;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Node.Hosting.Calls;
using Microsoft.AspNetCore.Http;

namespace Analytics.Actors.Node.Http.Peers;

/// <summary>The JSON in which a node reports whether it has loaded the code of a pipeline.</summary>
internal static class CodeReports
{
    public static readonly PlannedChange NoNode = new("code", "not loaded", "no node with the role \"shard\" is running. Start one, and try again");

    public static JsonObject ToJson(CodeCheck check) => ApiJson.ToObject(check)!;

    public static IEnumerable<PlannedChange> Refusals(string node, JsonNode report) => ApiJson.Read<CodeCheck>(report).Problems
        .Select(one => new PlannedChange(one.Module.Length > 0 ? $"module {one.Module}" : "pipeline", $"on {node}", one.Problem));

    public static IEnumerable<PlannedChange> Refusals(NodeResponse response) => response.Status == StatusCodes.Status200OK
        ? Refusals(response.Node, response.Body) : [new PlannedChange("code", $"on {response.Node}", $"{response.Body["error"]}")];
}
