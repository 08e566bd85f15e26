using System.Globalization;
using Analytics.Actors.Engine.Fetching;

namespace Analytics.Actors.Simulation;

/// <summary>The size and the limits of one run. They are drawn from the seed and printed with it.</summary>
internal sealed record Scenario
{
    public required int Nodes { get; init; }
    public required int Shards { get; init; }
    public required int Stations { get; init; }
    public required int Records { get; init; }

    /// <summary>The number of records whose module call always kills the process.</summary>
    public required int Poisons { get; init; }
    public required int EnvelopeBytesMax { get; init; }
    public required int CallsInFlight { get; init; }
    public required long OutboxBytesMax { get; init; }

    /// <summary>The number of running calls from which a shard stops reading a backlog. It is not drawn, so that a seed keeps its other values.</summary>
    public int BusyCalls => 1 + (Records % 4);

    public int OpenBatchBytesMax { get; init; } = 32 * 1024 * 1024;

    /// <summary>The number of checkpoints with write-ahead attempts after a crash. It is small, so that this phase often ends within a run.</summary>
    public int WriteAheadCheckpoints => 1 + (Records / 4);

    /// <summary>The number of stations that a shard keeps in memory. It is often so small that stations are constantly passivated and reloaded.</summary>
    public required int Entities { get; init; }
    public required long PassivateAfterMs { get; init; }

    /// <summary>The number of stations of closed batches that a shard retains for late outcomes.</summary>
    public required int RetainedStationsMax { get; init; }
    public required int MailboxMessages { get; init; }
    public required long CheckpointIdleMs { get; init; }
    public long CheckpointDeferMs => 5 * CheckpointIdleMs;
    public required long CheckpointWaitingMs { get; init; }
    public required long ReleaseLimitMs { get; init; }

    /// <summary>True if source producers use transactions, whose markers occupy offsets.</summary>
    public bool IsTransactional { get; init; }

    /// <summary>The probability that a process starts with exactly-once output.</summary>
    public double ExactlyOnceShare { get; init; }

    /// <summary>How long the consumer group waits for a silent node.</summary>
    public required int SessionTimeoutMs { get; init; }

    /// <summary>The limits of the shared fetches. They are often so small that buffers fill, readers lag and fetches rewind.</summary>
    public required FetchLimits Fetching { get; init; }

    /// <summary>The run has no faults and its shards stay in place, so each node must fetch each record once.</summary>
    public bool IsCalm { get; init; }

    /// <summary>The reliability workload is a backlog in which chargers often queue transactions offline. Only planted bugs set this.</summary>
    public bool IsOfflineBacklog { get; init; }

    public static Scenario Draw(Random random, int? nodes)
    {
        int Small(int one, int small, int large) => random.Next(one) == 0 ? small : large;
        var drawnNodes = random.Next(1, 5);
        return new Scenario
        {
            Nodes = nodes ?? drawnNodes,
            Shards = random.Next(2, 5),
            Stations = random.Next(3, 12),
            Records = random.Next(20, 150),
            Poisons = random.Next(6) == 0 ? random.Next(1, 3) : 0,
            EnvelopeBytesMax = Small(3, 150, 512 * 1024),
            CallsInFlight = Small(4, 3, 10_000),
            OutboxBytesMax = Small(4, 2_000, 16 * 1024 * 1024),
            Entities = Small(2, random.Next(1, 4), 10_000),
            PassivateAfterMs = random.Next(1_000, 60_000),
            RetainedStationsMax = Small(4, 2, 100_000),
            MailboxMessages = Small(4, 2, 10_000),
            CheckpointIdleMs = random.Next(100, 1_000),
            CheckpointWaitingMs = random.Next(5, 100),
            ReleaseLimitMs = random.Next(100, 2_000),
            SessionTimeoutMs = random.Next(500, 2_000),
            Fetching = random.Next(3) == 0 ? FetchLimits.Default : FetchLimits.Default with
            {
                BufferBytes = Small(2, random.Next(1, 500), 3_000),
                WaitMs = random.Next(50, 1_000),
                ProgressBytes = Small(2, random.Next(100, 1_000), 1_000_000),
                NearOffsets = Small(2, random.Next(0, 3), 10),
                BacklogOffsets = Small(2, random.Next(0, 3), 10),
            },
        };
    }

    /// <summary>Formats the properties of a drawn record that are not zero or false as one line.</summary>
    public static string Describe(object drawn) => string.Join(", ", drawn.GetType().GetProperties()
        .Where(property => property.CanWrite)
        .Select(property => (property.Name, Value: property.GetValue(drawn)))
        .Where(option => option.Value is not (0 or 0.0 or false))
        .Select(option =>
            $"{option.Name} {(option.Value is double rate ? rate.ToString("0.####", CultureInfo.InvariantCulture) : Convert.ToString(option.Value, CultureInfo.InvariantCulture))}"));
}
