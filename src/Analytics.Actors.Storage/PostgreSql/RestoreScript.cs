using System.Text;
using System.Text.RegularExpressions;

namespace Analytics.Actors.Storage.PostgreSql;

/// <summary>
/// Reads the beginning of a script of pg_restore. A pg_restore that is newer than the server sets parameters that the server lacks, such as
/// transaction_timeout before PostgreSQL 17. Only these first lines are changed, because a row of a table can look like a statement.
/// </summary>
internal static partial class RestoreScript
{
    /// <summary>Reads up to and including the first line that restores something.</summary>
    /// <param name="parameters">The parameters that the server has.</param>
    /// <returns>The lines without the unknown parameters, or null if the script restores nothing.</returns>
    public static byte[]? ReadBeginning(Stream script, IReadOnlySet<string> parameters)
    {
        var kept = new StringBuilder();
        while (ReadLine(script) is { Length: > 0 } line)
        {
            var setting = Setting().Match(line);
            var isUnknownSetting = setting.Success && !parameters.Contains(setting.Groups[1].Value);
            if (!isUnknownSetting) kept.Append(line);
            if (!Preamble().IsMatch(line)) return Encoding.Latin1.GetBytes(kept.ToString());
        }

        return null;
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

    // Empty lines, comments, commands of psql, the limits of the transaction, and settings.
    [GeneratedRegex(@"^(\s*$|--|\\|BEGIN;|COMMIT;|SET |SELECT pg_catalog\.set_config\()")]
    private static partial Regex Preamble();
}
