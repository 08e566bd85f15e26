using System.Text;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Nodes;
using Analytics.Actors.Core.Progress;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Routing;
using Analytics.Actors.Core.Shards;
using Analytics.Actors.Tests.Core.Pipeline;
using static Analytics.Actors.Tests.Core.SmallPipelines;

namespace Analytics.Actors.Tests.Core.Nodes;

/// <summary>Tests how often an executor commits while a record and its result arrive in every millisecond.</summary>
public class BacklogCommitTests
{
    private const long StartMs = CoreNode.StartMs, EndMs = StartMs + 2_000, TookMs = 10, UrgentMs = 10;

    private static readonly TopicPartition Partition = new(Meters, 0);

    [Theory]
    [InlineData(0, 90, 110)]
    [InlineData(3_600_000, 11, 16)]
    public void A_backlog_is_committed_less_often_than_live_records_and_its_last_results_promptly(long ageMs, int commitsMin, int commitsMax)
    {
        var commits = CommitTimes(ageMs);

        commits.Count.ShouldBeInRange(commitsMin, commitsMax);
        commits.First(timeMs => timeMs >= EndMs - 1).ShouldBeLessThanOrEqualTo(EndMs + TookMs + UrgentMs);
    }

    private static List<long> CommitTimes(long ageMs)
    {
        var settings = new ShardSettings
        {
            Pipeline = PipelineFiles.Valid(OneModule("\"batch\": \"none\"")), Group = "g", ShardCount = 1, StoreId = "c0decafe0123", ReportsLogEnds = true,
        };
        var core = new NodeCore(new NodeSettings { Shards = settings, CheckpointIntervalMs = 1_000, UrgentIntervalMs = UrgentMs });
        var sources = new SourceFeed(settings);
        var ends = new LogEnds(new Dictionary<TopicPartition, long> { [Partition] = 1_000_000 }, StartMs);
        var inbox = new PriorityQueue<NodeMessage, (long DueMs, int Order)>();
        var order = 0;
        Post(sources.Open(Partition), StartMs - 1);
        Post(new ShardsAssigned([new ShardId(0)]), StartMs - 1);
        Post(new LogEndsSeen(ends), StartMs);
        List<long> commits = [];
        for (var nowMs = StartMs - 1; nowMs < EndMs + 1_000; nowMs++)
        {
            Post(new TimePassed(), nowMs);
            if (nowMs is >= StartMs and < EndMs)
                Post(sources.Read(new LogRecord(Partition, nowMs - StartMs, nowMs - ageMs, Encoding.UTF8.GetBytes(Values(1, "S1")))), nowMs);
            while (inbox.TryPeek(out _, out var next) && next.DueMs <= nowMs)
            {
                List<NodeEffect> effects = [];
                core.Handle(inbox.Dequeue(), nowMs, effects);
                core.Settle(nowMs, effects);
                foreach (var effect in effects)
                {
                    if (effect is Commit) commits.Add(nowMs);
                    if (effect is BeginCall begun) Post(new CallReturned(begun.Call.Id, CoreNode.Result("{}"), true), nowMs);
                    else if (NullStore.Respond(effect) is { } response) Post(response, effect is Commit ? nowMs + TookMs : nowMs);
                }
            }
        }

        return commits;

        void Post(NodeMessage message, long dueMs) => inbox.Enqueue(message, (dueMs, order++));
    }
}
