using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Node.Texts;

namespace Analytics.Actors.Node.Hosting.Diagnostics;

/// <summary>Writes the <c>recompute</c> commands that restore results.</summary>
internal static class RecomputeAdvice
{
    /// <param name="affected">A module and its dependents.</param>
    /// <param name="toMs">The timestamp of the last record.</param>
    public static string For(PipelineConfiguration pipeline, List<ModuleConfiguration> affected, long fromMs, long toMs) => string.Join(
        "; ", affected.Select((module, index) => For(
            pipeline, module, $"--since {Time(fromMs)} --until {Time(toMs + 1_000 + DelayMs(affected[0]) + (index == 0 ? 0 : DelayMs(module)))}")));

    public static string For(PipelineConfiguration pipeline, ModuleConfiguration module, string range) =>
        $"analytics recompute --module {module.Name} {range}{(pipeline.Deployment.Origin > 0 ? " --deployed" : "")} --publish"
        + (module.Handler is null ? "" : " --with-handler");

    /// <summary>Formats a record's timestamp. A value outside the years 1970 to 9999 is clamped to that range.</summary>
    public static string Time(long ms) => UtcText.Of(Math.Clamp(ms, 0, DateTimeOffset.MaxValue.ToUnixTimeMilliseconds()));

    // The option --until excludes the uploads that follow their last record by more than this.
    private static long DelayMs(ModuleConfiguration module) =>
        (module is { OnIncomplete: IncompletePolicy.Call, Topics.Count: > 1 } ? module.IncompleteDelayMs : 0)
        + (module.Batch.Kind == BatchKind.Window ? module.Batch.LengthMs + module.Batch.LatenessMs + module.Batch.DeadlineMs : 0);
}
