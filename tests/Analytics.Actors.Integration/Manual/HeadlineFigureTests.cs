using System.Text.RegularExpressions;

namespace Analytics.Actors.Integration.Manual;

/// <summary>Checks the figures that the README quotes against the benchmarks page, which gives their method.</summary>
public partial class HeadlineFigureTests
{
    [Fact]
    public void Every_headline_figure_of_the_README_is_on_the_benchmarks_page()
    {
        var section = ManualPage.Read("README.md").Split("\n## ").Single(text => text.StartsWith("Performance\n", StringComparison.Ordinal));
        var quoted = Figures(section);
        quoted.ShouldNotBeEmpty();
        quoted.Except(Figures(ManualPage.Read("docs/benchmarks.md"))).ShouldBeEmpty();
    }

    private static List<string> Figures(string text) => [.. Figure().Matches(text).Select(match => match.Value)];

    // A number with thousands separators, or a number with a unit of time or size.
    [GeneratedRegex(@"\b\d{1,3}(?:,\d{3})+\b|\b\d+(?:\.\d+)? (?:ms|s|KB|MB)\b")]
    private static partial Regex Figure();
}
