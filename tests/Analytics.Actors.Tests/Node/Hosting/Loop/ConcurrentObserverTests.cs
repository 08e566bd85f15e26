using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Node.Hosting.Diagnostics;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tests.Engine;
using Microsoft.Extensions.Logging.Abstractions;

namespace Analytics.Actors.Tests.Node.Hosting.Loop;

/// <summary>Tests that the observer loses no count when the threads of several shard executors report to it.</summary>
public class ConcurrentObserverTests
{
    [Fact]
    public async Task Counts_from_several_threads_add_up()
    {
        const int Threads = 4, Turns = 50_000, All = Threads * Turns, Topics = 200;
        using var observer = new NodeObserver(NullLogger.Instance, PipelineFiles.Valid(SmallPipelines.OneModule()), new FakeTimeProvider());
        using var start = new Barrier(Threads);
        await Task.WhenAll(Enumerable.Range(0, Threads).Select(thread => Task.Factory.StartNew(() =>
        {
            var (shard, station) = (new ShardId(thread), $"S{thread}");
            ShardEvent[] events =
            [
                new OutcomeAccepted(shard, "m", "b", station), new BatchOpened(shard, "m", "b", 1), new Uploaded(shard, "OUT", station, default),
                new CallEnded(shard, station, "m", CallOutcomeKind.Result, "", true, CoreNode.StartMs - 3),
            ];
            start.SignalAndWait();
            for (var topic = 0; topic < Topics; topic++)
                observer.OnEvents([new RecordMisplaced(shard, new TopicPartition($"T{topic}", 0), 0, 1)], CoreNode.StartMs - thread);
            observer.OnEvents([new CallEnded(shard, station, "m", CallOutcomeKind.Error, "failed", true, CoreNode.StartMs)], CoreNode.StartMs);
            for (var turn = 0; turn < Turns; turn++)
            {
                observer.OnEvents(events, CoreNode.StartMs);
                observer.CallFinished("m", TimeSpan.FromSeconds(1), CallOutcomeKind.Result);
            }
        }, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default)));

        var metrics = observer.Metrics;
        (metrics.Outcomes, metrics.BatchesOpened, metrics.UploadsByTopic["OUT"], metrics.Calls[("m", "result")]).ShouldBe((All, All, All, All));
        metrics.CallSecondsByModule["m"].ShouldBe(All);
        metrics.Text.Render().ShouldContain($"data_analysis_processing_seconds_count {All + Threads}\n");
        var bucket = observer.LastHour.Take(CoreNode.StartMs).ShouldHaveSingleItem();
        (bucket.Outcomes, bucket.Results, bucket.Errors, bucket.WaitedMs, bucket.LongestMs).ShouldBe((All + Threads, All, Threads, 3 * All, 3));
        observer.Problems.Take(0).Counts["misplaced"].ShouldBe(Topics, "each topic is logged once");
        observer.Issues.Recent().ShouldBeEmpty();
    }
}
