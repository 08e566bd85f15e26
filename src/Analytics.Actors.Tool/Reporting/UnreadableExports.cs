using System.Text;
using System.Text.RegularExpressions;
using Analytics.Actors.Tool.RecordFiles;
using Analytics.Actors.Tool.Suggest.Sessions;

namespace Analytics.Actors.Tool.Reporting;

/// <summary>Recognizes the exports of backends that a report cannot read, and says what to export instead.</summary>
internal static partial class UnreadableExports
{
    private const int SampleSize = 2_000, LineCharsMax = 4_096;
    private const RegexOptions AnyCase = RegexOptions.IgnoreCase | RegexOptions.CultureInvariant;

    private const string Messages = "Export the OCPP-J frames, such as [2,\"m1\",\"Heartbeat\",{}], each with its time and charger, "
        + "or a table with the columns charger, time, action and payload (as JSON).";
    private const string Statuses = "a table with the columns charger, connector, time and status";
    private const string Manual = "docs/backends.md has the exports of SteVe, CitrineOS and OCPP.Core.";

    private const string Field = "(?:charge_?Point_?(?:Vendor|Model)|connector_?(?:Id|Status)|error_?Code|meter_?(?:Start|Stop|Value)"
        + "|id_?Tag|evse_?Id|event_?Type|sampled_?Value)";

    /// <summary>Returns the refusal for a text that is no table, or null if its kind is unknown.</summary>
    public static string? OfText(InputFile file)
    {
        var lines = FirstLines(file);
        if (lines.Count == 0 || Header().IsMatch(lines[0])) return null;
        var hasActions = CountDistinct(Action(), lines) > 1;
        if (CountDistinct(PrintedField(), lines) > 1 && (hasActions || file.IsPlainText()))
        {
            return $"{file.Name} is console output with printed objects. They are not JSON, and printing can shorten a payload, "
                + $"so the report does not read them. {Messages} {Manual}";
        }

        if (!hasActions) return null;
        return CountDistinct(QuotedField(), lines) > 1
            ? $"{file.Name} is a log of OCPP actions and payloads without their frames. The report cannot tell which payload belongs to "
                + $"which call. {Messages} {Manual}"
            : WithoutPayloads(file.Name);
    }

    /// <summary>Returns the refusal for a table that has no OCPP messages, or null if it may be a table of sessions.</summary>
    public static string? OfTable(ITable table)
    {
        var names = table.Columns.Select(column => column.Name).ToList();
        if (names.Exists(name => (SessionWords.Of(name) & (Hint.Energy | Hint.Meter)) != 0)) return null;
        var rows = table.Rows().Take(SampleSize).Select(row => row.Cells).ToList();
        var hasActions = Enumerable.Range(0, names.Count).Select(column => rows.ConvertAll(cells => cells[column]))
            .Any(cells => cells.Count(Action().IsMatch) * 2 > cells.Count && CountDistinct(Action(), cells) > 1);
        if (hasActions)
        {
            var texts = rows.SelectMany(cells => cells).ToList();
            return CountDistinct(PrintedField(), texts) + CountDistinct(QuotedField(), texts) > 1
                ? $"{table.Name} is a table of OCPP messages, but no column has only the payload as JSON. {Messages} {Manual}"
                : WithoutPayloads(table.Name);
        }

        return !names.Exists(Outage().IsMatch) ? null
            : $"{table.Name} is a table of outages. It shows neither the connectors without an outage nor the observed time, so it gives "
                + $"no uptime. Export the OCPP log from which the outages come, or {Statuses}. {Manual}";
    }

    /// <summary>Returns the refusal for a CSV file of statuses whose first line is a row of data, or else null.</summary>
    public static string? OfDump(InputFile file) =>
        FirstLines(file) is [var first, ..] && StatusCell().IsMatch(first) && TimeOfDay().IsMatch(first)
            ? $"{file.Name} is a dump of statuses that has no header, so its columns are unknown. Export it with a header, or add a first "
                + $"line that names each column. The report needs {Statuses}."
            : null;

    private static string WithoutPayloads(string name) =>
        $"{name} is a log of OCPP messages without their payloads. {Messages} For the uptime alone, export {Statuses}, "
        + "and name the last one with --status. See docs/backends.md.";

    private static List<string> FirstLines(InputFile file) =>
        [.. file.Lines().Take(SampleSize).Select(line => Encoding.UTF8.GetString(line.Bytes, 0, Math.Min(line.Bytes.Length, LineCharsMax)))];

    private static int CountDistinct(Regex pattern, IEnumerable<string> texts) =>
        texts.SelectMany(text => pattern.Matches(text)).Select(match => TopicFields.Simplify(match.Value)).Distinct().Count();

    [GeneratedRegex("Boot_?Notification|Heartbeat|Status_?Notification|(?:Start|Stop)_?Transaction|Meter_?Values|Transaction_?Event", AnyCase)]
    private static partial Regex Action();

    // JavaScript, Java, Go and C# print the name of a field without quotes.
    [GeneratedRegex($@"(?<![\w""']){Field} ?[:=]", AnyCase)]
    private static partial Regex PrintedField();

    [GeneratedRegex($@"{Field}\\*[""'] ?(?::|=>)", AnyCase)]
    private static partial Regex QuotedField();

    [GeneratedRegex("""^[^:{\[]*[,;\t|][^:{\[]*[,;\t|][^:{\[]*$""")]
    private static partial Regex Header();

    [GeneratedRegex("outage|down[ _-]?(?:time|since|from|at|start)|(?:fault|offline|incident)[ _-]?(?:start|begin|since|duration|minutes)", AnyCase)]
    private static partial Regex Outage();

    [GeneratedRegex("""(?:^|[,;\t|])"?(?:Available|Preparing|Charging|Suspended(?:EV|EVSE)|Finishing|Occupied|Unavailable|Faulted)"?(?:$|[,;\t|])""",
        AnyCase)]
    private static partial Regex StatusCell();

    [GeneratedRegex("[0-9]:[0-9]{2}")]
    private static partial Regex TimeOfDay();
}
