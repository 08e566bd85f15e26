using System.Globalization;

namespace Analytics.Actors.Node.Texts;

/// <summary>Formats a time in UTC for messages that people or programs read.</summary>
internal static class UtcText
{
    /// <summary>Returns the time in ISO 8601 with whole seconds. A time outside the years 1970 to 9999 becomes the nearest one inside.</summary>
    public static string Of(long ms) => DateTimeOffset.FromUnixTimeMilliseconds(Math.Clamp(ms, 0, DateTimeOffset.MaxValue.ToUnixTimeMilliseconds()))
        .ToString("yyyy-MM-dd'T'HH:mm:ss'Z'", CultureInfo.InvariantCulture);
}
