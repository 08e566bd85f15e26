namespace Analytics.Actors.Tests.Node.Configuration;

/// <summary>Checks that librdkafka options that would break an invariant are rejected with a reason, wherever they are set.</summary>
public class KafkaOptionRulesTests
{
    [Theory]
    [InlineData("enable.auto.commit", "true", "offsets are committed only after their records")]
    [InlineData("auto.commit.enable", "true", "offsets are committed only after their records")]
    [InlineData("enable.auto.offset.store", "true", "when its station events are acknowledged")]
    [InlineData("acks", "1", "must be \"all\"")]
    [InlineData("acks", "0", "must be \"all\"")]
    [InlineData("request.required.acks", "1", "must be \"all\"")]
    [InlineData("enable.idempotence", "false", "the node configures each producer")]
    [InlineData("enable.idempotence", "true", "the node configures each producer")]
    [InlineData("auto.offset.reset", "latest", "offsets are never reset silently")]
    [InlineData("partition.assignment.strategy", "range", "cooperative-sticky")]
    [InlineData("group.id", "mine", "Use the node option \"group\"")]
    [InlineData("group.protocol", "consumer", "must be \"classic\"")]
    [InlineData("message.timeout.ms", "30000", "must be 0")]
    [InlineData("delivery.timeout.ms", "30000", "must be 0")]
    [InlineData("max.in.flight.requests.per.connection", "5", "more requests are in flight")]
    [InlineData("max.in.flight", "5", "more requests are in flight")]
    [InlineData("isolation.level", "read_uncommitted", "must be \"read_committed\"")]
    [InlineData("transactional.id", "t", "kafka.exactlyOnce")]
    [InlineData("bootstrap.servers", "k:1", "kafka.bootstrapServers")]
    [InlineData("queued.max.messages.kbytes", "1", "limits.queuedMaxMessagesKbytes")]
    [InlineData("Enable.Auto.Commit", "true", "in lower case")]
    public void Refused(string name, string value, string reason)
    {
        foreach (var section in (string[])["common", "consumer", "producer"])
        {
            using var folder = new ConfigurationFolder($$"""
                { "store": { "path": "a" }, "kafka": { "bootstrapServers": "k:1", "{{section}}": { "{{name}}": "{{value}}" } } }
                """);
            var (exitCode, error) = folder.Check();
            exitCode.ShouldBe(2);
            error.ShouldStartWith($"{folder.Node}: kafka.{section}.{name}: value \"{value}\": ");
            error.ShouldContain(reason);
        }
    }

    [Fact]
    public void Forbidden_options_are_also_rejected_from_the_environment_and_from_set()
    {
        using var folder = new ConfigurationFolder();
        folder.Read(["ANALYTICS__Kafka__Consumer__enable_auto_commit=true"]).Problems.ShouldHaveSingleItem().Path.ShouldBe("kafka.consumer.enable.auto.commit");
        folder.Read(settings: ["kafka.producer.acks=1"]).Problems.ShouldHaveSingleItem().File.ShouldBe("--set kafka.producer.acks");
    }

    [Theory]
    [InlineData("enable.auto.commit", "false")]
    [InlineData("acks", "all")]
    [InlineData("acks", "-1")]
    [InlineData("auto.offset.reset", "error")]
    [InlineData("isolation.level", "read_committed")]
    [InlineData("security.protocol", "SASL_SSL")]
    [InlineData("compression.type", "zstd")]
    public void Options_that_match_the_required_value_or_affect_no_invariant_are_accepted(string name, string value)
    {
        using var folder = new ConfigurationFolder();
        folder.Valid(settings: [$"kafka.common.{name}={value}"]).Kafka.Common[name].ShouldBe(value);
    }
}
