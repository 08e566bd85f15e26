using System.Text;
using System.Text.Json.Nodes;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Windows.Shaping;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Shards;
using Analytics.Actors.Tests.Core.Pipeline;

namespace Analytics.Actors.Tests.Engine.Stations.Tables;

/// <summary>A node that reads the Kafka topic T, and the windows that it has stored.</summary>
internal sealed class TableRig
{
    /// <summary>A full hour before the node's clock.</summary>
    public const long FirstMs = (CoreNode.StartMs / 3_600_000 - 2) * 3_600_000;

    public TableRig(string topic, string rest = """ "modules": { "m": { "topics": ["T"] } } """, CoreNodeOptions? options = null, string? moreTopics = null)
    {
        Pipeline = PipelineOf(topic, rest, moreTopics);
        Node = new CoreNode(Pipeline, options ?? new CoreNodeOptions { Shards = 3 });
    }

    public PipelineConfiguration Pipeline { get; private set; }
    public CoreNode Node { get; }

    public static PipelineConfiguration PipelineOf(string topic, string rest = """ "modules": { "m": { "topics": ["T"] } } """, string? moreTopics = null) =>
        PipelineFiles.Valid($$"""{ "timeZone": "Z", "topics": { "T": { {{topic}} }, {{moreTopics}} }, {{rest}} }""");

    public static string Change(string operation, string? before, string? after, string table = "t") =>
        $$"""{"before":{{before ?? "null"}},"after":{{after ?? "null"}},"source":{"connector":"postgresql","table":"{{table}}"},"op":"{{operation}}"}""";

    public void Restart(PipelineConfiguration changed) => Node.Restart(Pipeline = changed);

    public void Write(string? key, string? value, string topic = "T")
    {
        if (value is null) Node.WriteTombstone(topic, key);
        else Node.Append(new TopicPartition(topic, 0), key is null ? null : Encoding.UTF8.GetBytes(key), Encoding.UTF8.GetBytes(value), null, Node.NowMs);
    }

    public void Send(string? key, string? value, string topic = "T")
    {
        Write(key, value, topic);
        Node.Run();
        Node.Advance(10);
    }

    public void Insert(string? key, string row, string topic = "T") => Send(key, Change("c", null, row), topic);

    public void Update(string? key, string row, string? before = null, string topic = "T") => Send(key, Change("u", before, row), topic);

    /// <summary>Sends a delete event and its tombstone.</summary>
    public void Delete(string key, string before, string topic = "T")
    {
        Send(key, Change("d", before, null), topic);
        Send(key, null, topic);
    }

    public List<EntityState> StoredRows(EntityKind kind = EntityKind.Window)
    {
        Node.Advance(5_000);
        return
        [
            .. Node.Core.Running.ToList()
                .SelectMany(shard => Node.Store.ReadEntitiesAsync(shard.Id, kind, null, default).AsTask().GetAwaiter().GetResult()),
        ];
    }

    /// <summary>Returns the shape of each station's stored window of T.</summary>
    public SortedDictionary<string, JsonObject> Windows()
    {
        SortedDictionary<string, JsonObject> shapes = new(StringComparer.Ordinal);
        foreach (var rows in StoredRows().GroupBy(row => StationRows.StationOf(row.Key)))
        {
            if (StationRows.LoadWindows(rows, Pipeline).FirstOrDefault(window => window.Topic.Name == "T")?.Shape() is { } shape)
                shapes[rows.Key] = JsonNode.Parse(shape.ToJsonObject())!.AsObject();
        }

        return shapes;
    }

    /// <summary>Returns one field of each station's window, as STATION=JSON.</summary>
    public string Field(string name) => string.Join(' ', Windows().Select(window => $"{window.Key}={window.Value[name]?.ToJsonString() ?? "null"}"));
}
