using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Streams;
using Akka.Streams.Dsl;
using Analytics.Actors.Node.History.Feed;
using Analytics.Actors.Node.History.Journal;
using Analytics.Actors.Tests.Node.History.Journal;

namespace Analytics.Actors.Tests.Node.History;

/// <summary>Counts the groups and the requests in which the feed stores results. The CPU time of the history depends on both.</summary>
[Trait("Tier", "Component")]
public sealed class HistoryGroupingTests : IAsyncLifetime
{
    private readonly JournalExamples examples = new();
    private readonly ActorSystem system = TestActorSystem.Create("grouping", "akka.loglevel = ERROR");

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => system.Terminate();

    [Theory]
    [InlineData(100, 2)]
    [InlineData(5_000, 1)]
    public async Task Uploads_that_arrive_during_a_pause_form_one_group_and_a_large_group_has_no_pause(int uploads, int expectedPauses)
    {
        var run = new UploadRun(default, [examples.Result(0, 0)], new FeedPosition(1, "", null), 0, Bytes: 1_700);
        var arrived = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var pauses = 0;
        var (reading, groups) = Source.From(Enumerable.Repeat(run, uploads)).WatchTermination(Keep.Right)
            .Via(RunGroups.Storing(runs => Task.FromResult(runs.Count), PauseAsync))
            .ToMaterialized(Sink.Seq<int>(), Keep.Both).Run(system.Materializer());
        await reading.EventuallyAsync();
        arrived.SetResult();

        var sizes = await groups.EventuallyAsync();
        (sizes.Count, sizes.Sum(), pauses).ShouldBe((2, uploads, expectedPauses));

        Task PauseAsync()
        {
            Interlocked.Increment(ref pauses);
            return arrived.Task;
        }
    }

    [Theory]
    [InlineData(1, 1)]
    [InlineData(600, 3)]
    public async Task A_request_has_fewer_results_if_many_stations_send_requests_at_once(int stations, int requestsPerStation)
    {
        var results = Enumerable.Range(0, 40)
            .SelectMany(value => Enumerable.Range(0, stations).Select(station => examples.Result(value, value, $"S{station}"))).ToList();
        ConcurrentQueue<StoreResults> requests = [];
        await new HistoryRegion(system.ActorOf(Props.Create<Recorder>(requests))).StoreAsync(results, CancellationToken.None);

        requests.Count.ShouldBe(stations * requestsPerStation);
        requests.Where(request => request.Station == "S0").SelectMany(request => request.Results).ShouldBe(results.Where(result => result.Station == "S0"));
    }

    private sealed class Recorder(ConcurrentQueue<StoreResults> requests) : UntypedActor
    {
        protected override void OnReceive(object message)
        {
            requests.Enqueue((StoreResults)message);
            Sender.Tell(new HistoryDone(0));
        }
    }
}
