using System.Text.Json;
using System.Text.RegularExpressions;
using Analytics.Actors.Charging;
using Analytics.Actors.Charging.Logs;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Node.Tracing;
using Analytics.Actors.Tool.RecordFiles.Logs;
using Analytics.Actors.Tool.RecordFiles.Logs.Chargers;

namespace Analytics.Actors.Tool.Suggest.Ocpp;

/// <summary>How the views read the frames of a log.</summary>
/// <param name="IsText">False for a table of frames, which needs no format.</param>
/// <param name="Pattern">Null if the record key names the charger.</param>
internal sealed record LogReading(bool IsText, string? Pattern, bool HasZeroId)
{
    /// <summary>The first heartbeat and the first messages of transactions, which the latest records may lack.</summary>
    public IReadOnlyList<RecordedLine> Examples { get; init; } = [];

    public void Declare(Declaration declaration)
    {
        if (IsText) declaration.Set(OcppFormats.Key, OcppFormats.Log);
        if (IsText && Pattern is not null) declaration.Set(OcppFormats.PatternKey, Pattern);
        if (HasZeroId) declaration.Set("allowZeroId", DeclaredValue.True, "A charger has the id 0.");
    }
}

/// <summary>Recognizes records that carry the entries of an OCPP log, as a log shipper sends them.</summary>
internal static partial class LogLineSuggestion
{
    /// <summary>Returns true if enough of the texts are lines with a frame. Most lines of a log may have other content.</summary>
    public static bool AreLogLines(IEnumerable<string> texts, int count) => texts.Count(IsLogLine) * 50 >= Math.Max(1, count);

    /// <summary>Returns the settings and the evidence for them, or null if no field has log lines.</summary>
    public static (LogReading Reading, string Evidence)? Find(RecordSample sample)
    {
        if (sample.Unwrap is not [.., Wrapping.Text]
            && !sample.Fields.Exists(field => AreLogLines(Texts(field), sample.Documents.Count) && IsLog(sample, field))) return null;
        // A node searches the whole value, whichever field has the line.
        var frames = sample.Documents.SelectMany(document => LogEntry.Find(document.GetProperty("value").ToString(), out _))
            .Where(entry => entry.HasContext).Select(entry => new LoggedFrame(0, LogTimes.Find(entry.Prefix) ?? "", entry)).ToList();
        var chargers = new ChargerSample();
        foreach (var frame in frames) chargers.Observe(frame);
        var choice = ChargerChoice.Of(chargers.Frames, null, null, isTable: false);
        var hasKeys = sample.Records.TrueForAll(record => record.Key is not null);
        var rule = hasKeys && choice.Rule is { IsCertain: false, Ids.Count: 1 } ? null : choice.Rule;
        var pattern = rule is null ? null : PatternSuggestion.Of(frames.Select(frame => frame with { Charger = rule.Read(frame) ?? "" }));
        var origin = pattern is not null ? $"The charger id is {rule!.Origin} ({rule.Ids.Count:#,0} distinct)."
            : rule is not null ? "Uncertain: no simple pattern finds all charger ids. Set \"chargerPattern\"."
            : hasKeys ? "The lines name no charger, so the record key is its id."
            : "Uncertain: neither the lines nor a key contain a charger id. The producer must add one.";
        return (new LogReading(true, pattern, rule?.Ids.Contains("0") == true),
            $"{frames.Count:#,0} of {sample.Documents.Count:#,0} records are log lines with an OCPP-J frame. Other lines are skipped. {origin}"
            + (choice.Doubt is null ? "" : " Uncertain: another word of the lines may be the charger id."));
    }

    // A table of sessions or faults may quote log lines in a note, so a few frames in a field are not enough evidence.
    private static bool IsLog(RecordSample sample, DocumentField field)
    {
        if (field.Expression == "value") return true;
        var frames = Texts(field).SelectMany(text => LogEntry.Find(text, out _)).Select(entry => new LoggedFrame(0, "", entry)).ToList();
        var hasCallsAndResults = frames.Exists(frame => frame.IsCall) && frames.Exists(frame => !frame.IsCall);
        var hasLogEntries = IsMost(Texts(field).Count(text => IsLogLine(text) || LogLevel().IsMatch(LogEntry.WithoutColors(text))));
        var hasEnergy = sample.Fields.Exists(other => EnergyName().IsMatch(other.PlainName) && IsMost(other.Values.Count)
            && other.Values.Values.Any(value => value.ToString() is [>= '0' and <= '9', ..]));
        return hasEnergy
            ? hasLogEntries && hasCallsAndResults : hasLogEntries || (hasCallsAndResults && ShipperName().IsMatch(field.PlainName));

        bool IsMost(int count) => count * 2 > sample.Documents.Count;
    }

    private static IEnumerable<string> Texts(DocumentField field) =>
        field.Values.Values.Where(value => value.ValueKind == JsonValueKind.String).Select(value => value.GetString()!);

    private static bool IsLogLine(string text) =>
        !LogRecognition.BeginsAsJson(text) && LogEntry.Find(text, out _) is [{ HasContext: true }, ..];

    // The texts in a table of faults may contain ERROR and WARN too.
    [GeneratedRegex(@"\b(?:INFO|DEBUG|TRACE)\b|\[chargeBoxId=|^\s+at ")]
    private static partial Regex LogLevel();

    [GeneratedRegex("(?:message|msg|log|line|body|payload|original|raw|text|content|event|stringvalue|data|entry)$")]
    private static partial Regex ShipperName();

    [GeneratedRegex("energy|kwh")]
    private static partial Regex EnergyName();
}
