using System.Text.RegularExpressions;
using Analytics.Actors.Node.Configuration;

namespace Analytics.Actors.Tool.RecordFiles.Logs.Chargers;

/// <summary>Checks the charger ids of logs against the serial numbers in their boot notifications.</summary>
internal sealed partial class SerialNumbers(LogNotes notes)
{
    private readonly Dictionary<string, string> byCharger = new(StringComparer.Ordinal), namedAfterFile = new(StringComparer.Ordinal);

    /// <summary>Returns the serial number in a boot notification, or else its model. Returns null for other frames.</summary>
    public static string? Of(in LoggedFrame frame)
    {
        if (frame.Action is not "BootNotification") return null;
        var fields = Field().Matches(frame.Json);
        return fields.MaxBy(field => field.Groups["own"].Success ? 2 : field.Groups["box"].Success ? 1 : 0)?.Groups["value"].Value;
    }

    /// <param name="refusesMerge">True to fail instead of warning if a charger has several serial numbers.</param>
    /// <exception cref="BadArgumentsException">A guessed charger has several serial numbers.</exception>
    public void Check(string log, in LoggedFrame frame, bool refusesMerge, bool isNamedAfterFile)
    {
        if (Of(frame) is not { } serial) return;
        if (!byCharger.TryAdd(frame.Charger, serial) && byCharger[frame.Charger] != serial)
        {
            var finding = $"the frames of \"{frame.Charger}\" come from several devices, \"{byCharger[frame.Charger]}\" and \"{serial}\".";
            if (refusesMerge)
            {
                throw new BadArgumentsException(
                    $"{log}:{frame.Line}: {finding} Pass --charger-pattern if the entries name their charger, or split "
                    + "the log by charger. If one charger got a new serial number, pass --charger NAME.");
            }

            notes.Warn(log, "merged-chargers", $"{finding} They count as one charger.");
        }

        if (!isNamedAfterFile || namedAfterFile.TryAdd(serial, frame.Charger) || namedAfterFile[serial] == frame.Charger
            || !frame.Json.Contains("erialNumber\"", StringComparison.Ordinal)) return;
        notes.Warn(log, "split-charger",
            $"\"{namedAfterFile[serial]}\" and \"{frame.Charger}\" have the serial number \"{serial}\", but count as "
            + "two chargers. If they are one, pass --charger NAME.");
    }

    [GeneratedRegex("""
        "(?:(?<own>chargePointSerialNumber|serialNumber)|(?<box>chargeBoxSerialNumber)|chargePointModel|model)"\s{0,8}:\s{0,8}"(?<value>[^"]{1,64})"
        """)]
    private static partial Regex Field();
}
