using Analytics.Actors.Engine.Nodes;

namespace Analytics.Actors.Node.Hosting.Calls;

/// <summary>Runs the node's <see cref="IsolationCoordinator"/> for the threads of all shard executors.</summary>
/// <param name="post">Posts a message to the mailbox of an executor. It must not block.</param>
internal sealed class IsolationHub(int executors, Action<int, NodeMessage> post)
{
    private readonly Lock gate = new();
    private readonly IsolationCoordinator coordinator = new(executors);
    private readonly List<(int Executor, IsolationMessage Message)> messages = [];

    public void Execute(int executor, IsolationEffect effect)
    {
        // Posting under the lock keeps the coordinator's messages in order.
        lock (gate)
        {
            messages.Clear();
            coordinator.Handle(executor, effect, messages);
            foreach (var (to, message) in messages) post(to, message);
        }
    }
}
