using System.Diagnostics;
using System.Text.Json.Nodes;
using Analytics.Actors.Core;
using Analytics.Actors.Kafka;
using Analytics.Actors.Workshop.Bench.History;
using Analytics.Actors.Workshop.Bench.Nodes;

namespace Analytics.Actors.Workshop.Bench.Peers;

/// <summary>
/// One run of the node or of Kafka Streams, in a new process with empty state. The same rule ends both measurements: the committed records of the
/// program's output topics account for the whole input.
/// </summary>
/// <param name="input">The partitions of the input topic on the brokers.</param>
/// <param name="brokers">Null if the CPU time of the brokers cannot be read.</param>
internal sealed class PeerRun(PeerCase job, BenchBroker broker, IReadOnlyList<TopicPartition> input, LocalBrokers? brokers)
{
    private const int Shards = 16, WarmUpRecords = 2, LiveRecords = 10;

    private static readonly TimeSpan SilenceLimit = TimeSpan.FromMinutes(2), PollInterval = TimeSpan.FromMilliseconds(200);

    private readonly List<TopicPartition> outputs = [];
    private readonly Stopwatch time = new();
    private double brokerSecondsBefore;

    public async Task<JobUsage> NodeAsync(BenchOptions options, CancellationToken cancellation)
    {
        await using var database = await BenchDatabase.CreateAsync(options.PostgreSqlUrl, cancellation).ConfigureAwait(false);
        await AddOutputsAsync(cancellation).ConfigureAwait(false);
        var group = $"{broker.GroupPrefix}-node";
        await broker.AddGroupAsync(group, () => Task.CompletedTask, cancellation).ConfigureAwait(false);
        var files = new NodeFiles(broker.Kafka, group, Shards, broker.Translate(job.Pipeline))
        {
            CodeFolder = job.CodeFolder, IsExactlyOnce = broker.IsExactlyOnce,
        };
        await using var node = new DefaultNode();
        Begin();
        await node.StartAsync(files, database.StoreSettings, options.Program, cancellation).ConfigureAwait(false);
        return await MeasureAsync("the node", node.Process, job.ReadNode, cancellation).ConfigureAwait(false);
    }

    public async Task<JobUsage> KafkaStreamsAsync(JavaJobs java, IBenchProgress progress, CancellationToken cancellation)
    {
        await AddOutputsAsync(cancellation).ConfigureAwait(false);
        await using var application = new StreamsApplication(java, job.MainClass, broker, input[0].Topic, outputs, progress);
        Begin();
        await using var process = application.Start();
        return await MeasureAsync("Kafka Streams", process, record => [job.ReadPeer(record)], cancellation).ConfigureAwait(false);
    }

    private async Task AddOutputsAsync(CancellationToken cancellation)
    {
        foreach (var module in job.Modules) outputs.AddRange(await broker.AddOutputAsync(module, cancellation).ConfigureAwait(false));
    }

    private void Begin()
    {
        brokerSecondsBefore = brokers?.ProcessorSeconds() ?? 0;
        time.Start();
    }

    private async Task<JobUsage> MeasureAsync(
        string program, BenchProcess process, Func<JsonNode, IEnumerable<JobResult>> read, CancellationToken cancellation)
    {
        using var consumer = broker.Raw.NewConsumer();
        consumer.Assign(outputs.Select(partition => new Confluent.Kafka.TopicPartitionOffset(partition.ToClient(), 0)));
        var tally = new ResultTally(job.Expected);
        ReadUntil(() => tally.IsComplete);
        var usage = new JobUsage(
            time.Elapsed.TotalSeconds, process.ProcessorSeconds() + process.ChildProcessorSeconds(), (brokers?.ProcessorSeconds() ?? 0) - brokerSecondsBefore,
            process.PeakResidentBytes() + process.ChildResidentBytes(), tally.Results, tally.Summary);
        if (job.Live is not { } live) return usage;

        using var feed = new BenchFeed(broker.Kafka, ("linger.ms", "0"));
        var modules = job.Modules.Count();
        List<double> latenciesMs = [];
        for (var number = -WarmUpRecords; number < LiveRecords; number++)
        {
            // The pauses differ, so that the records arrive at all phases of a commit interval of one second.
            await Task.Delay(TimeSpan.FromSeconds((Math.Abs(number) + 1.0) / LiveRecords), cancellation).ConfigureAwait(false);
            var due = tally.Keys + modules;
            var sent = Stopwatch.GetTimestamp();
            feed.Send(input[broker.PartitionOf(live.Key)], live.Key, live.Value);
            ReadUntil(() => tally.Keys == due);
            if (number >= 0) latenciesMs.Add(Stopwatch.GetElapsedTime(sent).TotalMilliseconds);
        }

        return usage with { LatencyMs = Medians.Of(latenciesMs) };

        void ReadUntil(Func<bool> isDone)
        {
            for (var silence = Stopwatch.StartNew(); !isDone();)
            {
                cancellation.ThrowIfCancellationRequested();
                if (consumer.Consume(PollInterval) is { } record)
                {
                    foreach (var result in read(JsonNode.Parse(record.Message.Value)!)) tally.Add(result);
                    silence.Restart();
                    continue;
                }

                process.ThrowIfExited();
                if (silence.Elapsed > SilenceLimit) throw new BenchFailedException($"{DescribeSilence(program, tally)}. Last output: {process.LastLine}");
            }
        }
    }

    private static string DescribeSilence(string program, ResultTally tally) => tally.Results == 0
        ? $"No result of {program} arrived within 2 minutes. With one broker, check that the replication factors of the offsets "
            + "topic and the transaction log are 1"
        : $"The output of {program} does not match the input: it has {tally.Summary}";
}

/// <summary>What a program and its child processes have used, from its start to the last result of the backlog.</summary>
/// <param name="BrokerSeconds">The CPU time of the brokers in that period, or 0 if it cannot be read.</param>
internal sealed record JobUsage(double Seconds, double ProcessorSeconds, double BrokerSeconds, long PeakBytes, long Results, string Summary)
{
    /// <summary>The median time from producing a live record to reading its last result.</summary>
    public double LatencyMs { get; init; }
}
