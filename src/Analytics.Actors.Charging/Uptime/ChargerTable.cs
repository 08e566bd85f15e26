namespace Analytics.Actors.Charging.Uptime;

/// <summary>Looks up the site, the current id and the dates of service of a charger.</summary>
internal sealed class ChargerTable(IReadOnlyList<ChargerRow> rows)
{
    private readonly Dictionary<string, ChargerRow> byId = rows.ToDictionary(row => row.Charger, StringComparer.Ordinal);

    private readonly Dictionary<string, ChargerRow> successors =
        rows.Where(row => row.Replaces is not null).ToDictionary(row => row.Replaces!, StringComparer.Ordinal);

    /// <summary>Returns the id that has replaced all earlier ids of the charger.</summary>
    public string CurrentIdOf(string charger)
    {
        while (successors.TryGetValue(charger, out var next)) charger = next.Charger;
        return charger;
    }

    public bool HasSeveralIds(string charger) => successors.ContainsKey(charger) || byId.GetValueOrDefault(charger)?.Replaces is not null;

    /// <summary>Returns the row of the current id, or null.</summary>
    public ChargerRow? RowOf(string charger) => byId.GetValueOrDefault(CurrentIdOf(charger));

    public string? SiteOf(string charger) => RowOf(charger)?.Site ?? byId.GetValueOrDefault(charger)?.Site;

    /// <summary>Returns the names that a filter for a site or a station can have for a connector, as current ids.</summary>
    public string?[] PlacesOf(GunPlace gun)
    {
        var station = CurrentIdOf(gun.Station);
        return SiteOf(gun.Charger) is { } site && CurrentIdOf(site) != station ? [station, CurrentIdOf(site)] : [station];
    }

    /// <summary>Returns true if the gun is at this station or site. Null matches every gun.</summary>
    public bool Matches(string? station, GunPlace gun) => station is null || PlacesOf(gun).Contains(CurrentIdOf(station));

    /// <summary>Returns the time in which an id is observed. A replaced id ends when a later id begins.</summary>
    /// <param name="firstMsOf">Returns the time of an id's first message, or null if it is not known.</param>
    /// <param name="silentSinceMs">The end of a replaced id if the caller cannot see the later ids. Otherwise null.</param>
    public UtcRange ServiceOf(string charger, Func<string, long?> firstMsOf, long? silentSinceMs = null)
    {
        var own = byId.GetValueOrDefault(charger);
        var untilMs = own?.UntilMs ?? long.MaxValue;
        var isSuccessorSeen = false;
        for (var id = charger; successors.TryGetValue(id, out var next); id = next.Charger)
        {
            untilMs = Math.Min(untilMs, next.UntilMs ?? long.MaxValue);
            if (firstMsOf(next.Charger) is not { } firstMs) continue;
            untilMs = Math.Min(untilMs, Math.Max(firstMs, next.FromMs ?? long.MinValue));
            isSuccessorSeen = true;
        }

        if (!isSuccessorSeen && silentSinceMs is { } endMs && successors.TryGetValue(charger, out var unseen))
            untilMs = Math.Min(untilMs, Math.Max(endMs, unseen.FromMs ?? long.MinValue));
        return new UtcRange(own?.FromMs ?? long.MinValue, untilMs);
    }
}
