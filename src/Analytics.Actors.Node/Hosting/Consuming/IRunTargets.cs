using Analytics.Actors.Core.Nodes;

namespace Analytics.Actors.Node.Hosting.Consuming;

/// <summary>The mailboxes of the shard executors, as <see cref="SourceHub"/> uses them.</summary>
internal interface IRunTargets
{
    /// <summary>Posts a run without waiting, even to a full mailbox. Releases the run if the mailbox is closed.</summary>
    void Post(int executor, RunArrived arrived);

    /// <summary>False while any mailbox holds more than its limit.</summary>
    bool HasRoom { get; }

    /// <summary>
    /// Blocks until every mailbox is within its limit or closed. It also returns if no mailbox holds more than one run of this topic, so that a
    /// backlog in another topic does not delay it.
    /// </summary>
    /// <param name="topic">Null waits for room regardless of topics.</param>
    void WaitForRoom(string? topic);
}
