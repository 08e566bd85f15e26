namespace Analytics.Actors.Tests.Engine;

/// <summary>Minimal pipelines for tests, and records for those pipelines.</summary>
internal static class SmallPipelines
{
    public const string Meters = "METERS", Params = "PARAMS", Orders = "ORDERS", Calendar = "CALENDAR";

    /// <summary>A module option.</summary>
    public const string Deadline = """ "batch": { "deadline": "5s" }""";

    /// <summary>Returns a pipeline with one list topic that has one value per station, and one module "m" on that topic.</summary>
    public static string OneModule(string moduleOptions = "", string topicOptions = "") => Build(
        $$"""{{Quote(Meters)}}: { "envelope": "list", "fields": ["value"]{{Also(topicOptions)}} }""",
        $$""" "m": { "topics": ["METERS"]{{Also(moduleOptions)}} }""");

    /// <summary>
    /// Returns a pipeline with the given modules, the list topics METERS and PARAMS, the per-second topic ORDERS, and the global topic CALENDAR.
    /// </summary>
    public static string With(string modules) => Build(
        """
        "METERS": { "envelope": "list", "fields": ["value"] },
        "PARAMS": { "envelope": "list", "fields": ["capacity"] },
        "ORDERS": { "envelope": ["object", "list"], "mode": "second", "window": 2, "shape": { "kind": "orders", "member": "car_order" } },
        "CALENDAR": { "scope": "global", "envelope": "object", "fields": ["day"], "triggers": false }
        """, modules);

    public static string Build(string topics, string modules) => $$"""{ "topics": { {{topics}} }, "modules": { {{modules}} } }""";

    /// <summary>Returns a METERS record with the same value for each station.</summary>
    public static string Values(int value, params string[] stations) =>
        "[" + string.Join(",", stations.Select(station => $$"""{"stationId":"{{station}}","value":{{value}}}""")) + "]";

    public static string Order(string station, int number) => $$"""{"stationId":"{{station}}","no":{{number}}}""";

    private static string Quote(string text) => $"\"{text}\"";

    private static string Also(string options) => options.Length == 0 ? "" : ", " + options;
}
