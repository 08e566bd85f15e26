using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Nodes;
using static Analytics.Actors.Simulation.PlantedBugs;

namespace Analytics.Actors.Simulation;

/// <summary>Planted bugs that ignore the offset from which a configuration version applies.</summary>
internal static class RulesBugs
{
    public static IReadOnlyList<Func<PlantedBug>> All { get; } =
    [
        () => new("rules-from-hindmost", "events-once: a new version applies from an offset that no shard has passed")
        {
            RulesFromSlowest = true,
        },
        () => new("newest-rules-for-all", "events-once: a reread record is split with the version of its offset")
        {
            OnRules = rules => rules with { Rules = [rules.Rules[^1] with { FromOffset = 0 }] },
        },
        () => new("first-rules-for-all", "events-once: a new version applies from its first offset")
        {
            OnRules = rules =>
                rules with { Rules = [.. rules.Rules.Take(1), .. rules.Rules.Skip(1).Select(one => one with { FromOffset = long.MaxValue })] },
        },
        InCheckpoint("outdated-commit-taken", "events-once: the store rejects work beyond the last offset of an old version",
            checkpoint => checkpoint with { Version = long.MaxValue }),
        () => new("outdated-taken-as-committed", "events-once: a shard repeats the work of an outdated checkpoint")
        {
            OnMessage = (_, message) =>
                [message is CommitFinished finished
                    ? new CommitFinished(
                        [.. finished.Outcomes.Select(outcome => outcome == CheckpointOutcome.Outdated ? CheckpointOutcome.Committed : outcome)])
                    : message],
        },
        () => new("reload-keeps-rules", "events-once: after a reload, a shard runs the new version")
        {
            OnMessage = (_, message) => message is ConfigurationChanged changed && changed.Settings.ConfigurationVersion > 1
                ? [new TimePassed()]
                : [message],
        },
    ];
}
