using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Checkpoints;
using static Analytics.Actors.Node.Hosting.Diagnostics.RecomputeAdvice;

namespace Analytics.Actors.Node.Hosting.Diagnostics;

/// <summary>The open dead letters of the calls of one module or batch handler in the whole cluster, with the commands that restore their results.</summary>
/// <param name="Groups">One group per reason.</param>
internal sealed record FailedCallTotals(string Module, IReadOnlyList<CallGroupRow> Groups)
{
    public long Calls => Groups.Sum(group => group.Calls);

    private long FromMs => Groups.Min(group => group.FromMs);

    private long ToMs => Groups.Max(group => group.ToMs);

    /// <summary>Omits a module that has only skipped calls if the commands for a dependency also restore them.</summary>
    public static List<FailedCallTotals> Of(IEnumerable<CallGroupRow> groups, PipelineConfiguration pipeline)
    {
        var all = groups.GroupBy(group => ModuleOf(group.Example, pipeline), (module, own) => new FailedCallTotals(module, [.. own])).ToList();
        return all.FindAll(totals => totals.Groups is not [{ Example.Reason.Code: DeadLetter.CallSkipped }] || !all.Exists(other => Covers(other, totals)));

        bool Covers(FailedCallTotals cause, FailedCallTotals skipped) => cause.FromMs <= skipped.FromMs && cause.ToMs >= skipped.ToMs
            && cause.Affected(pipeline).Skip(1).Any(module => module.Name == skipped.Module);
    }

    public static string ModuleOf(DeadLetter deadLetter, PipelineConfiguration pipeline) => deadLetter.Call?.Module
        ?? $"{pipeline.Modules.Values.FirstOrDefault(module => module.OutputTopic == deadLetter.Source.Topic)?.Name ?? deadLetter.Source.Topic}.handler";

    /// <param name="isFinal">False if the number is still growing.</param>
    /// <param name="offersRecompute">True to name <c>recompute</c> even if a replay can restore all results.</param>
    public string Describe(PipelineConfiguration pipeline, bool isFinal = true, bool offersRecompute = false)
    {
        var (fromMs, toMs) = (FromMs, ToMs);
        var ending = Find(DeadLetter.CallSkipped) is null ? "failed" : "failed or had no input";
        var text = $"{Calls} {(Calls == 1 ? "call" : "calls")} {ending}{(isFinal ? "" : " so far")}, for the records from {Time(fromMs)} to {Time(toMs)}.";
        if (Find(DeadLetter.HandlerFailed) is not null)
            return $"{text} To restore the uploads, run: analytics dead-letters replay --reason {DeadLetter.HandlerFailed}";
        if (Affected(pipeline) is not [_, ..] affected)
            return $"{text} The module is not enabled. Enable it, or run: analytics dead-letters discard --module {Module}";
        if (Groups is [{ Example.Reason.Code: DeadLetter.CallsDropped }])
            return $"{text} Their inputs were dropped. To restore the results, run: {Recompute(fromMs, toMs)}";
        text += $" To restore the results, run: analytics dead-letters replay --module {Module}"
            + (affected.Exists(module => module.Handler is not null) ? " --with-handler" : "");
        if (Find(DeadLetter.CallsDropped) is { } dropped)
            return $"{text}; for the {dropped.Calls} calls whose inputs were dropped, run: {Recompute(dropped.FromMs, dropped.ToMs)}";
        return offersRecompute ? $"{text}; or, if their inputs were wrong, run: {Recompute(fromMs, toMs)}" : text;

        string Recompute(long firstMs, long lastMs) => For(pipeline, affected, firstMs, lastMs);
    }

    private CallGroupRow? Find(string reason) => Groups.FirstOrDefault(group => group.Example.Reason.Code == reason);

    // The module and its dependents.
    private List<ModuleConfiguration> Affected(PipelineConfiguration pipeline) =>
        [.. pipeline.Plans.OfModule(Module).Steps.Select(step => step.Module)];
}
