using System.Text;
using System.Text.Json;
using Analytics.Actors.Core.Times;

namespace Analytics.Actors.Tool.Authoring;

/// <summary>Writes the key <c>timeZone</c> into the text of a pipeline.</summary>
internal static class ZoneKey
{
    public const string Name = "timeZone";

    /// <summary>The time zone of this machine. It is the current UTC offset if the zone has no known name.</summary>
    public static LocalClock Local =>
        LocalClock.TryParse(TimeZoneInfo.Local.Id, out var named) ? named : LocalClock.Of(DateTimeOffset.Now.Offset);

    /// <summary>Returns the text with the zone. Comments and all other keys stay as they are.</summary>
    public static string Set(string pipeline, LocalClock zone)
    {
        var bytes = Encoding.UTF8.GetBytes(pipeline);
        var reader = new Utf8JsonReader(
            bytes, new JsonReaderOptions { CommentHandling = JsonCommentHandling.Skip, AllowTrailingCommas = true });
        reader.Read();
        while (reader.Read())
        {
            if (reader.CurrentDepth != 1 || reader.TokenType != JsonTokenType.PropertyName || !reader.ValueTextEquals(Name)
                || !reader.Read()) continue;
            var valueStart = reader.TokenStartIndex;
            reader.Skip();
            return Replace(bytes, valueStart, reader.BytesConsumed, $"\"{zone.Text}\"");
        }

        return AddFirst(pipeline, $"\"{Name}\": \"{zone.Text}\"");
    }

    /// <summary>Returns the text with a key and its value in front of all other keys.</summary>
    public static string AddFirst(string pipeline, string entry)
    {
        var bytes = Encoding.UTF8.GetBytes(pipeline);
        var reader = new Utf8JsonReader(bytes, new JsonReaderOptions { CommentHandling = JsonCommentHandling.Skip });
        reader.Read();
        return Replace(bytes, reader.BytesConsumed, reader.BytesConsumed, $"\n  {entry},");
    }

    public static string Replace(byte[] bytes, long start, long end, string added) =>
        Encoding.UTF8.GetString(bytes.AsSpan(0, (int)start)) + added + Encoding.UTF8.GetString(bytes.AsSpan((int)end));
}
