using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Fetching;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Sources;

namespace Analytics.Actors.Simulation;

/// <summary>Planted bugs that deliver wrong runs to shards or store wrong source positions.</summary>
internal static class SourceBugs
{
    public static IReadOnlyList<Func<PlantedBug>> All { get; } =
    [
        () => new("reader-skips-records", "exactly-once-state: a run holds every record in its offset range")
        {
            OnSource = (_, record) => record.Offset % 10 == 9 ? [] : [record],
        },
        () => new("removal-names-nobody", "events-once: a tombstone is an event of the station that its key names")
        {
            OnSource = (_, record) => record.HasValue ? [record] : [record with { Key = default }],
        },
        () => new("run-ends-too-late", "exactly-once-state: a run holds every record in its offset range") { SkipsUnread = true },
        () => new("incarnation-not-raised", "exactly-once-state: a re-created topic gets the next incarnation") { KeepsIncarnation = true },
        () => InRuns("manifest-not-given", "one-outcome: every batch is announced",
            run => ((List<(int, Core.Protocol.Manifest)>)run.Manifests).RemoveAll(manifest => manifest.Item2.Offset % 10 == 9)),
        () => InRuns("repeated-upload-applied-again", "exactly-once-output: a duplicate output is detected by its origin",
            run => Each(run, (ref Core.Protocol.RoutedEvents.Record record) => record.Origin = "")),
        () => InRuns("phantom-batch-of-repeated-upload", "exactly-once-output: a duplicate output opens no batch", run =>
        {
            foreach (var (_, manifest) in run.Manifests) manifest.Origin = "";
        }),
        () => InSources("source-position-ahead", "exactly-once-state: a stored position matches the stored state",
            position => position with { Next = position.Next + 1 }),
        () => InSources("source-position-not-stored", "exactly-once-state: a checkpoint holds the shard's position in every source",
            _ => null),
        () => new("nothing-for-who-is-behind", "timely-results: a lagging shard gets its own fetch")
        {
            OnHubEffects = effects => effects.RemoveAll(effect => effect is ReadSource { Stream: FetchStream.Behind }),
        },
        () => new("shard-never-ready-again", "timely-results: reading resumes when a shard has taken its waiting runs")
        {
            OnEffect = (_, effect) => [PlantedBugs.ChangeReports(effect, report => report is ReadinessChanged { IsReady: true } ? null : report)],
        },
        () => new("source-read-by-nobody-after-takeover", "timely-results: the next owner resumes reading every source")
        {
            OnEffect = (_, effect) => [PlantedBugs.ChangeReports(effect, report => report is ReaderStarted { From: > 0 } ? null : report)],
        },
        () => InRuns("bad-item-forgotten", "no-silent-loss: an unusable item becomes a dead letter",
            run => Each(run, (ref Core.Protocol.RoutedEvents.Record record) =>
        {
            if (run.Events.Events[record.Events.End - 1].Rejected is not null) record.Events = record.Events with { Count = record.Events.Count - 1 };
        })),
    ];

    private delegate void Change(ref Core.Protocol.RoutedEvents.Record record);

    private static void Each(RoutedRun run, Change change)
    {
        foreach (ref var record in run.Events.Records.Span) change(ref record);
    }

    private static PlantedBug InRuns(string name, string breaks, Action<RoutedRun> change) => new(name, breaks)
    {
        OnHubMessage = (_, message) =>
        {
            if (message is RunFetched fetched) change(fetched.Run);
            return message;
        },
    };

    private static PlantedBug InSources(string name, string breaks, Func<PartitionPosition, PartitionPosition?> change) => new(name, breaks)
    {
        OnEffect = (_, effect) => [effect is Commit commit
            ? new Commit(commit.Checkpoints.Select(checkpoint => checkpoint with
            {
                Positions = checkpoint.Positions.Select(change).OfType<PartitionPosition>().ToList(),
            }).ToList())
            : effect],
    };
}
