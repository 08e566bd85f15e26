using Analytics.Actors.Core.Configuration;

namespace Analytics.Actors.Node.Configuration;

/// <summary>The memory limits of a node. Reaching a limit pauses consumption (backpressure), so no queue grows without bound.</summary>
internal sealed record LimitOptions
{
    /// <summary>The maximum number of records per shard that wait for stations to be loaded from the database.</summary>
    public int MailboxMessages { get; init; } = 10_000;

    /// <summary>Bytes waiting in the mailboxes of all executors together, and in one shard for stations to be read.</summary>
    public long MailboxBytes { get; init; } = 16L * 1024 * 1024;

    /// <summary>The maximum number of in-flight module calls per shard.</summary>
    public int CallsInFlight { get; init; } = 10_000;

    /// <summary>The maximum size of the inputs of those calls per shard.</summary>
    public long CallBytes { get; init; } = 4L * 1024 * 1024;

    /// <summary>The kilobytes that a Kafka consumer may prefetch (librdkafka's queued.max.messages.kbytes).</summary>
    public int QueuedMaxMessagesKbytes { get; init; } = 65_536;

    /// <summary>The maximum number of stations that a shard keeps in memory. The others remain in the database.</summary>
    public int Entities { get; init; } = 10_000;

    /// <summary>The idle time after which a station is evicted from memory.</summary>
    public TimeSpan PassivateAfter { get; init; } = TimeSpan.FromMinutes(10);

    /// <summary>Whether a managed heap of 512 MB or more is collapsed into huge pages, on systems that leave this to the process.</summary>
    public bool HugePages { get; init; } = true;

    internal static LimitOptions Read(ConfigurationObject section, int recordBytesMax)
    {
        var defaults = new LimitOptions();
        var mailboxBytes = section.Find("mailboxBytes");
        var options = new LimitOptions
        {
            MailboxMessages = (int)(section.Find("mailboxMessages")?.Integer(1, 10_000_000) ?? defaults.MailboxMessages),
            MailboxBytes = mailboxBytes?.Integer(1, 1L << 40) ?? Math.Max(defaults.MailboxBytes, recordBytesMax),
            CallsInFlight = (int)(section.Find("callsInFlight")?.Integer(1, 1_000_000) ?? defaults.CallsInFlight),
            CallBytes = section.Find("callBytes")?.Integer(1, 1L << 40) ?? defaults.CallBytes,
            QueuedMaxMessagesKbytes = (int)(section.Find("queuedMaxMessagesKbytes")?.Integer(1, 2_097_151) ?? defaults.QueuedMaxMessagesKbytes),
            Entities = (int)(section.Find("entities")?.Integer(1, 100_000_000) ?? defaults.Entities),
            PassivateAfter = section.Find("passivateAfterSeconds")?.Integer(1, 31_536_000) is { } seconds
                ? TimeSpan.FromSeconds(seconds)
                : defaults.PassivateAfter,
            HugePages = section.Find("hugePages")?.Flag() ?? defaults.HugePages,
        };
        if (options.MailboxBytes < recordBytesMax)
        {
            mailboxBytes!.Reject($"must be at least \"maxRecordBytes\" ({recordBytesMax}), so that the largest record fits into a mailbox");
        }

        section.Close();
        return options;
    }

    internal IEnumerable<(string Path, string Value)> Describe() =>
    [
        ("limits.mailboxMessages", NodeOptions.Text(MailboxMessages)),
        ("limits.mailboxBytes", NodeOptions.Text(MailboxBytes)),
        ("limits.callsInFlight", NodeOptions.Text(CallsInFlight)),
        ("limits.callBytes", NodeOptions.Text(CallBytes)),
        ("limits.queuedMaxMessagesKbytes", NodeOptions.Text(QueuedMaxMessagesKbytes)),
        ("limits.entities", NodeOptions.Text(Entities)),
        ("limits.passivateAfterSeconds", NodeOptions.Text((long)PassivateAfter.TotalSeconds)),
        ("limits.hugePages", HugePages ? "true" : "false"),
    ];
}
