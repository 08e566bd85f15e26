using Analytics.Actors.Kafka.Lookups;
using Confluent.Kafka;
using Confluent.Kafka.Admin;

namespace Analytics.Actors.Kafka;

/// <summary>
/// Queries the brokers for the ACLs that this user lacks. An unauthorised client retries forever and only logs the error, so this check reports the
/// missing Kafka operation up front.
/// </summary>
internal sealed class AclCheck(IAdminClient admin, TimeSpan timeout)
{
    private static readonly TimeSpan ResponseTimeout = TimeSpan.FromSeconds(3);

    /// <summary>Returns the denied operations on the topics. See <see cref="TopicAdmin.ForbiddenAsync"/>.</summary>
    public async Task<IReadOnlyList<string>> OfTopicsAsync(IReadOnlyCollection<string> topics, bool isRead)
    {
        var described = await DescribeAsync(topics).ConfigureAwait(false);
        return
        [
            .. described.Where(topic => topic.Error.Code == ErrorCode.TopicAuthorizationFailed).Select(topic => $"to describe topic {topic.Name} (Describe)"),
            .. described.Where(topic => Lacks(topic, AclOperation.Write)).Select(topic => $"to write to topic {topic.Name} (Write)"),
            .. described.Where(topic => isRead && Lacks(topic, AclOperation.Read)).Select(topic => $"to read topic {topic.Name} (Read)"),
        ];
    }

    /// <summary>Returns the topics for which the brokers report that this user lacks the Read ACL.</summary>
    public async Task<HashSet<string>> UnreadableAsync(IReadOnlyCollection<string> topics) =>
        [.. (await DescribeAsync(topics).ConfigureAwait(false)).Where(topic => Lacks(topic, AclOperation.Read)).Select(topic => topic.Name)];

    /// <summary>Returns true if this user may not describe the group. A client would then look for the group coordinator forever.</summary>
    public async Task<bool> IsGroupDeniedAsync(string group)
    {
        try
        {
            await admin.DescribeConsumerGroupsAsync([group], new DescribeConsumerGroupsOptions { RequestTimeout = timeout }).ConfigureAwait(false);
            return false;
        }
        catch (DescribeConsumerGroupsException refused)
        {
            // A group that does not exist is not an error.
            return refused.Results.ConsumerGroupDescriptions.Any(description => description.Error.Code == ErrorCode.GroupAuthorizationFailed);
        }
        catch (KafkaException failed)
        {
            throw new BrokerUnavailableException($"Cannot describe consumer group {group}: {failed.Error.Reason}", failed);
        }
    }

    private static bool Lacks(TopicDescription topic, AclOperation operation) =>
        topic.AuthorizedOperations is { Count: > 0 } allowed && !allowed.Contains(operation);

    private async Task<IReadOnlyList<TopicDescription>> DescribeAsync(IReadOnlyCollection<string> topics)
    {
        try
        {
            var limit = timeout < ResponseTimeout ? timeout : ResponseTimeout;
            return await TopicDescriptions.ReadAsync(admin.Handle, topics, limit, withOperations: true).ConfigureAwait(false);
        }
        catch (KafkaException)
        {
            // An embedded broker does not support this request. If a broker is unreachable, later operations report that.
            return [];
        }
    }
}
