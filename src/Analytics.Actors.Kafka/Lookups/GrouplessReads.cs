using Confluent.Kafka;

namespace Analytics.Actors.Kafka.Lookups;

/// <summary>Reads assigned partitions for a user who may have no ACL for a consumer group.</summary>
internal static class GrouplessReads
{
    /// <summary>Returns the next record, or null if there is none yet. This method may return null before the timeout.</summary>
    public static ConsumeResult<byte[]?, byte[]?>? Poll(this IConsumer<byte[]?, byte[]?> consumer, TimeSpan timeout)
    {
        try
        {
            return consumer.Consume(timeout);
        }
        catch (ConsumeException denied) when (denied.Error.Code == ErrorCode.GroupAuthorizationFailed)
        {
            // The client looks for its group's coordinator, although fetches do not need one.
            return null;
        }
    }
}
