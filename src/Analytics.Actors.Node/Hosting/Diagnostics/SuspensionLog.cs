using Analytics.Actors.Engine.Suspensions;
using Analytics.Actors.Modules.Diagnostics;
using Microsoft.Extensions.Logging;

namespace Analytics.Actors.Node.Hosting.Diagnostics;

/// <summary>Writes the events of the <see cref="ModuleSupervisor"/> to the node's log, its recent problems and the cluster's event log.</summary>
internal sealed class SuspensionLog(ILogger logger, NodeObserver observer)
{
    private const int ErrorLengthMax = 500;

    public void Add(SupervisorEvent happened)
    {
        // A missing case leaves this variable unassigned, which fails the build.
        Exception unhandled;
        switch (happened)
        {
            case SuspensionBegan(var module, var error):
                logger.ModuleSuspended(module, error);
                observer.ModuleEvent("suspended", null, $"Module {module} is suspended: {Shorten(error)}", isProblem: true);
                return;
            case SuspensionEnded(var module, var cause, var durationMs):
                logger.ModuleResumed(module, durationMs / 1_000, Describe(cause));
                observer.ModuleEvent(
                    "resumed", TimeSpan.FromMilliseconds(durationMs), $"Module {module} is resumed. {Describe(cause)}", cause != SuspensionEnd.Success);
                return;
            case null: unhandled = new ArgumentNullException(nameof(happened)); break;
        }

        throw unhandled;
    }

    /// <summary>Returns a module's error as a short text that the stores accept: without NUL and without half a surrogate pair.</summary>
    public static string Shorten(string error) =>
        string.Concat(error.EnumerateRunes().Take(ErrorLengthMax)).Replace('\0', ' ') + (error.EnumerateRunes().Skip(ErrorLengthMax).Any() ? "..." : "");

    private static string Describe(SuspensionEnd cause) => cause switch
    {
        SuspensionEnd.Success => "A call has succeeded.",
        SuspensionEnd.MaxPause => "Reading was paused for \"maxPause\", so its failed calls now become dead letters.",
        SuspensionEnd.NeverWorked => "It has never had a result and must not pause the other modules, so its failed calls now become dead letters.",
        SuspensionEnd.Skipped => "An operator has skipped it, so its failed calls now become dead letters.",
        _ => "Too few of this node's stations have failed to keep it suspended.",
    };
}
