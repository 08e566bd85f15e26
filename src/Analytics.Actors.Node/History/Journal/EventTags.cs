using System.Globalization;
using System.Security.Cryptography;
using System.Text;

namespace Analytics.Actors.Node.History.Journal;

/// <summary>
/// The format of the journal's <c>tags</c> column: <c>;MODULE;TIME;</c>, or <c>;MODULE;TIME=SPAN;</c> for the result of a time span. Akka.Persistence
/// can select events only by sequence number, and recomputed results arrive out of time order. An index on this column finds them by time.
/// </summary>
internal static class EventTags
{
    /// <summary>Takes the place of the module in the tag of a <see cref="StationForgotten"/> event. No module can have this name.</summary>
    public const string Forgotten = "!forgotten";

    /// <summary>Sorts after every tag.</summary>
    public const string End = "<";

    /// <summary>The SQL condition and expression of the index for time spans. A query must repeat both literally to use the index.</summary>
    public const string HasSpanSql = "tags LIKE '%=%'";

    public const string SpanSql = "substr(tags, length(tags) - 16, 16)";

    private const long TimeMax = 9_999_999_999_999;
    private const int TimeDigits = 13;

    // Akka.Persistence.Sql declares 100 characters for the column.
    private const int ModuleLengthMax = 64;

    // Akka.Persistence.Sql declares 255 characters for a persistence id.
    private const int StationLengthMax = 200;

    /// <summary>A station id is hashed if it is too long, or if it contains the null character, which PostgreSQL cannot store in text.</summary>
    public static string PersistenceIdOf(string station) => station.Length <= StationLengthMax && !station.Contains('\0')
        ? $"station-{station}"
        : $"station#{Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(station)))}";

    /// <summary>Returns the tag without its outer separators. The inner separator makes the module a tag for queries.</summary>
    public static string Of(string module, long timeMs, string? span = null) =>
        span is null ? From(module, timeMs)[1..] : $"{From(module, timeMs)[1..]}={SpanHash(module, span)}";

    /// <summary>Returns the lower limit of the module's tags with this time or a later one.</summary>
    public static string From(string module, long timeMs) =>
        timeMs > TimeMax ? After(module) : string.Create(CultureInfo.InvariantCulture, $";{Name(module)};{Math.Max(0, timeMs):D13}");

    /// <summary>Returns the exclusive upper limit of the module's tags.</summary>
    public static string After(string module) => $";{Name(module)}{End}";

    /// <summary>Limits a time to the range that a tag can hold.</summary>
    public static long Clamp(long timeMs) => Math.Clamp(timeMs, 0, TimeMax);

    public static long TimeOf(string tags) => long.Parse(tags.AsSpan(tags.IndexOf(';', 1) + 1, TimeDigits), CultureInfo.InvariantCulture);

    public static string SpanHash(string module, string span) => Hash($"{module}\n{span}");

    private static string Name(string module) => module.Length <= ModuleLengthMax ? module : $"#{Hash(module)}";

    private static string Hash(string text) => Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(text)), 0, 8);
}
