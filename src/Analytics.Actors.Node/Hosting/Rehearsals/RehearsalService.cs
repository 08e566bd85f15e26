using System.Collections.Concurrent;
using System.Text.Json;
using System.Text.Json.Serialization;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Modules.Code;
using Analytics.Actors.Modules.Workers;
using Analytics.Actors.Node.Hosting.Calls;
using Analytics.Actors.Node.Hosting.Rehearsals.Comparing;
using Analytics.Actors.Node.Modules;

namespace Analytics.Actors.Node.Hosting.Rehearsals;

/// <summary>How many of its stations a node has rehearsed.</summary>
internal sealed record RehearsalProgress(string? Archive, int Done, int Planned)
{
    /// <summary>The fields that only a later release knows. The API passes them on.</summary>
    [JsonExtensionData]
    public Dictionary<string, JsonElement>? UnknownFields { get; set; }
}

/// <summary>Runs the rehearsals of one node. A rehearsal stores nothing, and its workers stop before its task ends.</summary>
internal sealed class RehearsalService(NodeContext node, SupervisedPool? pool)
{
    private readonly ConcurrentDictionary<Rehearsal, RehearsalProgress> running = new();

    public IEnumerable<RehearsalProgress> Progress => running.Select(one => one.Value with { Done = one.Key.Stations });

    /// <summary>Compares a candidate with the running version, on the sampled stations of these shards.</summary>
    /// <returns>The modules that cannot be loaded or would end the node, and the comparison if there are none.</returns>
    public async Task<(CodeCheck Check, RehearsalReport Report)> RehearseAsync(
        PipelineConfiguration candidate, IReadOnlySet<int> shards, CancellationToken cancellation)
    {
        var pipeline = node.Pipeline;
        await using var next = new RehearsedVersion(node, candidate, isRunning: false);
        var problems = await next.LoadAsync(candidate.Modules.Keys, withHandlers: true, cancellation).ConfigureAwait(false);
        problems = [.. next.Crashes.UnionBy(problems, problem => problem.Module), .. node.Modules.CheckInstalled(candidate)];
        if (problems.Count > 0) return (new CodeCheck(problems, []), new RehearsalReport());

        var changed = RehearsalScope.FindChanged(pipeline, candidate, next.IsRunning);
        var scope = RehearsalScope.Of(pipeline, candidate, changed);
        var uncalledHandlers = candidate.Handlers.Where(handler => scope.Modules.Contains(handler.HandlerOf) || !next.IsRunning(handler.Name));
        List<string> notes = [.. scope.NotCompared];
        notes.AddRange(uncalledHandlers.Select(handler => $"The batch handler of {handler.HandlerOf} was loaded, but not called."));
        await next.LoadAsync(scope.Modules, withHandlers: false, cancellation).ConfigureAwait(false);
        await using var current = new RehearsedVersion(node, pipeline, isRunning: true);
        notes.AddRange(await LoadCurrentAsync(current, pipeline, scope.Modules, cancellation).ConfigureAwait(false));

        var stations = new StoredStations(node.Dependencies.Store, node.Options, pipeline);
        var (sample, total) = await stations.SampleAsync(SampledTopics(candidate, scope.Modules), cancellation).ConfigureAwait(false);
        sample.RemoveAll(station => !shards.Contains(node.Options.ShardOf(station).Value));
        var rehearsal = new Rehearsal(current, next, changed, TimeProvider.System) { MustYield = HasWaitingCalls, IsDecided = () => next.Crashes.Count > 0 };
        running[rehearsal] = new RehearsalProgress(candidate.Deployment.Archive, 0, sample.Count);
        try
        {
            var report = await rehearsal.RunAsync(sample, stations.ReadAsync, cancellation).ConfigureAwait(false);
            if (next.Crashes is [_, ..] crashes) return (new CodeCheck(crashes, []), new RehearsalReport());
            var windowed = RehearsalScope.WithDependents(candidate, scope.Modules.Where(name => candidate.Modules[name].Span is not null));
            var modules = report.Modules.Select(module => module with { Partial = windowed.Exists(one => one.Name == module.Module) });
            return (CodeCheck.Empty, report with
            {
                Modules = [.. modules], StationsTotal = total, NotCompared = notes, Libraries = [.. next.Libraries],
                Losses = [.. next.Losses.Select(loss => new RehearsedLoss(loss.Id, loss.Text, current.Losses.Any(known => known.Id == loss.Id)))],
            });
        }
        finally
        {
            running.TryRemove(rehearsal, out _);
        }
    }

    /// <summary>Compares the running version with an earlier one, on the stations of failed calls. The running version is the new one of the report.</summary>
    /// <exception cref="ModuleLoadException">A version cannot be loaded for the comparison.</exception>
    public async Task<RehearsalReport> ReproduceAsync(
        PipelineConfiguration earlier, PipelineConfiguration pipeline, IReadOnlyList<string> modules, IEnumerable<ModuleCall> failed,
        CancellationToken cancellation)
    {
        await using var before = new RehearsedVersion(node, earlier, isRunning: false);
        await using var after = new RehearsedVersion(node, pipeline, isRunning: true);
        var problems = await Task.WhenAll(before.LoadAsync(modules, false, cancellation), after.LoadAsync(modules, false, cancellation)).ConfigureAwait(false);
        var (earlierProblems, liveProblems) = (problems[0], problems[1]);
        // If the live code has loaded, a copy that does not load shows only that the machine has no room for it.
        List<CodeProblem> obstacles = [.. earlierProblems, .. liveProblems.Where(found => !IsUnloadableLive(found.Module))];
        if (obstacles is [var (name, problem), ..]) throw new ModuleLoadException($"module {name}: {problem}");
        var calls = failed.ToLookup(call => call.Input.Station);
        var stations = new StoredStations(node.Dependencies.Store, node.Options, pipeline);
        var rehearsal = new Rehearsal(before, after, modules, TimeProvider.System) { HasLiveFailures = true, MustYield = HasWaitingCalls };
        var report = await rehearsal.RunAsync([.. calls.Select(station => station.Key)], ReadWithCallsAsync, cancellation).ConfigureAwait(false);
        return RehearsalReport.Merge([report]);

        async Task<List<StoredStation>> ReadWithCallsAsync(IEnumerable<string> ids, CancellationToken stop)
        {
            var stored = await stations.ReadAsync(ids, stop).ConfigureAwait(false);
            return stored.ConvertAll(station => station with { FailedCall = calls[station.Id].First() });
        }
    }

    private bool IsUnloadableLive(string module) =>
        node.Modules.All.GetValueOrDefault(module) is MissingModule or PythonModule { Workers.Status.Failure: not null };

    private bool HasWaitingCalls() => pool?.Pool.Load.Values.Any(load => load.Waiting > 0) == true;

    // A module without a topic of its own stations is called for all stations.
    private static IEnumerable<string> SampledTopics(PipelineConfiguration pipeline, IEnumerable<string> modules)
    {
        var ofStations = pipeline.Topics.Values.Where(topic => topic.Scope == TopicScope.Station).Select(topic => topic.Name).ToList();
        return modules.SelectMany(name => pipeline.Modules[name].Topics.Intersect(ofStations).ToList() is [_, ..] own ? own : ofStations).Distinct();
    }

    // Returns the reason for each module that has no current version to call. Its dependents get its stored result instead.
    private static async Task<IEnumerable<string>> LoadCurrentAsync(
        RehearsedVersion current, PipelineConfiguration pipeline, IReadOnlyList<string> modules, CancellationToken cancellation)
    {
        Dictionary<string, string> absent = [];
        foreach (var name in modules)
        {
            if (pipeline.Modules.GetValueOrDefault(name) is not { Enabled: true } module) absent[name] = $"{name} is new.";
            else if (!module.IsRehearsed) absent[name] = $"The current version of {name} has \"rehearse\": false.";
        }

        foreach (var (name, problem) in await current.LoadAsync(modules.Except(absent.Keys), false, cancellation).ConfigureAwait(false))
            absent[name] = $"The current version of {name} cannot be loaded: {problem}";
        foreach (var name in current.Modules.Where(name => !current.IsRunning(name)))
            absent.TryAdd(name, $"The current version of {name} is no longer in the node's folder. Deploy code before you change its files.");
        await current.LoadAsync(modules.Except(absent.Keys), false, cancellation).ConfigureAwait(false);
        return absent.Values;
    }
}
