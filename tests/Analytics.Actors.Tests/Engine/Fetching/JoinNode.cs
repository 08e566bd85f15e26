namespace Analytics.Actors.Tests.Engine.Fetching;

/// <summary>A node whose module <c>m</c> joins each reading with the price of its hour. It is stopped at first, so that a test can write a backlog.</summary>
internal static class JoinNode
{
    public const long Minute = 60_000, Hour = 60 * Minute, Past = CoreNode.StartMs - (6 * Hour);

    public static CoreNode Stopped(
        int runLength = 10, int shards = 1, string prices = "", string module = """ "trigger": { "event": ["READINGS"] } """) => Stopped($$"""
        { "topics": { "READINGS": { "fields": ["hour"] }, "PRICES": { {{prices}} "fields": ["price"] } },
          "modules": { "m": { "topics": ["PRICES", "READINGS"], "requires": "any", {{module}} } } }
        """, new CoreNodeOptions { RunLengthMax = runLength, Shards = shards });

    public static CoreNode Stopped(string pipeline, CoreNodeOptions options)
    {
        var node = new CoreNode(pipeline, options with { Adjust = settings => options.Adjust(settings) with { ReportsLogEnds = true } });
        node.Crash();
        return node;
    }

    public static void Price(this CoreNode node, int price, long timestampMs, int partition = 0) =>
        node.Write("PRICES", $$"""{"stationId":"S1","price":{{price}}}""", partition, timestampMs);

    public static void Reading(this CoreNode node, int hour, long timestampMs, string station = "S1") =>
        node.Write("READINGS", $$"""{"stationId":"{{station}}","hour":{{hour}}}""", timestampMs: timestampMs);

    /// <summary>Writes a price at every full hour, and a reading one second after every tenth minute.</summary>
    /// <param name="afterReading">Receives the time of the reading.</param>
    public static void WriteHours(this CoreNode node, Action<long>? afterReading = null)
    {
        for (var minute = 0; minute < 360; minute += 10)
        {
            var timeMs = Past + (minute * Minute);
            if (minute % 60 == 0) node.Price(minute / 60, timeMs);
            node.Reading(minute / 60, timeMs + 1_000);
            afterReading?.Invoke(timeMs + 1_000);
        }
    }

    public static List<SeenCall> Joins(this CoreNode node) => node.Calls.FindAll(call => call is { Module: "m", Station: "S1" });

    public static int RightJoins(this CoreNode node) => node.Joins().Count(call => (int?)call.Input["hour"] is { } hour && hour == (int?)call.Input["price"]);
}
