using System.Text;
using Analytics.Actors.Integration.Kafka;
using Analytics.Actors.Integration.Support;
using Analytics.Actors.Tool.Demo.Fleet;

namespace Analytics.Actors.Integration.Backlog;

/// <summary>Runs the default pipeline on one day of the demo's stations, with a node and with <c>analytics trace</c>.</summary>
[Collection(RealKafkaTests.Name)]
[Trait(Suite.Trait, Suite.Properties)]
public sealed class DefaultPipelineBacklogTests(SharedKafka kafka)
{
    private const long HourMs = 3_600_000;

    [RealKafkaFact]
    public async Task A_backlog_of_one_day_gives_the_results_of_trace()
    {
        var pipeline = ShippedPipeline.Read();
        var modules = pipeline["modules"]!.AsObject();
        var records = OneDay();
        records.Select(record => record.Topic).Distinct().ShouldBe(pipeline["topics"]!.AsObject().Select(topic => topic.Key), ignoreOrder: true);
        await using var backlog = await BacklogCluster.CreateAsync(kafka.Server, pipeline);
        backlog.Send(records);
        backlog.Cluster.StartNode("node-1");

        var traced = await BacklogTrace.RunAsync(backlog.Cluster.Pipeline, records);
        traced.Select(result => result.Module).Distinct().ShouldBe(modules.Select(module => module.Key), ignoreOrder: true);
        var coalescing = modules.Where(module => (string?)module.Value!["coalesce"] == "latest").Select(module => module.Key).ToHashSet();
        await backlog.VerifyAsync(new TraceComparison(traced, coalescing).Faults);
    }

    private static List<BacklogRecord> OneDay()
    {
        var endMs = BacklogRecord.End.ToUnixTimeMilliseconds();
        var fleet = new StationFleet(new FleetOptions
        {
            StartMs = endMs - 24 * HourMs, Stations = 3, Seed = TestOptions.Seed, RecordsPerSecond = 1.0 / 130,
            RealtimePushEveryMs = HourMs, SlowTopicsEveryMs = 6 * HourMs, LateEvery = 0, SilentEvery = 0, BadRecordEveryMs = 0,
        });

        // The day ends with the hourly push. No order is then waiting for a timer, which would fire on the wall clock.
        var records = fleet.Next(endMs + 1_000).Select((record, index) => record.Key is null
            ? new BacklogRecord(record.Topic, index % BacklogRecord.Partitions, record.TimestampMs, null, Encoding.UTF8.GetString(record.Value))
            : BacklogRecord.Keyed(record.Topic, DateTimeOffset.FromUnixTimeMilliseconds(record.TimestampMs), record.Key, Encoding.UTF8.GetString(record.Value)));

        // A node breaks ties in this order. The calendar is the only global topic.
        return
        [
            .. records.OrderBy(record => record.TimestampMs).ThenBy(record => record.Topic != ScheduleTopics.Calendar)
                .ThenBy(record => record.Topic, StringComparer.Ordinal).ThenBy(record => record.Partition),
        ];
    }
}
