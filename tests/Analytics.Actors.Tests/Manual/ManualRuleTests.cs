using System.Text.RegularExpressions;
using Analytics.Actors.Core;
using Analytics.Actors.Tests.Tidy;

namespace Analytics.Actors.Tests.Manual;

/// <summary>Checks that the manual describes one version of the product, and that its index is complete.</summary>
public partial class ManualRuleTests
{
    private static readonly string Docs = Path.Combine(Repository.Root, "docs");

    [Fact]
    public void Only_the_upgrade_pages_name_earlier_releases()
    {
        // The version is raised directly after a release, and the figures stay those of that release until the next one.
        var measured = Releases(File.ReadAllText(Path.Combine(Docs, "benchmarks.md"))).ShouldHaveSingleItem("measure all benchmarks with one version");
        string[] allowed = [measured, .. Releases($"version {ProductVersion.Text}")];
        var pages = Repository.Files("docs", "*.md").Append(Path.Combine(Repository.Root, "README.md"))
            .Where(page => !Path.GetFileName(page).StartsWith("upgrade", StringComparison.Ordinal));

        pages.SelectMany(page => Releases(File.ReadAllText(page)).Except(allowed).Select(release => $"{Repository.Relative(page)}: {release}"))
            .ShouldBeEmpty("Measure the figure again or delete it. Move a note on mixed releases to docs/upgrade.md.");
    }

    [Theory]
    [InlineData("The figures were measured with version 0.5.", "0.5")]
    [InlineData("A node of release\n0.8.0 and one of Version 0.8", "0.8")]
    [InlineData("Releases 0.9 and 0.10 use the same protocol.", "0.9 0.10")]
    [InlineData("A node before 0.10 drops a question.", "0.10")]
    [InlineData("The node is older than 0.10, or its record is older than 0.25 s.", "0.10")]
    [InlineData("It takes 9% more than 0.8.0.", "0.8")]
    [InlineData("It listens on 0.0.0.0 or 10.0.0.13, speaks OCPP 2.0.1, and waits 0.5 s for the 0.9 quantile.", "")]
    public void The_rule_finds_releases_but_no_other_numbers(string text, string releases) => string.Join(' ', Releases(text)).ShouldBe(releases);

    [Fact]
    public void The_index_links_to_every_page()
    {
        var index = File.ReadAllText(Path.Combine(Docs, "README.md"));
        Repository.Files("docs", "*.md").Select(page => Repository.Relative(page)["docs/".Length..])
            .Where(page => !index.Contains($"]({page})", StringComparison.Ordinal)).ShouldBe(["README.md"]);
    }

    private static IEnumerable<string> Releases(string text) =>
        Release().Matches(text).SelectMany(match => match.Groups["release"].Captures).Select(release => release.Value).Distinct();

    [GeneratedRegex(
        """
          \b(?:versions?|releases?|nodes?)\s+(?:(?:of|before|since)\s+)?(?<release>0\.\d+)(?:\s+(?:and|or|to)\s+(?<release>0\.\d+))?
        | \b(?:older|newer|earlier|later)\s+than\s+(?<release>0\.\d+)(?!\d|\s+m?s\b)
        | (?<![\d.])(?<release>0\.\d+)\.\d+(?!\.?\d)
        """,
        RegexOptions.IgnorePatternWhitespace | RegexOptions.IgnoreCase)]
    private static partial Regex Release();
}
