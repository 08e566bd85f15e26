namespace Analytics.Actors.Core.Pipeline;

/// <summary>Kafka topics that a shard merges by timestamp.</summary>
/// <param name="Index">The position in <see cref="TopicGroups.All"/> plus one, which is the index of the group's clock.</param>
/// <param name="Name">Identifies the group in checkpoints.</param>
internal sealed record TopicGroup(int Index, string Name, IReadOnlyList<string> Sources)
{
    public const string DevicesSuffix = "#devices";

    /// <summary>For the topics of stations, the related topics of devices and lookups. All shards forward events from them into this group.</summary>
    public TopicGroup? Devices { get; init; }

    /// <summary>The topics of <see cref="Devices"/>, followed by the group's own topics.</summary>
    public IReadOnlyList<string> AllSources => [.. Devices?.Sources ?? [], .. Sources];

    /// <summary>True if a group of this name, possibly from an earlier pipeline, is a part of this group. A group is named after its first topic.</summary>
    public bool Continues(string name) => Name.EndsWith(DevicesSuffix, StringComparison.Ordinal)
        ? Sources.Any(source => source + DevicesSuffix == name)
        : AllSources.Contains(name);
}

/// <summary>A stream of events from each shard to each shard: the items of the devices of a group, or those of one module for one declaration.</summary>
/// <param name="Name">Identifies the link's channels in checkpoints and messages.</param>
/// <param name="From">The group whose records and timers cause the events. Null if they are applied on arrival.</param>
/// <param name="To">The group that merges the events. Null if they are applied on arrival.</param>
internal record GroupLink(string Name, TopicGroup? From, TopicGroup? To)
{
    /// <summary>True if the events have an order, and their senders report their progress.</summary>
    public bool IsMerged => From is not null && To is not null;
}

/// <summary>The link for the items of one module to one declaration.</summary>
/// <param name="Number">The position among the item links. It orders the items that have the same cause.</param>
internal sealed record ItemLink(string Module, string Topic, int Number, TopicGroup? From, TopicGroup? To) : GroupLink(NameOf(Module, Topic), From, To)
{
    public static string NameOf(string module, string topic) => $"{module}>{topic}";
}

/// <summary>
/// Finds the related topics of a pipeline: those that meet in a module, directly, through dependencies or through a lookup. With a lookup, they
/// form two groups, one before the devices and one after them. A declaration with items from modules counts as a topic. <see cref="Links"/> join the
/// groups to a graph without cycles.
/// </summary>
internal sealed class TopicGroups
{
    private readonly PipelineConfiguration pipeline;
    private readonly List<TopicGroup> groups = [];
    private readonly Dictionary<string, TopicGroup> bySource = new(StringComparer.Ordinal);
    private readonly Dictionary<string, int> ranks = new(StringComparer.Ordinal);
    private readonly HashSet<string> ordered;
    private readonly List<TopicConfiguration> ofItems;

    public TopicGroups(PipelineConfiguration pipeline)
    {
        this.pipeline = pipeline;
        // The timestamp of an upload is the time at which it was produced, so the pipeline's own uploads would wait for the whole backlog.
        ordered = [.. pipeline.SourceTopics.Where(topic => topic.Order != RecordOrder.Arrival && !IsOwnUpload(topic)).Select(topic => topic.Name)];
        var lookups = pipeline.DeviceWindows.Values.Where(window => window.Lookup is not null).ToList();
        var sources = pipeline.Topics.Values.GroupBy(topic => topic.SourceName).OrderBy(source => TieOrderOf([.. source])).Select(source => source.Key);
        foreach (var source in lookups.Select(lookup => lookup.Source).OfType<string>().Concat(sources)) ranks.TryAdd(source, ranks.Count + 1);

        ofItems = [.. pipeline.Topics.Values.Where(topic => topic.From.Count > 0 || (pipeline.IsRekeyedOutput(topic.Name) && IsRead(topic)))];
        ordered.UnionWith(ofItems.Where(topic => topic.Order != RecordOrder.Arrival).Select(topic => topic.Name));
        // The items of one declaration break a cycle by being applied on arrival.
        while (true)
        {
            Build(lookups);
            Cycle = FindCycle();
            if (Cycle.FirstOrDefault(MayArriveUnordered) is not { } link) break;
            ordered.Remove(link.Topic);
        }
    }

    /// <summary>The links of the devices, followed by the <see cref="ItemLinks"/>.</summary>
    public IEnumerable<GroupLink> Links =>
        groups.Where(group => group.Devices is not null).Select(group => new GroupLink(group.Devices!.Name, group.Devices, group)).Concat(ItemLinks);

    public IReadOnlyList<ItemLink> ItemLinks { get; private set; } = [];

    /// <summary>Links that lead from a group back to that group. It is empty in a valid pipeline.</summary>
    public IReadOnlyList<ItemLink> Cycle { get; }

    public IReadOnlyList<TopicGroup> All => groups;

    public bool BelongTo(PipelineConfiguration other) => ReferenceEquals(pipeline, other);

    /// <summary>Returns the order of a Kafka topic among equal timestamps. Lookups come first, and then the topics that modules only read.</summary>
    public int RankOf(string source) => ranks.GetValueOrDefault(source, ranks.Count + 1);

    /// <summary>Returns null for a Kafka topic that is applied on arrival.</summary>
    public TopicGroup? OfSource(string source) => bySource.GetValueOrDefault(source);

    /// <summary>Returns the group in which stations get the data of these declarations, or null if all of it is applied on arrival.</summary>
    public TopicGroup? OfInputs(IEnumerable<string> topics) => SourcesOf(topics).FirstOrDefault() is { } source ? AfterDevices(bySource[source]) : null;

    /// <summary>Returns the group whose clock a window uses, or null for the node's time.</summary>
    public TopicGroup? OfWindow(TopicConfiguration window) => window switch
    {
        { RowsOf: { } reader } => OfWindow(reader),
        { IsDeviceWindow: true, Source: null } => SourcesOfLookup(window).Select(OfSource).FirstOrDefault(),
        { IsDeviceWindow: true } => OfSource(window.SourceName),
        _ => OfInputs([window.Span is null ? window.Name : PipelineRules.ParseSpanName(window.Name).Topic]),
    };

    /// <summary>Returns the group into which the devices of a group forward their events, or else the group itself.</summary>
    public TopicGroup AfterDevices(TopicGroup group) => groups.Find(other => ReferenceEquals(other.Devices, group)) ?? group;

    /// <summary>Returns a group and all groups from which links lead to it.</summary>
    public IEnumerable<TopicGroup> WithUpstream(TopicGroup group)
    {
        List<TopicGroup> found = [group];
        for (var index = 0; index < found.Count; index++)
            found.AddRange([.. Links.Where(link => link.IsMerged && link.To == found[index]).Select(link => link.From!).Except(found)]);
        return found;
    }

    private void Build(List<TopicConfiguration> lookups)
    {
        groups.Clear();
        bySource.Clear();
        var ofDevices = lookups.SelectMany(SourcesOfLookup).ToHashSet(StringComparer.Ordinal);
        var relations = pipeline.Modules.Values.Where(module => module.Enabled).Select(module => SourcesOf(module.Topics))
            .Concat(pipeline.Topics.Keys.Select(name => SourcesOf([name])))
            .Concat(lookups.Select(SourcesOfLookup)).Concat(ordered.Select(source => new HashSet<string> { source }));
        var united = WithTimeZone(Unite(relations));
        foreach (var related in united.Select(set => set.Order(StringComparer.Ordinal).ToList()).OrderBy(list => list[0], StringComparer.Ordinal))
        {
            List<string> before = [.. related.Where(ofDevices.Contains)];
            var devices = before.Count > 0 ? Add(before[0] + TopicGroup.DevicesSuffix, before, null) : null;
            Add(related[0], [.. related.Except(before)], devices);
        }
        var pairs = ofItems.SelectMany(topic => pipeline.SendersOf(topic.Name), (topic, sender) => (Topic: topic.Name, Sender: sender));
        ItemLinks = [.. pairs.Select((pair, number) => new ItemLink(pair.Sender.Name, pair.Topic, number, OfInputs(pair.Sender.Topics), OfSource(pair.Topic)))];
    }

    // Every window reads its local times in the station's time zone. A group that receives items must stay apart from their senders, though.
    private List<HashSet<string>> WithTimeZone(List<HashSet<string>> united)
    {
        if (pipeline.StationTimeZone is not { } zone || !ordered.Contains(pipeline.Topics[zone.Topic].SourceName)) return united;
        var receivers = united.FindAll(related => related.Overlaps(ofItems.Select(topic => topic.Name)));
        var declared = pipeline.Topics.Keys.SelectMany(name => SourcesOf([name])).Except(receivers.SelectMany(related => related));
        return Unite([.. united, [.. declared]]);
    }

    private List<ItemLink> FindCycle()
    {
        // A link whose group sends nothing on is in no cycle. Each remaining link has a successor, so following them must repeat one.
        var links = ItemLinks.Where(link => link.IsMerged).ToList();
        while (links.Find(link => !links.Exists(next => next.From == link.To)) is { } last) links.Remove(last);
        List<ItemLink> path = [];
        var current = links.FirstOrDefault();
        for (; current is not null && !path.Contains(current); current = links.Find(next => next.From == path[^1].To)) path.Add(current);
        return current is null ? [] : path[path.IndexOf(current)..];
    }

    // Such items cannot cause an endless chain of calls. Re-keyed results cannot either, because dependencies form no cycle.
    private bool MayArriveUnordered(ItemLink link) =>
        !pipeline.Modules.Values.Any(module => module.Topics.Contains(link.Topic) && pipeline.Calls(link.Topic, module))
        || Cycle.All(other => pipeline.IsRekeyedOutput(other.Topic));

    private bool IsRead(TopicConfiguration topic) => pipeline.Modules.Values.Any(module => module.Enabled && module.Topics.Contains(topic.Name));

    private static List<HashSet<string>> Unite(IEnumerable<HashSet<string>> relations)
    {
        List<HashSet<string>> united = [];
        foreach (var related in relations.Where(related => related.Count > 0))
        {
            foreach (var other in united.Where(related.Overlaps)) related.UnionWith(other);
            united.RemoveAll(related.Overlaps);
            united.Add(related);
        }

        return united;
    }

    private TopicGroup Add(string name, List<string> sources, TopicGroup? devices)
    {
        var group = new TopicGroup(groups.Count + 1, name, sources) { Devices = devices };
        groups.Add(group);
        foreach (var source in sources) bySource.Add(source, group);
        return group;
    }

    // Disabled modules count too, because an offline run disables the modules that it does not need.
    private (bool TriggersAny, bool IsOfStations, bool TriggersAll) TieOrderOf(List<TopicConfiguration> declarations)
    {
        List<bool> triggers = [.. from topic in declarations
                                  from module in pipeline.Modules.Values
                                  where module.Topics.Contains(topic.Name)
                                  select pipeline.Calls(topic.Name, module)];
        return (triggers.Contains(true), declarations[0].Scope != TopicScope.Global, !triggers.Contains(false));
    }

    private bool IsOwnUpload(TopicConfiguration topic) => topic is { OutputOf: { } module, External: false } && pipeline.Modules[module].Enabled;

    private HashSet<string> SourcesOfLookup(TopicConfiguration window)
    {
        HashSet<string> sources =
            [.. pipeline.Topics.Values.Where(topic => topic.Lookup?.Name == window.Lookup!.Name).Select(topic => topic.SourceName).Where(ordered.Contains)];
        if (sources.Count > 0 && window.Source is { } entries && ordered.Contains(entries)) sources.Add(entries);
        return sources;
    }

    private HashSet<string> SourcesOf(IEnumerable<string> topics)
    {
        var seen = new HashSet<string>(topics, StringComparer.Ordinal);
        var pending = new Stack<string>(seen);
        while (pending.TryPop(out var name))
        {
            if (!pipeline.IsLocalOutput(name)) continue;
            foreach (var input in pipeline.Modules[pipeline.Topics[name].OutputOf!].Topics.Where(seen.Add)) pending.Push(input);
        }

        return [.. seen.Select(name => pipeline.Topics[name].SourceName).Where(ordered.Contains)];
    }
}
