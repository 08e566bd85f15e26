using System.Text.Json.Nodes;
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
using Analytics.Actors.Node.Http.Peers;

namespace Analytics.Actors.Node.Http.Monitoring;

/// <summary>A line of the batch list, with the keys by which the lines of several executors are merged.</summary>
internal sealed record BatchLine((int Section, long Time) Rank, string SortId, BatchView View);

/// <summary>Builds the JSON responses about batches, modules, counters and problems.</summary>
internal static class WorkViews
{
    private const int MaxFailing = 100;

    /// <summary>
    /// Returns the pending handler calls and the open batches, each oldest first. Then come the batches that have outcomes but no manifest
    /// yet, and the finished batches that are retained for late outcomes, newest first.
    /// </summary>
    public static JsonArray Batches(IEnumerable<List<BatchLine>> executors, int limit) => ApiJson.ToArray(executors.SelectMany(lines => lines)
        .OrderBy(line => line.Rank).ThenBy(line => line.SortId, StringComparer.Ordinal).ThenBy(line => line.View.Shard).Take(limit).Select(line => line.View));

    /// <summary>Returns the first lines of one executor for <see cref="Batches"/>. Runs on that executor's thread.</summary>
    public static List<BatchLine> BatchLines(ReadOnlyNode core, int limit) => [.. HandlerCalls(core).Concat(BatchesOf(core)).Take(limit)];

    private static IEnumerable<BatchLine> HandlerCalls(ReadOnlyNode core) =>
        from shard in core.Running
        from call in shard.Batches.HandlerCalls
        orderby call.CreatedMs
        select new BatchLine((0, call.CreatedMs), "", new BatchView(
            call.BatchId, call.Handler, shard.Id.Value, Open: true, Expected: call.ExpectedCount, Reported: call.ReportedCount,
            Opened: call.CreatedMs, Deadline: null, Ended: null, RetainedUntil: null, call.Revision, WaitsFor: [], call.State));

    private static IEnumerable<BatchLine> BatchesOf(ReadOnlyNode core) =>
        core.Running.SelectMany(shard => shard.Batches.Unfinished
            .Select(batch => (Shard: shard, Batch: batch, Rank: (1, batch.IsOpen ? batch.OpenedMs : long.MaxValue)))
            .Concat(shard.Batches.Finished.Select(batch => (Shard: shard, Batch: batch, Rank: (2, -batch.EndedMs)))))
            .OrderBy(found => found.Rank).ThenBy(found => found.Batch.BatchId, StringComparer.Ordinal)
            .Select(found => new BatchLine(found.Rank, found.Batch.BatchId, ViewOf(found.Shard, found.Batch)));

    private static BatchView ViewOf(ReadOnlyShard shard, ReadOnlyBatch batch) => new(
        batch.BatchId, batch.Module, shard.Id.Value, batch.IsOpen, Expected: batch.ExpectedCount, Reported: batch.ReportedCount,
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

    /// <summary>Returns the fields <c>calls</c> and <c>call_seconds</c> for only these versions of a module or batch handler.</summary>
    public static JsonObject CallsOfVersions(IModuleAccess node, string module, IReadOnlyList<string> versions)
    {
        var (calls, durationUs) = (new JsonObject(), 0L);
        foreach (var kind in Enum.GetValues<CallOutcomeKind>().Except([CallOutcomeKind.Deferred]))
        {
            var totals = versions.DefaultIfEmpty().Select(version => node.Calls?.AttemptsOf(module, version, kind) ?? default).ToList();
            calls[kind.Label()] = totals.Sum(total => total.Count);
            durationUs += totals.Sum(total => total.DurationUs);
        }

        return new JsonObject { ["calls"] = calls, ["call_seconds"] = durationUs / 1e6 };
    }

    public static JsonArray Modules(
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
        return new JsonArray([.. node.Pipeline.Modules.Values.Select(module =>
        {
            var (running, waiting) = load?.GetValueOrDefault(module.Name) ?? default;
            var calls = new JsonObject();
            foreach (var outcome in (string[])["result", "nothing", "error", "timeout"])
                calls[outcome] = ended.GetValueOrDefault((module.Name, outcome));
            var code = node.Modules.All.GetValueOrDefault(module.Name);
            var workers = (code as PythonModule)?.Workers.Status;
            var versions = ModuleVersions.Of(module.Enabled ? code : null);
            var shown = new JsonObject
            {
                ["module"] = module.Name,
                ["enabled"] = module.Enabled,
                ["installed"] = node.Modules.IsInstalled(module.Name),
                ["registered"] = node.Modules.IsRegistered(module),
                ["topics"] = new JsonArray([.. module.Topics.Select(topic => (JsonNode)topic)]),
                ["depends_on"] = new JsonArray([.. module.DependsOn.Select(name => (JsonNode)name)]),
                ["output"] = module.OutputTopic,
                ["pool"] = module.Pool,
                ["code"] = module.Code?.ToString(),
                // The number of nodes per version. All nodes should have the same version.
                ["versions"] = new JsonObject(versions.Select(version => KeyValuePair.Create(version, (JsonNode?)1))),
                ["processes"] = workers?.Processes.Count,
                ["memory_bytes"] = (code as PythonModule)?.Workers.MemoryBytes,
                ["call_seconds"] = Math.Round(seconds.GetValueOrDefault(module.Name), 6),
                ["calls"] = calls,
                ["current"] = CallsOfVersions(node, module.Name, versions),
                ["calls_running"] = running,
                ["calls_waiting"] = waiting,
                ["calls_stuck"] = stuck.GetValueOrDefault(module.Name),
                ["batches_open"] = openBatches.GetValueOrDefault(module.Name),
                ["batches_completed"] = batches.GetValueOrDefault((module.Name, false)),
                ["batches_timed_out"] = batches.GetValueOrDefault((module.Name, true)),
                ["uploads"] = uploads.GetValueOrDefault(module.OutputTopic),
                // The stations whose last call of this module failed.
                ["stations_failing"] = failing[module.Name].Count(),
                ["failing"] = new JsonArray([.. failing[module.Name].Take(MaxFailing).Select(call => (JsonNode)new JsonObject
                {
                    ["station"] = call.Station,
                    ["time"] = call.At.ToUnixTimeMilliseconds(),
                    ["reason"] = call.Text,
                })]),
            };
            if (module.Forecast is { } forecast)
                shown["scores"] = ScoreJson.Of(
                    forecast.Of, VersionScores.Merge(scores[module.Name].Where(shard => shard.IsCurrent(versions))));
            if (module.Handler is { } handler)
            {
                // A shard passes the calls of a handler to the pool one at a time, and keeps the others.
                var (busy, queued) = load?.GetValueOrDefault(handler.Name) ?? default;
                shown["handler"] = HandlerView.Of(
                    node, handler, (busy, Math.Max(queued, openBatches.GetValueOrDefault(handler.Name) - busy)));
            }

            foreach (var notice in node.Pipeline.Deployment.Notices.Where(notice => notice.Module == module.Name)) shown["rolled_back"] = notice.Text;
            OutageView.Write(outages.Where(outage => outage.Concerns(module.Name)), shown);
            if (Problem(node, module) is { } problem) shown["problem"] = problem;
            return (JsonNode)shown;
        })]);
    }

    /// <summary>Returns the reason why the node cannot run an enabled module, or null if it can.</summary>
    public static string? Problem(IModuleAccess node, ModuleConfiguration module) =>
        !module.Enabled || !node.Options.Roles.Shard ? null
        : node.Modules.All.GetValueOrDefault(module.Name) is var code && code is MissingModule missing ? missing.Reason
        : (code as PythonModule)?.Workers.Status.Failure
            ?? (node.Modules.IsInstalled(module.Name) ? null
                : module.HandlerOf is not null ? Core.Modules.CallOutcome.NoHandler
                : "the pipeline sets no \"code\" for the module, and no module is registered under its name");

    public static JsonObject Counters(INodeInfo node, Dictionary<string, long> applied)
    {
        var counts = node.Observer.Metrics;
        return new JsonObject
        {
            ["since"] = node.StartedAt.ToString("O"),
            ["records_fetched"] = ByName(counts.FetchedByTopic),
            ["parts_applied"] = ByName(applied),
            ["uploads"] = ByName(counts.UploadsByTopic),
            ["dead_letters"] = ByName(counts.DeadLettersByReason),
            ["answers"] = counts.Outcomes,
            ["batches_opened"] = counts.BatchesOpened,
            ["batches_completed"] = counts.BatchesCompleted,
            ["batches_whole"] = counts.BatchesWhole,
            ["batches_timed_out"] = counts.BatchesTimedOut,
            ["revisions"] = counts.Revisions,
            ["late_answers"] = counts.LateOutcomes,
            ["late_orders"] = counts.LateOrders,
            ["missing_records"] = counts.Missing,
            ["checkpoints"] = counts.Checkpoints,
            ["checkpoint_bytes"] = counts.CheckpointBytes,
            ["checkpoint_seconds"] = counts.CheckpointSeconds,
            ["outputs_sent"] = counts.OutputsSent,
        };
    }

    public static JsonObject Problems(INodeInfo node, int limit)
    {
        var (newest, counts) = node.Observer.Problems.Take(limit);
        return new JsonObject
        {
            ["counts"] = ByName(counts),
            ["problems"] = new JsonArray([.. newest.Select(problem => (JsonNode)new JsonObject
            {
                ["time"] = problem.Time.ToString("O"),
                ["kind"] = problem.Kind,
                ["station"] = problem.Station.Length == 0 ? null : problem.Station,
                ["text"] = problem.Text,
            })]),
        };
    }

    private static JsonObject ByName(IReadOnlyDictionary<string, long> counts)
    {
        var shown = new JsonObject();
        foreach (var (name, count) in counts.OrderBy(pair => pair.Key, StringComparer.Ordinal)) shown[name] = count;
        return shown;
    }
}
