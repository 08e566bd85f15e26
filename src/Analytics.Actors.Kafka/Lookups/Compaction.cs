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
            var resource = new ConfigResource { Type = ResourceType.Topic, Name = topic };
            options = (await admin.DescribeConfigsAsync([resource], new DescribeConfigsOptions { RequestTimeout = timeout }).ConfigureAwait(false))[0].Entries;
        }
        catch (KafkaException failed)
        {
            var error = failed is DescribeConfigsException { Results: [var result] } ? result.Error : failed.Error;
            return Unknown(topic, AclErrors.IsDenial(error.Code) ? "this user lacks the ACL DescribeConfigs on the topic" : error.Reason.TrimEnd('.'));
        }

        if (options.GetValueOrDefault(Policy)?.Value is not { } policy) return Unknown(topic, $"the brokers do not report {Policy}");
        if (!policy.Contains("compact", StringComparison.OrdinalIgnoreCase)) return null;
        var lagMs = long.TryParse(options.GetValueOrDefault(MinLag)?.Value, CultureInfo.InvariantCulture, out var configured) ? configured : 0;
        if (lagMs > 0 && lagMs >= (ageMs ?? long.MaxValue)) return null;
        return $"Topic {topic} is compacted ({Policy}={policy}), so Kafka may have removed all records except the latest one of each key. "
            + $"Inputs may lack earlier values. To keep history, raise the topic's {MinLag}, which is {lagMs}.";
    }

    private static string Unknown(string topic, string reason) =>
        $"Cannot check whether topic {topic} is compacted: {reason}. If the topic is compacted, inputs may lack earlier values.";
}
