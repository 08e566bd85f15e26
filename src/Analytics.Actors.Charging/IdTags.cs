using System.Text;
using System.Text.RegularExpressions;
using Analytics.Actors.Charging.Ocpp;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Binary;

namespace Analytics.Actors.Charging;

/// <summary>Keeps the tags of drivers out of the dead letters of a source whose views do not include them.</summary>
internal static partial class IdTags
{
    // A rejected frame need not be valid JSON, and may be quoted inside another text.
    [GeneratedRegex("""id_?(?:tag|token)\\*["']?\s*[:=]\s*(?:\\*["'](?<text>(?:[^"'\\]|\\+[^"'\\])*)|(?<number>[0-9]+))""", RegexOptions.IgnoreCase)]
    private static partial Regex Tag { get; }

    public static DeadLetter Redact(DeadLetter deadLetter, PipelineConfiguration pipeline)
    {
        var source = pipeline.FindWindow(deadLetter.Source.Topic)?.SourceName ?? deadLetter.Source.Topic;
        var readers = pipeline.Topics.Values.Where(topic => topic.SourceName == source).ToList();
        // Another declaration of the source may need the tag when its dead letter is replayed.
        var isFrame = deadLetter.Reason.Code == OcppReader.InvalidCode || (readers.Count > 0 && readers.TrueForAll(topic => topic.Ocpp is not null));
        if (!isFrame || deadLetter.Call is not null || readers.Exists(topic => topic.IncludesIdTag)) return deadLetter;
        // Latin-1 gives each byte one character, so all other bytes stay as they are.
        var bytes = Encoding.Latin1.GetBytes(Mask(Encoding.Latin1.GetString(deadLetter.Bytes.Span)));
        return deadLetter with
        {
            Reason = deadLetter.Reason with { Detail = Mask(deadLetter.Reason.Detail) },
            Bytes = bytes,
            Checksum = deadLetter.IsTruncated ? deadLetter.Checksum : Checksum.Of(bytes),
        };
    }

    // The frame keeps its length and its syntax, so that it can be replayed.
    private static string Mask(string text) => Tag.Replace(text, match =>
    {
        var (value, mask) = match.Groups["number"] is { Success: true } number ? (number, '9') : (match.Groups["text"], '*');
        return match.Value[..^value.Length] + new string(mask, value.Length);
    });
}
