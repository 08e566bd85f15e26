using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Engine.Forecasts;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Views;
using Analytics.Actors.Modules.Code;
using Analytics.Actors.Modules.Workers;
using Analytics.Actors.Node.Hosting;
using Analytics.Actors.Node.Hosting.Diagnostics;
using Analytics.Actors.Node.Http.Contract;
using Analytics.Actors.Node.Http.Peers;

namespace Analytics.Actors.Node.Http.Monitoring;

/// <summary>A line of the batch list, with the keys by which the lines of several executors are merged.</summary>
internal sealed record BatchLine((int Section, long Time) Rank, string SortId, BatchView View);

/// <summary>Builds the responses about batches, modules, counters and problems.</summary>
internal static class WorkViews
{
    private const int MaxFailing = 100;

    private static readonly string[] Outcomes = ["result", "nothing", "error", "timeout"];

    /// <summary>
    /// Returns the pending handler calls and the open batches, each oldest first. Then come the batches that have outcomes but no manifest
    /// yet, and the finished batches that are retained for late outcomes, newest first.
    /// </summary>
    public static List<BatchView> Batches(IEnumerable<List<BatchLine>> executors, int limit) => [.. executors.SelectMany(lines => lines)
        .OrderBy(line => line.Rank).ThenBy(line => line.SortId, StringComparer.Ordinal).ThenBy(line => line.View.Shard).Take(limit).Select(line => line.View)];

    /// <summary>Returns the first lines of one executor for <see cref="Batches"/>. Runs on that executor's thread.</summary>
    public static List<BatchLine> BatchLines(ReadOnlyNode core, string node, int limit) =>
        [.. HandlerCalls(core, node).Concat(BatchesOf(core, node)).Take(limit)];

    private static IEnumerable<BatchLine> HandlerCalls(ReadOnlyNode core, string node) =>
        from shard in core.Running
        from call in shard.Batches.HandlerCalls
        orderby call.CreatedMs
        select new BatchLine((0, call.CreatedMs), "", new BatchView(
            call.BatchId, call.Handler, node, shard.Id.Value, Open: true, Expected: call.ExpectedCount, Answered: call.ReportedCount,
            Opened: call.CreatedMs, Deadline: null, Ended: null, RetainedUntil: null, call.Revision, WaitsFor: [], call.State));

    private static IEnumerable<BatchLine> BatchesOf(ReadOnlyNode core, string node) =>
        core.Running.SelectMany(shard => shard.Batches.Unfinished
            .Select(batch => (Shard: shard, Batch: batch, Rank: (1, batch.IsOpen ? batch.OpenedMs : long.MaxValue)))
            .Concat(shard.Batches.Finished.Select(batch => (Shard: shard, Batch: batch, Rank: (2, -batch.EndedMs)))))
            .OrderBy(found => found.Rank).ThenBy(found => found.Batch.BatchId, StringComparer.Ordinal)
            .Select(found => new BatchLine(found.Rank, found.Batch.BatchId, ViewOf(node, found.Shard, found.Batch)));

    private static BatchView ViewOf(string node, ReadOnlyShard shard, ReadOnlyBatch batch) => new(
        batch.BatchId, batch.Module, node, shard.Id.Value, batch.IsOpen, Expected: batch.ExpectedCount, Answered: batch.ReportedCount,
        Opened: batch.IsOpen || batch.IsFinished ? batch.OpenedMs : null,
        Deadline: batch.IsOpen && shard.Settings.Pipeline.Modules.GetValueOrDefault(batch.Module) is { Batch.HasDeadline: true } ? batch.DeadlineMs : null,
        Ended: batch.IsFinished ? batch.EndedMs : null,
        RetainedUntil: batch is { IsFinished: true, HasAllOutcomes: true } ? batch.RetainedUntilMs : null,
        batch.Revision, WaitsFor: [.. batch.Awaited.Take(10)],
        Reason: batch.IsFinished ? null : ReasonOf(batch));

    private static string ReasonOf(ReadOnlyBatch batch)
    {
        if (!batch.IsOpen) return "its record";
        if (batch.HasAllOutcomes) return "the window to close";
        if (batch.Delay is not var (shard, delay, module, ownMs)) return "calls";
        return delay switch
        {
            OutcomeDelay.Queued => $"queued calls of {module}",
            OutcomeDelay.Input => "further records",
            OutcomeDelay.Outage => $"an outage of {module}",
            OutcomeDelay.Running => $"a call of {module} ({ownMs / 1000} s)",
            OutcomeDelay.Stuck => $"a hanging call of {module}",
            OutcomeDelay.Sending => $"outcomes sent by shard {shard}",
            OutcomeDelay.Unread => $"shard {shard}, which lags",
            OutcomeDelay.Stalled or OutcomeDelay.Skipped => $"shard {shard}, which is stalled",
            _ => $"shard {shard}, which does not respond",
        };
    }

    /// <summary>
    /// Counts a shard's open batches by module, and its pending calls by handler. Runs on the thread of the shard's executor.
    /// </summary>
    public static IEnumerable<KeyValuePair<string, int>> OpenBatches(ReadOnlyShard shard) =>
        shard.Batches.Unfinished.Select(batch => batch.Module).Concat(shard.Batches.HandlerCalls.Select(call => call.Handler)).CountBy(name => name);

    public static List<ModuleView> Modules(
        IModuleAccess node, Dictionary<string, int> openBatches, ILookup<string, VersionScores> scores, IReadOnlyList<OutageView> outages)
    {
        var counts = node.Observer.Metrics;
        var ended = counts.Calls;
        var seconds = counts.CallSecondsByModule;
        var batches = counts.BatchesByModule;
        var uploads = counts.UploadsByTopic;
        var load = node.Pool?.Load;
        var failing = node.Observer.Issues.Recent()[StationIssue.Call].ToLookup(call => call.Origin, StringComparer.Ordinal);
        var stuck = (node.Pool?.Stuck ?? []).CountBy(call => call.Module).ToDictionary(StringComparer.Ordinal);
        return [.. node.Pipeline.Modules.Values.Select(Describe)];

        ModuleView Describe(ModuleConfiguration module)
        {
            var name = module.Name;
            var (running, waiting) = load?.GetValueOrDefault(name) ?? default;
            var code = node.Modules.All.GetValueOrDefault(name);
            var workers = (code as PythonModule)?.Workers;
            var versions = ModuleVersions.Of(module.Enabled ? code : null);
            return new ModuleView(
                name, module.Enabled, Installed: node.Modules.IsInstalled(name), Registered: node.Modules.IsRegistered(module), module.Topics,
                module.DependsOn, module.OutputTopic, module.Pool, module.Code?.ToString(), OnOneNode(versions), workers?.Status.Processes.Count,
                workers?.MemoryBytes, Math.Round(seconds.GetValueOrDefault(name), 6), CallsOf(name), CallsOfVersions(node, name, versions),
                running, waiting, CallsStuck: stuck.GetValueOrDefault(name), BatchesOpen: openBatches.GetValueOrDefault(name),
                BatchesCompleted: batches.GetValueOrDefault((name, false)), BatchesTimedOut: batches.GetValueOrDefault((name, true)),
                Uploads: uploads.GetValueOrDefault(module.OutputTopic), StationsFailing: failing[name].Count(),
                [.. failing[name].Take(MaxFailing).Select(call => new FailingCallView(call.Station, call.At.ToUnixTimeMilliseconds(), call.Text))])
            {
                Scores = module.Forecast is { } forecast
                    ? ScoreViews.Of(forecast.Of, VersionScores.Merge(scores[name].Where(shard => shard.IsCurrent(versions)))) : null,
                Handler = module.Handler is { } handler ? DescribeHandler(handler) : null,
                RolledBack = node.Pipeline.Deployment.Notices.Where(notice => notice.Module == name).Select(notice => notice.Text).LastOrDefault(),
                Outages = outages.Where(outage => outage.Concerns(name)).NullIfEmpty(),
                Node = node.Options.NodeId,
                Problem = Problem(node, module),
            };
        }

        HandlerView DescribeHandler(ModuleConfiguration handler)
        {
            var name = handler.Name;
            var (running, queued) = load?.GetValueOrDefault(name) ?? default;
            // A shard passes the calls of a handler to the pool one at a time, and keeps the others.
            var waiting = Math.Max(queued, openBatches.GetValueOrDefault(name) - running);
            var code = node.Modules.All.GetValueOrDefault(name);
            var workers = (code as PythonModule)?.Workers;
            var versions = ModuleVersions.Of(code);
            Dictionary<string, string> problems = Problem(node, handler) is { } problem ? new() { [node.Options.NodeId] = problem } : [];
            return new HandlerView(
                handler.Code?.ToString(), OnOneNode(versions), workers?.Status.Processes.Count, workers?.MemoryBytes,
                Math.Round(seconds.GetValueOrDefault(name), 6), CallsOf(name), CallsOfVersions(node, name, versions), running, waiting, problems);
        }

        Dictionary<string, long> CallsOf(string name) => Outcomes.ToDictionary(outcome => outcome, outcome => ended.GetValueOrDefault((name, outcome)));

        static Dictionary<string, long> OnOneNode(IReadOnlyList<string> versions) => versions.ToDictionary(version => version, _ => 1L);
    }

    /// <summary>Returns the reason why the node cannot run an enabled module, or null if it can.</summary>
    public static string? Problem(IModuleAccess node, ModuleConfiguration module) =>
        !module.Enabled || !node.Options.Roles.Shard ? null
        : node.Modules.All.GetValueOrDefault(module.Name) is var code && code is MissingModule missing ? missing.Reason
        : (code as PythonModule)?.Workers.Status.Failure
            ?? (node.Modules.IsInstalled(module.Name) ? null
                : module.HandlerOf is not null ? Core.Modules.CallOutcome.NoHandler
                : "the pipeline sets no \"code\" for the module, and no module is registered under its name");

    public static CountersView Counters(INodeInfo node, Dictionary<string, long> applied)
    {
        var counts = node.Observer.Metrics;
        return new CountersView(
            node.StartedAt, ByName(counts.FetchedByTopic), ByName(applied), ByName(counts.UploadsByTopic), ByName(counts.DeadLettersByReason),
            counts.Outcomes, counts.BatchesOpened, counts.BatchesCompleted, counts.BatchesWhole, counts.BatchesTimedOut, counts.Revisions,
            counts.LateOutcomes, counts.LateOrders, counts.Missing, counts.Checkpoints, counts.CheckpointBytes, counts.CheckpointSeconds, counts.OutputsSent,
            Node: node.Options.NodeId);
    }

    public static ProblemsView Problems(INodeInfo node, int limit)
    {
        var (newest, counts) = node.Observer.Problems.Take(limit);
        var id = node.Options.NodeId;
        var problems = newest.Select(one => new ProblemView(one.Time, id, one.Kind, one.Station.Length == 0 ? null : one.Station, one.Text));
        return new ProblemsView(ByName(counts), [.. problems], id);
    }

    private static CurrentCallsView CallsOfVersions(IModuleAccess node, string module, IReadOnlyList<string> versions)
    {
        var (calls, durationUs) = (new Dictionary<string, long>(), 0L);
        foreach (var kind in Enum.GetValues<CallOutcomeKind>().Except([CallOutcomeKind.Deferred]))
        {
            var totals = versions.DefaultIfEmpty().Select(version => node.Calls?.AttemptsOf(module, version, kind) ?? default).ToList();
            calls[kind.Label()] = totals.Sum(total => total.Count);
            durationUs += totals.Sum(total => total.DurationUs);
        }

        return new CurrentCallsView(calls, durationUs / 1e6);
    }

    private static Dictionary<string, long> ByName(IReadOnlyDictionary<string, long> counts) =>
        counts.OrderBy(pair => pair.Key, StringComparer.Ordinal).ToDictionary();
}
