using System.Runtime.CompilerServices;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Replays;
using Analytics.Actors.Engine.Stations.Snapshots;
using Analytics.Actors.Node.Hosting.Diagnostics;

namespace Analytics.Actors.Node.Hosting.Administration;

/// <summary>
/// One request to replay or discard failed calls. It takes the modules in dependency order and their oldest records first, and commits a few whole batches
/// at a time. A request selects a call together with the dependents that were skipped because of it.
/// </summary>
internal sealed class FailedCallRun(DeadLetterRequest request, ReplayShard shard, ReplayCalls runner, IDeadLetterStore store, TimeProvider time)
{
    public const string RepeatAdvice = "Repeat the command to continue with the dead letters that are still open.";

    private const int PageMax = 1_000, RefusalsMax = 1_000, InputBytesMax = 8 * 1024 * 1024;

    // A batch with more calls gets several uploads.
    private const int StepMax = 20_000;

    // A step grows while it is faster than this. An interruption wastes the calls of one step.
    private static readonly TimeSpan StepTime = TimeSpan.FromSeconds(2);

    private readonly PipelineConfiguration pipeline = shard.Settings.Pipeline;
    private readonly DeadLetterFilter filter = request.Filter with { State = null };
    private readonly HashSet<DeadLetterId>? named = request.Ids?.ToHashSet();
    private readonly HashSet<DeadLetterId> done = [];
    private readonly List<(string Id, string Why)> refused = [];
    private readonly HashSet<string> warnings = new(StringComparer.Ordinal), modulesWithResults = new(StringComparer.Ordinal);
    private int left = request.Limit ?? int.MaxValue, unlisted;
    private bool hasMore;

    public async Task<DeadLetterReceipt> RunAsync(CancellationToken cancellation)
    {
        var given = await store.FindDeadLettersAsync([.. named ?? []], false, cancellation).ConfigureAwait(false);
        var open = await store.GroupFailedCallsAsync(new(State: DeadLetterState.Open), false, int.MaxValue, cancellation).ConfigureAwait(false);
        var order = pipeline.Plans.Of(pipeline.Modules.Values).Steps.Select(step => step.Module.Name).ToList();
        foreach (var module in open.GroupBy(group => group.Example.Call?.Module).Where(one => one.Key is not null).OrderBy(one => order.IndexOf(one.Key!)))
        {
            var (doneBefore, startMs) = (done.Count, time.GetUtcNow().ToUnixTimeMilliseconds());
            Exception? interruption = null;
            try
            {
                await RunModuleAsync(module.Key!, module.Max(group => group.ToMs), cancellation).ConfigureAwait(false);
            }
            catch (Exception stopped) when (stopped is ReplayInterruptedException or OperationCanceledException or StoreUnavailableException)
            {
                var why = stopped is OperationCanceledException ? "The node is stopping." : stopped.Message;
                refused.Insert(0, ($"{module.First().Example.Id}", $"{why} {RepeatAdvice}"));
                interruption = stopped;
            }

            var hasCalledHandler = request.WithHandler && done.Count > doneBefore;
            if (hasCalledHandler && interruption is null or ReplayInterruptedException && pipeline.Modules.TryGetValue(module.Key!, out var declared))
                await ReportHandlerAsync(declared, startMs, cancellation).ConfigureAwait(false);
            if (interruption is not null) break;
        }

        // The id of a closed call is no mistake if it has selected open dependents.
        foreach (var closed in given.Where(stored => stored is { State: not DeadLetterState.Open, DeadLetter.Call: not null } && done.Count == 0))
            Refuse(closed.Id, DeadLetterService.DescribeClosed(closed));
        return new DeadLetterReceipt([.. done], refused, hasMore) { Unlisted = unlisted, Warnings = [.. warnings] };
    }

    private async Task ReportHandlerAsync(ModuleConfiguration module, long sinceMs, CancellationToken cancellation)
    {
        var recent = new DeadLetterFilter(module.OutputTopic, DeadLetter.HandlerFailed, SinceMs: sinceMs, State: DeadLetterState.Open);
        foreach (var group in await store.GroupFailedCallsAsync(recent, false, int.MaxValue, cancellation).ConfigureAwait(false))
        {
            Refuse(group.Example.Id!.Value, $"{SuspensionLog.Shorten(group.Example.Reason.Detail)}. Failed batches during this replay: {group.Calls}. "
                + $"Fix the handler, and run: analytics dead-letters replay --reason {DeadLetter.HandlerFailed}");
        }
    }

    private async Task RunModuleAsync(string module, long untilMs, CancellationToken cancellation)
    {
        List<DeadLetter> step = [];
        var (size, limited) = (16, 0);
        await foreach (var call in SelectAsync(module, untilMs, cancellation).ConfigureAwait(false))
        {
            var endsBatch = call.Call!.Batch.Length == 0 || call.Call.Batch != step.LastOrDefault()?.Call!.Batch;
            var isLimited = IsLimited(call);
            var isFull = step.Count == StepMax || (isLimited && left > 0 && limited == left);
            if (isFull || (step.Count >= size && endsBatch)) await FinishStepAsync().ConfigureAwait(false);
            if (isLimited) limited++;
            if (!isLimited || limited <= left) step.Add(call);
            else hasMore = true;
        }

        await FinishStepAsync().ConfigureAwait(false);

        async Task FinishStepAsync()
        {
            if (step.Count == 0) return;
            var begun = time.GetTimestamp();
            if (request.State == DeadLetterState.Replayed) await ReplayAsync(module, step, cancellation).ConfigureAwait(false);
            else await DiscardAsync(step, cancellation).ConfigureAwait(false);
            (step, limited) = ([], 0);
            await shard.DrainAsync(cancellation).ConfigureAwait(false);
            size = time.GetElapsedTime(begun) < StepTime ? Math.Min(PageMax, 2 * size) : Math.Max(16, size / 2);
        }
    }

    // The time bound ends the request although the module keeps failing.
    private async IAsyncEnumerable<DeadLetter> SelectAsync(string module, long untilMs, [EnumeratorCancellation] CancellationToken cancellation)
    {
        for (DeadLetter? after = null; await store.ListFailedCallsAsync(module, after, PageMax, cancellation).ConfigureAwait(false) is [.., var last] page;)
        {
            var others = page.Where(stored => !Matches(stored) && named?.Overlaps(stored.DeadLetter.Call!.Causes) != false);
            var causes = await FailedCallService.CausesAsync(store, others, false, cancellation).ConfigureAwait(false);
            foreach (var stored in page)
            {
                if (stored.DeadLetter.RecordTimestampMs > untilMs) yield break;
                if (Matches(stored) || FollowsSelected(stored.DeadLetter, causes)) yield return stored.DeadLetter;
            }

            after = last.DeadLetter;
        }
    }

    private bool FollowsSelected(DeadLetter call, Dictionary<DeadLetterId, StoredDeadLetter> causes)
    {
        var own = call.Call!.Causes.Select(causes.GetValueOrDefault).ToList();
        // A discard spares the dependents of replayed calls, which can still be restored.
        if (own.Exists(one => one is not null && Matches(one) && (request.State == DeadLetterState.Replayed || one.State == request.State))) return true;
        // If the dependency's dead letter is gone, only the pipeline tells its module.
        var isOrphan = call.Reason.Code == DeadLetter.CallSkipped && (own.Count == 0 || own.Contains(null));
        return isOrphan && filter == new DeadLetterFilter { Module = filter.Module } && pipeline.Modules.TryGetValue(filter.Module ?? "", out var module)
            && pipeline.Plans.OfModule(module.Name).Find(call.Call.Module) is not null;
    }

    private bool Matches(StoredDeadLetter stored) => named?.Contains(stored.Id) ?? filter.Matches(stored);

    private async Task DiscardAsync(List<DeadLetter> step, CancellationToken cancellation)
    {
        await shard.CommitAsync(new DeadLettersRequested(ReplayUploads.Owner, shard.Epoch, step, request.State, request.By), cancellation)
            .ConfigureAwait(false);
        foreach (var call in step) Count(call, isClosed: true);
    }

    private async Task ReplayAsync(string name, List<DeadLetter> step, CancellationToken cancellation)
    {
        List<ReplayedCall> replayed = [];
        foreach (var part in step.Chunk((int)Math.Clamp(InputBytesMax / (1 + step.Max(call => call.Length)), 1, PageMax)))
        {
            var calls = await OpenAsync(part, cancellation).ConfigureAwait(false);
            replayed.AddRange(calls.Where(call => !call.IsNeeded).Select(call => call.Complete(new CallOutcome(CallOutcomeKind.Nothing, default, ""))));
            if (calls.FindAll(call => call.IsNeeded) is not [_, ..] needed) continue;
            var module = pipeline.Modules[name];
            var nowMs = time.GetUtcNow().ToUnixTimeMilliseconds();
            var outcomes = await runner.RunAsync(module, needed.ConvertAll(call => call.ToCall(nowMs)), cancellation).ConfigureAwait(false);
            replayed.AddRange(needed.Zip(outcomes, (call, outcome) => call.Complete(Check(module, call, outcome))));
            if (Array.Exists(outcomes, outcome => outcome.Kind == CallOutcomeKind.Result) && modulesWithResults.Add(module.Name)) WarnOfDependents(module);
        }

        if (replayed.Count > 0) await shard.CommitAsync(new CallsReplayed(shard.Epoch, name, replayed, request.By), cancellation).ConfigureAwait(false);
        foreach (var call in replayed) Count(call.DeadLetter, call.Outcome.IsSuccess);
    }

    // Reads the inputs of the calls that may run, and refuses the others.
    private async Task<List<KeptCall>> OpenAsync(DeadLetter[] part, CancellationToken cancellation)
    {
        var found = await store.FindDeadLettersAsync(Array.ConvertAll(part, call => call.Id!.Value), true, cancellation).ConfigureAwait(false);
        var causes = await FailedCallService.CausesAsync(store, found, true, cancellation).ConfigureAwait(false);
        var suspended = pipeline.Modules.TryGetValue(part[0].Call!.Module, out var module) && runner.FindSuspended(module) is { } name
            ? $"Module {name} is suspended. Replay the call when the module works again." : null;
        var clockMs = shard.ClocksMs.GetValueOrDefault(part[0].Call!.Module);
        List<KeptCall> calls = [];
        foreach (var stored in found.Where(stored => stored.State == DeadLetterState.Open))
        {
            var call = new KeptCall(stored.DeadLetter, causes, pipeline);
            var obstacle = call.FindObstacle(named?.Contains(stored.Id) == true, request.WithHandler, clockMs) ?? suspended;
            if (obstacle is null) calls.Add(call);
            else Refuse(stored.Id, obstacle);
        }

        return calls;
    }

    private CallOutcome Check(ModuleConfiguration module, KeptCall call, CallOutcome outcome)
    {
        if (outcome is { Kind: CallOutcomeKind.Nothing, Reason: CallOutcome.NoCode })
            outcome = outcome with { Kind = CallOutcomeKind.Error, Reason = "the module has no code" };
        var recordBytes = RecordSize.OfResult(outcome.Json.Length, call.DeadLetter.Station, call.DeadLetter.Call!.Batch, outcome.Version);
        if (module.Handler is null && recordBytes > shard.Settings.UploadBytesMax(module.OutputTopic))
            outcome = new(CallOutcomeKind.Error, default, $"the result is {outcome.Json.Length} bytes, and fits into no record of {module.OutputTopic}");
        if (!outcome.IsSuccess) Refuse(call.DeadLetter.Id!.Value, $"Module {module.Name} has failed again: {SuspensionLog.Shorten(outcome.Reason)}");
        else if (outcome.Kind == CallOutcomeKind.Nothing) warnings.Add($"Module {module.Name} has returned no result for some calls.");
        if (outcome.IsSuccess && (!outcome.State.IsEmpty || module.ReadsOwnOutput))
            warnings.Add($"Module {module.Name} keeps state. Each call got the state of its failure, and the live state still lacks the replayed calls.");
        if (outcome is { IsSuccess: true, Effects.IsEmpty: false })
        {
            warnings.Add($"Module {module.Name} has set timers or sent items. A replay applies neither, so its receivers lack these items. "
                + "To correct their results, use analytics recompute. To see the items, run: analytics modules try --dead-letter ID");
        }
        return outcome with { State = default, Effects = null };
    }

    private void WarnOfDependents(ModuleConfiguration module)
    {
        if (FailedCalls.HasOutputHistory(pipeline, module))
            warnings.Add($"The dependents of {module.Name} read several of its results. Each replayed input lacks the results of earlier failed calls.");
        var output = module.OutputTopic;
        foreach (var reader in pipeline.Modules.Values.Where(reader => reader.Enabled && reader.Name != module.Name && reader.Topics.Contains(output)))
        {
            // A reader that the module's own records trigger was skipped, and its call is replayed too.
            var otherTopics = reader.Topics.Where(topic => topic != output && pipeline.Plans.Of(topic).Find(module.Name) is null);
            var hasOtherTrigger = reader.IntervalMs is not null || otherTopics.Any(topic => pipeline.Calls(topic, reader));
            if (!hasOtherTrigger && pipeline.IsLocalOutput(output) && pipeline.Triggers(output, reader)) continue;
            warnings.Add($"Module {reader.Name} may have missing or outdated results, because calls of {module.Name} failed. "
                + $"These results have no dead letters. To restore them, run: {RecomputeAdvice.For(pipeline, reader, "--since TIME")}");
        }
    }

    // The limit does not apply to the dependents of the calls that this request has closed.
    private bool IsLimited(DeadLetter call) => !call.Call!.Causes.Any(done.Contains);

    private void Count(DeadLetter call, bool isClosed)
    {
        if (IsLimited(call)) left--;
        if (isClosed) done.Add(call.Id!.Value);
    }

    private void Refuse(DeadLetterId id, string why)
    {
        if (refused.Count < RefusalsMax) refused.Add(($"{id}", why));
        else unlisted++;
    }
}
