using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Tool.RecordFiles;

namespace Analytics.Actors.Tool.Reporting;

/// <summary>Collects the warnings about a table's cells, so that they become part of the report.</summary>
internal static class TableWarnings
{
    /// <summary>
    /// Runs a reader with a list in <see cref="FileSettings.Warnings"/>. An error begins with the warnings, which may name its cause.
    /// </summary>
    public static T Collect<T>(FileSettings settings, Func<FileSettings, T> read)
    {
        List<string> warnings = [];
        try
        {
            return read(settings with { Warnings = warnings });
        }
        catch (BadArgumentsException refused) when (warnings.Count > 0)
        {
            throw new BadArgumentsException(string.Join('\n', warnings.Append(refused.Message)));
        }
    }
}
