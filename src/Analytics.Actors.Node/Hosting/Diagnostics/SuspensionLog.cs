using System.Globalization;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Suspensions;
using Analytics.Actors.Node.LogEvents;
using Microsoft.Extensions.Logging;

namespace Analytics.Actors.Node.Hosting.Diagnostics;

/// <summary>Writes the events of the <see cref="ModuleSupervisor"/> to the node's log, its recent problems and the cluster's event log.</summary>
internal sealed class SuspensionLog(ILogger logger, NodeObserver observer, Func<PipelineConfiguration> pipeline)
{
    private const int ErrorLengthMax = 500;

    public void Add(SupervisorEvent happened)
    {
        switch (happened)
        {
            case SuspensionBegan(var module, var error):
                logger.ModuleSuspended(module, error);
                observer.ModuleEvent("suspended", null, $"Module {module} is suspended: {Shorten(error)}", isProblem: true);
                break;
            case SuspensionEnded(var module, var cause, var durationMs):
                logger.ModuleResumed(module, durationMs / 1_000, Describe(cause));
                observer.ModuleEvent(
                    "resumed", TimeSpan.FromMilliseconds(durationMs), $"Module {module} is resumed. {Describe(cause)}", cause != SuspensionEnd.Success);
                break;
            case CallsLost lost:
                var text = Describe(lost, pipeline());
                logger.CallsLost(lost.Module, text);
                observer.ModuleEvent("callsLost", null, $"Module {lost.Module}: {text}", isProblem: true);
                break;
            default: throw new ArgumentOutOfRangeException(nameof(happened), happened, "Unknown supervisor event type.");
        }
    }

    /// <summary>Returns a module's error as a short text that the stores accept: without NUL and without half a surrogate pair.</summary>
    public static string Shorten(string error) =>
        string.Concat(error.EnumerateRunes().Take(ErrorLengthMax)).Replace('\0', ' ') + (error.EnumerateRunes().Skip(ErrorLengthMax).Any() ? "..." : "");

    internal static string Describe(CallsLost lost, PipelineConfiguration pipeline)
    {
        var text = $"{lost.Count} {(lost.Count == 1 ? "call" : "calls")} failed{(lost.IsFinal ? "" : " so far")}, "
            + $"for the records from {Time(lost.FromMs)} to {Time(lost.ToMs)}.";
        if (!pipeline.Modules.TryGetValue(lost.Module, out var module))
            return $"{text} To restore the uploads, run: analytics dead-letters replay --reason {DeadLetter.HandlerFailed}";
        var commands = pipeline.Plans.Of([module]).Steps.Select(step => step.Module).Select(affected =>
            $"analytics recompute --module {affected.Name} --since {Time(lost.FromMs)} "
            + $"--until {Time(lost.ToMs + 1_000 + DelayMs(module) + (affected.Name == module.Name ? 0 : DelayMs(affected)))}"
            + (affected.Handler is null ? " --publish" : " --publish --with-handler"));
        return $"{text} To restore the results, run: {string.Join("; ", commands)}";
    }

    // The option --until excludes the uploads that follow their last record by more than this.
    private static long DelayMs(ModuleConfiguration module) =>
        (module is { OnIncomplete: IncompletePolicy.Call, Topics.Count: > 1 } ? module.IncompleteDelayMs : 0)
        + (module.Batch.Kind == BatchKind.Window ? module.Batch.LengthMs + module.Batch.LatenessMs + module.Batch.DeadlineMs : 0);

    private static string Time(long ms) => DateTimeOffset.FromUnixTimeMilliseconds(Math.Clamp(ms, 0, DateTimeOffset.MaxValue.ToUnixTimeMilliseconds()))
        .ToString("yyyy-MM-dd'T'HH:mm:ss'Z'", CultureInfo.InvariantCulture);

    private static string Describe(SuspensionEnd cause) => cause switch
    {
        SuspensionEnd.Success => "A call has succeeded.",
        SuspensionEnd.MaxPause => "Reading was paused for \"maxPause\", so its calls now fail until one succeeds.",
        SuspensionEnd.NeverWorked => "It has never had a result and must not pause the other modules, so its calls now fail until one succeeds.",
        SuspensionEnd.Skipped => "An operator has skipped it, so its calls now fail until one succeeds.",
        _ => "Too few of this node's stations have failed to keep it suspended.",
    };
}
