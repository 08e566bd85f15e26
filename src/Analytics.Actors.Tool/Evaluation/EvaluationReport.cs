using System.Net;
using System.Text;
using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Engine.Forecasts;
using Analytics.Actors.Node.Offline;

namespace Analytics.Actors.Tool.Evaluation;

/// <summary>Formats the results of a backtest as one self-contained HTML page with charts.</summary>
internal static class EvaluationReport
{
    private const int StationBarsMax = 10, ModuleColors = 5;

    private const string Head = """
        <!DOCTYPE html>
        <html lang="en"><head><meta charset="utf-8"><meta name="viewport" content="width=device-width, initial-scale=1">
        <meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'">
        <title>Backtest</title>
        <style>
        :root { color-scheme: light dark; --rule: #8884; }
        body { font: 15px/1.5 system-ui, sans-serif; max-width: 1200px; margin: 0 auto; padding: 8px 20px 40px; overflow-wrap: anywhere; }
        h2 { margin-top: 1.6em; padding-top: .8em; border-top: 1px solid var(--rule); }
        p { margin: .2em 0; }
        .table { overflow-x: auto; margin: 1em 0; }
        table { border-collapse: collapse; font-variant-numeric: tabular-nums; white-space: nowrap; }
        th, td { padding: 3px 12px; border-bottom: 1px solid var(--rule); text-align: right; }
        th { font-size: 12px; }
        tr > :first-child { text-align: left; padding-left: 0; }
        summary { cursor: pointer; margin-top: .5em; }
        .charts { display: grid; grid-template-columns: repeat(auto-fill, minmax(min(100%, 460px), 1fr)); gap: 20px 32px; margin: 1.2em 0; }
        figure { margin: 0; }
        figcaption { font-weight: 600; }
        .legend { font-size: 13px; display: flex; flex-wrap: wrap; gap: 0 16px; }
        .legend i { display: inline-block; width: 14px; height: 4px; margin: 0 5px 3px 0; background: currentColor; }
        svg { width: 100%; font-size: 11px; fill: currentColor; }
        .grid { stroke: var(--rule); }
        .line { fill: none; stroke: currentColor; stroke-width: 1.6; stroke-linejoin: round; }
        rect, circle { fill: currentColor; }
        .baseline { color: #8b9199; } .baseline .line { stroke-dasharray: 4 3; stroke-width: 1.2; }
        .mean { color: #8a5cd6; }
        .m0 { color: #1f7fd1; } .m1 { color: #e0700f; } .m2 { color: #12a078; } .m3 { color: #c262a4; } .m4 { color: #b39800; }
        </style></head><body>
        <h1>Backtest</h1>

        """;

    /// <param name="summary">The dead letters of the run, or null if they are unknown.</param>
    public static string Of(IReadOnlyList<ModuleEvaluation> modules, OfflineSummary? summary = null)
    {
        var styles = modules.Index().ToDictionary(module => module.Item, module => $"m{module.Index % ModuleColors}");
        var page = new StringBuilder(Head).AppendJoin("", EvaluationTables.Legend(modules).Select(line => Element("p", line)));
        if (summary is not null) AppendDeadLetters(page, summary);
        if (EvaluationTables.Incomparable(modules) is { } warning) page.Append(Element("p", warning));
        foreach (var group in ModuleEvaluation.BySeries(modules).Where(group => group.Count > 1))
        {
            page.Append(Element("h2", EvaluationTables.ComparisonTitle(group)));
            if (group[0].Common!.StationCount == 0) continue;
            List<ChartedModule> compared =
                [.. group.Select(module => new ChartedModule(module.Name, styles[module], module.Common!, module.Unit))];
            page.AppendJoin("", SummaryTables.Comparison(group).Select(Table))
                .Append(Charts([ByLead(compared, group[0].PeriodMs), OverTime(compared)]));
        }

        foreach (var module in modules)
            AppendModule(page, module, new ChartedModule(module.Name, styles[module], module.Scores, module.Unit));
        return page.Append("</body></html>\n").ToString();
    }

    private static void AppendDeadLetters(StringBuilder page, OfflineSummary summary)
    {
        var effect = summary.DeadLetters > 0 ? ". The inputs and the actual values lack rejected records." : "";
        page.Append(Element("p", $"Dead letters: {EvaluationTables.Count(summary.DeadLetters)}{effect}"));
        foreach (var (reason, count, example) in summary.DeadLettersByReason.OrderByDescending(entry => entry.Count))
            page.Append(Element("p", $"{EvaluationTables.Count(count)} {reason}, first {example}"));
    }

    private static void AppendModule(StringBuilder page, ModuleEvaluation module, ChartedModule charted)
    {
        page.Append(Element("h2", EvaluationTables.Title(module)))
            .AppendJoin("", EvaluationTables.Coverage(module).Select(line => Element("p", line)));
        if (module.Scores.StationCount == 0) return;
        page.AppendJoin("", SummaryTables.Of(module).Select(Table))
            .Append(Charts([ByLead([charted], module.PeriodMs), OverTime([charted]), ByStation(charted), .. Samples(module, charted)]))
            .Append("<details><summary>Scores by lead time</summary>").Append(Table(EvaluationTables.ByLead(module))).Append("</details>\n")
            .Append("<details><summary>Scores by station</summary>").Append(Table(EvaluationTables.ByStation(module, int.MaxValue)))
            .Append("</details>\n");
    }

    private static string ByLead(IReadOnlyList<ChartedModule> modules, long periodMs)
    {
        var horizon = modules.Min(module => module.Scores.ByLead.Count);
        return SvgChart.Lines(
            modules[0].Titled("MAE by lead time"), [.. Enumerable.Range(1, horizon).Select(lead => lead * periodMs)], periodMs,
            DurationText.Of,
            Errors(modules, scores => scores.ByLead.Take(horizon)));
    }

    private static string OverTime(IReadOnlyList<ChartedModule> modules)
    {
        var first = modules[0].Scores;
        var format = first.BucketMs >= TimeSpan.MillisecondsPerDay ? "yyyy-MM-dd" : "MM-dd HH:mm";
        var title = modules[0].Titled($"MAE over time, per {DurationText.Of(first.BucketMs)}");
        return SvgChart.Lines(title, [.. first.OverTime.Select(bucket => bucket.Key)], first.BucketMs,
            localMs => EvaluationTables.Time(localMs, format), Errors(modules, scores => scores.OverTime.Select(bucket => bucket.Value)));
    }

    private static string ByStation(ChartedModule module)
    {
        var stations = module.Scores.WorstStations.Take(StationBarsMax).ToList();
        var count = module.Scores.StationCount;
        var title = stations.Count < count
            ? $"MAE by station: the highest {stations.Count} of {EvaluationTables.Count(count)}" : "MAE by station";
        return SvgChart.Bars(
            module.Titled(title), [.. stations.Select(station => station.Key)],
            Errors([module], _ => stations.Select(station => station.Value)));
    }

    private static IEnumerable<string> Samples(ModuleEvaluation module, ChartedModule charted)
    {
        // The station with the lowest error is usually idle, so its chart would show nothing.
        var ranked = module.Scores.WorstStations.Select(station => station.Key).ToList();
        (string Station, string Rank)[] chosen =
            [(ranked[0], "highest"), (ranked[ranked.Count / 2], "median"), (ranked[ranked.Count * 3 / 4], "low")];
        foreach (var (station, rank) in chosen.DistinctBy(one => one.Station))
        {
            if (module.Samples?.Of(station) is not { Count: > 0 } points) continue;
            ChartSeries[] mean = module.Forecast.Mean is { } name
                ? [new ChartSeries(name, "mean", [.. points.Select(point => point.Mean)])] : [];
            yield return SvgChart.Lines(
                charted.Titled($"Latest forecasts for station {station} ({rank} MAE)"), [.. points.Select(point => point.LocalMs)],
                module.PeriodMs,
                localMs => EvaluationTables.Time(localMs, "MM-dd HH:mm"),
                [
                    new ChartSeries(module.Name, charted.Style, [.. points.Select(point => point.Forecast)]),
                    .. mean,
                    new ChartSeries("actual", "actual", [.. points.Select(point => point.Actual)]),
                    new ChartSeries(Baseline.Yesterday.Name, "baseline", [.. points.Select(point => point.Yesterday)]),
                ]);
        }
    }

    // The modules of one chart cover the same periods, so they share a baseline.
    private static List<ChartSeries> Errors(IReadOnlyList<ChartedModule> modules, Func<ScoreBreakdown, IEnumerable<BaselineScores>> select)
    {
        var best = modules[0].Scores.Details.Periods.Best!.Baseline;
        return
        [
            .. modules.Select(module => new ChartSeries(module.Name, module.Style, [.. select(module.Scores).Select(ModuleMae)])),
            new(best.Name, "baseline", [.. select(modules[0].Scores).Select(scores => scores.Against(best).Baseline.Mae ?? double.NaN)]),
        ];

        // A line is comparable with the baseline's line only if both cover the same periods.
        double ModuleMae(BaselineScores scores) => scores.Against(best).Module.Mae ?? scores.All.Mae ?? double.NaN;
    }

    private static string Charts(IEnumerable<string> figures) => $"<div class=\"charts\">\n{string.Concat(figures)}</div>\n";

    private static string Table(ScoreTable table)
    {
        var rows = table.Rows.Select(row => Row("td", row)).Prepend(Row("th", table.Columns.Select(column => column.TrimStart('?', '>'))));
        return $"<div class=\"table\"><table>\n{string.Concat(rows)}</table></div>\n";

        static string Row(string cell, IEnumerable<string> texts) =>
            $"<tr>{string.Concat(texts.Select(text => Element(cell, text)))}</tr>\n";
    }

    private static string Element(string name, string text) => $"<{name}>{WebUtility.HtmlEncode(text)}</{name}>";

    private sealed record ChartedModule(string Name, string Style, ScoreBreakdown Scores, SeriesUnit Unit)
    {
        public string Titled(string title) => $"{title}, in {Unit.Text}";
    }
}
