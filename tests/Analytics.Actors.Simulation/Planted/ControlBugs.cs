using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Shards;

namespace Analytics.Actors.Simulation;

/// <summary>Planted bugs of timers and items. They run with the control workload.</summary>
internal static class ControlBugs
{
    public static IReadOnlyList<Func<PlantedBug>> All { get; } =
        [.. Bugs.Select(make => (Func<PlantedBug>)(() => make() with { Workload = WorkloadKind.Control }))];

    private static IEnumerable<Func<PlantedBug>> Bugs =>
    [
        InStations("timers-not-stored", "effects-once: a timer commits with the outcome of its call", station => station.Timers.Clear()),
        InStations("unsent-items-not-stored", "effects-once: items that wait for earlier calls commit with their outcome", station => station.Unsent.Clear()),
        EffectsOfFailedAttempt,
        InStations("place-not-stored", "time-order: the calls of the previous owner keep their place", station =>
        {
            foreach (var trigger in station.Triggers) trigger.Place = null;
        }),
        () => new("progress-without-calls", "time-order: a sender's progress includes its pending calls")
        {
            OnEffect = (process, effect) =>
            {
                if (effect is not SendMessage { Message: { Progress: { Position: not null } report } message }) return [effect];
                if (process.Executors.Find(new ShardId(message.From)) is not { } sender) return [effect];
                var link = sender.Settings.Pipeline.Groups.ItemLinks.Single(one => MessageChannel.OfGroup(one.Name) == report.Channel);
                report.Position = EventOrder.Of(sender.Outputs.Clocks.Of(link.From).Position);
                return [effect];
            },
        },
    ];

    private static Func<PlantedBug> InStations(string name, string breaks, Action<StationState> change) =>
        PlantedBugs.InRows(name, breaks, EntityKind.Station, row => row.Edit(StationState.Parser, change));

    // The attempt that succeeds also sends the items of the attempt that has failed.
    private static PlantedBug EffectsOfFailedAttempt()
    {
        var left = new Dictionary<CallId, CallEffects>();
        return new PlantedBug("items-of-failed-attempt", "effects-once: a failed attempt sends nothing")
        {
            OnMessage = (_, message) =>
            {
                if (message is not CallReturned { Outcome: { Effects: { } effects } outcome, Call: var id } returned) return [message];
                if (!outcome.IsSuccess) left[id with { Attempt = id.Attempt + 1 }] = effects;
                if (!left.Remove(id, out var earlier)) return [message];
                return [returned with { Outcome = outcome with { Effects = effects with { Items = [.. earlier.Items, .. effects.Items] } } }];
            },
        };
    }
}
