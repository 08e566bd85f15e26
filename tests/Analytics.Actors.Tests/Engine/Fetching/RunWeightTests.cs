using System.Text;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Fetching;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Tests.Core.Pipeline;
using static Analytics.Actors.Tests.Engine.SmallPipelines;

namespace Analytics.Actors.Tests.Engine.Fetching;

public class RunWeightTests
{
    [Fact]
    public void The_weight_in_a_mailbox_includes_the_events_of_a_list()
    {
        const int Stations = 1_000, EventBytesMin = 80, Executors = 3;
        var partition = new TopicPartition(Meters, 0);
        var sources = new SourceFeed(new ShardSettings { Pipeline = PipelineFiles.Valid(OneModule()), Group = "g", ShardCount = 16, StoreId = "c0decafe0123" });
        sources.Open(partition);
        var value = Encoding.UTF8.GetBytes(Values(1, [.. Enumerable.Range(0, Stations).Select(number => $"S{number}")]));

        var run = sources.Read(new LogRecord(partition, 0, CoreNode.StartMs, value)).Run;

        var shared = new DeliverRun(Executor: 0, run, FetchStream.Front, Shards: []);
        shared.MailboxBytes(Executors).ShouldBeGreaterThan(value.Length + (Stations * EventBytesMin));
        (shared with { Stream = FetchStream.Behind }).MailboxBytes(Executors).ShouldBe(Executors * shared.MailboxBytes(Executors));
    }
}
