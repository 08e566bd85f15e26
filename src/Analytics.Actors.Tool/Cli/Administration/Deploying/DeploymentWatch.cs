using System.Text.Json.Nodes;
using static Analytics.Actors.Tool.Terminal.Tables;

namespace Analytics.Actors.Tool.Cli.Administration.Deploying;

/// <summary>Watches the cluster after a deployment, and says what it has seen. The cluster does not depend on it.</summary>
/// <param name="before">The state before the deployment, from which the calls are counted.</param>
internal sealed class DeploymentWatch(long version, JsonNode before, TimeProvider time)
{
    public const string Route = "/api/v1/deployment";

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(250);

    private JsonNode? state;

    private IEnumerable<JsonNode> Trials => Items(state, "trials").Where(trial => Number(trial["version"]) == version);

    private IEnumerable<JsonNode> RolledBack => IsReplaced ? [] : Items(state, "rolled_back");

    private bool IsReplaced => Number(state!["deployed_version"]) > version;

    private IEnumerable<string> Changed => Trials.Concat(RolledBack).Select(module => $"{module["module"]}").Distinct();

    private IEnumerable<JsonNode> Behind => Items(state, "nodes").Where(node => Number(node["version"]) < Number(state!["version"]));

    private bool IsSettled => IsReplaced || (!Behind.Any() && Changed.All(module => HasWorked(module) && ErrorOf(module) is null));

    /// <returns>The observations, and whether the deployed code runs on all nodes without a known problem.</returns>
    public async Task<(List<string> Lines, bool IsGood)> RunAsync(NodeClient node, TimeSpan limit, CancellationToken cancellation)
    {
        var begun = time.GetTimestamp();
        while (true)
        {
            state = await node.GetAsync(Route, cancellation).ConfigureAwait(false);
            if (state is null) return ([$"Version {version} was stored, but this command cannot watch it. Run: analytics config show"], false);
            if (IsSettled || time.GetElapsedTime(begun) >= limit) break;
            await Task.Delay(PollInterval, time, cancellation).ConfigureAwait(false);
        }

        if (IsReplaced) return ([$"The deployment of version {state["deployed_version"]} has replaced it."], false);
        List<string> lines = [.. Changed.SelectMany(module => Describe(module, time.GetElapsedTime(begun)))];
        if (string.Join(", ", Behind.Select(one => one["node"])) is { Length: > 0 } behind)
            lines.Add($"Version {state["version"]} is not yet active on {behind}. Check /health and the log there.");
        return (lines, !Behind.Any() && !RolledBack.Any() && Changed.All(module => ErrorOf(module) is null && (HasWorked(module) || Failed(module) == 0)));
    }

    private static IEnumerable<JsonNode> Items(JsonNode? parent, string field) => (parent?[field] as JsonArray ?? []).OfType<JsonNode>();

    private static IEnumerable<JsonNode> LinesOf(JsonNode? node, string module) =>
        Items(node, "modules").Where(line => $"{line["module"]}" == module || $"{line["module"]}" == $"{module}.handler");

    private static string Calls(double count, string verb) =>
        count == 1 ? $"1 call {verb}" : $"{Count(count)} calls {verb.Replace("was", "were", StringComparison.Ordinal)}";

    private IEnumerable<string> Describe(string module, TimeSpan watched)
    {
        var failed = Failed(module);
        if (RolledBack.FirstOrDefault(notice => $"{notice["module"]}" == module) is { } rollback)
        {
            yield return $"{rollback["text"]}";
            yield return ErrorOf(module) is { } again ? $"{module} has not recovered yet. Last error: {again}"
                : $"{Calls(CountSince(module, "repeated_calls"), "was repeated")}, and {(failed == 0 ? "none was lost" : Calls(failed, "failed"))}.";
        }
        else if (ErrorOf(module) is { } error)
        {
            yield return $"{module} fails, and has not been rolled back. Last error: {error}";
        }
        else if (HasWorked(module))
        {
            yield return failed == 0 ? $"{module} works." : $"{module} works, but {Calls(failed, "failed")}. Run: analytics cluster status";
        }
        else
        {
            var isProtected = Trials.Any(trial => $"{trial["module"]}" == module && IsTrue(trial["has_previous"]));
            yield return $"No call of {module} has succeeded within {watched.TotalSeconds:0} s{(failed == 0 ? "" : $", and {Calls(failed, "failed")}")}."
                + (isProtected ? " If it is suspended, the cluster rolls it back." : "");
        }
    }

    // A node that is behind reports on other code.
    private bool HasWorked(string module) => Items(state, "nodes").Except(Behind).SelectMany(node => LinesOf(node, module)).GroupBy(line => $"{line["module"]}")
        .ToList() is [_, ..] parts && parts.TrueForAll(part => part.Any(line => IsTrue(line["has_worked"])));

    private string? ErrorOf(string module) =>
        Items(state, "nodes").SelectMany(node => LinesOf(node, module)).Select(line => line["last_error"]?.ToString()).OfType<string>().FirstOrDefault();

    private double Failed(string module) => CountSince(module, "failed_calls");

    private double CountSince(string module, string field) => Items(state, "nodes").Sum(node =>
    {
        var now = LinesOf(node, module).Sum(line => Number(line[field]));
        var then = LinesOf(Items(before, "nodes").FirstOrDefault(one => $"{one["node"]}" == $"{node["node"]}"), module).Sum(line => Number(line[field]));
        // A node that has restarted counts from zero.
        return now < then ? now : now - then;
    });
}
