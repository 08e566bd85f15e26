using Analytics.Actors.Core.Nodes;
using Analytics.Actors.Node.Hosting.Loop;

namespace Analytics.Actors.Node.Hosting.Consuming;

/// <summary>
/// Delivers runs to the executors' mailboxes. Each topic has its own lane, so a backlog in one topic does not delay another.
/// </summary>
/// <remarks>
/// Every mailbox has the node's full byte limit, because the executors share the runs at the front of an unkeyed partition. Any other run may belong
/// to one executor alone. It counts once per executor, so that such runs stay within the limit in all mailboxes together.
/// </remarks>
internal sealed class RunMailboxes(ShardRouter router)
{
    private readonly Mailbox<object>[] mailboxes = [.. Enumerable.Range(0, router.ExecutorCount).Select(router.MailboxOf)];

    /// <summary>Posts a run without waiting, even to a full mailbox. Releases the run if the mailbox is closed.</summary>
    public void Post(int executor, RunArrived arrived)
    {
        var run = arrived.Run;
        var isShared = arrived.Stream == FetchStream.Front && run.Opening.Reader is null;
        if (!mailboxes[executor].Post(arrived, isShared ? run.Weight : run.Weight * mailboxes.Length, LaneOf(run.Partition.Topic))) run.Release();
    }

    /// <summary>Blocks until every mailbox is within its limit, is closed, or holds at most one run of this topic.</summary>
    public void WaitForRoom(string topic)
    {
        foreach (var mailbox in mailboxes) mailbox.WaitForRoom(LaneOf(topic));
    }

    private static int LaneOf(string topic) => topic.GetHashCode(StringComparison.Ordinal);
}
