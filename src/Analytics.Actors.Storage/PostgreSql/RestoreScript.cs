using System.Text;
using System.Text.RegularExpressions;

namespace Analytics.Actors.Storage.PostgreSql;

/// <summary>
/// Reads the beginning of a script of pg_restore. A pg_restore that is newer than the server sets parameters that the server lacks, such as
/// transaction_timeout before PostgreSQL 17. Only these first lines are changed, because a row of a table can look like a statement.
/// </summary>
internal static partial class RestoreScript
{
    /// <summary>Reads up to the first DROP statement, and returns the lines without the parameters that the server lacks.</summary>
    public static byte[] ReadBeginning(Stream script, BackupServer server)
    {
        var kept = new StringBuilder();
        while (ReadLine(script) is { Length: > 0 } line)
        {
            var setting = Setting().Match(line);
            var isUnknownSetting = setting.Success && !server.Parameters.Contains(setting.Groups[1].Value);
            if (!isUnknownSetting) kept.Append(line);
            if (line.StartsWith("DROP ", StringComparison.Ordinal)) break;
        }
        return Encoding.Latin1.GetBytes(kept.ToString());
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
