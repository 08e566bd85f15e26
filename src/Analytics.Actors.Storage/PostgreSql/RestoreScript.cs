using System.Text;
using System.Text.RegularExpressions;

namespace Analytics.Actors.Storage.PostgreSql;

/// <summary>
/// Reads the beginning of a script of pg_restore. A pg_restore that is newer than the server sets parameters that the server lacks, such as
/// transaction_timeout before PostgreSQL 17. Only these first lines are changed, because a row of a table can look like a statement.
/// </summary>
internal static partial class RestoreScript
{
    // Every release has these tables. One of the names alone is too common.
    private static readonly string[] StoreTables = ["store", "shard", "outbox"];

    /// <summary>Reads until the script has dropped the tables of a store. It drops all its tables before it copies any rows.</summary>
    /// <returns>The lines without the parameters that the server lacks, or null if the script has no store that a node would find.</returns>
    public static byte[]? ReadBeginning(Stream script, BackupServer server)
    {
        var kept = new StringBuilder();
        HashSet<string> dropped = [];
        while (ReadLine(script) is { Length: > 0 } line && !line.StartsWith("COPY ", StringComparison.Ordinal))
        {
            var setting = Setting().Match(line);
            var isUnknownSetting = setting.Success && !server.Parameters.Contains(setting.Groups[1].Value);
            if (!isUnknownSetting) kept.Append(line);
            if (DroppedTable(line) is { } table) dropped.Add(table);
            if (server.StoreSchemas.Any(IsDropped)) return Encoding.Latin1.GetBytes(kept.ToString());
        }

        return null;

        bool IsDropped(string schema) => StoreTables.All(table => dropped.Contains($"{schema}.{table}"));
    }

    // Returns SCHEMA.TABLE without quotes.
    private static string? DroppedTable(string line)
    {
        var drop = Drop().Match(Encoding.UTF8.GetString(Encoding.Latin1.GetBytes(line)));
        return drop.Success ? drop.Groups[1].Value.Replace("\"", "", StringComparison.Ordinal) : null;
    }

    // Latin-1 maps each byte to one character, so that the text is passed on unchanged.
    private static string ReadLine(Stream script)
    {
        var line = new StringBuilder();
        for (var next = script.ReadByte(); next >= 0; next = script.ReadByte())
        {
            line.Append((char)next);
            if (next == '\n') break;
        }

        return line.ToString();
    }

    [GeneratedRegex(@"^SET (\w+) = ")]
    private static partial Regex Setting();

    [GeneratedRegex(@"^DROP TABLE IF EXISTS (.+);")]
    private static partial Regex Drop();
}
