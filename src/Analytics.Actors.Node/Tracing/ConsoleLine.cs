using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;

namespace Analytics.Actors.Node.Tracing;

/// <summary>
/// Parses a line that Kafka's console consumer printed with <c>print.timestamp</c>, <c>print.partition</c> or <c>print.offset</c>. The line has
/// tab-separated fields: the labeled metadata, then the optional headers and key, then the value.
/// </summary>
internal static partial class ConsoleLine
{
    public const string Uncertain =
        "cannot determine where the value starts in this console consumer line. Print the timestamp, partition, offset and key, but not the headers";

    /// <summary>Returns whether a text may start with a console consumer line. JSON never starts with a capital letter.</summary>
    public static bool MayBegin(ReadOnlySpan<char> text) => !text.IsEmpty && char.IsAsciiLetterUpper(text[0]);

    /// <summary>Returns whether the line is a deprecation warning about options, which the console consumer prints among its records.</summary>
    public static bool IsWarning(string text) => text.StartsWith("Option --", StringComparison.Ordinal);

    public static bool Is(string text) => Beginning().IsMatch(text);

    /// <summary>Parses a line. Returns null if the boundary between key and value is ambiguous.</summary>
    public static RecordedLine? Read(string text, long line, string? topic)
    {
        var beginning = Beginning().Match(text);
        var rest = text[beginning.Length..];
        var at = 0;
        // Only the value is valid JSON up to the end of the line. Each preceding field ends with a tab.
        while (!IsJson(rest[at..]) && rest.IndexOf('\t', at) is var tab and >= 0) at = tab + 1;
        var before = rest[..at].Split('\t')[..^1];
        var isWithoutHeaders = beginning.Value.Contains("NO_HEADERS", StringComparison.Ordinal);
        if (before.Length > (isWithoutHeaders ? 1 : 2) || (before.Length == 1 && !isWithoutHeaders && before[0].Contains(':', StringComparison.Ordinal)))
            return null;
        return new RecordedLine(line, topic, Bytes(rest[at..]))
        {
            Partition = (int?)Number("partition"),
            Offset = Number("offset"),
            TimestampMs = Number("time"),
            Key = before.Length == 0 ? null : Bytes(before[^1]),
        };

        long? Number(string group) => long.TryParse(beginning.Groups[group].Value, CultureInfo.InvariantCulture, out var number) ? number : null;
    }

    private static byte[]? Bytes(string text) => text == "null" ? null : Encoding.UTF8.GetBytes(text);

    private static bool IsJson(string text)
    {
        try
        {
            using var value = JsonDocument.Parse(text);
            return true;
        }
        catch (JsonException)
        {
            return false;
        }
    }

    [GeneratedRegex(
        @"\A(?:(?:NO_TIMESTAMP|NO_HEADERS|(?:CreateTime|LogAppendTime):(?<time>-?\d+)|Partition:(?<partition>\d{1,9})|Offset:(?<offset>\d+)|Delivery:\w+)\t)+")]
    private static partial Regex Beginning();
}
