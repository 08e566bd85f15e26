using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Analytics.Actors.Node.Tracing;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tool.RecordFiles;

namespace Analytics.Actors.Tests.Tool.RecordFiles.Logs;

/// <summary>A temporary folder, and the frames of the sample morning in any layout.</summary>
internal sealed partial class LogFiles : IDisposable
{
    public const string Steve = "[INFO ] @(yyyy-MM-dd HH:mm:ss,fff) de.rwth.idsg.steve.ocpp.ws.WebSocketLogger (qtp1-30) - [chargeBoxId=CP1, sessionId=7] @steve: @frame";
    public const string Python = "@(yyyy-MM-dd HH:mm:ss.fff) INFO (MainThread) [ocpp] CP1: @python @frame";

    private static readonly JsonSerializerOptions Indented = new() { WriteIndented = true };

    private readonly DirectoryInfo folder = Directory.CreateTempSubdirectory("ocpp-logs");

    public static IReadOnlyList<(DateTime Time, string Frame)> Frames { get; } =
    [
        .. File.ReadLines(ChargingDay.Input("16-log-files", "python-ocpp.log")).Select(line =>
            (DateTime.Parse(line[..23], CultureInfo.InvariantCulture), line[line.IndexOf('[', line.IndexOf("CP1: ", StringComparison.Ordinal))..])),
    ];

    /// <summary>Returns one line per frame. <c>@(FORMAT)</c> is the time of the line, which is this many hours ahead of UTC.</summary>
    public static IEnumerable<string> Lines(string layout, double hours = 0) => Frames.Select((entry, index) =>
        Time().Replace(layout, format => entry.Time.AddHours(hours).ToString(format.Groups[1].Value, CultureInfo.InvariantCulture))
            .Replace("@steve", entry.Frame[1] == '2' ? "Received" : "Sending", StringComparison.Ordinal)
            .Replace("@python", entry.Frame[1] == '2' ? "receive message" : "send", StringComparison.Ordinal)
            .Replace("@unix", $"{(entry.Time - DateTime.UnixEpoch).TotalMilliseconds:F0}", StringComparison.Ordinal)
            .Replace("@row", $"{index + 1}", StringComparison.Ordinal)
            .Replace("@cell", entry.Frame.Replace("\"", "\"\"", StringComparison.Ordinal), StringComparison.Ordinal)
            .Replace("@escaped", entry.Frame.Replace("\"", "\\\"", StringComparison.Ordinal), StringComparison.Ordinal)
            .Replace("@repr", entry.Frame.Replace('"', '\''), StringComparison.Ordinal)
            .Replace("@pretty", JsonNode.Parse(entry.Frame)!.ToJsonString(Indented), StringComparison.Ordinal)
            .Replace("@frame", entry.Frame, StringComparison.Ordinal));

    /// <summary>Returns the records of files for a pipeline with OCPP views and the default time zone, +08:00.</summary>
    public static List<RecordedLine> Read(FileSettings settings, params string[] paths)
    {
        using var input = RecordInput.Open(PipelineFiles.Valid($$"""{ "topics": { {{ChargingDay.Views}} }, "modules": {} }"""), paths, settings);
        return [.. input.Lines];
    }

    public static string Text(byte[]? bytes) => Encoding.UTF8.GetString(bytes ?? []);

    public static long Ms(DateTime utc) => (long)(utc - DateTime.UnixEpoch).TotalMilliseconds;

    /// <summary>Checks the time and the frame of each record. Frames may differ in their spaces.</summary>
    public static void ShouldBeTheFrames(IEnumerable<RecordedLine> records, string charger = "CP1") => records
        .Select(record => (record.Topic, Text(record.Key), record.TimestampMs, JsonNode.Parse(record.Value)!.ToJsonString()))
        .ShouldBe(Frames.Select(entry => ((string?)"ocpp-frames", charger, (long?)Ms(entry.Time), JsonNode.Parse(entry.Frame)!.ToJsonString())));

    public string PathOf(string name) => Path.Combine(folder.FullName, name);

    public string Write(string name, IEnumerable<string> lines) => Write(name, Encoding.UTF8.GetBytes(string.Join('\n', lines)));

    public string Write(string name, byte[] bytes)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(PathOf(name))!);
        File.WriteAllBytes(PathOf(name), bytes);
        return PathOf(name);
    }

    public void Dispose() => folder.Delete(recursive: true);

    [GeneratedRegex(@"@\(([^)]+)\)")]
    private static partial Regex Time();
}
