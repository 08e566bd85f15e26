using System.Globalization;
using System.Text.RegularExpressions;
using Analytics.Actors.Core;
using Analytics.Actors.Kafka;

namespace Analytics.Actors.Tests.Kafka;

/// <summary>Counts the bytes of all fetch responses from librdkafka's protocol log. The count includes responses that the client discards.</summary>
internal sealed partial class FetchCounter(BrokerFixture fixture)
{
    private long bytes;

    /// <summary>The long fetch wait keeps empty responses from adding up on a slow machine.</summary>
    public KafkaClientOptions Options => fixture.Options with
    {
        Consumer = new Dictionary<string, string> { ["debug"] = "protocol", ["fetch.wait.max.ms"] = "200" },
    };

    public long Bytes => Interlocked.Read(ref bytes);

    /// <summary>Creates a topic in which every partition has the same number of full batches.</summary>
    public static List<TopicPartition> Fill(BrokerFixture fixture, int partitions, int batches, int recordsPerBatch, int recordBytes)
    {
        var topic = fixture.NewTopic(partitions);
        List<TopicPartition> all = [.. Enumerable.Range(0, partitions).Select(number => new TopicPartition(topic, number))];
        using var producer = new PartitionProducer(fixture.Options with
        {
            Producer = new Dictionary<string, string>
            {
                ["linger.ms"] = "600000", ["batch.num.messages"] = $"{recordsPerBatch}", ["queue.buffering.max.messages"] = "0",
            },
        });
        var value = new byte[recordBytes];
        foreach (var partition in all)
        {
            for (var number = 0; number < batches * recordsPerBatch; number++) producer.Send(partition, null, value, [], 1, _ => { });
        }

        producer.Flush(Waiting.Timeout).ShouldBeTrue();
        return all;
    }

    public void Log(ClientLogEntry entry)
    {
        if (Response().Match(entry.Message) is { Success: true } found)
            Interlocked.Add(ref bytes, long.Parse(found.Groups[1].Value, CultureInfo.InvariantCulture));
    }

    [GeneratedRegex(@"Received FetchResponse \(v\d+, (\d+) bytes")]
    private static partial Regex Response();
}
