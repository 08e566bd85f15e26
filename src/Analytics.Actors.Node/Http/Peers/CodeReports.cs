using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Node.Http.Contract;

namespace Analytics.Actors.Node.Http.Peers;

/// <summary>Explains why nodes have not loaded the code of a pipeline.</summary>
internal static class CodeReports
{
    public static readonly PlannedChange NoNode = new("code", "not loaded", "no node with the role \"shard\" is running. Start one, and try again");

    public static IEnumerable<PlannedChange> Refusals(string node, CodeReportView report) => report.Problems
        .Select(one => new PlannedChange(one.Module.Length > 0 ? $"module {one.Module}" : "pipeline", $"on {node}", one.Problem));

    public static IEnumerable<PlannedChange> Refusals(NodeResponse<CodeReportView> response) => response.Body is { } report
        ? Refusals(response.Node, report) : [new PlannedChange("code", $"on {response.Node}", response.Error!)];
}
