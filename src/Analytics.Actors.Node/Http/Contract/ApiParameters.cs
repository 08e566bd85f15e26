namespace Analytics.Actors.Node.Http.Contract;

/// <summary>A parameter in the query of a route, or in its path if the path names it.</summary>
internal sealed record ApiParameter(string Name, Type Type, string? Description = null)
{
    public IReadOnlyList<string>? Choices { get; init; }

    public object? Default { get; init; }

    public long? Minimum { get; init; }

    public long? Maximum { get; init; }

    public bool IsRequired { get; init; }
}

/// <summary>The parameters that several routes have.</summary>
internal static class ApiParameters
{
    public static readonly ApiParameter Scope = new("scope", typeof(string),
        "With \"node\", the response covers only the queried node, and every entry names that node.")
    {
        Choices = ["cluster", "node"], Default = "cluster",
    };

    public static readonly ApiParameter AfterNumber = new("after", typeof(long), "Return only entries with a higher number.");

    public static readonly ApiParameter Prefix = new("prefix", typeof(string), "Return only ids that start with this prefix.");

    public static readonly ApiParameter Shard = new("shard", typeof(long)) { Minimum = 0 };

    public static readonly ApiParameter StationInPath = new("id", typeof(string), "The URL-encoded station id, such as S%C3%BCd%2F2.");

    public static readonly ApiParameter InputOf = new("module", typeof(string), "Also return the complete input of this module.");

    public static readonly ApiParameter Station = new("id", typeof(string)) { IsRequired = true };

    public static readonly ApiParameter ArchiveInPath = new("id", typeof(string), "The hash of the archive.");

    public static readonly ApiParameter VersionNumber = new("version", typeof(long), "A version of the pipeline, instead of the default one.") { Minimum = 1 };

    public static readonly ApiParameter DeadLetterInPath = new("id", typeof(string));

    public static readonly IReadOnlyList<ApiParameter> FleetFilter =
    [
        new("period", typeof(string), "The period of the uptime and the attempts: 30d, 12m, or a calendar month of the last 400 days such as 2026-11.")
        {
            Default = "30d",
        },
        new("site", typeof(string), "Return only stations with a charger at this site."),
        new("state", typeof(string[]), "Return only stations with a connector in one of these states. The value down means faulted, offline or unavailable.")
        {
            Choices = ["down", "faulted", "offline", "unavailable", "available", "occupied", "unknown"],
        },
        new("uptime_below", typeof(double), "Return only stations with a lower adjusted uptime.") { Minimum = 0, Maximum = 1 },
        new("min_failed", typeof(long), "Return only stations with at least this many failed attempts.") { Minimum = 0 },
        new("sort", typeof(string), "Begin with the longest outage, the lowest uptime, the most failed attempts or the first id.")
        {
            Choices = ["state", "uptime", "failed", "id"], Default = "state",
        },
        new("reverse", typeof(bool)) { Default = false },
    ];

    public static readonly IReadOnlyList<ApiParameter> HistoryFilter =
    [
        new("module", typeof(string), "A module with a history. The default is all such modules."),
        new("since", typeof(string), "The inclusive start: Unix milliseconds, a time (UTC if it has no offset), or an age such as 2h."),
        new("until", typeof(string), "The exclusive end, in the format of since."),
        new("before", typeof(string), "The field next of the previous page."),
    ];

    public static readonly IReadOnlyList<ApiParameter> DeadLetterFilter =
    [
        new("module", typeof(string)),
        new("topic", typeof(string)),
        new("reason", typeof(string)),
        new("station", typeof(string)),
        new("since", typeof(string), "A time (UTC unless it has a zone), or a duration before the current time."),
        new("until", typeof(string), "A time (UTC unless it has a zone), or a duration before the current time."),
        new("state", typeof(string)) { Choices = ["open", "replayed", "discarded", "all"], Default = "open" },
    ];
}
