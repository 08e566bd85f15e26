using System.Diagnostics;
using System.Globalization;
using Analytics.Actors.Kafka;
using Analytics.Actors.Tool.Demo;
using Analytics.Actors.Tool.Demo.Fleet;
using Analytics.Actors.Tool.Topics;

namespace Analytics.Actors.Tool.Cli.Processes;

/// <summary>The parsed arguments of the <c>simulate</c> command.</summary>
/// <param name="Duration">How long to produce records; null means until a stop signal.</param>
internal sealed record SimulateRequest(int Stations, double Rate, int Seed, TimeSpan? Duration);

/// <summary>
/// The <c>simulate</c> command: produces the records of the demo's simulated stations to Kafka, for nodes that run elsewhere.
/// </summary>
internal static class SimulateCommand
{
    // The partition count of a topic that this command creates.
    private const int Partitions = 4;
    private const int UnacknowledgedMax = 10_000, RecordsAtOnce = 2_000;
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(5), ReportInterval = TimeSpan.FromSeconds(
        10), Limit = TimeSpan.FromSeconds(10);

    public static async Task<int> RunAsync(SimulateRequest request, KafkaTarget target, TextWriter output, CancellationToken cancellation)
    {
        var partitions = await TopicsAsync(target.Kafka, output, cancellation).ConfigureAwait(false);
        using var capacity = new SemaphoreSlim(UnacknowledgedMax, UnacknowledgedMax);
        using var producer = new StationProducer(target.Kafka, topic => partitions[topic]);
        await producer.PrepareAsync(partitions.Keys, Limit).ConfigureAwait(false);
        var fleet = new StationFleet(new FleetOptions
        {
            StartMs = DemoFeed.NowMs, Stations = request.Stations, Seed = request.Seed, RecordsPerSecond = request.Rate,
            TimeZone = target.Pipeline.TimeZone,
            // Only the demo sends invalid records. Here they would distract users from their own errors.
            BadRecordEveryMs = 0,
        });
        var begun = Stopwatch.StartNew();
        var sinceReport = Stopwatch.StartNew();
        long sent = 0, acknowledged = 0;
        string? refusal = null;
        try
        {
            while ((request.Duration is not { } duration || begun.Elapsed < duration) && refusal is null)
            {
                foreach (var record in fleet.Next(DemoFeed.NowMs, RecordsAtOnce))
                {
                    await capacity.WaitAsync(cancellation).ConfigureAwait(false);
                    sent++;
                    producer.Send(record, (_, outcome) =>
                    {
                        if (outcome.Result == SendResult.Sent) Interlocked.Increment(ref acknowledged);
                        else Volatile.Write(ref refusal, $"{record.Topic}: {outcome.Error}");
                        capacity.Release();
                    });
                }

                if (sinceReport.Elapsed >= ReportInterval)
                {
                    sinceReport.Restart();
                    await output.WriteLineAsync(FormatProgress(Volatile.Read(ref acknowledged), begun.Elapsed)).ConfigureAwait(false);
                }

                await Task.Delay(Pause, cancellation).ConfigureAwait(false);
            }
        }
        catch (OperationCanceledException)
        {
            // After Ctrl-C, the records in flight are flushed below.
        }

        var isFlushed = producer.Flush(Limit);
        await output.WriteLineAsync(FormatProgress(acknowledged, begun.Elapsed)).ConfigureAwait(false);
        if (refusal is not null) throw new BrokerUnavailableException($"The brokers rejected records for {refusal}");
        if (!isFlushed)
            throw new BrokerUnavailableException($"{sent - acknowledged} records were not acknowledged within {Limit.TotalSeconds:0} s.");
        return CommandRoot.Done;
    }

    // Creates the missing topics. They remain after the command ends, because nodes may read them.
    private static async Task<Dictionary<string, int>> TopicsAsync(
        KafkaClientOptions kafka, TextWriter output, CancellationToken cancellation)
    {
        using var admin = new TopicAdmin(kafka);
        var partitions = new Dictionary<string, int>(StringComparer.Ordinal);
        foreach (var topic in ScheduleTopics.All)
        {
            if (await admin.GetPartitionCountAsync(topic).ConfigureAwait(false) is { } count)
            {
                partitions[topic] = count;
                continue;
            }

            partitions[topic] = (await admin.EnsureTopicAsync(topic, Partitions, cancellation: cancellation)
                .ConfigureAwait(false)).Partitions;
            await output.WriteLineAsync($"Created topic {topic} with {Partitions} partitions.").ConfigureAwait(false);
        }

        var forbidden = await admin.ForbiddenAsync(ScheduleTopics.All, isRead: false).ConfigureAwait(false);
        return forbidden.Count == 0
            ? partitions
            : throw new BrokerUnavailableException(
                $"The brokers at {kafka.BootstrapServers} do not authorize this user {forbidden[0]}. Check the ACLs.");
    }

    private static string FormatProgress(long records, TimeSpan time) =>
        string.Create(CultureInfo.InvariantCulture, $"{records} records sent in {time.TotalSeconds:0.0} s");
}
