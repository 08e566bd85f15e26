using System.Text;
using Analytics.Actors.Core;
using Analytics.Actors.Kafka;
using Analytics.Actors.Kafka.Embedded;
using Analytics.Actors.Tool.Topics;

namespace Analytics.Actors.Tests.Tool.Topics;

/// <summary>Tests how <c>analytics results</c> reads the latest uploads.</summary>
[Trait("Tier", "Component")]
public class UploadTailTests
{
    [Fact]
    public async Task A_scan_reads_about_as_many_records_as_its_results_need()
    {
        using var broker = EmbeddedBroker.Start(1, new Dictionary<string, int> { ["OUT"] = 1 });
        var options = KafkaClientOptions.ForEmbeddedBroker(broker.BootstrapServers);
        using var producer = new PartitionProducer(options);
        var upload = Encoding.UTF8.GetBytes($$"""{"batch_id": "b", "stations": [{{string.Join(',', Enumerable.Repeat("{\"station_id\": \"S\"}", 100))}}]}""");
        await Task.WhenAll(Enumerable.Range(0, 500).Select(number =>
        {
            var sent = new TaskCompletionSource<SendOutcome>(TaskCreationOptions.RunContinuationsAsynchronously);
            producer.Send(new TopicPartition("OUT", 0), null, upload, [], 1_800_000_000_000 + number, sent.SetResult);
            return sent.Task;
        }));
        await using var tail = new TopicTail<ModuleUpload>(options, "test", "results", "OUT", (record, _) => ModuleUpload.Read(record, null, null));
        List<ModuleUpload> read = [];

        await tail.ScanAsync(10_000, read.Add, default);

        read.Count.ShouldBeInRange(100, 120);
    }

    [Fact]
    public async Task Uploads_of_one_millisecond_are_ordered_by_their_records_and_payloads_have_the_revision_of_their_header()
    {
        using var broker = EmbeddedBroker.Start(1, new Dictionary<string, int> { ["OUT"] = 2 });
        var options = KafkaClientOptions.ForEmbeddedBroker(broker.BootstrapServers);
        using var producer = new PartitionProducer(options);
        foreach (var (partition, batch, revision) in new[] { (1, "T:0:9", "1"), (0, "T:0:10", "1"), (0, "T:0:10", "2") })
        {
            var sent = new TaskCompletionSource<SendOutcome>(TaskCreationOptions.RunContinuationsAsynchronously);
            RecordHeader[] headers = [new("aa-batch", Encoding.UTF8.GetBytes(batch)), new("aa-revision", Encoding.UTF8.GetBytes(revision))];
            producer.Send(new TopicPartition("OUT", partition), Encoding.UTF8.GetBytes(batch), "{}"u8.ToArray(), headers, 1_800_000_000_000, sent.SetResult);
            await sent.Task;
        }

        await using var tail = new TopicTail<ModuleUpload>(options, "test", "results", "OUT",
            (record, headers) => ModuleUpload.Read(record, FetchedRecord.Find(headers, "aa-batch"), FetchedRecord.Find(headers, "aa-revision")));
        var newest = new NewestUploads(3);
        (await tail.ScanAsync(3, newest.Add, default)).ShouldBeTrue();
        newest.ToList().Select(upload => $"{upload.Batch}/{upload.Revision}").ShouldBe(["T:0:10/2", "T:0:10/1", "T:0:9/1"]);
    }
}
