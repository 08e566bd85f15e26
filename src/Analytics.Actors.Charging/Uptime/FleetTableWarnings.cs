using System.Text.RegularExpressions;
using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Core.Literals;
using Analytics.Actors.Core.Times;
using static Analytics.Actors.Charging.Uptime.FleetTableReader;

namespace Analytics.Actors.Charging.Uptime;

/// <summary>
/// Finds the cells of the <see cref="FleetTables"/> that may not have the effect that their author expects. They are no errors, because a
/// pipeline that an earlier release has stored must stay valid.
/// </summary>
internal static partial class FleetTableWarnings
{
    private const string Ignored = "ignored-column";
    private const RegexOptions AnyCase = RegexOptions.IgnoreCase | RegexOptions.CultureInvariant;

    public static IEnumerable<string> OfLabels(TextTable table, List<string> labels)
    {
        var hasDates = ValuesOf(table, From).Concat(ValuesOf(table, Until)).Any();
        foreach (var label in labels.Where(label => ValuesOf(table, label).Any()))
        {
            var advice = FormerIdName().IsMatch(label) ? $"If it has former ids, name it \"{Replaces}\"."
                : ServiceName().IsMatch(label) && ValuesOf(table, label).Any(Date().IsMatch) && !(table.Has(From) && table.Has(Until))
                    ? $"If it has dates of service, name it \"{From}\" or \"{Until}\"."
                : table.Rows.Any(row => RetiredValue().IsMatch(table.Cell(row, label) ?? "") && table.Cell(row, Until) is null)
                    ? $"A charger is retired only by a date in \"{Until}\"."
                : hasDates && ConnectorName().IsMatch(label) ? "The dates of service apply to all connectors of a charger."
                : null;
            if (advice is not null) yield return $"{Ignored}: {table.Name}: The column \"{label}\" is only a label. {advice}";
        }
    }

    /// <param name="clock">The zone of times without an offset.</param>
    public static IEnumerable<string> OfPeriods(TextTable table, string[] known, LocalClock clock)
    {
        foreach (var name in table.Columns.Except(known, StringComparer.OrdinalIgnoreCase))
        {
            if (name.Length == 0 || RemarkName().IsMatch(name) || !ValuesOf(table, name).Any()) continue;
            yield return $"{Ignored}: {table.Name}: The column \"{name}\" is ignored. If it limits the periods, name it as one of: {string.Join(", ", known)}.";
        }

        if (clock.IsFixed || table.Rows.FirstOrDefault(row => IsRepeated(table.Cell(row, From)) || IsRepeated(table.Cell(row, Until))) is not { } first)
            yield break;
        yield return $"uncertain-zone: {table.Name}:{first.Line}: The time is in the hour that repeats at the end of daylight saving time. "
            + "Its first occurrence counts. Add the UTC offset to the time.";

        bool IsRepeated(string? cell) => cell is not null && TimeParts.Read(cell, out _) is { IsUtc: false } time
            && clock.ToUtcCandidates(time.Ms) is var (firstMs, secondMs) && firstMs != secondMs;
    }

    private static IEnumerable<string> ValuesOf(TextTable table, string column) => table.Rows.Select(row => table.Cell(row, column)).OfType<string>();

    [GeneratedRegex(@"^(?:id|no|nr|#|index|unnamed: \d+)$|comment|note|remark|description|cause|ticket|author|reference|[ _]by$", AnyCase)]
    private static partial Regex RemarkName();

    [GeneratedRegex("commission|install|retire|remov|service|activ|since|valid|start|end(?![a-z])|from|until|live|open|clos"
        + "|betrieb|stillgelegt|abbau|mise|baja|alta", AnyCase)]
    private static partial Regex ServiceName();

    [GeneratedRegex("(?:old|former|previous|prev)[ _-]?(?:id|charger|name)|replac|predecessor|successor", AnyCase)]
    private static partial Regex FormerIdName();

    [GeneratedRegex("^(?:connector|gun|port|plug|socket|evse)(?:[ _-]?(?:id|no|nr|number))?$", AnyCase)]
    private static partial Regex ConnectorName();

    [GeneratedRegex("^(?:retired|decommissioned|removed|dismantled|inactive)$", AnyCase)]
    private static partial Regex RetiredValue();

    [GeneratedRegex("[0-9]{1,4}[-/.][0-9]{1,2}[-/.][0-9]{1,4}")]
    private static partial Regex Date();
}
