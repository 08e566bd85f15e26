using Analytics.Actors.Core.Modules;

namespace Analytics.Actors.Node.Workers.Healing;

/// <summary>Identifies an input across its attempts, probes and replays.</summary>
internal readonly record struct InputId(string Station, long TimeMs)
{
    public static InputId Of(ModuleCall call) => new(call.Input.Station, call.Input.TimeMs);

    /// <summary>Returns the input of a call, or the inputs of its group.</summary>
    public static IEnumerable<InputId> AllOf(ScheduledCall call) => call.Group is { } group ? group.Calls.Select(member => Of(member.Call)) : [Of(call.Call)];
}
