using System.Globalization;

namespace Analytics.Actors.Node.Texts;

/// <summary>Formats a time in UTC for messages that people or programs read.</summary>
internal static class UtcText
{
    /// <summary>Returns the time in ISO 8601 with whole seconds.</summary>
    public static string Of(long ms) => DateTimeOffset.FromUnixTimeMilliseconds(ms).ToString("yyyy-MM-dd'T'HH:mm:ss'Z'", CultureInfo.InvariantCulture);
}
