using Analytics.Actors.Core.Charging.Reliability;
using Analytics.Actors.Core.Protocol;

namespace Analytics.Actors.Charging.Uptime;

/// <summary>A published formula for uptime, and its target.</summary>
internal sealed class UptimeRule
{
    private UptimeRule(string name, double target)
    {
        Name = name;
        Target = target;
    }

    /// <summary>23 CFR 680.116(b): each port must exceed the target over twelve months.</summary>
    public static UptimeRule Nevi { get; } = new("nevi", 0.97);

    /// <summary>
    /// SI 2023/1168, regulation 7: a network must reach the target on average in each calendar year. An unknown status counts as reliable.
    /// </summary>
    public static UptimeRule Uk { get; } = new("uk", 0.99);

    /// <summary>The value of the setting <c>rule</c>.</summary>
    public string Name { get; }

    /// <summary>The required uptime, from 0 to 1.</summary>
    public double Target { get; }

    /// <summary>Returns null if the uptime is null.</summary>
    public bool? IsMetBy(double? uptime)
    {
        if (uptime is null) return null;
        return this == Uk ? uptime >= Target : uptime > Target;
    }

    internal static UptimeRule Parse(string name) => Array.Find([Nevi, Uk], rule => rule.Name == name)
        ?? throw new ArgumentException($"settings.rule: must be \"nevi\" or \"uk\", but is \"{name}\"");

    internal UptimeDurations DurationsOf(Availability state, long ms) => UptimeDurations.Of(KindOf(state), ms);

    internal TimeKind KindOf(Availability state) => state switch
    {
        Availability.Unknown or Availability.Offline when this == Uk => TimeKind.PresumedUp,
        Availability.Unknown => TimeKind.Unknown,
        _ => state.IsDown() ? TimeKind.Down : TimeKind.Up,
    };
}
