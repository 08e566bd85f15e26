using System.Globalization;
using System.Text;
using Analytics.Actors.Core.Checkpoints;
using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Routing;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.LogEvents;
using Analytics.Actors.Node.Upgrade;
using Microsoft.Extensions.Logging;

namespace Analytics.Actors.Node.Hosting.Reconfiguration;

/// <summary>The exception that is thrown when this node cannot run a stored configuration version. The message gives the reason.</summary>
internal sealed class ConfigurationRefusedException(string message) : Exception(message);

/// <summary>Parses stored configuration versions into pipelines, and stores version 1 when a group starts for the first time.</summary>
internal sealed class ConfigurationVersions(ICheckpointStore store, NodeOptions options)
{
    /// <summary>The <c>maxRecordBytes</c> of the group's first start. A lower value in the options limits only what this node sends.</summary>
    public int InputBytesMax { get; private set; } = options.MaxRecordBytes;

    /// <summary>
    /// The version that the store holds. At the first start of a group the given pipeline becomes version 1; afterwards a node
    /// that was started with another file says so, and runs what is stored.
    /// </summary>
    public async Task<(ConfigurationVersion Version, PipelineConfiguration Pipeline)> BeginAsync(
        PipelineConfiguration file, DateTimeOffset now, ILogger logger, CancellationToken cancellation)
    {
        if (await store.ReadConfigurationAsync(null, cancellation).ConfigureAwait(false) is null)
        {
            // Records of a group that ran before there were versions were routed by the rules that were pinned then.
            Require(await store.PinRulesAsync(RoutingRules.Of(file, options.MaxRecordBytes), cancellation).ConfigureAwait(false));
            await store.ApplyConfigurationAsync(new ConfigurationChange(0, file.Text, options.NodeId, now.ToUnixTimeMilliseconds(), "first start", false),
                cancellation).ConfigureAwait(false);
        }

        var limit = await store.PinRulesAsync([RoutingRules.SizeLimit(options.MaxRecordBytes)], cancellation).ConfigureAwait(false);
        InputBytesMax = limit is [var pinned] ? int.Parse(pinned.Stored, CultureInfo.InvariantCulture) : options.MaxRecordBytes;
        if (InputBytesMax < options.MaxRecordBytes) Require(limit);
        var current = (await store.ReadConfigurationAsync(null, cancellation).ConfigureAwait(false))!;
        var pipeline = current.Text == file.Text ? file : Parse(current);
        Require(await store.PinRulesAsync([.. RoutingRules.Readers(pipeline)], cancellation).ConfigureAwait(false));
        if (pipeline == file) return (current, file);
        logger.ConfigurationDiffers(options.Pipeline, current.Number, current.By);
        return (current, pipeline);
    }

    /// <summary>Pins who reads the topics of a pipeline that is to run; returns the topics that others have read before, then nothing is pinned.</summary>
    public async Task<IReadOnlyList<PlannedChange>> PinReadersAsync(PipelineConfiguration pipeline, CancellationToken cancellation) =>
        [.. (await store.PinRulesAsync([.. RoutingRules.Readers(pipeline)], cancellation).ConfigureAwait(false))
            .Select(rule => new PlannedChange(rule.Name, $"{rule.Stored} -> {rule.Given}", RoutingRules.KeyedChangeAdvice))];

    /// <summary>
    /// A version by which records are only taken apart: whether this node could run it does not matter. Null where the store does not have it.
    /// </summary>
    public async Task<PipelineConfiguration?> ReadOldAsync(long number, CancellationToken cancellation)
    {
        if (await store.ReadConfigurationAsync(number, cancellation).ConfigureAwait(false) is not { } version) return null;
        var reading = PipelineReader.Read(Encoding.UTF8.GetBytes(version.Text), $"configuration version {number}");
        var pipeline = reading.Configuration
            ?? throw new ConfigurationRefusedException($"Cannot read configuration version {number}: {string.Join("; ", reading.Problems)}");
        return version.HasExecutionPlans ? pipeline : LegacyOutputs.AsLegacy(pipeline);
    }

    public PipelineConfiguration Parse(ConfigurationVersion version)
    {
        var (pipeline, problems) = Check(version.Text, $"configuration version {version.Number}");
        return problems.Count == 0
            ? pipeline!
            : throw new ConfigurationRefusedException($"This node cannot run configuration version {version.Number}: {string.Join("; ", problems)}");
    }

    /// <summary>A pipeline's text, checked against this node's own options too.</summary>
    public (PipelineConfiguration? Pipeline, IReadOnlyList<ConfigurationProblem> Problems) Check(string text, string name)
    {
        var reading = PipelineReader.Read(Encoding.UTF8.GetBytes(text), name);
        return (reading.Configuration, reading.Configuration is { } pipeline ? PipelineCheck.Compare(name, pipeline, options) : reading.Problems);
    }

    private static void Require(IReadOnlyList<ChangedRule> changed)
    {
        if (changed.Count > 0) throw new StoreRefusedException(RoutingRules.Explain(changed));
    }
}
