using Analytics.Actors.Tests.Tidy;

namespace Analytics.Actors.Tests.Manual;

/// <summary>Tests that the upgrade guide names the released fields and keys whose meaning has changed.</summary>
public sealed class UpgradePageTests
{
    [Theory]
    [InlineData("`full`", "at least one topic")]
    [InlineData("`limits.callsInFlight`", "85%")]
    public void A_changed_meaning_is_documented(string name, string meaning) => File.ReadLines(Path.Combine(Repository.Root, "docs", "upgrade.md"))
        .ShouldContain(line => line.Contains(name, StringComparison.Ordinal) && line.Contains(meaning, StringComparison.Ordinal));
}
