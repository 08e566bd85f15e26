using Analytics.Actors.Core;
using Analytics.Actors.Engine.Cluster;

namespace Analytics.Actors.Simulation;

// Node registrations, cluster events and the lease.
partial class MemoryCheckpointStore
{
    private readonly SortedDictionary<string, StoredNode> nodes = new(StringComparer.Ordinal);
    private readonly List<NumberedEvent> events = [];
    private long lastEvent;
    private string founded = "";
    private (string? Owner, long UntilMs) lease;

    private long NowMs => clockMs?.Invoke() ?? 0;

    public ValueTask<IReadOnlyList<NodeRow>> RegisterAsync(NodeEntry entry, CancellationToken cancellation)
    {
        cancellation.ThrowIfCancellationRequested();
        lock (gate)
        {
            RequireOpen();
            if (!nodes.TryGetValue(entry.Node, out var stored)) nodes.Add(entry.Node, stored = new StoredNode { Entry = entry });
            var mayWrite = stored.Entry.Session == entry.Session ? stored.Entry.State != NodeState.Down : !stored.Superseded.Contains(entry.Session);
            if (mayWrite)
            {
                if (stored.Entry.Session != entry.Session) stored.Superseded.Add(stored.Entry.Session);
                stored.Entry = entry;
                stored.SeenMs = NowMs;
            }

            return ValueTask.FromResult(Rows());
        }
    }

    public ValueTask<IReadOnlyList<NodeRow>> ReadNodesAsync(CancellationToken cancellation)
    {
        cancellation.ThrowIfCancellationRequested();
        lock (gate)
        {
            RequireOpen();
            return ValueTask.FromResult(Rows());
        }
    }

    public ValueTask NoteRivalAsync(string node, string rival, CancellationToken cancellation)
    {
        cancellation.ThrowIfCancellationRequested();
        lock (gate)
        {
            RequireOpen();
            if (nodes.TryGetValue(node, out var stored)) stored.Rival = rival;
            return ValueTask.CompletedTask;
        }
    }

    public ValueTask<IReadOnlyList<ShardOwnerRow>> ReadOwnersAsync(CancellationToken cancellation)
    {
        cancellation.ThrowIfCancellationRequested();
        lock (gate)
        {
            RequireOpen();
            return ValueTask.FromResult<IReadOnlyList<ShardOwnerRow>>([.. Present.Select((shard, number) => shard.OwnerRow(new ShardId(number)))]);
        }
    }

    public ValueTask<IReadOnlyList<ShardId>> FenceNodeAsync(string node, string by, CancellationToken cancellation)
    {
        cancellation.ThrowIfCancellationRequested();
        ArgumentException.ThrowIfNullOrEmpty(node);
        lock (gate)
        {
            RequireOpen();
            IReadOnlyList<ShardId> fenced =
                [.. Enumerable.Range(0, count).Where(number => shards[number].FenceOwner(node)).Select(number => new ShardId(number))];
            if (nodes.TryGetValue(node, out var stored) && stored.Entry.State != NodeState.Left) stored.Entry = stored.Entry with { State = NodeState.Down };
            Append(ClusterEvent.Down(node, by, fenced));
            return ValueTask.FromResult(fenced);
        }
    }

    public ValueTask ForgetNodeAsync(string node, CancellationToken cancellation)
    {
        cancellation.ThrowIfCancellationRequested();
        lock (gate)
        {
            RequireOpen();
            nodes.Remove(node);
            return ValueTask.CompletedTask;
        }
    }

    public ValueTask AppendEventsAsync(IReadOnlyList<ClusterEvent> events, CancellationToken cancellation)
    {
        cancellation.ThrowIfCancellationRequested();
        lock (gate)
        {
            RequireOpen();
            foreach (var happened in events) Append(happened);
            return ValueTask.CompletedTask;
        }
    }

    public ValueTask<IReadOnlyList<NumberedEvent>> ReadEventsAsync(long? after, int limit, CancellationToken cancellation)
    {
        cancellation.ThrowIfCancellationRequested();
        lock (gate)
        {
            RequireOpen();
            return ValueTask.FromResult<IReadOnlyList<NumberedEvent>>(
                [.. after is { } last ? events.Where(happened => happened.Number > last).Take(limit) : events.TakeLast(limit)]);
        }
    }

    public ValueTask<string> FoundAsync(string session, string cluster, IReadOnlyCollection<Heartbeat> dead, CancellationToken cancellation)
    {
        cancellation.ThrowIfCancellationRequested();
        lock (gate)
        {
            RequireOpen();
            var living = Rows().Where(row => row.IsExpected && row.Entry.Session != session && !dead.Contains(row.Heartbeat));
            var isThere = founded.Length > 0 && living.Any(row => row.Entry.Member.Cluster == founded || row.Entry.Member.Address == founded);
            if (!isThere) (founded, lease) = (cluster, default);
            return ValueTask.FromResult(founded);
        }
    }

    public ValueTask<bool> LeaseAsync(string member, TimeSpan duration, CancellationToken cancellation)
    {
        cancellation.ThrowIfCancellationRequested();
        lock (gate)
        {
            RequireOpen();
            var isCurrent = lease.UntilMs >= NowMs && lease.UntilMs <= NowMs + duration.TotalMilliseconds;
            var isTaken = lease.Owner is { } owner && owner != member && isCurrent
                && Rows().Any(row => row.IsExpected && row.Entry.Member.Address == owner);
            if (isTaken || nodes.Values.Any(node => node.Removed == member)) return ValueTask.FromResult(false);
            lease = (member, NowMs + (long)duration.TotalMilliseconds);
            return ValueTask.FromResult(true);
        }
    }

    public ValueTask ReleaseLeaseAsync(string member, CancellationToken cancellation)
    {
        cancellation.ThrowIfCancellationRequested();
        lock (gate)
        {
            RequireOpen();
            if (lease.Owner == member) lease = default;
            return ValueTask.CompletedTask;
        }
    }

    public ValueTask<bool> NoteRemovedAsync(string by, IReadOnlyList<string> members, CancellationToken cancellation)
    {
        cancellation.ThrowIfCancellationRequested();
        lock (gate)
        {
            RequireOpen();
            if (nodes.Values.Any(node => node.Removed == by)) return ValueTask.FromResult(false);
            foreach (var node in nodes.Values.Where(node => members.Contains(node.Entry.Member.Address))) node.Removed = node.Entry.Member.Address;
            return ValueTask.FromResult(true);
        }
    }

    private void Append(ClusterEvent happened)
    {
        events.Add(new NumberedEvent(++lastEvent, NowMs, happened));
        if (events.Count > ClusterEvent.Kept && events.Count(IsAlike) > ClusterEvent.Kept) events.RemoveAt(events.FindIndex(IsAlike));

        bool IsAlike(NumberedEvent other) => other.Event.IsCommand == happened.IsCommand;
    }

    private IReadOnlyList<NodeRow> Rows() =>
        [.. nodes.Values.Select(node => new NodeRow(node.Entry, Math.Max(0, NowMs - node.SeenMs), node.Removed) { SeenMs = node.SeenMs, Rival = node.Rival })];

    /// <summary>A node's row, and the sessions that another process with the same node ID has superseded.</summary>
    private sealed class StoredNode
    {
        public required NodeEntry Entry { get; set; }
        public HashSet<string> Superseded { get; } = new(StringComparer.Ordinal);
        public long SeenMs { get; set; }
        public string Removed { get; set; } = "";
        public string Rival { get; set; } = "";
    }
}
