using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Engine.Shards;
using Google.Protobuf;

namespace Analytics.Actors.Simulation;

/// <summary>Planted bugs in the rules for imperfect timestamps. They run with the timestamps workload.</summary>
internal static class TimestampBugs
{
    public static IReadOnlyList<Func<PlantedBug>> All { get; } =
        [.. Bugs.Select(make => (Func<PlantedBug>)(() => make() with { Workload = WorkloadKind.Timestamps }))];

    private static IEnumerable<Func<PlantedBug>> Bugs =>
    [
        InReadings("always-estimate", "imperfect-timestamps: a late producer moves no punctual record", topic => topic with { Order = RecordOrder.Estimated }),
        InReadings("never-estimate", "imperfect-timestamps: an estimated order corrects a fast clock", topic => topic with { Order = RecordOrder.Timestamp }),
        () => new("untimed-at-fetch", "imperfect-timestamps: a record without a timestamp waits for nothing")
        {
            OnSource = (process, record) => [record.TimestampMs < 0 ? record with { TimestampMs = process.ClockMs } : record],
        },
        () => new("no-first-entries", "imperfect-timestamps: the first entry of a device applies to its earlier records")
        {
            OnMessage = (process, message) =>
            {
                foreach (var shard in process.Executors.Running)
                    for (var device = 0; device < TimestampWorkload.Devices; device++) shard.FirstEntries.Take($"D{device}");
                return [message];
            },
        },
        PlantedBugs.InRecovered("forget-retired-channel", "imperfect-timestamps: a channel stays merged without its lookup", recovered =>
        {
            var state = ShardState.Parser.ParseFrom(recovered.ShardState);
            foreach (var channel in state.MergedChannels) channel.Sources.Clear();
            return recovered with { ShardState = state.ToByteArray() };
        }),
        () => new("retired-channel-is-empty", "imperfect-timestamps: a retired channel ends after its last entry")
        {
            OnEffect = (_, effect) =>
            {
                if (effect is SendMessage { Message.Progress: { IsFinal: true } report }) report.Sequence = 0;
                return [effect];
            },
        },
    ];

    private static Func<PlantedBug> InReadings(string name, string breaks, Func<TopicConfiguration, TopicConfiguration> change) => () => new(name, breaks)
    {
        OnSettings = settings => settings with
        {
            Pipeline = settings.Pipeline with
            {
                Topics = new OrderedDictionary<string, TopicConfiguration>(settings.Pipeline.Topics, StringComparer.Ordinal)
                {
                    [TimestampWorkload.Readings] = change(settings.Pipeline.Topics[TimestampWorkload.Readings]),
                },
            },
        },
    };
}
