using Analytics.Actors.Core.Modules;

namespace Analytics.Actors.Workshop.Bench.Control;

/// <summary>The first module of the control benchmark. It reports a charger's demand to its site, and 0 after a minute without a reading.</summary>
public sealed class DemandReport
{
    public object? Call(Reading input, CallContext call)
    {
        if (call.Timer is null) call.SetTimer("silent", call.Time.AddMinutes(1));
        call.Send("DEMAND", input.Site, new SiteShare.Demand(input.StationId, call.Timer is null ? input.Kw : 0));
        return null;
    }

    public sealed record Reading(string StationId, string Site, int Kw);
}

/// <summary>Divides a site's limit among its chargers, and sends the limits that have changed.</summary>
public sealed class SiteShare
{
    private const int SiteKw = 10_000;

    public object? Call(Site input, Sent state, CallContext call)
    {
        var total = input.Chargers.Sum(demand => demand.Kw);
        foreach (var (charger, kw) in input.Chargers)
        {
            var limit = total <= SiteKw ? kw : kw * SiteKw / total;
            if (state.Limits.TryGetValue(charger, out var last) && last == limit) continue;
            state.Limits[charger] = limit;
            call.Send("LIMITS", charger, new ChargerCommand.Limit(limit));
        }
        return null;
    }

    public sealed record Demand(string Charger, int Kw);

    public sealed record Site(Demand[] Chargers);

    public sealed class Sent
    {
        public Dictionary<string, int> Limits { get; init; } = [];
    }
}

/// <summary>Uploads the limit that a charger has received.</summary>
public sealed class ChargerCommand
{
    public Limit Call(Limit input) => input;

    public sealed record Limit(int LimitKw);
}

/// <summary>Sets a timer for the next day if the record asks for it.</summary>
public sealed class DayTimer
{
    public object? Call(Request input, CallContext call)
    {
        if (input.Waits) call.SetTimer("day", call.Time.AddDays(1));
        return null;
    }

    public sealed record Request(bool Waits);
}
