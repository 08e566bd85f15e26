using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Outputs;
using static Analytics.Actors.Simulation.PlantedBugs;

namespace Analytics.Actors.Simulation;

/// <summary>Planted bugs in the handling of uploads that the brokers reject. They run with the workload of large uploads.</summary>
internal static class UploadBugs
{
    public static IReadOnlyList<Func<PlantedBug>> All { get; } =
        [.. Bugs.Select(make => (Func<PlantedBug>)(() => make() with { Workload = WorkloadKind.Uploads }))];

    private static IEnumerable<Func<PlantedBug>> Bugs =>
    [
        InCheckpoint("every-part-complete", "complete-means-all: only the last part of an upload is complete", checkpoint => checkpoint with
        {
            OutboxAdded = [.. checkpoint.OutboxAdded.Select(entry => Header.With(entry, new(Header.Complete, "true")))],
        }),
        () => new("withdrawn-outputs-sent", "complete-means-all: no later revision overtakes the parts of a rejected upload")
        {
            OnEffect = (_, effect) => [effect is ReleaseOutputs release ? release with { RemovedUpTo = -1 } : effect],
        },
        InRows("lost-revision-forgotten", "complete-means-all: a batch remembers a lost revision after a takeover", EntityKind.Batch,
                row => row.Edit(BatchState.Parser, batch => batch.LostResults = false))
            .Favoring(faults => faults with { CrashAtEffect = 0.004, CallFails = 0.2 }),
        () => new("lost-revision-ignored", "complete-means-all: a batch learns that its handler has failed")
        {
            OnEffect = (process, effect) =>
            {
                if (effect is BeginCall begin) process.Executors.Find(begin.Call.Id.Shard)?.Handlers.OnRevisionLost = null;
                return [effect];
            },
        },
    ];
}
