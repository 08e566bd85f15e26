using System.Diagnostics;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Runtime.ExceptionServices;
using System.Runtime.Loader;

namespace Analytics.Actors.Modules.Code;

/// <summary>Keeps an exception in a module's timer, thread or <c>async void</c> method from ending the process. It would occur on all nodes at once.</summary>
internal static class BackgroundExceptions
{
    // A timer may throw forever.
    private const long ReportEveryMs = 60_000;

    private static readonly ConditionalWeakTable<AssemblyLoadContext, Action<Exception>> Reports = [];
    private static int hasHandler;

    /// <param name="report">Lives as long as the context, so it must not refer to a module.</param>
    public static void Catch(AssemblyLoadContext context, Action<Exception>? report)
    {
        var nextMs = long.MinValue;
        Reports.AddOrUpdate(context, failure =>
        {
            if (Environment.TickCount64 < nextMs) return;
            nextMs = Environment.TickCount64 + ReportEveryMs;
            report?.Invoke(failure);
        });
        try
        {
            if (Interlocked.Exchange(ref hasHandler, 1) == 0) ExceptionHandling.SetUnhandledExceptionHandler(Handle);
        }
        catch (InvalidOperationException)
        {
            // A process has only one handler, and the application that embeds the node has set its own.
        }
    }

    private static bool Handle(Exception failure)
    {
        foreach (var assembly in new StackTrace(failure).GetFrames().Select(frame => frame.GetMethod()?.Module.Assembly).OfType<Assembly>())
        {
            if (AssemblyLoadContext.GetLoadContext(assembly) is not { } context || !Reports.TryGetValue(context, out var report)) continue;
            report(failure);
            return true;
        }

        return false;
    }
}
