namespace Analytics.Actors.Charging.Uptime;

/// <summary>The settings of the module <c>reliability</c>, as docs/reference/reliability.md describes them.</summary>
/// <param name="Fleet">The <see cref="FleetTables"/> as JSON, which the pipeline adds.</param>
internal sealed record UptimeSettings(
    string Rule = "nevi", IReadOnlyList<ExcludedSetting?>? Excluded = null, IReadOnlyList<PortSetting?>? Ports = null,
    IReadOnlyList<OpeningSetting?>? OpeningHours = null, string? Fleet = null);

internal sealed record OpeningSetting(string From, string To, IReadOnlyList<string>? Days = null, string? Station = null, string? Charger = null);

internal sealed record ExcludedSetting(string From, string? To = null, string? Station = null, string? Charger = null, string? Gun = null);

internal sealed record PortSetting(IReadOnlyList<string> Guns, string? Station = null, string? Charger = null);
