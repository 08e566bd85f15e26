using System.IO.Compression;
using System.Text;
using System.Text.Json.Nodes;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Integration.Support;
using Analytics.Actors.Kafka.Embedded;
using TopicReader = Analytics.Actors.Integration.Support.TopicReader;

namespace Analytics.Actors.Integration;

/// <summary>Runs a node with a heap limit of 512 MB, whose four executors transform the largest records at the same time.</summary>
public class TransformHeapTests
{
    private const int Shards = 4;
    private const string Group = "heap", DeadLetters = Group + ".dead-letters";
    private const string Unnest = "value[].{stationId: $.key, gun: gun, kw: kw}", Reading = """{"gun":1,"kw":2.5}""";
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(10);

    /// <param name="Reason">The reason of the dead letter, or null if the record has a result.</param>
    /// <param name="RecordCount">The number of shards that receive the record.</param>
    private sealed record Case(string Topic, string Transform, string Element, int ElementCount, string? Reason, int RecordCount = 1);

    private static readonly Case[] Cases =
    [
        new("unnest", Unnest, Reading, 100_000, null, Shards),
        new("unnest-more", Unnest, Reading, 200_000, "transform-failed"),
        new("count", "{stationId: key, n: length(value)}", Reading, 220_000, null),
        new("objects", "value", "{}", 1_390_000, "too-large"),
        new("numbers", "{stationId: key, n: length(value[*])}", "0", 2_000_000, "transform-failed"),
        new("zip", "zip(value, value, value, value)", "0", 500_000, "transform-failed"),
        new("text", "to_string([pad_left('', `60000000`, value[0])])", "\"\\u0001\"", 400_000, "transform-failed"),
        new("compressed", "value", "0", 50_000_000, "too-large"),
    ];

    [Fact, Trait(Suite.Trait, Suite.Faults)]
    public async Task Each_record_ends_as_a_result_or_a_dead_letter()
    {
        using var folder = new TestFolder();
        await File.WriteAllTextAsync(folder.File("pipeline.json"), Pipeline());
        var topics = Cases.Select(each => each.Topic).Append(DeadLetters).ToDictionary(topic => topic, _ => Shards);
        using var broker = EmbeddedBroker.Start(1, topics);
        var expected = await SendAsync(broker.BootstrapServers);
        await using var reader = await TopicReader.StartAsync(broker.BootstrapServers, [KeyValuePair.Create(DeadLetters, Shards)]);

        string[] settings =
        [
            $"group={Group}", "pipeline=pipeline.json", $"shards={Shards}", $"executors={Shards}", $"store.path={folder.File("node.db")}",
            $"kafka.bootstrapServers={broker.BootstrapServers}", "http.port=0", "metrics.port=0", "cluster.port=0", "maxRecordBytes=536870912",
            "limits.mailboxBytes=536870912",
        ];
        using var node = AnalyticsProcess.Start(
            folder.Path, [("DOTNET_GCHeapHardLimit", "0x20000000")], ["node", .. settings.SelectMany(setting => new[] { "--set", setting })]);
        await Wait.UntilAsync(() => reader.Count >= expected.Count || node.HasExited, Limit, () => $"all dead letters; the node {node.State()}");

        node.HasExited.ShouldBeFalse(node.State());
        reader.Records.Select(record => JsonNode.Parse(record.Value)!).Select(deadLetter => $"{deadLetter["topic"]} {deadLetter["reason"]}")
            .ShouldBe(expected, ignoreOrder: true);
    }

    // A record that is not JSON follows each large record. Its dead letter shows that the shard has passed the large record.
    private static async Task<List<string>> SendAsync(string bootstrapServers)
    {
        using var producer = new SourceProducer(bootstrapServers, Shards);
        var keys = Enumerable.Range(0, 100).Select(number => $"S{number}").DistinctBy(key => Murmur2.Partition(key, Shards)).ToList();
        List<string> expected = [];
        foreach (var (index, each) in Cases.Index())
        {
            var value = ListOf(each.Element, each.ElementCount);
            foreach (var key in Enumerable.Range(index, each.RecordCount).Select(number => keys[number % Shards]))
            {
                await producer.SendAsync(each.Topic, Encoding.UTF8.GetBytes(key), value, DateTimeOffset.UtcNow.ToUnixTimeMilliseconds());
                await producer.SendAsync(each.Topic, key, "{?");
                if (each.Reason is not null) expected.Add($"{each.Topic} {each.Reason}");
                expected.Add($"{each.Topic} not-json");
            }
        }

        return expected;
    }

    // The embedded broker keeps 5 MB of a partition, so large lists are compressed. A compressed record has a lower work budget.
    private static byte[] ListOf(string element, int count)
    {
        var (list, following) = (new MemoryStream(), Encoding.UTF8.GetBytes("," + element));
        Stream target = following.Length * count < 2_000_000 ? list : new GZipStream(list, CompressionLevel.Optimal);
        using (var writer = new BufferedStream(target, 65_536))
        {
            writer.Write(Encoding.UTF8.GetBytes("[" + element));
            for (var index = 1; index < count; index++) writer.Write(following);
            writer.Write("]"u8);
        }

        return list.ToArray();
    }

    // The executors transform the records of a keyed topic themselves.
    private static string Pipeline()
    {
        var topics = new JsonObject();
        foreach (var each in Cases)
            topics[each.Topic] = new JsonObject { ["keyed"] = "station", ["start"] = "earliest", ["unwrap"] = "gzip", ["transform"] = each.Transform };
        return new JsonObject { ["topics"] = topics, ["modules"] = new JsonObject() }.ToJsonString();
    }
}
