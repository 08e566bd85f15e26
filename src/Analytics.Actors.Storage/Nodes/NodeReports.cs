using System.Text.Json.Nodes;
using Analytics.Actors.Engine.Cluster;

namespace Analytics.Actors.Storage.Nodes;

/// <summary>
/// Stores a node's report and its rival. They are in the table <c>routing_rule</c>, where the nodes of release 0.10 read and write them too.
/// </summary>
internal static class NodeReports
{
    private const string ReportPrefix = "node report ", RivalPrefix = "node rival ";

    /// <summary>The SQL expressions for the report and the rival of a row of <c>cluster_node</c>.</summary>
    public const string Columns = $"""
        coalesce((SELECT rule FROM routing_rule WHERE name = '{ReportPrefix}' || node), ''),
        coalesce((SELECT rule FROM routing_rule WHERE name = '{RivalPrefix}' || node), '')
        """;

    /// <summary>Writes the report if it has changed, unless another process has the node's row.</summary>
    public static void Write(StoreSession session, NodeEntry entry) => session.Add(
        """
        INSERT INTO routing_rule (name, rule) SELECT $1, $2 FROM cluster_node
        WHERE node = $3 AND session = $4 AND NOT EXISTS (SELECT 1 FROM routing_rule WHERE name = $1 AND rule = $2)
        ON CONFLICT (name) DO UPDATE SET rule = excluded.rule
        """,
        ReportPrefix + entry.Node, Format(entry), entry.Node, entry.Session);

    public static void WriteRival(StoreSession session, string node, string rival) => session.Add(
        "INSERT INTO routing_rule (name, rule) VALUES ($1, $2) ON CONFLICT (name) DO UPDATE SET rule = excluded.rule", RivalPrefix + node, rival);

    public static void Delete(StoreSession session, string node) =>
        session.Add("DELETE FROM routing_rule WHERE name IN ($1, $2)", ReportPrefix + node, RivalPrefix + node);

    /// <param name="nodeSession">The session of the row. The report of another session is ignored.</param>
    public static NodeReport Parse(string text, string nodeSession)
    {
        if (text.Length == 0 || JsonNode.Parse(text) is not JsonObject report || (string?)report["session"] != nodeSession) return NodeReport.None;
        return new NodeReport((string)report["machine"]!, (string)report["problem"]!, (bool)report["mayJoin"]!, (long)report["clockAheadSeconds"]!);
    }

    private static string Format(NodeEntry entry) => new JsonObject
    {
        ["session"] = entry.Session,
        ["machine"] = entry.Report.Machine,
        ["problem"] = entry.Report.Problem,
        ["mayJoin"] = entry.Report.MayJoin,
        ["clockAheadSeconds"] = entry.Report.ClockAheadSeconds,
    }.ToJsonString();
}
