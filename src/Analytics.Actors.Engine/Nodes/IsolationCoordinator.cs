using Analytics.Actors.Engine.Shards;

namespace Analytics.Actors.Engine.Nodes;

/// <summary>An effect that the host passes to the process's <see cref="IsolationCoordinator"/>, in the order in which its executor emitted it.</summary>
internal closed record IsolationEffect : NodeEffect;

/// <summary>The executor has a call that must run alone.</summary>
internal sealed record RequestIsolation : IsolationEffect;

/// <summary>Responds to <see cref="CallsSuspended"/>: no call of the executor is running, and it dispatches none.</summary>
internal sealed record ReportCallsDrained : IsolationEffect;

/// <summary>Ends the turn that <see cref="IsolationGranted"/> began. The outcomes of its isolated calls have committed.</summary>
internal sealed record ReleaseIsolation : IsolationEffect;

/// <summary>A message of the <see cref="IsolationCoordinator"/>. Each executor must receive these messages in order, and exactly once.</summary>
internal closed record IsolationMessage : NodeMessage;

/// <summary>The executor must dispatch no call until <see cref="CallsResumed"/>. It responds with <see cref="ReportCallsDrained"/>.</summary>
internal sealed record CallsSuspended : IsolationMessage;

/// <summary>No call is running in the process. The executor runs its isolated calls, and then emits <see cref="ReleaseIsolation"/>.</summary>
internal sealed record IsolationGranted : IsolationMessage;

/// <summary>The turn has ended, and the executor may dispatch its deferred calls.</summary>
internal sealed record CallsResumed : IsolationMessage;

/// <summary>
/// Extends <see cref="CallIsolation"/> to all shard executors of a process, because a crash counts against the calls of all of them. It grants
/// turns to the executors in the order of their requests.
/// </summary>
/// <remarks>Invariants: An executor has the turn only while every executor is suspended and drained. Every executor is resumed between two turns,
/// so isolated calls cannot starve the other calls.</remarks>
internal sealed class IsolationCoordinator(int executors)
{
    // The first request is the one being served.
    private readonly Queue<int> requests = new();
    private readonly HashSet<int> drained = [];

    /// <summary>Handles the effect of one executor, and adds the messages that the host must deliver.</summary>
    public void Handle(int executor, IsolationEffect effect, List<(int Executor, IsolationMessage Message)> messages)
    {
        // A missing case leaves this variable unassigned, which fails the build.
        Exception unhandled;
        switch (effect)
        {
            case RequestIsolation when !requests.Contains(executor):
                requests.Enqueue(executor);
                if (requests.Count == 1) Broadcast(new CallsSuspended(), messages);
                return;
            case ReportCallsDrained when requests.Count > 0 && !drained.Contains(executor):
                drained.Add(executor);
                if (drained.Count == executors) messages.Add((requests.Peek(), new IsolationGranted()));
                return;
            case ReleaseIsolation when drained.Count == executors && requests.Peek() == executor:
                requests.Dequeue();
                drained.Clear();
                Broadcast(new CallsResumed(), messages);
                if (requests.Count > 0) Broadcast(new CallsSuspended(), messages);
                return;
            case RequestIsolation or ReportCallsDrained or ReleaseIsolation:
                throw new InvalidOperationException($"Shard executor {executor} emitted {effect.GetType().Name} out of order.");
            case null: unhandled = new ArgumentNullException(nameof(effect)); break;
        }

        throw unhandled;
    }

    private void Broadcast(IsolationMessage message, List<(int Executor, IsolationMessage Message)> messages)
    {
        for (var executor = 0; executor < executors; executor++) messages.Add((executor, message));
    }
}
