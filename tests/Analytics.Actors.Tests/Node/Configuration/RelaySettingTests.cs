namespace Analytics.Actors.Tests.Node.Configuration;

/// <summary>Tests the released node setting <c>cluster.relay</c>, which has no effect.</summary>
public class RelaySettingTests
{
    [Theory]
    [InlineData("true")]
    [InlineData("false")]
    public void The_setting_is_accepted_and_reported_as_having_no_effect(string value)
    {
        using var folder = new ConfigurationFolder();
        folder.Valid().WithoutEffect.ShouldBeEmpty();
        folder.Valid(settings: [$"cluster.relay={value}"]).WithoutEffect.ShouldBe(["cluster.relay"]);
    }

    [Fact]
    public void A_value_that_is_not_a_boolean_is_rejected()
    {
        using var folder = new ConfigurationFolder($$"""{ {{ConfigurationFolder.Minimal}}, "cluster": { "relay": "sometimes" } }""");
        var (exitCode, error) = folder.Check();
        exitCode.ShouldNotBe(0);
        error.ShouldContain("relay");
    }
}
