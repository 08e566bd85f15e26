using System.Diagnostics;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Records;

namespace Analytics.Actors.Modules.Diagnostics;

/// <summary>The product's source of tracing activities, and the activities of module calls. Without a listener, no activity is created.</summary>
/// <remarks>A context is a W3C traceparent with its tracestate. Starting an activity does not change the thread's current activity.</remarks>
internal static class Activities
{
    public const string Name = "Analytics.Actors";

    private static readonly ActivitySource Source = new(Name);

    /// <summary>Whether any listener is attached.</summary>
    public static bool IsEnabled => Source.HasListeners();

    /// <summary>
    /// Parses a trace context, or returns null if it is invalid. Every context is treated as remote, so an unsampled activity still becomes the current
    /// activity for a module's own activities.
    /// </summary>
    public static ActivityContext? Read(string? traceParent) =>
        traceParent is not null && TraceText.Split(traceParent) is var (parent, state)
        && ActivityContext.TryParse(parent, state, isRemote: true, out var context) ? context : null;

    /// <summary>Starts the activity of a module call. <see cref="EndCall"/> ends the activity.</summary>
    public static Activity? BeginCall(ModuleCall call) => call.TraceParents.Count == 0 ? null
        : Begin(ActivityKind.Internal, $"call {call.Module.Name}", call.TraceParents)?
            .SetTag("analytics.module", call.Module.Name).SetTag(call.Module.HandlerOf is null ? "analytics.station" : "analytics.batch", call.Input.Station)
            .SetTag("analytics.attempt", call.Id.Attempt);

    public static void EndCall(Activity activity, in CallOutcome outcome)
    {
        if (outcome.Kind is CallOutcomeKind.Error or CallOutcomeKind.Timeout) Fail(activity, outcome.Kind.Label(), outcome.Reason);
        activity.Dispose();
    }

    /// <param name="kind">The error type, from a small fixed set.</param>
    public static void Fail(Activity activity, string kind, string? reason) => activity.SetTag("error.type", kind).SetStatus(ActivityStatusCode.Error, reason);

    /// <summary>The parent is the newest sampled context, or else the newest one. The other contexts become links.</summary>
    public static Activity? Begin(ActivityKind kind, string name, IReadOnlyList<string> causes)
    {
        var contexts = causes.Select(Read).OfType<ActivityContext>().OrderBy(context => context.TraceFlags & ActivityTraceFlags.Recorded).ToList();
        return contexts.Count == 0 ? null : Begin(kind, name, contexts[^1], contexts.SkipLast(1).Select(context => new ActivityLink(context)));
    }

    public static Activity? Begin(ActivityKind kind, string name, in ActivityContext parent, IEnumerable<ActivityLink> links)
    {
        var current = Activity.Current;
        var begun = Source.StartActivity(name, kind, parent, null, links);
        Activity.Current = current;
        return begun;
    }
}
