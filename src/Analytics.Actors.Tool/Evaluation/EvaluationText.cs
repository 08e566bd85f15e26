using Analytics.Actors.Tool.Terminal;

namespace Analytics.Actors.Tool.Evaluation;

/// <summary>Formats the results of a backtest for a terminal.</summary>
internal static class EvaluationText
{
    private const int StationRowsMax = 10;

    public static string Of(IReadOnlyList<ModuleEvaluation> modules, bool listsAllStations) =>
        string.Join("\n\n", Blocks(modules, listsAllStations));

    private static IEnumerable<string> Blocks(IReadOnlyList<ModuleEvaluation> modules, bool listsAllStations)
    {
        foreach (var module in modules)
        {
            yield return Sentences([EvaluationTables.Title(module), .. EvaluationTables.Coverage(module)]);
            if (module.Scores.StationCount is not (> 0 and var stations)) continue;
            foreach (var table in SummaryTables.Of(module)) yield return Render(table);
            yield return Render(EvaluationTables.ByLead(module));
            var shown = listsAllStations ? stations : Math.Min(stations, StationRowsMax);
            var note = $"These are the {shown} of {EvaluationTables.Count(stations)} stations with the highest MAE. Pass --stations to list all.";
            yield return Render(EvaluationTables.ByStation(module, shown)) + (shown < stations ? "\n" + Sentences([note]) : "");
        }

        if (modules.All(module => module.Scores.StationCount == 0)) yield break;
        foreach (var group in ModuleEvaluation.BySeries(modules).Where(group => group.Count > 1))
            yield return $"{Sentences([EvaluationTables.ComparisonTitle(group)])}\n{string.Join("\n\n", SummaryTables.Comparison(group).Select(Render))}";
        if (EvaluationTables.Incomparable(modules) is { } warning) yield return Sentences([warning]);
        yield return Sentences(EvaluationTables.Legend(modules));
    }

    private static string Sentences(IEnumerable<string> lines) =>
        Screen.Fit(string.Join('\n', lines.Select(line => Tables.Visible(line))), Screen.Width);

    private static string Render(ScoreTable table) => Tables.Render([table.Columns[0] + "…", .. table.Columns.Skip(1)], table.Rows);
}
