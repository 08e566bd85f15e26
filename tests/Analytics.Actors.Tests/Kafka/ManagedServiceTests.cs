using Analytics.Actors.Core.Records;
using Analytics.Actors.Kafka;
using Analytics.Actors.Kafka.Authentication;
using Analytics.Actors.Modules.Diagnostics;
using Analytics.Actors.Node.Configuration;

namespace Analytics.Actors.Tests.Kafka;

/// <summary>Tests the settings for managed brokers and telemetry collectors.</summary>
public class ManagedServiceTests
{
    [Theory]
    [InlineData("opaque", null)]
    [InlineData("""{"token": "opaque", "expires_at_ms": 5000}""", 5_000L)]
    [InlineData("e30.eyJleHAiOjd9.", 7_000L)]
    public void A_command_supplies_a_token_and_its_expiry(string output, long? expiresMs) =>
        (new TokenSource(["echo", output], null).Read().ExpiresAt?.ToUnixTimeMilliseconds()).ShouldBe(expiresMs);

    [Theory]
    [InlineData("echo no credentials >&2; exit 3", "exited with code 3: no credentials")]
    [InlineData("echo secret words", "contains whitespace")]
    [InlineData("echo '{\"secret\": 1}'", "must have the string field token")]
    public void A_failing_command_is_reported_without_its_output(string script, string expected)
    {
        var message = Should.Throw<TokenException>(() => new TokenSource(["sh", "-c", script], null).Read()).Message;
        message.ShouldContain(expected);
        message.ShouldNotContain("secret");
    }

    [Fact]
    public void A_refused_topic_is_tried_with_8_MiB_and_then_with_the_default_size()
    {
        var second = TopicChanges.WithSmallerRecords(new Dictionary<string, string> { ["max.message.bytes"] = "16842752", ["retention.ms"] = "1" })!;
        second["max.message.bytes"].ShouldBe("8388608");
        TopicChanges.WithSmallerRecords(second)!.Keys.ShouldBe(["retention.ms"]);
        TopicChanges.WithSmallerRecords(TopicChanges.WithSmallerRecords(second)).ShouldBeNull();
    }

    [Fact]
    public void The_short_fetch_wait_of_the_embedded_broker_applies_unless_a_wait_is_set()
    {
        var options = new KafkaClientOptions { BootstrapServers = "127.0.0.1:1" };
        options.WithShortFetchWait().Consumer["fetch.wait.max.ms"].ShouldBe("5");
        (options with { Consumer = new Dictionary<string, string> { ["fetch.wait.max.ms"] = "70" } }).WithShortFetchWait().Consumer.Values.ShouldBe(["70"]);
    }

    [Fact]
    public void A_backlog_is_fetched_with_a_short_wait_unless_a_wait_is_set()
    {
        var options = new KafkaClientOptions { BootstrapServers = "127.0.0.1:1" };
        var wait = new Dictionary<string, string> { ["fetch.wait.max.ms"] = "2000" };
        var shipped = new Dictionary<string, string> { ["fetch.wait.max.ms"] = "500" };
        ((KafkaClientOptions[])[options, options with { Consumer = wait }, options with { Common = wait }, options with { Consumer = shipped }])
            .Select(each => each.ForPacedReader("backlog", "group")["fetch.wait.max.ms"]).ShouldBe(["10", "2000", "2000", "10"]);
    }

    [Theory]
    [InlineData("collector:4317", false, "https")]
    [InlineData("collector:4317", true, "http")]
    [InlineData("localhost:4317", false, "http")]
    [InlineData("http://collector:4317", false, "http")]
    public void An_endpoint_without_a_scheme_uses_TLS_beyond_loopback(string text, bool isInsecure, string scheme) =>
        TelemetryOptions.ParseEndpoint(text, isInsecure)!.Scheme.ShouldBe(scheme);

    [Fact]
    public void The_trace_state_travels_with_the_trace_parent() =>
        Activities.Read(TraceText.Join("00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01", "a=b;c"))!.Value.TraceState.ShouldBe("a=b;c");
}
