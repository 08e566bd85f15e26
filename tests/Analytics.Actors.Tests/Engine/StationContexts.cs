using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Engine.Batches;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Handlers;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Progress;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Engine.Shards;
using Analytics.Actors.Engine.Stations;

namespace Analytics.Actors.Tests.Engine;

/// <summary>Creates a <see cref="StationContext"/> for tests that use stations without a shard.</summary>
internal static class StationContexts
{
    public static StationContext Create(PipelineConfiguration pipeline)
    {
        var settings = new ShardSettings { Pipeline = pipeline, Group = "g", ShardCount = 1, StoreId = "be4c4be4c4be" };
        var outputs = new ShardOutputs(new ShardId(0), new Epoch(1), settings);
        var calls = new CallRegister(outputs);
        var cursors = new PartitionCursors(settings, outputs, 0);
        var handlers = new BatchHandlers(settings, outputs, calls);
        var batches = new BatchRegister(settings, outputs, handlers, new DedupOffsets(), new TopicPartition(settings.BatchTopic, 0), cursors.IsAhead);
        var windowContexts = new WindowContexts(pipeline.TimeZone, long.MaxValue, topic => pipeline.Plans.Of(topic.Name), pipeline.Spans);
        var backlog = new ShardBacklog(settings, outputs, calls, handlers, batches, cursors);
        var progress = new ShardProgress(settings, outputs.Shard, outputs.Clocks, cursors, [], 0);
        var idleClocks = new IdleClocks(settings, progress, outputs.Clocks, cursors, backlog, []);
        return new StationContext(
            settings, outputs, new OutcomeRouter(settings, outputs, batches), calls, windowContexts, new GlobalWindows(windowContexts), idleClocks);
    }
}
