using System.Globalization;
using System.Text;
using Analytics.Actors.Charging;
using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Upgrade;

namespace Analytics.Actors.Node.Hosting.Reconfiguration;

/// <summary>The exception that is thrown when this node cannot run a stored configuration version. The message gives the reason.</summary>
internal sealed class ConfigurationRefusedException(string message) : Exception(message);

/// <summary>Parses stored configuration versions into pipelines, and stores version 1 when a group starts for the first time.</summary>
internal sealed class ConfigurationVersions(ICheckpointStore store, NodeOptions options)
{
    /// <summary>The <c>maxRecordBytes</c> of the group's first start. A lower value in the options limits only what this node sends.</summary>
    public int InputBytesMax { get; private set; } = options.MaxRecordBytes;

    /// <summary>
    /// Returns the stored version. At the first start of a group, the given pipeline becomes version 1.
    /// </summary>
    public async Task<(ConfigurationVersion Version, PipelineConfiguration Pipeline)> BeginAsync(
        PipelineConfiguration file, DateTimeOffset now, CancellationToken cancellation)
    {
        if (await store.ReadConfigurationAsync(null, cancellation).ConfigureAwait(false) is null)
        {
            // A group that predates configuration versions routed its records by the rules that were pinned at that time.
            Require(await store.PinRulesAsync(RoutingRules.Of(file, options.MaxRecordBytes), cancellation).ConfigureAwait(false));
            await store.ApplyConfigurationAsync(new ConfigurationChange(0, file.Text, options.NodeId, now.ToUnixTimeMilliseconds(), "first start", false),
                cancellation).ConfigureAwait(false);
        }

        var limit = await store.PinRulesAsync([RoutingRules.SizeLimit(options.MaxRecordBytes)], cancellation).ConfigureAwait(false);
        InputBytesMax = limit is [var pinned] ? int.Parse(pinned.Stored, CultureInfo.InvariantCulture) : options.MaxRecordBytes;
        if (InputBytesMax < options.MaxRecordBytes) Require(limit);
        var current = (await store.ReadConfigurationAsync(null, cancellation).ConfigureAwait(false))!;
        var pipeline = current.Text == file.Text ? current.Complete(file) : Parse(current);
        Require(await store.PinRulesAsync([.. RoutingRules.Readers(pipeline)], cancellation).ConfigureAwait(false));
        return (current, pipeline);
    }

    /// <summary>Pins which shards read the topics of a pipeline. Returns the topics that had different readers before, and pins nothing in that case.</summary>
    public async Task<IReadOnlyList<PlannedChange>> PinReadersAsync(PipelineConfiguration pipeline, CancellationToken cancellation) =>
        [.. (await store.PinRulesAsync([.. RoutingRules.Readers(pipeline)], cancellation).ConfigureAwait(false))
            .Select(rule => new PlannedChange(rule.Name, $"{rule.Stored} -> {rule.Given}", RoutingRules.KeyedChangeAdvice))];

    /// <summary>
    /// Reads a version that is used only to split records, so it need not be runnable on this node. Returns null if the store does not have it.
    /// </summary>
    public async Task<PipelineConfiguration?> ReadOldAsync(long number, CancellationToken cancellation)
    {
        if (await store.ReadConfigurationAsync(number, cancellation).ConfigureAwait(false) is not { } version) return null;
        var reading = ChargingPipeline.Read(Encoding.UTF8.GetBytes(version.Text), $"configuration version {number}");
        var pipeline = reading.Configuration
            ?? throw new ConfigurationRefusedException($"Cannot read configuration version {number}: {string.Join("; ", reading.Problems)}");
        return version.Complete(version.HasExecutionPlans ? pipeline : LegacyOutputs.AsLegacy(pipeline));
    }

    public PipelineConfiguration Parse(ConfigurationVersion version)
    {
        var (pipeline, problems) = Check(version.Text, $"configuration version {version.Number}");
        return problems.Count == 0
            ? version.Complete(pipeline!)
            : throw new ConfigurationRefusedException($"This node cannot run configuration version {version.Number}: {string.Join("; ", problems)}");
    }

    /// <summary>Parses a pipeline text and checks it against this node's options.</summary>
    public (PipelineConfiguration? Pipeline, IReadOnlyList<ConfigurationProblem> Problems) Check(string text, string name)
    {
        var reading = ChargingPipeline.Read(Encoding.UTF8.GetBytes(text), name);
        return (reading.Configuration, reading.Configuration is { } pipeline ? PipelineCheck.Compare(name, pipeline, options) : reading.Problems);
    }

    private static void Require(IReadOnlyList<ChangedRule> changed)
    {
        if (changed.Count > 0) throw new StoreRefusedException(RoutingRules.Explain(changed));
    }
}
