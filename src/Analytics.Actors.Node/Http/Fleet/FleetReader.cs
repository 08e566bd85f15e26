using Analytics.Actors.Charging.Uptime;
using Analytics.Actors.Core;
using Analytics.Actors.Node.Hosting;
using Analytics.Actors.Node.Hosting.Administration;

namespace Analytics.Actors.Node.Http.Fleet;

/// <summary>Says which stations to read, and how to calculate their figures.</summary>
/// <param name="IsWholeFleet">True if <paramref name="Shards"/> has all shards.</param>
internal sealed record FleetRequest(
    IReadOnlyList<SourceViews> Views, UptimePolicy Policy, IReadOnlyList<ShardId> Shards, bool IsWholeFleet, PeriodChoice Period = default)
{
    /// <summary>True to calculate <see cref="FleetSnapshot.Days"/>, which notifications and metrics do not need.</summary>
    public bool HasTrend { get; init; }

    /// <param name="shards">Null for all shards.</param>
    public static FleetRequest Of(INodeInfo node, IReadOnlyList<SourceViews> views, IReadOnlyList<ShardId>? shards = null)
    {
        shards ??= [.. Enumerable.Range(0, node.Options.Shards).Select(number => new ShardId(number))];
        return new FleetRequest(views, FleetPolicies.Of(node.Pipeline), shards, shards.Count == node.Options.Shards);
    }

    public bool Resembles(FleetRequest other) =>
        Policy == other.Policy && Period == other.Period && HasTrend == other.HasTrend
        && Views.SequenceEqual(other.Views) && Shards.SequenceEqual(other.Shards);
}

/// <summary>The stations of some shards, as their last checkpoints describe them.</summary>
/// <param name="AtMs">The time of the current states.</param>
/// <param name="Stations">Sorted by id.</param>
internal sealed record FleetSnapshot(FleetRequest Request, long AtMs, IReadOnlyList<FleetStation> Stations)
{
    /// <summary>The times of all guns on each day of the period, oldest first. Empty unless the request has a trend.</summary>
    public IReadOnlyList<FleetFigures> Days { get; init; } = [];

    /// <summary>The rows of the tables that match no charger, in sentences.</summary>
    public IReadOnlyList<string> TableWarnings { get; init; } = [];
}

/// <summary>
/// Reads the fleet from the store, so that passivated stations count and stay passivated. Nothing is read until somebody asks, and
/// concurrent callers share one read.
/// </summary>
/// <param name="pauseFactor">A snapshot is reused for this multiple of the time that it took to read, which limits the load on the
/// store.</param>
internal sealed class FleetReader(StoredRows stored, TimeProvider time, int pauseFactor, TimeSpan maxAge)
{
    // More concurrent reads would take all connections from the shards that load stations.
    private const int ShardsAtOnce = 2;

    private static readonly TimeSpan MinAge = TimeSpan.FromSeconds(1);

    private readonly Lock gate = new();
    private readonly List<(FleetRequest Request, Task<FleetSnapshot> Snapshot)> recent = [];
    private readonly Dictionary<FleetSnapshot, (long FinishedAt, TimeSpan Lifetime)> lifetimes = new(ReferenceEqualityComparer.Instance);
    private Task previous = Task.CompletedTask;
    private volatile FleetSnapshot? lastCompleted;

    /// <summary>The result of the last successful read, of any age and request. Null before the first one.</summary>
    public FleetSnapshot? LastCompleted => lastCompleted;

    public Task<FleetSnapshot> ReadAsync(FleetRequest request)
    {
        lock (gate)
        {
            recent.RemoveAll(known => HasExpired(known.Snapshot));
            if (recent.Find(known => known.Request.Resembles(request)).Snapshot is { } shared) return shared;
            var earlier = previous;
            var snapshot = Task.Run(() => ReadStoreAsync(request, earlier));
            previous = snapshot;
            recent.Add((request, snapshot));
            return snapshot;
        }
    }

    private bool HasExpired(Task<FleetSnapshot> read)
    {
        if (!read.IsCompletedSuccessfully) return read.IsCompleted;
        var (finishedAt, lifetime) = lifetimes[read.Result];
        return time.GetElapsedTime(finishedAt) >= lifetime && lifetimes.Remove(read.Result);
    }

    /// <param name="earlier">The read of another period. Reads take turns, so that the load on the store has the same limit.</param>
    private async Task<FleetSnapshot> ReadStoreAsync(FleetRequest request, Task earlier)
    {
        await earlier.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        var startedAt = time.GetTimestamp();
        var assembler = new FleetAssembler(request, time.GetUtcNow().ToUnixTimeMilliseconds());
        List<string> topics = [.. request.Views.SelectMany(source => source.Names)];
        await Parallel.ForEachAsync(
            topics.Count == 0 ? [] : request.Shards, new ParallelOptions { MaxDegreeOfParallelism = ShardsAtOnce },
            async (shard, _) => assembler.Add(shard, await stored.WindowsOfTopicsAsync(shard, topics).ConfigureAwait(false))).ConfigureAwait(false);
        var snapshot = assembler.Finish();
        var lifetime = TimeSpan.FromTicks(Math.Clamp(time.GetElapsedTime(startedAt).Ticks * pauseFactor, MinAge.Ticks, maxAge.Ticks));
        lock (gate)
        {
            lastCompleted = snapshot;
            lifetimes[snapshot] = (time.GetTimestamp(), lifetime);
        }

        return snapshot;
    }
}
