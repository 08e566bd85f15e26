using System.Globalization;
using Confluent.Kafka;
using Confluent.Kafka.Admin;

namespace Analytics.Actors.Kafka.Lookups;

/// <summary>Detects history that log compaction may have removed. Compaction does not advance the start offset, so only the configuration shows it.</summary>
internal static class Compaction
{
    private const string Policy = "cleanup.policy", MinLag = "min.compaction.lag.ms";

    /// <summary>Returns a warning if the topic may lack records of the given age, or if that is unknown. Returns null otherwise.</summary>
    /// <param name="ageMs">The age of the oldest record that is needed, or null if all records are needed.</param>
    public static async Task<string?> WarningAsync(IAdminClient admin, string topic, long? ageMs, TimeSpan timeout)
    {
        Dictionary<string, ConfigEntryResult> options;
        try
        {
            options = await DescribeAsync(admin, topic, timeout).ConfigureAwait(false);
        }
        catch (KafkaException failed)
        {
            var error = failed is DescribeConfigsException { Results: [var result] } ? result.Error : failed.Error;
            return Unknown(topic, AclErrors.IsDenial(error.Code) ? "this user lacks the ACL DescribeConfigs on the topic" : error.Reason.TrimEnd('.'));
        }

        if (options.GetValueOrDefault(Policy)?.Value is not { } policy) return Unknown(topic, $"the brokers do not report {Policy}");
        if (!Compacts(policy)) return null;
        var lagMs = long.TryParse(options.GetValueOrDefault(MinLag)?.Value, CultureInfo.InvariantCulture, out var configured) ? configured : 0;
        if (lagMs > 0 && lagMs >= (ageMs ?? long.MaxValue)) return null;
        return $"Topic {topic} is compacted ({Policy}={policy}), so Kafka may have removed all records except the latest one of each key. "
            + $"Inputs may lack earlier values. To keep history, raise the topic's {MinLag}, which is {lagMs}.";
    }

    /// <summary>Returns false also if the brokers do not report the topic's policy.</summary>
    public static async Task<bool> IsEnabledAsync(IAdminClient admin, string topic, TimeSpan timeout)
    {
        try
        {
            var options = await DescribeAsync(admin, topic, timeout).ConfigureAwait(false);
            return options.GetValueOrDefault(Policy)?.Value is { } policy && Compacts(policy);
        }
        catch (KafkaException)
        {
            return false;
        }
    }

    private static bool Compacts(string policy) => policy.Contains("compact", StringComparison.OrdinalIgnoreCase);

    private static async Task<Dictionary<string, ConfigEntryResult>> DescribeAsync(IAdminClient admin, string topic, TimeSpan timeout)
    {
        var resource = new ConfigResource { Type = ResourceType.Topic, Name = topic };
        return (await admin.DescribeConfigsAsync([resource], new DescribeConfigsOptions { RequestTimeout = timeout }).ConfigureAwait(false))[0].Entries;
    }

    private static string Unknown(string topic, string reason) =>
        $"Cannot check whether topic {topic} is compacted: {reason}. If the topic is compacted, inputs may lack earlier values.";
}
