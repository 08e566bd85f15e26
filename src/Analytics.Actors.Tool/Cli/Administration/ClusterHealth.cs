using Analytics.Actors.Node.Http.Contract;
using Analytics.Actors.Node.Http.Monitoring;
using static Analytics.Actors.Tool.Terminal.Tables;

namespace Analytics.Actors.Tool.Cli.Administration;

/// <summary>The verdict of <c>cluster status</c>, which is also its JSON.</summary>
/// <param name="Nodes">The number of nodes in each state.</param>
/// <param name="Members">The number of members in each state.</param>
/// <param name="Stores">The state of the store, by node.</param>
internal sealed record ClusterHealth(
    bool Healthy, List<string> Reasons, List<string> Notes, Dictionary<string, int> Nodes, Dictionary<string, int> Members, string? Leader, string? Oldest,
    int ShardCount, int ShardsOwned, List<int> ShardsWithoutOwner, long Stations, long SourceLag, long ShardLag, PendingCallsView Owed, int StuckCalls,
    Dictionary<string, string> Stores)
{
    // Above this limit, only the number of shards is printed. --json lists all of them.
    private const int ListedMax = 8;
    private const string Unreachable = "unreachable";

    public static ClusterHealth Of(IReadOnlyList<NodeStatusView> lines, IReadOnlyList<NodeView> nodes)
    {
        var statuses = lines.ToDictionary(line => line.Node, line => line.Status, StringComparer.Ordinal);
        var absent = nodes.Select(node => (node.Node, Why: WhyAbsent(node, statuses.GetValueOrDefault(node.Node, Unreachable))))
            .Where(node => node.Why is not null).ToList();
        // An absent node is not also reported as unreachable.
        var nodeProblems =
            from line in lines
            where line.Status != "healthy" && !(line.Status == Unreachable && absent.Exists(node => node.Node == line.Node))
            from problem in line.Problems is { Count: > 0 } ? OutageViews.OtherProblems(line.Problems, line.Outages) : [line.Status]
            select (line.Node, Problem: problem);
        // A cause that all nodes share is one reason. Problems that make a node unhealthy come first, because they probably cause the
        // others.
        var causes = ProblemGroups.Group(nodeProblems, one => one.Problem)
            .ToLookup(alike => alike.Any(one => statuses[one.Node] == "unhealthy"), alike => WithNodes(alike.Select(one => one.Node), alike[0].Problem));
        var outages = OutageViews.Merge(lines.SelectMany(line => line.Outages ?? [])).Select(outage => Visible(outage.Text));
        List<string> reasons = [.. causes[true], .. absent.Select(node => $"{node.Node}: {node.Why}"), .. outages, .. causes[false]];

        var count = lines.Max(line => line.ShardCount) ?? 0;
        var owned = lines.SelectMany(line => line.Shards ?? []).ToHashSet();
        var orphans = Enumerable.Range(0, count).Where(shard => !owned.Contains(shard)).ToList();
        // Shards that do not run yet are explained by whatever the starting nodes are waiting for.
        var isExplained = absent.Count == 0 && lines.Any(line => line is { Status: "starting" } or { WaitsFor: not null } or { Store: "failing" });
        if (orphans.Count > 0 && !isExplained) reasons.Add($"Not running on any reachable node: {Shards(orphans, count)}.");

        // The figures of a note count only its node, so only equal notes share a line.
        var notes = lines.SelectMany(line => line.Notes ?? [], (line, note) => (line.Node, Text: note))
            .GroupBy(note => note.Text, note => note.Node, (text, authors) => WithNodes(authors, text));
        return new ClusterHealth(
            Healthy: reasons.Count == 0, reasons, [.. notes, .. NodeHealth.DifferentVersions(lines.Select(line => (line.Node, line.ModuleVersions)))],
            Nodes: nodes.CountBy(node => node.State).ToDictionary(),
            Members: nodes.Select(node => node.Member).OfType<string>().CountBy(state => state).ToDictionary(),
            Leader: nodes.FirstOrDefault(node => node.Leader == true)?.Node, Oldest: nodes.FirstOrDefault(node => node.Oldest == true)?.Node,
            count, owned.Count, orphans, Stations: lines.Sum(line => line.Stations ?? 0), SourceLag: lines.Sum(line => line.SourceLag ?? 0),
            ShardLag: lines.Sum(line => line.ShardLag ?? 0), SumPending([.. lines.Select(line => line.Owed).OfType<PendingCallsView>()]),
            StuckCalls: lines.Sum(line => line.StuckCalls?.Count ?? 0),
            Stores: lines.Where(line => line.Store is not null).ToDictionary(line => line.Node, line => line.Store!));
    }

    public string Describe()
    {
        var failing = Stores.Where(store => store.Value != "running").ToList();
        List<string> lines =
        [
            Healthy ? "healthy" : $"NOT HEALTHY: {Reasons.Count} {(Reasons.Count == 1 ? "reason" : "reasons")}",
            "",
            $"nodes     {(Nodes.Count > 0 ? Counts(Nodes) : "none registered")}",
            $"members   {(Members.Count > 0 ? $"{Counts(Members)}; leader {Text(Leader)}, oldest {Text(Oldest)}" : "none")}",
            $"shards    {ShardsOwned} of {ShardCount} running",
            $"stations  {Count(Stations)}",
            $"lag       {Count(SourceLag)} records in source topics, {Count(ShardLag)} in shard logs",
            $"pending   {Describe(Owed)}",
            $"calls     {StuckCalls} stuck",
            $"store     {(failing.Count == 0 ? "running" : string.Join(", ", failing.Select(store => $"{store.Value} on {store.Key}")))}",
        ];
        if (Reasons.Count > 0) lines.AddRange(["", .. Reasons.Select(reason => "- " + Visible(reason))]);
        if (Notes.Count > 0) lines.AddRange(["", "warnings", .. Notes.Select(note => "- " + Visible(note))]);
        return string.Join('\n', lines);

        static string Counts(Dictionary<string, int> states) => string.Join(", ", states.Select(state => $"{state.Value} {state.Key}"));
    }

    // Each node processes its own pending calls, so the slowest node determines the completion time.
    private static PendingCallsView SumPending(List<PendingCallsView> nodes)
    {
        var busy = nodes.FindAll(pending => pending.Calls > 0);
        return new PendingCallsView(
            busy.Sum(pending => pending.Calls), busy.Max(pending => pending.OldestSeconds) ?? 0,
            busy.Exists(pending => pending.DoneInSeconds is null) ? null : busy.Max(pending => pending.DoneInSeconds) ?? 0);
    }

    private static string Describe(PendingCallsView pending) => pending.Calls == 0 ? "none"
        : $"{Count(pending.Calls)} module calls, the oldest waiting for {Span(pending.OldestSeconds ?? 0)}; "
            + (pending.DoneInSeconds is { } seconds ? $"done in {Span(seconds)} at the rate of the last minute" : "none completed in the last minute");

    private static string? WhyAbsent(NodeView node, string status) =>
        // A node that responds reports its own problems.
        node.State == "vanished" && status is Unreachable or "healthy"
            ? $"No heartbeat for {Span(node.AgeSeconds)}. Check that the node is running and can reach its database. "
                + $"If it will not return, run \"analytics cluster down {node.Node}\"."
        : status == Unreachable && node.Problem is { } problem ? problem
        : node.Reachable == false ? $"Other nodes cannot reach this node at {node.MemberAddress}." : null;

    private static string WithNodes(IEnumerable<string> nodes, string text) => $"{string.Join(", ", nodes.Distinct())}: {text}";

    private static string Shards(List<int> orphans, int count) =>
        orphans.Count == count ? $"all {count} shards"
        : orphans.Count > ListedMax ? $"{orphans.Count} of {count} shards"
        : $"{(orphans.Count == 1 ? "shard" : "shards")} {string.Join(", ", orphans)}";
}
