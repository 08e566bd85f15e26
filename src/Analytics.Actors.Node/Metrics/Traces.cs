using System.Diagnostics;
using System.Globalization;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Outputs;
using TopicPartition = Analytics.Actors.Core.TopicPartition;

namespace Analytics.Actors.Node.Metrics;

/// <summary>
/// Creates tracing activities for consumed records, module calls and uploads. Names and attributes follow the OpenTelemetry conventions for messaging
/// and Kafka. Without a listener, no activity is created.
/// </summary>
/// <remarks>A context is a W3C traceparent with its tracestate. Starting an activity does not change the thread's current activity.</remarks>
internal static class Traces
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

    /// <summary>The context of an activity in the form that <see cref="Read"/> takes.</summary>
    public static string? ContextOf(Activity? activity) => TraceText.Join(activity?.Id, activity?.TraceStateString);

    /// <summary>Traces the consumption of a record.</summary>
    /// <returns>The context for the further processing of the record.</returns>
    public static string? Received(TopicPartition partition, long offset, string group, in ActivityContext from)
    {
        using var activity = Begin(ActivityKind.Consumer, $"process {partition.Topic}", from, []);
        Describe(activity, "process", partition)?.SetTag("messaging.consumer.group.name", group).SetTag("kafka.offset", offset);
        return ContextOf(activity);
    }

    /// <summary>Starts the activity of an upload. The caller must end the activity.</summary>
    /// <param name="causes">The contexts of the records that caused the upload, oldest first.</param>
    public static Activity? BeginSend(TopicPartition partition, IReadOnlyList<string> causes) =>
        Describe(Begin(ActivityKind.Producer, $"send {partition.Topic}", causes), "send", partition);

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

    private static Activity? Describe(Activity? activity, string operation, TopicPartition partition) => activity?
        .SetTag("messaging.system.name", "kafka").SetTag("messaging.operation.name", operation).SetTag("messaging.operation.type", operation)
        .SetTag("messaging.destination.name", partition.Topic)
        .SetTag("messaging.destination.partition.id", partition.Partition.ToString(CultureInfo.InvariantCulture));

    // The parent is the newest sampled context, or else the newest context, so the activity appears in a sampled trace. The other contexts become links.
    private static Activity? Begin(ActivityKind kind, string name, IReadOnlyList<string> causes)
    {
        var contexts = causes.Select(Read).OfType<ActivityContext>().OrderBy(context => context.TraceFlags & ActivityTraceFlags.Recorded).ToList();
        return contexts.Count == 0 ? null : Begin(kind, name, contexts[^1], contexts.SkipLast(1).Select(context => new ActivityLink(context)));
    }

    private static Activity? Begin(ActivityKind kind, string name, in ActivityContext parent, IEnumerable<ActivityLink> links)
    {
        var current = Activity.Current;
        var begun = Source.StartActivity(name, kind, parent, null, links);
        Activity.Current = current;
        return begun;
    }
}
