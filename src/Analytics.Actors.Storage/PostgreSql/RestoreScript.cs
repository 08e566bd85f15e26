using System.Text;
using System.Text.RegularExpressions;

namespace Analytics.Actors.Storage.PostgreSql;

/// <summary>
/// Reads the beginning of a script of pg_restore. A pg_restore that is newer than the server sets parameters that the server lacks, such as
/// transaction_timeout before PostgreSQL 17. Only these first lines are changed, because a row of a table can look like a statement.
/// </summary>
internal static partial class RestoreScript
{
    /// <summary>Reads up to and including the line that drops the table "store". The script drops all its tables before it copies any rows.</summary>
    /// <returns>The lines without the parameters that the server lacks, or null if the script has no store in the server's schema.</returns>
    public static byte[]? ReadBeginning(Stream script, BackupServer server)
    {
        var kept = new StringBuilder();
        while (ReadLine(script) is { Length: > 0 } line && !line.StartsWith("COPY ", StringComparison.Ordinal))
        {
            var setting = Setting().Match(line);
            var isUnknownSetting = setting.Success && !server.Parameters.Contains(setting.Groups[1].Value);
            if (!isUnknownSetting) kept.Append(line);
            if (DropsStore(line, server.Schema) || DropsStore(line, server.User)) return Encoding.Latin1.GetBytes(kept.ToString());
        }

        return null;
    }

    private static bool DropsStore(string line, string schema)
    {
        var statement = Encoding.UTF8.GetString(Encoding.Latin1.GetBytes(line)).TrimEnd();
        var quoted = $"\"{schema.Replace("\"", "\"\"", StringComparison.Ordinal)}\"";
        return statement == $"DROP TABLE IF EXISTS {schema}.store;" || statement == $"DROP TABLE IF EXISTS {quoted}.store;";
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
}
