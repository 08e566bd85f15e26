using System.ComponentModel;
using System.ComponentModel.DataAnnotations;
using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Node.Configuration.Declarations;

namespace Analytics.Actors.Node.Configuration;

/// <summary>The section <c>limits</c>. The engine's settings have the same names.</summary>
internal sealed record LimitOptions
{
    [Description("The number of records per shard that may wait while their stations are loaded from the database.")]
    [Range(1, 10_000_000)]
    public int MailboxMessages { get; init; } = 10_000;

    [Description("The bytes that may wait for the executors of the node, and in each shard for its stations. It is at least `maxRecordBytes`.")]
    [Range(1, 1L << 40)]
    public long MailboxBytes { get; init; } = 16L * 1024 * 1024;

    [Description(
        "The number of unfinished module calls per shard. A record that waits for its stations to be loaded counts as one call per station. One group of "
        + "related topics uses about 85% of the limit at most. While a module is suspended, this limit and `limits.callBytes` are 20% higher.")]
    [Range(1, 1_000_000)]
    public int CallsInFlight { get; init; } = 10_000;

    [Description(
        "The estimated size, in bytes of JSON, of the inputs of a shard's unfinished module calls. Raise it if a vectorized module with large inputs gets "
        + "too few stations per call.")]
    [Range(1, 1L << 40)]
    public long CallBytes { get; init; } = 4L * 1024 * 1024;

    [Description("The kilobytes that a Kafka consumer prefetches.")]
    [Range(1, 2_097_151)]
    public int QueuedMaxMessagesKbytes { get; init; } = 65_536;

    [Description(
        "The number of stations that each shard keeps in memory. Other stations are loaded from the database on demand. Stations with pending calls stay in "
        + "memory.")]
    [Range(1, 100_000_000)]
    public int Entities { get; init; } = 10_000;

    [Description("A station is removed from memory after it has been idle for this many seconds.")]
    [Range(1, 31_536_000)]
    public long PassivateAfterSeconds { get; init; } = 600;

    [Description("Use 2 MB pages for a managed heap of 512 MB or more, if Linux lets the process request them (madvise).")]
    public bool HugePages { get; init; } = true;

    internal static LimitOptions Read(ConfigurationObject section, int recordBytesMax)
    {
        var options = section.Bind<LimitOptions>();
        section.Close();
        if (options.MailboxBytes >= recordBytesMax) return options;
        section.ValueOf(nameof(MailboxBytes))?.Reject(
            $"must be at least \"maxRecordBytes\" ({recordBytesMax}), so that the largest record fits into a mailbox");
        return options with { MailboxBytes = recordBytesMax };
    }
}
