using System.Globalization;
using System.Text.Json.Nodes;
using Analytics.Actors.Core.Records.Timestamps;
using Analytics.Actors.Node.Hosting;
using Analytics.Actors.Node.Hosting.Diagnostics;
using Analytics.Actors.Node.Hosting.Loop;
using Analytics.Actors.Node.Http.Peers;

namespace Analytics.Actors.Node.Http.Monitoring;

/// <summary>A module or batch handler that is suspended, or whose recent calls have all failed, on one node or on several.</summary>
/// <param name="Since">The start of the outage, in Unix milliseconds.</param>
/// <param name="PausedSeconds">How long the suspension has paused reading.</param>
internal sealed record OutageView(
    string Module, bool IsSuspended, long Since, IReadOnlyList<string> Nodes, string LastError, long PendingCalls, long FailedCalls, long PausedSeconds)
{
    public const string Field = "outages";

    public string Text => string.Create(CultureInfo.InvariantCulture,
        $"Module {Module} {(IsSuspended ? "is suspended" : "fails in every call")} since {RecordTimestamp.Format(Since)} on {string.Join(", ", Nodes)}. "
        + $"Calls: {PendingCalls} pending, {FailedCalls} failed.{(PausedSeconds > 0 ? $" Reading has been paused for {PausedSeconds} s." : "")} "
        + $"Last error: {LastError}");

    /// <summary>Returns the outages on this node.</summary>
    public static async Task<IReadOnlyList<OutageView>> ReadAsync(IModuleAccess node, ShardRouter? shards)
    {
        var enabled = node.Pipeline.Callables.Select(module => module.Name);
        if (shards is null || node.Calls?.Outages.IntersectBy(enabled, outage => outage.Module).ToList() is not [_, ..] outages) return [];
        var counts = await shards.SelectManyAsync(shard => shard.Calls.PendingByModule).ConfigureAwait(false);
        var nowMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
        return outages.ConvertAll(outage => new OutageView(
            outage.Module, outage.IsSuspended, nowMs - outage.ForMs, [node.Options.NodeId], SuspensionLog.Shorten(outage.LastError),
            counts.Where(count => count.Key == outage.Module).Sum(count => count.Value), outage.FailedCalls, outage.PausedMs / 1_000));
    }

    /// <summary>Returns the outages in a response.</summary>
    public static IEnumerable<OutageView> In(JsonNode? response) => (response?[Field] as JsonArray ?? []).Select(json => new OutageView(
        $"{json!["module"]}", $"{json["state"]}" == "suspended", (long)ClusterMerge.Number(json["since"]),
        [.. json["nodes"]!.AsArray().Select(node => $"{node}")], $"{json["last_error"]}", (long)ClusterMerge.Number(json["pending_calls"]),
        (long)ClusterMerge.Number(json["failed_calls"]), (long)ClusterMerge.Number(json["paused_seconds"])));

    /// <summary>Adds up the outages of several nodes.</summary>
    public static IReadOnlyList<OutageView> Merge(IEnumerable<OutageView> outages) =>
    [
        .. outages.GroupBy(outage => (outage.Module, outage.IsSuspended), (_, alike) => alike.Aggregate((sum, next) => sum with
        {
            Since = Math.Min(sum.Since, next.Since),
            Nodes = [.. sum.Nodes.Concat(next.Nodes).Order(StringComparer.Ordinal)],
            PendingCalls = sum.PendingCalls + next.PendingCalls,
            FailedCalls = sum.FailedCalls + next.FailedCalls,
            PausedSeconds = Math.Max(sum.PausedSeconds, next.PausedSeconds),
        })),
    ];

    /// <summary>Returns the problems in a node's report, except its outages.</summary>
    public static IEnumerable<string> OtherProblems(JsonNode report) =>
        (report["problems"] as JsonArray ?? []).Select(problem => $"{problem}").Where(problem => In(report).All(outage => outage.Text != problem));

    /// <summary>Sets the field of a response, which is absent without outages.</summary>
    public static void Write(IEnumerable<OutageView> outages, JsonObject response)
    {
        if (new JsonArray([.. outages.Select(outage => outage.ToJson())]) is { Count: > 0 } list) response[Field] = list;
    }

    /// <summary>True if this is an outage of the module or of its batch handler.</summary>
    public bool Concerns(string module) => Module == module || Module == $"{module}.handler";

    private JsonObject ToJson() => new()
    {
        ["module"] = Module,
        ["state"] = IsSuspended ? "suspended" : "failing",
        ["since"] = Since,
        ["nodes"] = new JsonArray([.. Nodes.Select(node => (JsonNode)node)]),
        ["last_error"] = LastError,
        ["pending_calls"] = PendingCalls,
        ["failed_calls"] = FailedCalls,
        ["paused_seconds"] = PausedSeconds,
        ["text"] = Text,
    };
}
