using Analytics.Actors.Core.Fetching;
using Analytics.Actors.Core.Nodes;
using Analytics.Actors.Core.Shards;

namespace Analytics.Actors.Tests.Fetching;

/// <summary>Tests how the hub shares a partition among the executors of a node.</summary>
public sealed class FetchHubTests
{
    [Fact]
    public void The_executors_of_a_node_share_one_fetch()
    {
        var log = new CountingLog { End = 100 };
        var consumer = new CountingLog.Consumer(log);
        var hub = new FetchHub(CountingLog.Limits);
        var opening = CountingLog.Open(0);
        var positions = new long[4];
        Handle(new PartitionOpened(opening));
        for (var executor = 0; executor < positions.Length; executor++) Handle(new ExecutorRequested(executor, new ReadSource(opening, FetchStream.Front, 0)));
        while (consumer.Poll() is [var fetched]) Handle(new RunFetched(fetched.Run, fetched.Stream));
        positions.ShouldAllBe(position => position == log.End);
        (log.Fetched, log.Held).ShouldBe((log.End, 0));

        void Handle(HubMessage message)
        {
            List<NodeEffect> effects = [];
            hub.Handle(message, 0, effects);
            foreach (var deliver in effects.Where(effect => !consumer.Execute(effect)).Cast<DeliverRun>())
            {
                positions[deliver.Executor] = deliver.Arrived.Run.To;
                deliver.Arrived.Run.Release();
            }
        }
    }
}
