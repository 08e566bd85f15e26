namespace Analytics.Actors.Node.Configuration;

/// <summary>
/// Lists the librdkafka options that users must not change because a system invariant depends on them (see docs/internals). Each rule includes the
/// reason for the error message.
/// </summary>
internal static class KafkaOptionRules
{
    private sealed record Rule(string[] Names, string[] Allowed, string Reason);

    private static readonly Rule[] Rules =
    [
        new(["enable.auto.commit", "auto.commit.enable"], ["false"],
            "must be false, because offsets are committed only after their records are durably processed"),
        new(["enable.auto.offset.store"], ["false"],
            "must be false, because an offset is complete only when its station events are acknowledged, not when it is consumed"),
        new(["auto.offset.reset"], ["error"],
            "must be \"error\", so that offsets are never reset silently. Use the topic settings \"start\" and \"outOfRange\" in the pipeline"),
        new(["acks", "request.required.acks"], ["all", "-1"],
            "must be \"all\", because a record that fewer replicas acknowledge can be lost"),
        new(["enable.idempotence"], [],
            "cannot be set, because the node configures each producer to prevent reordering and duplicates"),
        new(["max.in.flight.requests.per.connection", "max.in.flight"], [],
            "cannot be set, because a retry can reorder records when more requests are in flight"),
        new(["message.timeout.ms", "delivery.timeout.ms"], ["0"],
            "must be 0 (no timeout), because the next record would overtake a record that timed out"),
        new(["partition.assignment.strategy"], ["cooperative-sticky"],
            "must be \"cooperative-sticky\" or omitted, because the node assigns partitions itself"),
        new(["group.protocol"], ["classic"],
            "must be \"classic\" or omitted, because the node's consumers do not join a consumer group"),
        new(["group.id"], [], "cannot be set. Use the node option \"group\" instead"),
        new(["group.instance.id"], [], "is not supported, because the node's consumers do not join a consumer group"),
        new(["transactional.id"], [], "cannot be set. For transactions, set \"kafka.exactlyOnce\" to true"),
        new(["isolation.level"], ["read_committed"],
            "must be \"read_committed\", so that records of aborted transactions are not processed"),
        new(["bootstrap.servers", "metadata.broker.list"], [], "cannot be set. Use \"kafka.bootstrapServers\" instead"),
        new(["queued.max.messages.kbytes"], [], "cannot be set. Use \"limits.queuedMaxMessagesKbytes\" instead"),
        new(["queuing.strategy"], ["fifo"], "must be \"fifo\", because the records of a partition must keep their order"),
        new(["plugin.library.paths"], [], "is not allowed, because it loads third-party code into the node"),
    ];

    /// <summary>Returns the reason why an option must not have this value, or null if the value is allowed.</summary>
    public static string? Check(string name, string value)
    {
        var normal = name.Trim().ToLowerInvariant();
        if (normal.Length == 0 || normal != name) return "must be a librdkafka option name in lower case";
        if (value.Contains('\0')) return "must not contain a NUL character";
        var rule = Rules.FirstOrDefault(rule => rule.Names.Contains(normal));
        return rule is null || rule.Allowed.Contains(value.Trim(), StringComparer.OrdinalIgnoreCase) ? null : rule.Reason;
    }
}
