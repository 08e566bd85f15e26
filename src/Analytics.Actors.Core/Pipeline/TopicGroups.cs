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

/// <summary>
/// Finds the related topics of a pipeline: those that meet in a module, directly, through dependencies or through a lookup. With a lookup, they
/// form two groups, one before the devices and one after them.
/// </summary>
internal sealed class TopicGroups
{
    private readonly PipelineConfiguration pipeline;
    private readonly List<TopicGroup> groups = [];
    private readonly Dictionary<string, TopicGroup> bySource = new(StringComparer.Ordinal);
    private readonly Dictionary<string, int> ranks = new(StringComparer.Ordinal);
    private readonly HashSet<string> ordered;

    public TopicGroups(PipelineConfiguration pipeline)
    {
        this.pipeline = pipeline;
        // The timestamp of an upload is the time at which it was produced, so the pipeline's own uploads would wait for the whole backlog.
        ordered = [.. pipeline.SourceTopics.Where(topic => topic.Order != RecordOrder.Arrival && !IsOwnUpload(topic)).Select(topic => topic.Name)];
        var lookups = pipeline.DeviceWindows.Values.Where(window => window.Lookup is not null).ToList();
        var sources = pipeline.Topics.Values.GroupBy(topic => topic.SourceName).OrderBy(source => TieOrderOf([.. source])).Select(source => source.Key);
        foreach (var source in lookups.Select(lookup => lookup.Source).OfType<string>().Concat(sources)) ranks.TryAdd(source, ranks.Count + 1);

        var ofDevices = lookups.SelectMany(SourcesOfLookup).ToHashSet(StringComparer.Ordinal);
        var relations = pipeline.Modules.Values.Where(module => module.Enabled).Select(module => SourcesOf(module.Topics))
            .Concat(pipeline.Topics.Keys.Select(name => SourcesOf([name])))
            .Concat(lookups.Select(SourcesOfLookup)).Concat(ordered.Select(source => new HashSet<string> { source }));
        foreach (var related in Unite(relations).Select(set => set.Order(StringComparer.Ordinal).ToList()).OrderBy(list => list[0], StringComparer.Ordinal))
        {
            List<string> before = [.. related.Where(ofDevices.Contains)];
            var devices = before.Count > 0 ? Add(before[0] + TopicGroup.DevicesSuffix, before, null) : null;
            Add(related[0], [.. related.Except(before)], devices);
        }
    }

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
        { IsDeviceWindow: true, Source: null } => SourcesOfLookup(window).Select(OfSource).FirstOrDefault(),
        { IsDeviceWindow: true } => OfSource(window.SourceName),
        _ => OfInputs([window.Span is null ? window.Name : PipelineRules.ParseSpanName(window.Name).Topic]),
    };

    /// <summary>Returns the group into which the devices of a group forward their events, or else the group itself.</summary>
    public TopicGroup AfterDevices(TopicGroup group) => groups.Find(other => ReferenceEquals(other.Devices, group)) ?? group;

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

        HashSet<string> sources = [.. seen.Select(name => pipeline.Topics[name].SourceName).Where(ordered.Contains)];
        // Every window reads its local times in the station's time zone.
        if (sources.Count > 0 && pipeline.StationTimeZone is { } zone && pipeline.Topics[zone.Topic].SourceName is var zones && ordered.Contains(zones))
            sources.Add(zones);
        return sources;
    }
}
