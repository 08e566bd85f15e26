using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records.Timestamps;
using Analytics.Actors.Node.Offline;

namespace Analytics.Actors.Node.Tracing;

/// <summary>Runs the steps of a test one at a time, as live traffic. Virtual time starts with the first step, and moves only with the steps.</summary>
internal sealed class TraceSteps(PipelineConfiguration pipeline, IOfflineObserver observer)
{
    private readonly Dictionary<TopicPartition, long> nextOffsets = [];
    private OfflineRunner? runner;

    public long NowMs => runner?.NowMs ?? RecordDefaults.StartMs;

    /// <summary>Applies a record or advances the time, and runs all calls that follow. A record without a timestamp gets the present time.</summary>
    /// <exception cref="TraceInputException">The line is no such step, or the pipeline does not read its topic.</exception>
    public void Apply(RecordedLine line)
    {
        if (line.Outcome is not null) throw new TraceInputException("A step cannot be an answer.");
        if (line.IsRecord) line = Complete(line);
        var timeMs = line.VirtualTimeMs == RecordTimestamp.None ? NowMs : line.VirtualTimeMs;
        runner ??= new OfflineRunner(WithoutRetryDelays(), observer, timeMs, skipsIdleWork: true);
        runner.AdvanceTo(timeMs);
        line.ApplyTo(runner);
        // Retries are due at once, and a call can set a timer for the present.
        runner.Advance(0);
    }

    // A step would otherwise end before a failing call has failed for good, and the test would not notice it.
    private PipelineConfiguration WithoutRetryDelays()
    {
        var modules = new OrderedDictionary<string, ModuleConfiguration>(StringComparer.Ordinal);
        foreach (var (name, module) in pipeline.Modules)
            modules.Add(name, module with { RetryDelayMs = 0, Handler = module.Handler is { } handler ? handler with { RetryDelayMs = 0 } : null });
        return pipeline with { Modules = modules };
    }

    private RecordedLine Complete(RecordedLine line)
    {
        var name = line.Topic ?? "";
        var topic = pipeline.Topics.GetValueOrDefault(name)?.SourceName ?? name;
        if (pipeline.FindKafkaTopic(topic) is null)
        {
            var known = pipeline.KafkaTopics.Where(source => source.OutputOf is null).Select(source => source.Name);
            throw new TraceInputException($"The pipeline does not read the Kafka topic \"{name}\". It reads {string.Join(", ", known)}.");
        }
        var partition = new TopicPartition(topic, line.Partition ?? 0);
        var offset = line.Offset ?? nextOffsets.GetValueOrDefault(partition);
        nextOffsets[partition] = offset + 1;
        return line with { Topic = topic, Partition = partition.Partition, Offset = offset, TimestampMs = line.TimestampMs ?? NowMs };
    }
}
