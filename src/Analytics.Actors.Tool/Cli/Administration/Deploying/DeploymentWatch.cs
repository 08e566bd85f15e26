using System.Text.Json.Nodes;
using Analytics.Actors.Tool.Reporting;
using static Analytics.Actors.Tool.Terminal.Tables;

namespace Analytics.Actors.Tool.Cli.Administration.Deploying;

/// <summary>Watches the cluster after a deployment, and says what it has seen. The cluster does not depend on it.</summary>
/// <param name="applied">The response to the deployment.</param>
/// <param name="before">The state before the deployment.</param>
internal sealed class DeploymentWatch(JsonNode applied, JsonNode before, TimeProvider time)
{
    public const string Route = "/api/v1/deployment";

    // Stations that failed with the previous code do not count against the new code.
    private const double FailedShareTolerance = 0.05;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(250);

    // The first success does not show the other stations. A node withholds a failure for up to 3 s after its last retry.
    private static readonly TimeSpan Confirmation = TimeSpan.FromSeconds(5);

    private readonly long version = (long)Number(applied["version"]);
    private JsonNode? state;

    /// <summary>True if the operator has accepted that more calls fail.</summary>
    public bool AcceptsFailures { get; init; }

    private IEnumerable<JsonNode> Trials => Items(state, "trials").Where(trial => Number(trial["version"]) == version);

    private IEnumerable<JsonNode> RolledBack => Items(state, "rolled_back");

    private bool IsReplaced => Number(state!["deployed_version"]) != Number(applied["deployed_version"]);

    // The modules that the command reports on. After a manual rollback, there are none.
    private IEnumerable<string> Awaited => Trials.Concat(RolledBack).Select(module => $"{module["module"]}").Distinct();

    // A dependent that failed before the deployment says nothing about it.
    private IEnumerable<string> Watched => Awaited.Union(Trials.SelectMany(DependentsOf)
        .Where(module => !Items(before, "nodes").SelectMany(node => LinesOf(node, module)).Any(line => line["last_error"] is not null)));

    private IEnumerable<string> Worse => Watched.Where(FailsMoreOften);

    private bool IsComparing => Current.Any(node => IsTrue(node["comparing"]));

    private IEnumerable<string> Failing =>
        Watched.Union(Items(applied, "changed").Select(module => $"{module}")).Where(module => ErrorOf(module) is not null);

    private IEnumerable<JsonNode> Behind => Items(state, "nodes").Where(node => Number(node["version"]) < Number(state!["version"]));

    // A node that is behind reports on other code.
    private IEnumerable<JsonNode> Current => Items(state, "nodes").Except(Behind);

    /// <returns>The observations, and whether the deployed code runs on all nodes without a known problem.</returns>
    public async Task<(List<string> Lines, bool IsGood)> RunAsync(NodeClient node, TimeSpan limit, CancellationToken cancellation)
    {
        var begun = time.GetTimestamp();
        for (long? settledAt = null; ; await Task.Delay(PollInterval, time, cancellation).ConfigureAwait(false))
        {
            state = await node.GetAsync(Route, cancellation).ConfigureAwait(false);
            if (state is null)
                return ([$"Version {version} was stored, but the node no longer responds. The new code may have crashed it. Check its log."], false);
            if (IsReplaced) return ([$"Another deployment or rollback has replaced version {version}. Run: analytics config show"], false);
            var isOpen = Trials.Any(trial => IsInFirstBatch($"{trial["module"]}")) || (IsComparing && Trials.Any());
            settledAt = isOpen || Behind.Any() || Failing.Any() || !Trials.All(trial => HasWorked($"{trial["module"]}"))
                ? null : settledAt ?? time.GetTimestamp();
            if (time.GetElapsedTime(begun) >= limit || (settledAt is { } since && (!Trials.Any() || time.GetElapsedTime(since) >= Confirmation))) break;
        }

        List<string> lines = [.. Awaited.Union(Failing).Union(Worse).SelectMany(module => Describe(module, time.GetElapsedTime(begun)))];
        var others = Current.SelectMany(one => Items(one, "modules")).Select(line => $"{line["module"]}").Except(Failing);
        lines.AddRange(others.Where(module => RolledBack.Any() && ErrorOf(module) is not null).Select(module =>
            $"{module} still fails. If its waiting calls have results of the withdrawn code as their input, run: analytics modules skip {module}"));
        if (string.Join(", ", Behind.Select(one => one["node"])) is { Length: > 0 } behind)
            lines.Add($"Version {state["version"]} is not yet active on {behind}. Check /health and the log there.");
        // The code may have ended these processes.
        var gone = Awaited.All(HasWorked) ? [] : Items(applied, "loaded").Select(name => $"{name}")
            .Except(Items(state, "nodes").Select(one => $"{one["node"]}")).ToList();
        lines.AddRange(gone.Select(name => $"{name} has loaded the code, and no longer responds. Check its log."));
        return (lines, gone.Count == 0 && !Behind.Any() && !RolledBack.Any() && !Failing.Any() && (AcceptsFailures || !Worse.Any()));
    }

    private static IEnumerable<string> DependentsOf(JsonNode trial) => Items(trial, "dependents").Select(module => $"{module}");

    private bool IsInFirstBatch(string module) => Current.SelectMany(node => LinesOf(node, module)).Any(line => IsTrue(line["in_first_batch"]));

    private bool FailsMoreOften(string module) =>
        FailedShare(Current, module) > (HasWorked(module) ? FailedShare(Items(before, "nodes"), module) + FailedShareTolerance : 0);

    private static double FailedShare(IEnumerable<JsonNode> nodes, string module) =>
        Sum(nodes, module, "failures") is > 0 and var failures ? failures / (failures + Sum(nodes, module, "successes")) : 0;

    private static double Sum(IEnumerable<JsonNode> nodes, string module, string field) =>
        nodes.SelectMany(node => LinesOf(node, module)).Sum(line => Number(line[field]));

    private static IEnumerable<JsonNode> Items(JsonNode? parent, string field) => (parent?[field] as JsonArray ?? []).OfType<JsonNode>();

    private static IEnumerable<JsonNode> LinesOf(JsonNode? node, string module) =>
        Items(node, "modules").Where(line => $"{line["module"]}" == module || $"{line["module"]}" == $"{module}.handler");

    private static string Calls(double count) => ReportFormat.Count((long)count, "call");

    private IEnumerable<string> Describe(string module, TimeSpan watched)
    {
        // The retries of a failing call need time to show.
        var isSettled = watched >= Confirmation;
        var failed = Sum(Current, module, "failures");
        if (RolledBack.FirstOrDefault(notice => $"{notice["module"]}" == module) is { } rollback)
        {
            var (repeated, lost) = (CountSinceBefore(module, "repeated_calls"), CountSinceBefore(module, "failed_calls"));
            yield return $"{rollback["text"]}";
            // The failures were those of another module.
            if (repeated + lost == 0) yield break;
            yield return ErrorOf(module) is { } again ? $"{module} has not recovered yet. Last error: {again}"
                : $"{Calls(repeated)} {(repeated == 1 ? "was" : "were")} repeated, and {(lost == 0 ? "none was lost" : $"{Calls(lost)} failed")}.";
        }
        else if (ErrorOf(module) is { } error)
        {
            yield return $"{module} fails, and has not been rolled back. Last error: {error}";
        }
        else if (HasWorked(module))
        {
            var calls = Calls(failed + Sum(Current, module, "successes"));
            var harmed = Trials.Where(trial => $"{trial["module"]}" == module).SelectMany(DependentsOf).Intersect(Failing.Union(Worse)).FirstOrDefault();
            yield return failed > 0 ? $"{module} has failed {Count(failed)} of {calls}. "
                    + $"{(IsComparing ? "The cluster may still roll it back" : "It has not been rolled back")}. Run: analytics cluster status"
                : harmed is not null ? $"{module} returns results, but its dependent {harmed} fails."
                : IsInFirstBatch(module) || !isSettled ? $"{module} has completed {calls} so far. Its trial continues."
                : $"{module} works.";
        }
        else
        {
            var isProtected = Trials.Any(trial => $"{trial["module"]}" == module && IsTrue(trial["has_previous"]));
            yield return $"No call of {Unproven(module) ?? module} has succeeded within {watched.TotalSeconds:0} s"
                + (failed == 0 ? "." : $", and {Calls(failed)} failed.")
                + (isProtected ? " If it fails where the previous code succeeds, the cluster rolls it back." : "");
        }
    }

    private bool HasWorked(string module) => Unproven(module) is null;

    // Returns the module or its batch handler if no node has seen it work.
    private string? Unproven(string module)
    {
        var parts = Current.SelectMany(node => LinesOf(node, module)).ToLookup(line => $"{line["module"]}");
        return parts.Count == 0 ? module : parts.FirstOrDefault(part => !part.Any(line => Number(line["successes"]) > 0))?.Key;
    }

    private string? ErrorOf(string module) =>
        Items(state, "nodes").SelectMany(node => LinesOf(node, module)).Select(line => line["last_error"]?.ToString()).OfType<string>().FirstOrDefault();

    private double CountSinceBefore(string module, string field) => Items(state, "nodes").Sum(node =>
    {
        var (now, then) = (Sum([node], module, field), Sum(Items(before, "nodes").Where(one => $"{one["node"]}" == $"{node["node"]}"), module, field));
        // A node that has restarted counts from zero.
        return now < then ? now : now - then;
    });
}
