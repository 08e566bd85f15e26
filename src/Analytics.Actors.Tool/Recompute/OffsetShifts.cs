using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Kafka;
using Analytics.Actors.Node.Hosting.Consuming;
using Analytics.Actors.Tool.Topics;

namespace Analytics.Actors.Tool.Recompute;

/// <summary>Finds the <see cref="KafkaTarget.OffsetShift"/> in the claim that the nodes commit to their consumer group. No node needs to run.</summary>
internal static class OffsetShifts
{
    /// <param name="warnings">Receives what may keep recomputed results from replacing the live ones.</param>
    public static async Task<long> ReadAsync(KafkaTarget target, TextWriter warnings)
    {
        var group = ShardSettings.PositionsGroupOf(target.Group);
        using var lookup = new PositionLookup(target.Kafka, group, timeout: target.LookupTimeout);
        try
        {
            var claims = await GroupClaim.ReadAsync(lookup, target.Pipeline.SourceTopics.Select(topic => topic.Name)).ConfigureAwait(false);
            var shift = claims.MaxBy(claim => claim.AtMs)?.Shift ?? 0;
            if (shift > 0)
            {
                await warnings.WriteLineAsync(
                    "Warning: The cluster has switched brokers. Results that it computed before the switch are published under new batch ids.")
                    .ConfigureAwait(false);
            }

            return shift;
        }
        catch (BrokerUnavailableException unavailable)
        {
            await warnings.WriteLineAsync($"Warning: Cannot read consumer group {group}. If the cluster has ever switched brokers, the batch ids will differ "
                + $"from those of the live results. Cause: {unavailable.Message}").ConfigureAwait(false);
            return 0;
        }
    }
}
