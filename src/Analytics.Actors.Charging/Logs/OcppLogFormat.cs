using System.Text;
using Analytics.Actors.Core.Pipeline;

namespace Analytics.Actors.Charging.Logs;

/// <summary>The format <c>log</c>. A record is read without the evidence of other records, so every node routes it alike.</summary>
internal sealed class OcppLogFormat(ChargerPattern? pattern) : EntryFormat
{
    private const int FramesMax = 1_000;

    public ChargerPattern? Pattern { get; } = pattern;

    public override string Rule { get; } = $"log {pattern?.Text}";

    public override (string Code, string Detail)? Read(
        ReadOnlyMemory<byte> value, ReadOnlyMemory<byte> key, List<(ReadOnlyMemory<byte> Device, ReadOnlyMemory<byte> Frame)> frames)
    {
        // The command "send" writes frames without their entries. A damaged one must reach the views too.
        var isFrame = !key.IsEmpty && value.Span.TrimStart("\""u8) is [(byte)'[', .. var elements]
            && elements.TrimStart(" \t\r\n"u8) is [>= (byte)'2' and <= (byte)'6', (byte)',' or <= (byte)' ', ..];
        var entries = isFrame && value.Span[^1] == ']' ? [] : LogEntry.Find(Encoding.UTF8.GetString(value.Span), out _);
        if (isFrame && entries.Count == 0) frames.Add((key, value));
        if (entries.Count > FramesMax)
            return ("too-large", $"The value has more than {FramesMax} frames. Send one log entry per record.");
        foreach (var entry in entries)
        {
            var usesKey = Pattern is null || !entry.HasContext;
            var id = !usesKey ? Pattern!.Read(entry) : IdWithoutPattern(entry, key);
            if (id is null && (key.IsEmpty || !usesKey))
            {
                return ("no-id", usesKey
                    ? "Neither the log entry nor the record key names the charger. Set \"chargerPattern\", or key the topic by charger."
                    : $"The \"chargerPattern\" {Pattern!.Text} finds no charger id in the log entry.");
            }

            frames.Add((id is null ? key : Encoding.UTF8.GetBytes(id), Encoding.UTF8.GetBytes(entry.Frame)));
        }

        return null;
    }

    // The word beside a direction is weaker evidence than a key.
    private static string? IdWithoutPattern(in LogEntry entry, ReadOnlyMemory<byte> key) =>
        LoggedIds.InField(entry) ?? (key.IsEmpty ? LoggedIds.BesideDirection(entry) : null);
}
