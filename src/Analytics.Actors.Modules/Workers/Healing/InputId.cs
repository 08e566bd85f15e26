using Analytics.Actors.Core.Modules;

namespace Analytics.Actors.Modules.Workers.Healing;

/// <summary>Identifies an input across its attempts, probes and replays.</summary>
/// <remarks>In a backlog, several inputs of a station can have the same id.</remarks>
internal readonly record struct InputId(string Station, long TimeMs)
{
    public static InputId Of(ModuleCall call) => new(call.Input.Station, call.Input.TimeMs);

    /// <summary>Returns the input of a call, or the inputs of its group, except those that are known to be harmless.</summary>
    public static IEnumerable<InputId> AllOf(ScheduledCall call) =>
        from member in call.Group?.Calls ?? [call]
        where !member.Call.IsHarmless
        select Of(member.Call);
}
