using Analytics.Actors.Engine.Cluster;

namespace Analytics.Actors.Node.Membership.Heartbeats;

/// <summary>
/// Times the heartbeats in the nodes' rows with this process's monotonic clock. A node is alive while its heartbeat changes, so no step of a wall clock
/// makes it look dead. Only the age of a heartbeat that was already there at the first reading is an estimate by the store's clock.
/// </summary>
internal sealed class HeartbeatWatch(TimeProvider time)
{
    private static readonly TimeSpan VanishedAfter = TimeSpan.FromMilliseconds(NodeRow.VanishedAfterMs);

    private volatile Reading? last;
    private volatile bool isInterrupted;

    /// <summary>The time since the last reading, or null if there was none.</summary>
    public TimeSpan? Age => last is { } reading ? time.GetElapsedTime(reading.SentAt) : null;

    /// <summary>
    /// The time for which all readings have been punctual, including the reading in progress. Silence proves something only within this time, because
    /// no node can send heartbeats while the store is unavailable.
    /// </summary>
    public TimeSpan SteadyFor => !isInterrupted && last is { } reading && Age <= VanishedAfter ? time.GetElapsedTime(reading.SteadySince) : TimeSpan.Zero;

    /// <summary>The rows of the last reading, with their current ages.</summary>
    public IReadOnlyList<NodeRow> Rows
    {
        get
        {
            if (last is not { } reading) return [];
            var readMs = (long)time.GetElapsedTime(reading.SentAt).TotalMilliseconds;
            return [.. reading.Rows.Select(watched => watched.Row with { AgeMs = watched.AgeMsAt(reading.SentAt, time) + readMs, ReadMs = readMs })];
        }
    }

    /// <summary>Returns whether this process has watched the node stay silent for longer than the limit.</summary>
    public bool HasSeenSilence(NodeRow row, TimeSpan limit) => SteadyFor >= limit && row.SilentMs > limit.TotalMilliseconds;

    /// <summary>Returns whether this process has watched the node stay silent for so long that it counts as vanished.</summary>
    public bool HasSeenVanish(NodeRow row) => row.IsExpected && HasSeenSilence(row, VanishedAfter);

    /// <summary>Records a reading that has just returned. Calls must not overlap.</summary>
    /// <param name="sentAt">The timestamp before the request.</param>
    public void Add(IReadOnlyList<NodeRow> rows, long sentAt)
    {
        var now = time.GetTimestamp();
        var before = last;
        var steadySince = !isInterrupted && Age <= VanishedAfter ? before!.SteadySince : now;
        last = new Reading([.. rows.Select(row => Watch(row, before, now))], sentAt, steadySince);
        isInterrupted = false;
    }

    /// <summary>Records that a reading has failed.</summary>
    public void Interrupt() => isInterrupted = true;

    private WatchedRow Watch(NodeRow row, Reading? before, long now)
    {
        if (before is null) return new WatchedRow(row, row.AgeMs, now);
        if (before.Rows.Find(watched => watched.Row.Heartbeat == row.Heartbeat) is { } unchanged) return unchanged with { Row = row };
        // The heartbeat is from after the previous reading. The store's estimate of its age is used only if it agrees with that.
        var isPlausible = row.AgeMs <= time.GetElapsedTime(before.SentAt, now).TotalMilliseconds;
        return new WatchedRow(row, isPlausible ? row.AgeMs : 0, now);
    }

    private sealed record Reading(List<WatchedRow> Rows, long SentAt, long SteadySince);

    /// <param name="FirstAgeMs">The age of the heartbeat when it was first read.</param>
    private sealed record WatchedRow(NodeRow Row, long FirstAgeMs, long FirstReadAt)
    {
        public long AgeMsAt(long timestamp, TimeProvider time) =>
            FirstAgeMs + Math.Max(0, (long)time.GetElapsedTime(FirstReadAt, timestamp).TotalMilliseconds);
    }
}
