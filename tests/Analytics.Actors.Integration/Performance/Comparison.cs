using System.Globalization;
using Analytics.Actors.Integration.Support;
using Analytics.Actors.Tests;
using Xunit.Abstractions;

namespace Analytics.Actors.Integration.Performance;

/// <summary>The programs of one release, as users install them. A null program is the tested one.</summary>
internal sealed record Build(string? Program, string Workshop);

/// <summary>One measured value.</summary>
/// <param name="Goal">A target such as "&lt; 2000", which depends on the machine and is therefore only reported.</param>
internal sealed record Figure(string Name, double Value, string Goal = "");

/// <summary>
/// Runs a benchmark alternately with the previous release and with this version, and reports the medians side by side. A benchmark fails only for wrong
/// results, never for a figure. ANALYTICS_RUNS sets the number of runs.
/// </summary>
internal static class Comparison
{
    private const string PreviousVariable = "ANALYTICS_TEST_PUBLISHED_RELEASE", ReportVariable = "ANALYTICS_TEST_FIGURES";

    private static readonly Build Current = new(null, AnalyticsProcess.Workshop);

    /// <summary>Null if the variable is not set. Only this version is then measured.</summary>
    private static readonly Build? Previous = Environment.GetEnvironmentVariable(PreviousVariable) is { Length: > 0 } folder
        ? BuildIn(Path.GetFullPath(folder, SharedData.Checkout!))
        : null;

    /// <param name="isNew">True if the previous release lacks the feature.</param>
    public static async Task RunAsync(ITestOutputHelper output, Func<Build, Task<Figure[]>> measure, bool isNew = false)
    {
        List<Figure> previous = [], current = [];
        for (var run = 0; run < TestOptions.Number("ANALYTICS_RUNS", 1); run++)
        {
            if (Previous is not null && !isNew) previous.AddRange(await measure(Previous));
            current.AddRange(await measure(Current));
        }

        current.ShouldAllBe(figure => double.IsFinite(figure.Value) && figure.Value > 0);
        var rows = current.GroupBy(figure => figure.Name).Select(runs => Row([.. runs], previous.FindAll(figure => figure.Name == runs.Key))).ToList();
        rows.ForEach(output.WriteLine);
        if (Environment.GetEnvironmentVariable(ReportVariable) is { Length: > 0 } report) await File.AppendAllLinesAsync(report, rows);
    }

    private static Build BuildIn(string folder) =>
        new(Path.Combine(folder, "build", "analytics"), Path.Combine(folder, "workshop", "Analytics.Actors.Workshop.dll"));

    // parts.sh prints the heading of these columns.
    private static string Row(List<Figure> current, List<Figure> previous)
    {
        var (now, before) = (MedianOf(current), MedianOf(previous));
        return string.Create(CultureInfo.InvariantCulture, $"{current[0].Name,-62}{before,14:#,0.0}{now,14:#,0.0}{now / before,7:0.00}  {current[0].Goal}");
    }

    private static double? MedianOf(List<Figure> runs) => runs.Count == 0 ? null : runs.Select(figure => figure.Value).Order().ElementAt(runs.Count / 2);
}
