using System.Text;
using Analytics.Actors.Kafka;
using Analytics.Actors.Tests.Kafka;
using TopicPartition = Analytics.Actors.Core.TopicPartition;

namespace Analytics.Actors.Tests.Tool.Cli;

/// <summary>Tests <c>send</c> with tables and with <c>--warm</c> against a broker.</summary>
[Trait("Tier", "Component")]
public sealed class SendTableTests(BrokerFixture fixture) : IClassFixture<BrokerFixture>, IDisposable
{
    private readonly DirectoryInfo folder = Directory.CreateTempSubdirectory("send-table-");

    public void Dispose() => folder.Delete(recursive: true);

    [Fact]
    public async Task Rows_are_sent_by_event_time_with_their_station_as_the_key()
    {
        var topic = fixture.NewTopic(1);
        var pipeline = Write("pipeline.json", $$"""{ "timeZone": "+00:00", "topics": { "{{topic}}": { "envelope": "rows", "time": "at" } }, "modules": {} }""");
        string[] target = ["--bootstrap", fixture.Broker.BootstrapServers, "--pipeline", pipeline];

        var refused = await CommandRun.RunAsync(["send", Write("bad.csv", "stationId;at;kw\n1;2024-01-13;1\n1;2024-01-14"), .. target]);
        refused.Code.ShouldBe(2, refused.Error);
        var run = await CommandRun.RunAsync(["send", Write("rows.csv", "stationId;at;kw\n007;2024-01-14;2,5\n8;2024-01-13;1"), "--warm", .. target]);

        run.Lines.ShouldBe([$"2 records sent to {topic}"], run.Error);
        run.Error.ShouldContain("retention.ms");
        var sink = new RecordingSink();
        await using var consumer = new DataConsumer(fixture.Options, "test", sink);
        _ = consumer.Assign(new TopicPartition(topic, 0), 0);
        var records = await sink.Records.WaitUntil(all => all.Count >= 2);
        records.Select(record => (Encoding.UTF8.GetString(record.Key!), record.TimestampMs)).ShouldBe([("8", 1_705_104_000_000), ("007", 1_705_190_400_000)]);
        Encoding.UTF8.GetString(records[1].Value).ShouldBe("""{"rows":[{"stationId":"007","at":"2024-01-14","kw":2.5}]}""");
        var saved = await CommandRun.RunAsync(["records", topic, .. target]);
        saved.Lines.Count(line => line.Contains("\"aa-warm\",\"true\"", StringComparison.Ordinal)).ShouldBe(2, saved.Output);
    }

    private string Write(string name, string text)
    {
        var file = Path.Combine(folder.FullName, name);
        File.WriteAllText(file, text);
        return file;
    }
}
