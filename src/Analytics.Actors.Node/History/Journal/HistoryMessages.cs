using System.Security.Cryptography;
using System.Text;
using Akka.Cluster.Sharding;

namespace Analytics.Actors.Node.History.Journal;

/// <summary>Asks a station's actor to store results atomically. The request is idempotent, so the sender repeats it until it succeeds.</summary>
internal sealed record StoreResults(string Station, IReadOnlyList<StationResult> Results);

/// <summary>Asks a station's actor to delete its history, and to reject results that were uploaded at or before <paramref name="AtMs"/>.</summary>
internal sealed record ForgetStation(string Station, long AtMs);

/// <summary>The reply to a request whose effects are durable.</summary>
/// <param name="Stored">The number of new events. Duplicate, expired and forgotten results do not count.</param>
internal sealed record HistoryDone(int Stored);

/// <summary>The reply to a request that must be repeated.</summary>
internal sealed record HistoryFailed(string Reason);

/// <summary>Stops a station's actor after its pending writes. A <c>PoisonPill</c> would overtake them.</summary>
internal sealed class StopHistory
{
    public static StopHistory Instance { get; } = new();
}

/// <summary>Routes requests to the actor of their station. The entity id is also the persistence id.</summary>
internal sealed class HistoryExtractor() : HashCodeMessageExtractor(Shards)
{
    /// <summary>All nodes of a cluster must use the same number.</summary>
    public const int Shards = 32;

    // Akka.Persistence.Sql declares 255 characters for a persistence id.
    private const int StationLengthMax = 200;

    /// <summary>A station id is hashed if it is too long, or if it contains the null character, which PostgreSQL cannot store in text.</summary>
    public static string EntityOf(string station) => station.Length <= StationLengthMax && !station.Contains('\0')
        ? $"station-{station}"
        : $"station#{Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(station)))}";

    public override string? EntityId(object message) => message switch
    {
        StoreResults store => EntityOf(store.Station),
        ForgetStation forget => EntityOf(forget.Station),
        _ => null,
    };
}
