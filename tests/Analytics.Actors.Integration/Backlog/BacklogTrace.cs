using System.Text;
using System.Text.Json;
using Analytics.Actors.Integration.Support;

namespace Analytics.Actors.Integration.Backlog;

/// <summary>Computes the expected results of a backlog with <c>analytics trace</c>.</summary>
internal static class BacklogTrace
{
    /// <param name="records">The records in the order in which a node must apply them.</param>
    public static async Task<List<UploadedResult>> RunAsync(string pipeline, IEnumerable<BacklogRecord> records)
    {
        var folder = Path.GetDirectoryName(pipeline)!;
        var file = Path.Combine(folder, "records.jsonl");
        await File.WriteAllLinesAsync(file, records.Select(record => JsonSerializer.Serialize(new
        {
            topic = record.Topic, partition = record.Partition, timestamp = record.TimestampMs, key = record.Key, raw = Encoding.UTF8.GetBytes(record.Value),
        })));
        using var trace = AnalyticsProcess.Start(folder, "trace", "--pipeline", pipeline, "--records", file, "--advance", "1min");
        (await trace.ExitAsync(BacklogCluster.Limit)).ShouldBe(0, trace.Errors);
        return
        [
            .. trace.Output.Split('\n').Select(line => JsonElement.Parse(line)).Where(effect => effect.GetProperty("event").ValueEquals("upload"))
                .SelectMany(upload => UploadedResult.Parse(upload.GetProperty("value"))),
        ];
    }
}
