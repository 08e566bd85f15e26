using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using Analytics.Actors.Tests.Tool.Cli;

namespace Analytics.Actors.Tests.Tool.Reporting;

/// <summary>Builds a log of OCPP 1.6 calls and their results. Times are minutes after the start.</summary>
internal sealed class ReportLog(DateTime? start = null)
{
    private readonly List<(double Minute, string Charger, string Frame)> frames = [];

    public IEnumerable<string> Lines => Sorted.Select(entry => $"{Time(entry.Minute)} INFO {entry.Charger}: receive message {entry.Frame}");

    /// <summary>The frames as records, each in the value that the function gives for its charger and its JSON.</summary>
    public IEnumerable<string> Records(string topic, Func<string, JsonNode, JsonNode> wrap) => Sorted.Select(entry => new JsonObject
    {
        ["topic"] = topic, ["key"] = entry.Charger, ["timestamp"] = new DateTimeOffset(At(entry.Minute)).ToUnixTimeMilliseconds(),
        ["value"] = wrap(entry.Charger, JsonNode.Parse(entry.Frame)!),
    }.ToJsonString());

    private IEnumerable<(double Minute, string Charger, string Frame)> Sorted => frames.OrderBy(entry => entry.Minute);

    public static async Task<JsonNode> JsonAsync(params string[] arguments)
    {
        var run = await CommandRun.RunAsync(["report", "--json", .. arguments]);
        run.Code.ShouldBe(0, run.Error);
        return JsonNode.Parse(run.Output)!;
    }

    public string Time(double minute) => At(minute).ToString("yyyy-MM-dd'T'HH:mm:ss'Z'", CultureInfo.InvariantCulture);

    public ReportLog Call(string charger, double minute, string action, object payload, object? result = null)
    {
        var id = $"m{frames.Count}";
        frames.Add((minute, charger, JsonSerializer.Serialize<object[]>([2, id, action, payload])));
        frames.Add((minute, charger, JsonSerializer.Serialize<object[]>([3, id, result ?? new { }])));
        return this;
    }

    public ReportLog Boot(string charger, int intervalMinutes = 10) => Call(charger, 0, "BootNotification", new { chargePointModel = "M" },
        new { status = "Accepted", currentTime = Time(0), interval = intervalMinutes * 60 }).Status(charger, 0, "Available");

    public ReportLog Heartbeats(string charger, int from, int to, int step = 10)
    {
        for (var minute = from; minute <= to; minute += step) Call(charger, minute, "Heartbeat", new { }, new { currentTime = Time(minute) });
        return this;
    }

    public ReportLog Status(string charger, double minute, string status, string errorCode = "NoError", int gun = 1) =>
        Call(charger, minute, "StatusNotification", new { connectorId = gun, status, errorCode, timestamp = Time(minute) });

    public ReportLog Start(string charger, double minute, int id, int wh) => Status(charger, minute, "Charging").Call(charger, minute, "StartTransaction",
        new { connectorId = 1, idTag = "A", meterStart = wh, timestamp = Time(minute) }, new { transactionId = id, idTagInfo = new { status = "Accepted" } });

    /// <param name="sent">The time of the message, if the charger has queued it.</param>
    public ReportLog Reading(string charger, double minute, int id, int wh, double? sent = null) => Call(charger, sent ?? minute, "MeterValues",
        new { connectorId = 1, transactionId = id, meterValue = new[] { new { timestamp = Time(minute), sampledValue = new[] { new { value = $"{wh}" } } } } });

    public ReportLog Stop(string charger, double minute, int id, int wh) =>
        Call(charger, minute, "StopTransaction", new { transactionId = id, meterStop = wh, timestamp = Time(minute), reason = "Local" })
            .Status(charger, minute, "Available");

    private DateTime At(double minute) => (start ?? new DateTime(2025, 11, 3, 0, 0, 0, DateTimeKind.Utc)).AddMinutes(minute);
}
