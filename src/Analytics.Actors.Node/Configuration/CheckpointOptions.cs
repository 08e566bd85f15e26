using System.ComponentModel;
using System.ComponentModel.DataAnnotations;
using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Node.Configuration.Declarations;

namespace Analytics.Actors.Node.Configuration;

/// <summary>The section <c>checkpoint</c>.</summary>
internal sealed record CheckpointOptions
{
    [Description("The maximum interval between two checkpoints of a shard that has changed, in milliseconds. `deferMs` is the exception.")]
    [Range(1, 60_000)]
    public long IdleMs { get; init; } = 1_000;

    [Description(
        "The interval while results wait for a checkpoint, in milliseconds. It drops to a fifth of this value when checkpoints are fast. It rises up to "
        + "`idleMs` in a backlog or a burst, and if further records follow a checkpoint with more than 256 KB of windows and calls. A checkpoint also waits "
        + "up to 100 ms for running calls of less than 1 ms.")]
    [Range(1, 100)]
    public long WaitingMs { get; init; } = 20;

    [Description(
        "How long a shard may defer the checkpoint of fewer than 500 records that nothing waits for, in milliseconds. A shard defers only while records "
        + "keep arriving. With 0, `idleMs` applies to all changes.")]
    [Range(0, 60_000)]
    public long DeferMs { get; init; } = 30_000;

    internal static CheckpointOptions Read(ConfigurationObject section)
    {
        var options = section.Bind<CheckpointOptions>();
        section.Close();
        if (options.WaitingMs <= options.IdleMs) return options;
        section.ValueOf(nameof(WaitingMs))?.Reject($"must not exceed \"checkpoint.idleMs\" ({options.IdleMs})");
        return options with { WaitingMs = options.IdleMs };
    }
}
