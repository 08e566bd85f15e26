using System.Security.Cryptography;
using System.Text;
using Analytics.Actors.Charging;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Integration.Support;
using Analytics.Actors.Kafka;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Tool.Authoring;
using Analytics.Actors.Tool.Offline;
using Analytics.Actors.Tool.Recompute;
using Analytics.Actors.Tool.Topics;

namespace Analytics.Actors.Integration.Kafka;

/// <summary>Tests the parts of <c>recompute</c> that need a real broker: the lookup by time, retention, and the size limit of a topic.</summary>
[Collection(RealKafkaTests.Name)]
[Trait(Tier.Trait, Tier.Gate)]
public sealed class RecomputeOnKafkaTests(SharedKafka kafka)
{
    private const long HourMs = 3_600_000;
    private const string Source = "recompute-source", Output = "recompute-output";

    private static readonly PipelineConfiguration Pipeline = ChargingPipeline.Read(Encoding.UTF8.GetBytes($$"""
        { "topics": { "{{Source}}": { "window": 9, "ttl": "5h" } }, "modules": { "m": { "topics": ["{{Source}}"], "output": "{{Output}}" } } }
        """), "pipeline.json").Configuration!;

    private readonly long nowMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();

    private KafkaTarget Target => new(new KafkaClientOptions { BootstrapServers = kafka.Server.Bootstrap }, Pipeline, "recompute", null);

    [RealKafkaFact]
    public async Task The_history_starts_where_the_window_needs_it_and_reports_what_retention_has_removed()
    {
        using var admin = new KafkaAdmin(kafka.Server.Bootstrap);
        await admin.CreateAsync(Source, 1);
        using var producer = new SourceProducer(kafka.Server.Bootstrap, 1);
        for (var hour = 0; hour < 40; hour++) await producer.SendAsync(Source, null, """{"stationId":"S1"}""", nowMs - (40 - hour) * HourMs);

        (await ReadAsync()).ShouldBe((24, ""));
        await admin.TrimAsync(Source, 0, 20);
        (await ReadAsync()).ShouldBe((24, ""));
        await admin.TrimAsync(Source, 0, 28);
        var (first, warning) = await ReadAsync();
        first.ShouldBe(28);
        warning.ShouldContain($"Retention has removed records of {Source}");
        warning.ShouldContain("needs 5h of history");
        var removed = await Should.ThrowAsync<BadArgumentsException>(
            () => PastBatch.FindAsync(Target, Pipeline, Pipeline.Modules["m"], $"{Source}:0:3", "S1", nowMs, default));
        removed.Message.ShouldContain("Retention has removed this record");
        (await admin.GroupsAsync()).ShouldNotContain("recompute.history");

        async Task<(long FirstOffset, string Warning)> ReadAsync()
        {
            using var error = new StringWriter();
            var history = await new KafkaRecordSource(Target, nowMs, error).OpenAsync(Pipeline, nowMs - 10 * HourMs, null, new HashSet<string>(), default);
            return (history.Lines.First().Offset!.Value, error.ToString());
        }
    }

    [RealKafkaTheory]
    [InlineData("none")]
    [InlineData("gzip")]
    public async Task An_upload_above_the_limit_of_the_topic_is_reported_and_the_others_are_published(string compression)
    {
        using var admin = new KafkaAdmin(kafka.Server.Bootstrap);
        await admin.CreateAsync(Output, 3, ("max.message.bytes", "4000"));
        using var uploads = SpooledUpload.NewSpool();
        for (var number = 0; number < 3_000; number++)
        {
            var text = number == 5 ? RandomNumberGenerator.GetHexString(20_000) : new string('x', 100);
            // The upload after the large one is the second part of the same batch.
            var (batch, revision) = number == 6 ? ("b5", 2) : ($"b{number}", 1);
            var json = $$"""{"batch_id":"{{batch}}","module":"m","stations":[{"text":"{{text}}","station_id":"S{{revision}}"}],"revision":{{revision}}}""";
            uploads.Add(new SpooledUpload(batch, Encoding.UTF8.GetBytes(json), IsComplete: number != 5));
        }

        using var error = new StringWriter();
        var target = Target with { Kafka = Target.Kafka with { Producer = new Dictionary<string, string> { ["compression.type"] = compression } } };
        var publisher = new RecomputePublisher(target, new RecomputeRequest(Pipeline, 0, "m", nowMs - HourMs, nowMs, null), error);
        await publisher.PrepareAsync(default);
        publisher.SpooledBytesMax.ShouldBeInRange(3_900, 4_000);
        await publisher.PublishAsync(uploads, await publisher.PlanAsync(uploads, default), TimeProvider.System, default);

        (publisher.Published, publisher.TooLarge).ShouldBe((2_999, 1));
        error.ToString().ShouldContain("The upload for b5 is");
        (await publisher.PlanAsync(uploads, default)).Count.ShouldBe(1);
        using var log = new KafkaLog(Target);
        using var reader = KafkaLog.Reader(Target, await log.RangesAsync([Output], default), default);
        reader.TakeAll().Where(record => record.Header("aa-complete") == "false").Select(record => record.Header("aa-batch")).ShouldBe(["b5"]);
        await admin.DeleteAsync(Output);
    }
}
