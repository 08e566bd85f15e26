using System.Text.Json;
using Analytics.Actors.Core;
using Analytics.Actors.Kafka;
using Analytics.Actors.Tool.Demo.Verification;

namespace Analytics.Actors.Tool.Demo.Ocpp;

/// <summary>Collects the uploads and dead letters that a separate consumer reads from Kafka. This class is thread-safe.</summary>
/// <param name="customTopics">The output topics of modules with a batch handler. Their uploads are only counted.</param>
/// <param name="reliabilityTopic">The output topic of the module <c>reliability</c>.</param>
internal sealed class UploadCollector(string deadLetterTopic, IReadOnlyCollection<string> customTopics, string reliabilityTopic)
    : IRecordSink
{
    private readonly Lock gate = new();
    private readonly HashSet<(string Topic, string Station)> results = [];
    private readonly List<string> deadLetters = [], failures = [];
    private long uploads;

    public ReliabilityResults Reliability { get; } = new();

    public IReadOnlyList<string> DeadLetters
    {
        get { lock (gate) return [.. deadLetters]; }
    }

    /// <summary>Describes the uploads and partitions that could not be read.</summary>
    public IReadOnlyList<string> Failures
    {
        get { lock (gate) return [.. failures]; }
    }

    public LedgerProgress Progress()
    {
        lock (gate) return new LedgerProgress(deadLetters.Count, uploads, failures.Count);
    }

    /// <summary>True if the topic has a result for the station. A result with the field <c>error</c> does not count.</summary>
    public bool HasResult(string topic, string station)
    {
        lock (gate) return results.Contains((topic, station));
    }

    public void OnRecords(RecordRun run)
    {
        lock (gate)
        {
            foreach (var record in run.Records)
            {
                if (record.Partition.Topic != deadLetterTopic) ReadUpload(record.Partition, record.Offset, record.Value);
                else deadLetters.Add(
                    DeadLetterKey.TryRead(record.Value.Span, out var key) ? key.ToString() : $"{record.Partition} offset {record.Offset}");
            }
        }

        run.Release();
    }

    public void OnOutOfRange(TopicPartition partition, long position)
    {
        lock (gate) failures.Add($"{partition} was trimmed before the demo consumed offset {position}");
    }

    private void ReadUpload(TopicPartition partition, long offset, ReadOnlyMemory<byte> value)
    {
        uploads++;
        if (customTopics.Contains(partition.Topic)) return;
        try
        {
            using var upload = JsonDocument.Parse(value);
            // A module with a window trigger uploads single results.
            if (upload.RootElement.TryGetProperty("output", out var single))
            {
                if (!single.TryGetProperty("error", out _))
                    results.Add((partition.Topic, upload.RootElement.GetProperty("station_id").ToString()));
                return;
            }

            foreach (var result in upload.RootElement.GetProperty("stations").EnumerateArray())
            {
                if (result.TryGetProperty("error", out _)) continue;
                results.Add((partition.Topic, result.GetProperty("station_id").ToString()));
                if (partition.Topic == reliabilityTopic) Reliability.Add(result);
            }
        }
        catch (Exception cause) when (cause is JsonException or KeyNotFoundException or InvalidOperationException or FormatException)
        {
            failures.Add($"cannot parse the upload at {partition} offset {offset}");
        }
    }
}
