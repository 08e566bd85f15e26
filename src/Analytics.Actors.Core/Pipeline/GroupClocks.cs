using Analytics.Actors.Core.Times;

namespace Analytics.Actors.Core.Pipeline;

/// <summary>The clocks of one shard, one for each group of related topics.</summary>
internal sealed class GroupClocks
{
    private readonly Dictionary<string, GroupClock> byModule = new(StringComparer.Ordinal);

    /// <param name="groups">Null if the host supplies the records in order. All windows then use the node's time.</param>
    /// <param name="offlineRealTimeMs">See <see cref="GroupClock"/>.</param>
    public GroupClocks(TopicGroups? groups, long offlineRealTimeMs)
    {
        Groups = groups;
        All = [.. Enumerable.Range(0, 1 + (groups?.All.Count ?? 0)).Select(index => new GroupClock(index, offlineRealTimeMs))];
    }

    public TopicGroups? Groups { get; }

    /// <summary>The clocks by their index.</summary>
    public GroupClock[] All { get; }

    public GroupClock Of(TopicGroup? group) => All[group?.Index ?? 0];

    public GroupClock Of(TopicConfiguration window) => Of(Groups?.OfWindow(window));

    public GroupClock Of(ModuleConfiguration module)
    {
        if (!byModule.TryGetValue(module.Name, out var clock)) byModule.Add(module.Name, clock = Of(Groups?.OfInputs(module.Topics)));
        return clock;
    }
}
