namespace Analytics.Actors.Charging.Uptime;

/// <summary>The validated setting <c>ports</c>.</summary>
internal sealed class PortGroups
{
    private readonly ChargerTable chargers;
    private readonly ILookup<string?, PortSetting> byCharger;

    public PortGroups(IReadOnlyList<PortSetting?> groups, ChargerTable chargers)
    {
        this.chargers = chargers;
        for (var index = 0; index < groups.Count; index++) Validate(groups, index);
        byCharger = groups.OfType<PortSetting>().ToLookup(group => group.Charger is null ? null : chargers.CurrentIdOf(group.Charger));
    }

    /// <summary>Returns a name that only the connectors of one port share within their charger.</summary>
    public string FirstConnectorOf(GunPlace gun) => byCharger.Count == 0 ? gun.Name
        : byCharger[chargers.CurrentIdOf(gun.Charger)].Concat(byCharger[null])
            .FirstOrDefault(group => group.Guns.Contains(gun.Connector) && chargers.Matches(group.Station, gun))?.Guns[0] ?? gun.Name;

    private static bool CanMatchSame(string? one, string? other) => one is null || other is null || one == other;

    private static void Validate(IReadOnlyList<PortSetting?> groups, int index)
    {
        var place = FormattableString.Invariant($"settings.ports[{index}]");
        if (groups[index] is not { } group) throw new ArgumentException($"{place}: must be an object, such as {{ \"guns\": [\"1\", \"2\"] }}");
        if (group.Guns.Distinct().Count() < 2) throw new ArgumentException($"{place}.guns: must list at least two connectors, such as [\"1\", \"2\"]");
        foreach (var gun in group.Guns)
        {
            if (gun is not [>= '1' and <= '9', ..] || !gun.All(char.IsAsciiDigit))
                throw new ArgumentException($"{place}.guns: \"{gun}\" is not a connector number, such as \"1\". Name the charger in \"charger\"");
        }

        for (var earlier = 0; earlier < index; earlier++)
        {
            var other = groups[earlier]!;
            if (!CanMatchSame(group.Charger, other.Charger) || !CanMatchSame(group.Station, other.Station)) continue;
            if (group.Guns.Intersect(other.Guns).FirstOrDefault() is not { } shared) continue;
            throw new ArgumentException(FormattableString.Invariant(
                $"{place}.guns: connector \"{shared}\" is also in ports[{earlier}]. Remove it, or give the two ports different values of \"charger\""));
        }
    }
}
