using Akka.Actor;
using Akka.Streams;
using Akka.Streams.Dsl;
using Analytics.Actors.Node.History.Feed;
using Analytics.Actors.Tests.Node.History.Journal;

namespace Analytics.Actors.Tests.Node.History;

/// <summary>Counts the groups in which the feed stores results. The CPU time of the history depends on them.</summary>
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
}
