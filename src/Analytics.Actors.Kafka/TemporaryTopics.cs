using Analytics.Actors.Core;

namespace Analytics.Actors.Kafka;

/// <summary>
/// Manages the topics and consumer groups that one demo or benchmark needs on the user's brokers. It creates missing topics and deletes everything
/// that it created at the end. Existing topics are left unchanged. All clients must be closed before the cleanup.
/// </summary>
/// <param name="reportLeftover">Receives a message about anything that could not be deleted.</param>
internal sealed class TemporaryTopics(KafkaClientOptions options, Action<string> reportLeftover) : IAsyncDisposable
{
    private readonly TopicAdmin admin = new(options);
    private readonly HashSet<string> created = new(StringComparer.Ordinal);
    private readonly HashSet<string> groups = new(StringComparer.Ordinal);

    /// <summary>The admin client, for queries.</summary>
    public TopicAdmin Admin => admin;

    /// <summary>Ensures that the topic exists with this partition count. Throws <see cref="TopicException"/> if it exists with another count.</summary>
    public async Task<TopicState> EnsureAsync(string topic, int partitions, CancellationToken cancellation)
    {
        // Register the topic first, because it may be created even if the response is lost or the call is cancelled.
        var isRegistered = await admin.GetPartitionCountAsync(topic).ConfigureAwait(false) is null && created.Add(topic);
        var state = await admin.EnsureInternalTopicAsync(topic, partitions, cancellation).ConfigureAwait(false);
        if (isRegistered && !state.Created) created.Remove(topic);
        return state;
    }

    /// <summary>
    /// Registers the groups whose offsets are deleted at the end, and verifies the required ACLs. Without this check, the nodes would retry forever
    /// and only log the error.
    /// </summary>
    /// <param name="topics">The topics that the caller reads and writes.</param>
    /// <param name="unread">One of the caller's own topics that these groups do not read.</param>
    /// <exception cref="BrokerUnavailableException">The brokers deny an operation or do not respond.</exception>
    public async Task RequireAclsAsync(IReadOnlyCollection<string> names, IReadOnlyCollection<string> topics, string unread)
    {
        var forbidden = await admin.ForbiddenAsync(topics).ConfigureAwait(false);
        if (forbidden.Count > 0)
            throw new BrokerUnavailableException(
                $"The brokers at {options.BootstrapServers} do not authorize this user {forbidden[0]}. "
                    + (forbidden.Count > 1 ? $"Add the missing ACLs ({forbidden.Count - 1} more operations are denied)." : "Add the missing ACL."));
        foreach (var group in names)
        {
            groups.Add(group);
            await admin.RequireGroupAsync(group, new TopicPartition(unread, 0)).ConfigureAwait(false);
        }
    }

    /// <summary>Deletes the created topics and the registered groups early. A topic that is requested again is re-created.</summary>
    public async Task DeleteAsync(CancellationToken cancellation)
    {
        await admin.DeleteTopicsAsync(created, cancellation).ConfigureAwait(false);
        created.Clear();
        await admin.DeleteGroupsAsync(groups).ConfigureAwait(false);
        groups.Clear();
    }

    /// <summary>Deletes the topics and groups. Failures are reported instead of thrown, so that they do not hide why a run failed.</summary>
    public async ValueTask DisposeAsync()
    {
        try
        {
            await DeleteAsync(CancellationToken.None).ConfigureAwait(false);
        }
        catch (Exception failed) when (failed is TopicException or BrokerUnavailableException)
        {
            reportLeftover($"These temporary topics may not have been deleted: {string.Join(", ", created)}. Cause: {failed.Message}");
        }
        finally
        {
            admin.Dispose();
        }
    }
}
