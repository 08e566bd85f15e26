using Analytics.Actors.Core;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Fetching;
using Analytics.Actors.Engine.Shards;

namespace Analytics.Actors.Simulation;

/// <summary>Planted bugs of the two merges. They run with the backlog workload.</summary>
internal static class OrderBugs
{
    public static IReadOnlyList<Func<PlantedBug>> All { get; } =
        [.. Bugs.Select(make => (Func<PlantedBug>)(() => make() with { Workload = WorkloadKind.Backlog }))];

    private static IEnumerable<Func<PlantedBug>> Bugs =>
    [
        () => new("fetch-order", "time-order: related topics are merged") { OnSettings = settings => settings with { ReportsLogEnds = false } },
        () => new("skip-unfetched", "time-order: a partition with unfetched records holds its group") { SeesNoEnds = true },
        InReport("progress-before-events", "time-order: progress applies after the events that precede it", (_, report) => report.Sequence = 0),
        InReport("progress-before-commit", "time-order: progress covers only committed events", (sender, report) =>
        {
            var devices = sender.Settings.Pipeline.Groups.All.Single(group => MessageChannel.Of(group) == report.Channel);
            report.Position = EventOrder.Of(sender.Outputs.Clocks.Of(devices).Position with { Index = int.MaxValue });
        }),
        InReport("no-progress", "time-order: a shard with a backlog reports its progress even without events", (_, report) => report.Position = null),
        OneBufferLimit,
    ];

    private static Func<PlantedBug> InReport(string name, string breaks, Action<Shard, ProgressReport> change) => () => new(name, breaks)
    {
        OnEffect = (process, effect) =>
        {
            if (effect is SendMessage { Message: { Progress: { } report } message } && process.Executors.Find(new ShardId(message.From)) is { } sender)
                change(sender, report);
            return [effect];
        },
    };

    // A shard asks for the next run only when none of its partitions has waiting runs.
    private static PlantedBug OneBufferLimit()
    {
        Dictionary<(SimulatedProcess, ShardId), Dictionary<TopicPartition, bool>> readiness = [];
        return new("one-buffer-limit", "time-order: an awaited partition may always fetch one run")
        {
            OnEffect = (process, effect) =>
                [effect is ReportReaders all ? new ReportReaders([.. all.Reports.SelectMany(report => Replace(process, report))]) : effect],
        };

        IEnumerable<ReaderReport> Replace(SimulatedProcess process, ReaderReport report)
        {
            if (report is not ReadinessChanged changed) return [report];
            readiness.TryAdd((process, report.Shard), []);
            var partitions = readiness[(process, report.Shard)];
            partitions[changed.Partition] = changed.IsReady;
            return [.. partitions.Keys.Select(partition => new ReadinessChanged(report.Shard, partition, !partitions.ContainsValue(false)))];
        }
    }
}
