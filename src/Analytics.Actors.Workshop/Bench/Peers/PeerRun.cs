using System.Diagnostics;
using System.Text.Json.Nodes;
using Analytics.Actors.Core;
using Analytics.Actors.Kafka;
using Analytics.Actors.Workshop.Bench.History;
using Analytics.Actors.Workshop.Bench.Nodes;

namespace Analytics.Actors.Workshop.Bench.Peers;

/// <summary>
/// One run of the node and one of Kafka Streams, each in a new process with empty state. The same rule ends both measurements: the
/// committed records of the program's output topic account for the whole input.
/// </summary>
/// <param name="input">The name of the input topic on the brokers.</param>
internal sealed class PeerRun(PeerCase job, BenchBroker broker, string input, int number)
{
    private static readonly TimeSpan SilenceLimit = TimeSpan.FromMinutes(2), PollInterval = TimeSpan.FromMilliseconds(200);

    public async Task<JobUsage> NodeAsync(BenchOptions options, CancellationToken cancellation)
    {
        await using var database = await BenchDatabase.CreateAsync(options.PostgreSqlUrl, cancellation).ConfigureAwait(false);
        var output = await broker.AddTopicAsync($"node-results-{number}", cancellation).ConfigureAwait(false);
        var pipeline = BenchPipelines.Edit(
            broker.Translate(job.Pipeline), root => root["modules"]!.AsObject().Single().Value!["output"] = output[0].Topic);
        var group = $"{broker.GroupPrefix}-node-{number}";
        await broker.AddGroupAsync(group, () => Task.CompletedTask, cancellation).ConfigureAwait(false);
        var files = new NodeFiles(broker.Kafka, group, broker.Partitions, pipeline)
        {
            CodeFolder = AppContext.BaseDirectory, IsExactlyOnce = broker.IsExactlyOnce,
        };
        await using var node = new DefaultNode();
        var time = Stopwatch.StartNew();
        await node.StartAsync(files, database.StoreSettings, options.Program, cancellation).ConfigureAwait(false);
        return Measure("the node", node.Process, time, output, job.ReadNode, cancellation);
    }

    public async Task<JobUsage> KafkaStreamsAsync(JavaJobs java, IBenchProgress progress, CancellationToken cancellation)
    {
        var output = await broker.AddTopicAsync($"streams-results-{number}", cancellation).ConfigureAwait(false);
        var id = $"{broker.GroupPrefix}-streams-{number}";
        try
        {
            var guarantee = broker.IsExactlyOnce ? "exactly_once_v2" : "at_least_once";
            var time = Stopwatch.StartNew();
            await using var process = java.Start(job.MainClass, broker.Kafka.BootstrapServers, id, input, output[0].Topic, guarantee);
            return Measure("Kafka Streams", process, time, output, record => [job.ReadPeer(record)], cancellation);
        }
        finally
        {
            if (await DeleteStateAsync(id).ConfigureAwait(false) is { } reason)
                progress.Report($"The group {id} or its changelog topic may not have been deleted. Cause: {reason}");
        }
    }

    // Returns the reason of a failure instead of throwing, so that it does not hide why a run has failed.
    private async Task<string?> DeleteStateAsync(string id)
    {
        using var admin = new TopicAdmin(broker.Kafka);
        try
        {
            // Both jobs name their store "state".
            await admin.DeleteTopicsAsync([$"{id}-state-changelog"], CancellationToken.None).ConfigureAwait(false);
            return await admin.DeleteGroupsAsync([id]).ConfigureAwait(false);
        }
        catch (Exception failed) when (failed is TopicException or BrokerUnavailableException)
        {
            return failed.Message;
        }
    }

    private JobUsage Measure(
        string program, BenchProcess process, Stopwatch time, IReadOnlyList<TopicPartition> output,
        Func<JsonNode, IEnumerable<JobResult>> read, CancellationToken cancellation)
    {
        using var consumer = broker.Raw.NewConsumer();
        consumer.Assign(output.Select(partition => new Confluent.Kafka.TopicPartitionOffset(partition.ToClient(), 0)));
        var tally = new ResultTally(job.Expected);
        var silence = Stopwatch.StartNew();
        while (!tally.IsComplete)
        {
            cancellation.ThrowIfCancellationRequested();
            if (consumer.Consume(PollInterval) is { } record)
            {
                foreach (var result in read(JsonNode.Parse(record.Message.Value)!)) tally.Add(result);
                silence.Restart();
                continue;
            }

            process.ThrowIfExited();
            if (silence.Elapsed <= SilenceLimit) continue;
            var problem = tally.Results == 0
                ? $"No result of {program} arrived within 2 minutes. With one broker, check that the replication factors of the offsets "
                    + "topic and the transaction log are 1"
                : $"The output of {program} does not match the input: it has {tally.Summary}";
            throw new BenchFailedException($"{problem}. Last output: {process.LastLine}");
        }

        return new JobUsage(time.Elapsed.TotalSeconds, process.ProcessorSeconds(), process.PeakResidentBytes(), tally);
    }
}

/// <summary>What a program has used from the start of its process to its last result.</summary>
internal sealed record JobUsage(double Seconds, double ProcessorSeconds, long PeakBytes, ResultTally Tally);
