using Analytics.Actors.Engine.Cluster;
using Analytics.Actors.Node.Membership;
using Analytics.Actors.Simulation;
using Microsoft.Extensions.Logging.Abstractions;

namespace Analytics.Actors.Tests.Node.Membership;

/// <summary>A store and its nodes on virtual time, without actor systems. A node sends a heartbeat only when the test says so.</summary>
internal sealed class Registrars
{
    public Registrars()
    {
        DatabaseClock = new ShiftedClock(Time);
        Database = new MemoryCheckpointStore("00c0ffee0000", () => DatabaseClock.GetUtcNow().ToUnixTimeMilliseconds());
        _ = Database.OpenAsync("group", 4, default).AsTask().Result;
    }

    public FakeTimeProvider Time { get; } = new(new DateTimeOffset(2025, 5, 1, 8, 0, 0, TimeSpan.Zero));

    public ShiftedClock DatabaseClock { get; }

    public MemoryCheckpointStore Database { get; }

    /// <summary>Creates a node whose member address is its id.</summary>
    public ClusterRegistrar Add(string node, string machine = "10.0.0.1", IClusterStore? store = null, TimeProvider? time = null, string role = "shard") => new(
        store ?? Database,
        new NodeIdentity(node, "1.2.3", [role], Time.GetUtcNow(), () => "", () => Task.FromResult(default(NodeStats))) { Machine = machine },
        time ?? Time, NullLogger.Instance)
    {
        Member = MemberEntry.None with { Address = node },
    };

    /// <summary>Advances the time in heartbeat intervals, in each of which these nodes send a heartbeat.</summary>
    public async Task RunAsync(int seconds, params ClusterRegistrar[] nodes)
    {
        for (var left = TimeSpan.FromSeconds(seconds); left > TimeSpan.Zero; left -= ClusterRegistrar.Interval)
        {
            Time.Advance(ClusterRegistrar.Interval);
            foreach (var node in nodes) await node.RefreshAsync(default);
        }
    }
}
