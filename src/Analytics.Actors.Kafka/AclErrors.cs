using System.Collections.Concurrent;
using Confluent.Kafka;

namespace Analytics.Actors.Kafka;

/// <summary>
/// Tracks the brokers' authorization errors by resource, so that an operator can see which ACL is missing. Clients keep retrying, and an entry is
/// removed when access succeeds. Thread-safe.
/// </summary>
internal sealed class AclErrors
{
    private readonly ConcurrentDictionary<string, string> missing = new(StringComparer.Ordinal);

    /// <summary>The authorization error for each partition, topic or group, by name.</summary>
    public IReadOnlyDictionary<string, string> All => missing;

    internal bool HasAny => !missing.IsEmpty;

    internal static bool IsDenial(ErrorCode code) =>
        code is ErrorCode.TopicAuthorizationFailed or ErrorCode.GroupAuthorizationFailed or ErrorCode.ClusterAuthorizationFailed;

    internal void Add(string what, Error error) => missing[what] = error.Reason;

    internal void Remove(string what) => missing.TryRemove(what, out _);
}
