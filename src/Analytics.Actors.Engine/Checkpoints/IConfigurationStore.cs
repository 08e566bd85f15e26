using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;

namespace Analytics.Actors.Engine.Checkpoints;

/// <summary>
/// Stores the versions of the pipeline configuration and the offset from which each version applies in each source partition. All shards therefore
/// split a given record in the same way. Methods fail like those of <see cref="ICheckpointStore"/> and are safe to retry.
/// </summary>
internal interface IConfigurationStore
{
    /// <summary>Reads a version with its text, or the current version if no number is given. Returns null if it does not exist.</summary>
    ValueTask<ConfigurationVersion?> ReadConfigurationAsync(long? number, CancellationToken cancellation);

    /// <summary>Lists all versions without their text, newest first.</summary>
    ValueTask<IReadOnlyList<ConfigurationVersion>> ListConfigurationsAsync(CancellationToken cancellation);

    /// <summary>
    /// Stores the next version in one transaction if the current version is the expected one. Otherwise changes nothing and returns the current
    /// version. If the change affects routing, the store first makes the new version the minimum for every shard, so commits with an older version
    /// fail (<see cref="CheckpointOutcome.Outdated"/>). The new version then applies in each known partition from the highest position that any shard
    /// has committed.
    /// </summary>
    ValueTask<ConfigurationOutcome> ApplyConfigurationAsync(ConfigurationChange change, CancellationToken cancellation);

    /// <summary>
    /// Reads which versions apply at which offsets, in the requested order. A partition incarnation that is requested for the first time starts with
    /// the current version. That assignment never overlaps a configuration change.
    /// </summary>
    ValueTask<IReadOnlyList<SourceRules>> ReadRulesAsync(IReadOnlyList<SourcePartition> sources, CancellationToken cancellation);
}

/// <summary>One version of the pipeline configuration.</summary>
/// <param name="Number">Starts at 1.</param>
/// <param name="Text">The pipeline file; empty in a listing.</param>
/// <param name="By">Who applied the version.</param>
/// <param name="AppliedMs">When it was applied, in Unix milliseconds.</param>
internal sealed record ConfigurationVersion(long Number, string Text, string By, long AppliedMs, string Comment)
{
    /// <summary>False if the version was applied by a release that passed results between modules through Kafka.</summary>
    public bool HasExecutionPlans { get; init; } = true;

    /// <inheritdoc cref="PipelineConfiguration.PrecedesUpgrade"/>
    public bool PrecedesUpgrade { get; init; }

    /// <summary>Adds what the store knows about this version to the pipeline that was read from its text.</summary>
    public PipelineConfiguration Complete(PipelineConfiguration read) => (PrecedesUpgrade ? read.BeforeUpgrade() : read) with { Deployment = Deployment };

    /// <summary>The code of the modules. A listing does not have it.</summary>
    public Deployment Deployment { get; init; } = Deployment.None;

    /// <summary>Describes how this version changed the deployed code. Empty if it did not.</summary>
    public string CodeChange { get; init; } = "";
}

/// <summary>A request to store a new configuration version.</summary>
/// <param name="Expected">The number of the current version; 0 if there is none yet.</param>
/// <param name="Reroutes">True if the change affects how records are split and routed.</param>
internal sealed record ConfigurationChange(long Expected, string Text, string By, long AppliedMs, string Comment, bool Reroutes)
{
    /// <summary>Rules that are stored together with the version. They replace pinned rules of the same name.</summary>
    public IReadOnlyList<RoutingRule> Pins { get; init; } = [];
}

/// <summary>The outcome of a configuration change.</summary>
/// <param name="Current">The number of the current version after the call.</param>
internal sealed record ConfigurationOutcome(bool Applied, long Current);

/// <summary>A configuration version and the first offset that it applies to.</summary>
internal readonly record struct RulesFrom(long Version, long FromOffset);

/// <summary>The configuration versions that apply in one incarnation of a source partition, by offset.</summary>
/// <param name="Rules">Ordered by version. The offsets never decrease.</param>
internal sealed record SourceRules(TopicPartition Partition, int Incarnation, IReadOnlyList<RulesFrom> Rules)
{
    public long Newest => Rules[^1].Version;

    /// <summary>Returns the version that applies at an offset: the last one that starts at or before it.</summary>
    public long VersionAt(long offset)
    {
        for (var index = Rules.Count - 1; index > 0; index--)
        {
            if (Rules[index].FromOffset <= offset) return Rules[index].Version;
        }

        return Rules[0].Version;
    }
}
