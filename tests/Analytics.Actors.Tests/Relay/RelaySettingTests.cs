using Analytics.Actors.Tests.Configuration;

namespace Analytics.Actors.Tests.Relay;

/// <summary>Tests the node setting that turns the relay off.</summary>
public class RelaySettingTests
{
    [Fact]
    public void The_relay_is_on_unless_the_setting_turns_it_off()
    {
        using var folder = new ConfigurationFolder();
        folder.Valid().Cluster.Relay.ShouldBeTrue();
        var cluster = folder.Valid(settings: ["cluster.relay=false"]).Cluster;
        cluster.Relay.ShouldBeFalse();
        cluster.Describe().ShouldContain(("cluster.relay", "false"));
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
