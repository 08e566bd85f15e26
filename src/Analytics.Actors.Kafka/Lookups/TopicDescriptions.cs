using System.Runtime.InteropServices;
using Confluent.Kafka;
using Confluent.Kafka.Admin;
using static Analytics.Actors.Kafka.KafkaNative;

namespace Analytics.Actors.Kafka.Lookups;

/// <summary>
/// Describes topics without their partitions. <c>DescribeTopicsAsync</c> of Confluent.Kafka never completes if a partition has no leader, so this class
/// calls librdkafka directly.
/// </summary>
internal static unsafe class TopicDescriptions
{
    // RD_KAFKA_ADMIN_OP_ANY
    private const int AnyOperation = 0;

    /// <summary>Returns the name, id and error of each topic. Throws <see cref="KafkaException"/> if the whole request fails.</summary>
    /// <param name="withOperations">True to include the operations that the ACLs allow.</param>
    public static Task<List<TopicDescription>> ReadAsync(Handle handle, IReadOnlyCollection<string> topics, TimeSpan timeout, bool withOperations) =>
        Task.Run(() =>
        {
            var client = ClientOf(handle);
            var isHeld = false;
            try
            {
                client.DangerousAddRef(ref isHeld);
                return Read(client.DangerousGetHandle(), [.. topics], timeout, withOperations);
            }
            finally
            {
                if (isHeld) client.DangerousRelease();
            }
        });

    /// <summary>Returns the id of a topic in Base64, or an empty string if the brokers have no topic ids.</summary>
    public static string IdOf(TopicDescription topic) => topic.TopicId?.ToString() is { } id && id.Any(character => character is not ('A' or '=')) ? id : "";

    /// <inheritdoc cref="ReadAsync"/>
    public static List<TopicDescription> Read(IntPtr client, string[] topics, TimeSpan timeout, bool withOperations)
    {
        var timeoutMs = (int)timeout.TotalMilliseconds;
        var names = rd_kafka_TopicCollection_of_topic_names(topics, (nuint)topics.Length);
        var options = rd_kafka_AdminOptions_new(client, AnyOperation);
        var queue = rd_kafka_queue_new(client);
        _ = rd_kafka_AdminOptions_set_request_timeout(options, timeoutMs, null, 0);
        _ = rd_kafka_AdminOptions_set_include_authorized_operations(options, withOperations ? 1 : 0);
        rd_kafka_DescribeTopics(client, names, options, queue);
        // librdkafka reports the request's own timeout as a result.
        var result = rd_kafka_queue_poll(queue, 2 * timeoutMs);
        try
        {
            if (result == IntPtr.Zero) throw new KafkaException(ErrorCode.Local_TimedOut);
            if (rd_kafka_event_error(result) is not 0 and var code)
                throw new KafkaException(new Error((ErrorCode)code, Marshal.PtrToStringUTF8(rd_kafka_event_error_string(result))));
            var described = rd_kafka_DescribeTopics_result_topics(result, out var count);
            return [.. new ReadOnlySpan<IntPtr>(described, (int)count).ToArray().Select(Convert)];
        }
        finally
        {
            if (result != IntPtr.Zero) rd_kafka_event_destroy(result);
            rd_kafka_queue_destroy(queue);
            rd_kafka_AdminOptions_destroy(options);
            rd_kafka_TopicCollection_destroy(names);
        }
    }

    private static TopicDescription Convert(IntPtr topic)
    {
        var id = rd_kafka_TopicDescription_topic_id(topic);
        var operations = rd_kafka_TopicDescription_authorized_operations(topic, out var count);
        return new TopicDescription
        {
            Name = Marshal.PtrToStringUTF8(rd_kafka_TopicDescription_name(topic)),
            Error = new Error((ErrorCode)rd_kafka_error_code(rd_kafka_TopicDescription_error(topic))),
            TopicId = new Uuid(rd_kafka_Uuid_most_significant_bits(id), rd_kafka_Uuid_least_significant_bits(id)),
            AuthorizedOperations = operations is null ? null : [.. new ReadOnlySpan<AclOperation>(operations, (int)count)],
        };
    }
}
