using System.Globalization;
using Analytics.Actors.Node.Hosting.Diagnostics;
using Analytics.Actors.Node.Hosting.Rehearsals.Comparing;
using Analytics.Actors.Tool.Reporting;
using Analytics.Actors.Tool.Terminal;

namespace Analytics.Actors.Tool.Cli.Administration.Deploying;

/// <summary>Formats a rehearsal as a short table. Each module shows its findings first, and then its most changed numbers.</summary>
internal static class RehearsalText
{
    private const int FindingsShown = 5, FieldsShown = 2, ErrorsShown = 2;

    public static IEnumerable<string> Describe(RehearsalReport report, TimeSpan took)
    {
        if (report.Modules.Where(module => module.Stations > 0).ToList() is [_, ..] called)
        {
            yield return $"Rehearsed on {Number(report.Stations)} of {Stations(report.StationsTotal)} in {Math.Ceiling(took.TotalSeconds)} s.";
            yield return Tables.Render(
                ["module", "field…", ">current", ">new", ""],
                called.SelectMany(module => RowsOf(module).Select((row, index) => (string[])[index == 0 ? module.Module : "", .. row])));
        }
        else if (report is { NotCompared: [], Warnings: [] })
        {
            yield return "No module has changed, so nothing was rehearsed.";
        }

        foreach (var gap in report.NotCompared) yield return Tables.Visible($"Not compared: {gap}");
        foreach (var loss in report.Losses) yield return Tables.Visible($"Warning{(loss.Known ? " (also in the current version)" : "")}: {loss.Text}");
        foreach (var warning in report.Warnings) yield return Tables.Visible($"Warning: {warning}");
    }

    /// <summary>Returns the sentence with the command that reproduces the worst finding, or nothing.</summary>
    public static string DebugAdvice(RehearsalReport report)
    {
        // "modules try" gives a dependent the live result of its dependency, so only a changed module shows the difference.
        var findings = report.Modules.SelectMany(module => module.Differences, (module, difference) => (Module: module, Difference: difference))
            .Where(found => found.Difference.Severity != Findings.Minor)
            .OrderByDescending(found => (found.Module.Changed, found.Difference.Severity == Findings.Rejected));
        if (findings.FirstOrDefault() is not ({ } owner, { Example: var station } worst)) return "";
        var quoted = station.All(c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_' or '.') ? station
            : $"'{station.Replace("'", "'\\''", StringComparison.Ordinal)}'";
        var name = (owner.Changed ? owner : report.Modules[0]).Module;
        var purpose = owner.Changed && worst.Kind == Difference.Failure ? "debug" : "see a result";
        return Tables.Visible($" To {purpose}, run: analytics modules try {name} --station {quoted}");
    }

    private static IEnumerable<string[]> RowsOf(ModuleComparison module)
    {
        var (current, next) = (module.Current, module.New);
        string Before(double? value, string unit = "") => module.HasCurrent && value is not null ? Number(value) + unit : "-";
        DifferenceCount? Find(string kind) => module.Differences.Find(difference => difference.Kind == kind);

        var lost = Find(Difference.NoResult);
        var role = module.Changed ? null : "unchanged code";
        var loss = lost is { Confirmed: true } ? Labeled(lost, $"{Stations(lost.Stations)} without their result") : null;
        yield return ["results", Before(current.Results), Number(next.Results), string.Join("; ", new[] { loss, role }.OfType<string>())];
        if (Find(Difference.Failure) is { } failure)
        {
            foreach (var (index, error) in module.Errors.OrderByDescending(error => error.Stations).Take(ErrorsShown).Index())
            {
                var text = $"{SuspensionLog.Shorten(error.Text)}, for example {error.Example}";
                yield return index > 0 ? ["", "", "", text]
                    : ["failed", Before(current.Failed), Number(next.Failed), failure.Confirmed ? Labeled(failure, text) : $"not reproducible: {text}"];
            }
        }
        else if (current.Failed + next.Failed > 0)
        {
            yield return ["failed", Before(current.Failed), Number(next.Failed), "no new failure"];
        }

        foreach (var row in FieldRowsOf(module)) yield return row;
        var slower = Find(Difference.Slower) is { Severity: not Findings.Minor } found ? Labeled(found, $"slower for {Stations(found.Stations)}") : "";
        if (next.MeanMs is not null && (module.Changed || slower.Length > 0))
            yield return ["duration", Before(Math.Round(current.MeanMs ?? 0, 1), " ms"), $"{Number(Math.Round(next.MeanMs.Value, 1))} ms", slower];
    }

    private static IEnumerable<string[]> FieldRowsOf(ModuleComparison module)
    {
        var differences = module.Differences.Where(difference => difference is { Field.Length: > 0, Confirmed: true })
            .OrderByDescending(difference => (difference.Severity != Findings.Minor, difference.Stations)).DistinctBy(difference => difference.Field).ToList();
        var findings = differences.Count(difference => difference.Severity != Findings.Minor);
        var others = module.Fields.Where(field => field.Value.Current.Stations == 0 || Change(field.Value) > 0).OrderByDescending(field => Change(field.Value));
        foreach (var path in differences.Select(difference => difference.Field).Union(others.Select(field => field.Key))
            .Take(Math.Clamp(findings + 1, FieldsShown, FindingsShown)))
        {
            var (before, after) = module.Fields.GetValueOrDefault(path);
            var difference = differences.Find(one => one.Field == path);
            string Value(FieldTotals field) => field.Mean is null || difference?.Kind == Difference.Type ? field.Type ?? "-" : Number(field.Mean);
            yield return [path, Value(before), Value(after), difference is null ? before.Stations == 0 ? "new field" : "mean" : Explain(difference)];
        }

        if (findings > FindingsShown) yield return ["", "", "", $"{findings - FindingsShown} more suspicious fields; use --json to see all"];
    }

    private static double Change(FieldComparison field) => field is { Current.Mean: { } before, New.Mean: { } after } && Number(before) != Number(after)
        ? Math.Abs(after - before) / (Math.Abs(after) + Math.Abs(before)) : 0;

    private static string Explain(DifferenceCount difference) => Labeled(difference, difference.Kind switch
    {
        Difference.Missing => "missing",
        Difference.Type => "another type",
        Difference.Blank => "null, zero or empty",
        Difference.Larger => "at least 10 times as large",
        Difference.Sign => "the opposite sign",
        Difference.Smaller => "at most a tenth",
        var unknown => Tables.Visible(unknown),
    } + $" for {Stations(difference.Stations)}");

    private static string Labeled(DifferenceCount difference, string text) =>
        difference.Severity switch { Findings.Rejected => $"NEW FAILURE: {text}", Findings.Suspicious => $"SUSPICIOUS: {text}", _ => text };

    private static string Stations(int count) => ReportFormat.Count(count, "station");

    private static string Number(double? value) =>
        value!.Value.ToString(Math.Abs(value.Value) is >= 100 and < 1e13 ? "#,0" : "G3", CultureInfo.InvariantCulture);
}
