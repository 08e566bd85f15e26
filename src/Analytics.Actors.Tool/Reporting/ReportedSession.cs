using System.Text.Json;

namespace Analytics.Actors.Tool.Reporting;

/// <summary>One session of a report. A value is null if the messages do not give it.</summary>
internal sealed record ReportedSession(
    string Station, string? Gun, string Id, long StartMs, long EndMs, double? EnergyKwh, double? PeakKw, string? StopReason,
    IReadOnlyList<string> ErrorCodes, IReadOnlyList<string> Warnings)
{
    /// <summary>Reads a diverted item of the view <c>sessions</c>.</summary>
    public static ReportedSession Read(string charger, ReadOnlyMemory<byte> item)
    {
        var json = JsonElement.Parse(item.Span);
        return new ReportedSession(
            charger, Find("gunNo")?.GetString(), Find("transactionSerialNo")?.GetString() ?? "", json.GetProperty("startMs").GetInt64(),
            json.GetProperty("endMs").GetInt64(), Find("chargedEnergy")?.GetDouble(), Find("peakPower")?.GetDouble(),
            Find("stopReason")?.GetString(),
            Texts("errorCodes"), Texts("warnings"));

        JsonElement? Find(string name) => json.TryGetProperty(name, out var value) ? value : null;

        string[] Texts(string name) => Find(name) is { } list ? [.. list.EnumerateArray().Select(text => text.GetString()!)] : [];
    }
}
