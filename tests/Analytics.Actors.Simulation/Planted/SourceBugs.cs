using Analytics.Actors.Core;
using Analytics.Actors.Core.Checkpoints;
using Analytics.Actors.Core.Fetching;
using Analytics.Actors.Core.Nodes;
using Analytics.Actors.Core.Sources;

namespace Analytics.Actors.Simulation;

/// <summary>Planted bugs that deliver wrong runs to shards or store wrong source positions.</summary>
internal static class SourceBugs
{
    public static IReadOnlyList<Func<PlantedBug>> All { get; } =
    [
        () => new("reader-skips-records", "2: a run has every record between its ends") { OnSource = (_, record) => record.Offset % 10 == 9 ? [] : [record] },
        () => new("removal-names-nobody",
            "3: a record without a value is a part of the station that its key names") { OnSource = (_, record) => record.HasValue
                ? [record]
                : [record with { Key = default }] },
        () => new("run-ends-too-late", "2: a run has every record between its ends") { SkipsUnread = true },
        () => new("incarnation-not-raised", "2: a recreated topic begins the next life") { KeepsIncarnation = true },
        () => InRuns("manifest-not-given", "5: every batch is announced",
            run => ((List<(int, Core.Protocol.Manifest)>)run.Manifests).RemoveAll(manifest => manifest.Item2.Offset % 10 == 9)),
        () => InRuns("repeated-upload-applied-again", "6: a repeated output is recognised by its origin",
            run => Each(run, (ref Core.Protocol.RoutedEvents.Record record) => record.Origin = "")),
        () => InRuns("phantom-batch-of-repeated-upload", "6: a repeated output opens no batch again", run =>
        {
            foreach (var (_, manifest) in run.Manifests) manifest.Origin = "";
        }),
        () => InRuns("run-origin-without-partition", "6: a mark is kept per origin and partition",
            run => Each(run, (ref Core.Protocol.RoutedEvents.Record record) =>
        {
            if (Origin.TryParse(record.Origin, out var origin)) record.Origin = (origin with { Partition = 0 }).ToString();
        })),
        () => InSources("source-position-ahead", "2: a position is that of the state it is stored with",
            position => position with { Next = position.Next + 1 }),
        () => InSources("source-position-not-stored", "2: a shard has its position in every source in its checkpoint", _ => null),
        () => new("nothing-for-who-is-behind", "3: a shard that is behind gets a fetch of its own")
        {
            OnHubEffects = effects => effects.RemoveAll(effect => effect is ReadSource { Stream: FetchStream.Behind }),
        },
        () => new("shard-never-ready-again", "7: reading resumes when a shard has taken its waiting runs")
        {
            OnEffect = (_, effect) => [PlantedBugs.ChangeReports(effect, report => report is ReadinessChanged { IsReady: true } ? null : report)],
        },
        () => new("source-read-by-nobody-after-takeover", "2: what a shard has read in part is read on by its next owner")
        {
            OnEffect = (_, effect) => [PlantedBugs.ChangeReports(effect, report => report is ReaderStarted { From: > 0 } ? null : report)],
        },
        () => InRuns("bad-item-forgotten", "8: what cannot be used is a dead letter", run => Each(run, (ref Core.Protocol.RoutedEvents.Record record) =>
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
