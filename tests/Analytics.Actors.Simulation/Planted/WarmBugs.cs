using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Sources;
using Google.Protobuf;
using static Analytics.Actors.Simulation.PlantedBugs;

namespace Analytics.Actors.Simulation;

/// <summary>Planted bugs that break the invariants of warm records. They run with the warm workload.</summary>
internal static class WarmBugs
{
    private const string NoCall = "warm-no-calls: a warm record calls no module";

    public static IReadOnlyList<Func<PlantedBug>> All { get; } =
        [.. Bugs.Select(make => (Func<PlantedBug>)(() => make() with { Workload = WorkloadKind.Warm }))];

    private static IEnumerable<Func<PlantedBug>> Bugs =>
    [
        () => new("warm-header-ignored", NoCall) { OnSource = (_, record) => [record with { IsWarm = false }] },
        InOpening("warm-boundary-ignored", NoCall, (_, opening) => opening with { WarmUntil = -1 }),
        InOpening("warm-boundary-not-stored", "warm-no-calls: history ends at the stored boundary",
            (process, opening) => opening with { WarmUntil = process.Cluster.Log.End(opening.Partition) }),
        InOpening("warm-history-skipped", "warm-no-calls: the windows hold the history",
            (_, opening) => opening with { Begin = Math.Max(opening.Begin, opening.WarmUntil) }),
        () => InOpening("live-before-history", "warm-no-calls: live records wait for the history", (_, opening) => opening with { WarmUntil = -1 })() with
        {
            // The merge by timestamp would also apply the history first, and hide this bug.
            OnSettings = settings => settings with { ReportsLogEnds = false },
            OnSource = (process, record) => [record with
            {
                IsWarm = record.IsWarm || record.Offset < process.Cluster.Store.Sources([]).Single(row => row.Partition == record.Partition).WarmUntil,
            }],
        },
        () => new("warm-flag-not-forwarded", NoCall) { OnMessage = (_, message) => [message is MessageArrived arrived ? WithoutFlag(arrived) : message] },
        InWindows("warm-second-not-stored", WarmWorkload.Orders, state => state.Seconds?.Open?.Warm = false),
        InWindows("warm-span-not-stored", "@spans", state => state.Spans?.Spans.ToList().ForEach(span => span.Warm = false)),
        InWindows("warm-samples-not-stored", WarmWorkload.Samples, state => state.Sampled?.Warm = false),
        InRows("suspended-intervals-not-stored", NoCall, EntityKind.Station, row => row.Edit(StationState.Parser, state => state.Intervals.Clear())),
    ];

    private static Func<PlantedBug> InOpening(string name, string breaks, Func<SimulatedProcess, SourceOpening, SourceOpening> change) => () =>
        new(name, breaks) { OnMessage = (process, message) => [message is SourceOpened opened ? new SourceOpened(change(process, opened.Opening)) : message] };

    private static Func<PlantedBug> InWindows(string name, string window, Action<WindowState> change) =>
        InRows(name, NoCall, EntityKind.Window, row => row.Key.EndsWith(window, StringComparison.Ordinal) ? row.Edit(WindowState.Parser, change) : row);

    private static MessageArrived WithoutFlag(MessageArrived arrived)
    {
        var changed = arrived.Message.Clone();
        foreach (var entry in changed.Entries.Where(entry => entry.Channel.StartsWith(MessageChannel.Events, StringComparison.Ordinal)))
        {
            var envelope = EventsEnvelope.Parser.ParseFrom(entry.Value);
            foreach (var record in envelope.Records) record.Warm = false;
            entry.Value = envelope.ToByteString();
        }

        return new MessageArrived(changed);
    }
}
