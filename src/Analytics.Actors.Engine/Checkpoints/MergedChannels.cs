using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;

namespace Analytics.Actors.Engine.Checkpoints;

/// <summary>
/// The channels of devices and modules that a shard merges by time. A channel that a new pipeline no longer has is retired. Its senders have read their sources
/// ahead of the stations, so it stays an input of the merge until it is empty.
/// </summary>
internal sealed class MergedChannels(PipelineConfiguration pipeline, TopicGroups? groups)
{
    private readonly List<MergedChannelState> current =
        [.. from grouped in groups?.All ?? []
            where grouped.Devices is not null
            let sources = grouped.Devices!.Sources.Intersect(pipeline.Topics.Values.Select(topic => topic.SourceName))
            select new MergedChannelState { Group = grouped.Devices!.Name, Sources = { sources } },
        .. from link in groups?.ItemLinks ?? [] where link.IsMerged select new MergedChannelState { Group = link.Name, Sources = { link.Topic } }];

    public List<MergedChannelState> Retired { get; } = [];

    public IEnumerable<MergedChannelState> All => Retired.Count == 0 ? current : current.Concat(Retired);

    public void Restore(ShardState state)
    {
        // Release 0.7 stored only the clock of a group, which is named after the group's first topic.
        var ofClocks = from clock in state.GroupClocks
                       where clock.Group.EndsWith(TopicGroup.DevicesSuffix, StringComparison.Ordinal) && state.MergedChannels.Count == 0
                       select new MergedChannelState { Group = clock.Group, Sources = { clock.Group[..^TopicGroup.DevicesSuffix.Length] } };
        foreach (var stored in state.MergedChannels.Concat(ofClocks))
            if (ReceiverOf(stored) is not null && !All.Any(known => known.Group == stored.Group)) Retired.Add(stored);
    }

    /// <summary>Returns the group whose merge takes the entries of a channel, or null if none of its topics is merged any more.</summary>
    public TopicGroup? ReceiverOf(MergedChannelState channel) =>
        channel.Sources.Select(source => groups?.OfSource(source)).OfType<TopicGroup>().Select(found => groups!.AfterDevices(found)).FirstOrDefault();
}
