using System.Diagnostics;
using System.Globalization;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Modules.Diagnostics;
using TopicPartition = Analytics.Actors.Core.TopicPartition;

namespace Analytics.Actors.Node.Metrics;

/// <summary>Traces consumed records and uploads. Names and attributes follow the OpenTelemetry conventions for messaging and Kafka.</summary>
internal static class Traces
{
    /// <summary>The context of an activity in the form that <see cref="Activities.Read"/> takes.</summary>
    public static string? ContextOf(Activity? activity) => TraceText.Join(activity?.Id, activity?.TraceStateString);

    /// <summary>Traces the consumption of a record.</summary>
    /// <returns>The context for the further processing of the record.</returns>
    public static string? Received(TopicPartition partition, long offset, string group, in ActivityContext from)
    {
        using var activity = Activities.Begin(ActivityKind.Consumer, $"process {partition.Topic}", from, []);
        Describe(activity, "process", partition)?.SetTag("messaging.consumer.group.name", group).SetTag("kafka.offset", offset);
        return ContextOf(activity);
    }

    /// <summary>Starts the activity of an upload. The caller must end the activity.</summary>
    /// <param name="causes">The contexts of the records that caused the upload, oldest first.</param>
    public static Activity? BeginSend(TopicPartition partition, IReadOnlyList<string> causes) =>
        Describe(Activities.Begin(ActivityKind.Producer, $"send {partition.Topic}", causes), "send", partition);

    private static Activity? Describe(Activity? activity, string operation, TopicPartition partition) => activity?
        .SetTag("messaging.system.name", "kafka").SetTag("messaging.operation.name", operation).SetTag("messaging.operation.type", operation)
        .SetTag("messaging.destination.name", partition.Topic)
        .SetTag("messaging.destination.partition.id", partition.Partition.ToString(CultureInfo.InvariantCulture));
}
