namespace Analytics.Actors.Core.Pipeline;

/// <summary>A module in a wave.</summary>
/// <param name="IsConcerned">What begins the wave calls it; else only outputs of the wave do.</param>
/// <param name="WaitsFor">The places of those before it whose outputs it waits for.</param>
/// <param name="Batch">How its results are gathered; the deadline leaves those before it their own.</param>
internal sealed record WaveMember(ModuleConfiguration Module, bool IsConcerned, int[] WaitsFor, BatchConfiguration Batch);

/// <summary>
/// The modules that one cause concerns, by itself or through the outputs of others, each behind those that it depends on. In a station each of
/// them is called once at most for that cause.
/// </summary>
internal sealed class Wave(WaveMember[] members)
{
    public static readonly Wave None = new([]);

    public WaveMember[] Members => members;

    public bool IsEmpty => members.Length == 0;

    public WaveMember? Find(string module)
    {
        for (var index = 0; index < members.Length; index++)
            if (members[index].Module.Name == module) return members[index];
        return null;
    }
}

/// <summary>The waves of a pipeline. Safe for concurrent use.</summary>
internal sealed class Waves
{
    private readonly PipelineConfiguration pipeline;

    // Enabled modules behind those that they depend on, and by output topic those that read it.
    private readonly List<ModuleConfiguration> inOrder = [];
    private readonly Dictionary<string, ModuleConfiguration[]> readers;
    private readonly Dictionary<string, Wave> byTopic = new(StringComparer.Ordinal);

    public Waves(PipelineConfiguration pipeline)
    {
        this.pipeline = pipeline;
        var enabled = pipeline.Modules.Values.Where(module => module.Enabled).ToList();
        readers = enabled.SelectMany(module => module.Topics.Where(pipeline.StaysInStation).Select(topic => (Topic: topic, Module: module)))
            .GroupBy(reader => reader.Topic).ToDictionary(topic => topic.Key, topic => topic.Select(reader => reader.Module).ToArray(), StringComparer.Ordinal);
        var missing = enabled.ToDictionary(
            module => module.Name, module => module.Topics.Count(topic => topic != module.OutputTopic && pipeline.StaysInStation(topic)),
            StringComparer.Ordinal);
        inOrder.AddRange(enabled.Where(module => missing[module.Name] == 0));
        for (var index = 0; index < inOrder.Count; index++)
        {
            foreach (var reader in ReadersOf(inOrder[index].OutputTopic))
                if (--missing[reader.Name] == 0) inOrder.Add(reader);
        }

        foreach (var topic in pipeline.Topics.Values)
            byTopic[topic.Name] = topic.Triggers ? Of(enabled.Where(module => module.IsTriggeredBy(topic.Name))) : Wave.None;
    }

    /// <summary>The wave of a record of a topic.</summary>
    public Wave Of(string topic) => byTopic.GetValueOrDefault(topic, Wave.None);

    /// <summary>The wave that begins with calls of these modules.</summary>
    public Wave Of(IEnumerable<ModuleConfiguration> begun)
    {
        var concerned = begun.Select(module => module.Name).ToHashSet(StringComparer.Ordinal);
        if (concerned.Count == 0) return Wave.None;
        List<WaveMember> members = [];
        var places = new Dictionary<string, int>(StringComparer.Ordinal);
        foreach (var module in inOrder)
        {
            // Those whose output it takes as it is neither call it nor have it wait.
            var before = module.Topics.Where(topic => !module.TakesAsIs(topic) && pipeline.Topics[topic].OutputOf is { } writer && places.ContainsKey(writer)
                && pipeline.StaysInStation(topic)).ToList();
            if (!concerned.Contains(module.Name) && !before.Exists(topic => pipeline.Calls(topic, module))) continue;
            var waitsFor = before.ConvertAll(topic => places[pipeline.Topics[topic].OutputOf!]);
            var earlierMs = waitsFor.Select(place => members[place].Batch.DeadlineMs).DefaultIfEmpty(0).Max();
            places.Add(module.Name, members.Count);
            members.Add(new WaveMember(module, concerned.Contains(module.Name), [.. waitsFor],
                earlierMs == 0 ? module.Batch : module.Batch with { DeadlineMs = module.Batch.DeadlineMs + earlierMs }));
        }

        return new Wave([.. members]);
    }

    /// <summary>The modules that read an output which stays in its station.</summary>
    public ReadOnlySpan<ModuleConfiguration> ReadersOf(string output) => readers.GetValueOrDefault(output);

    internal bool AreOf(PipelineConfiguration other) =>
        ReferenceEquals(pipeline.Modules, other.Modules) && ReferenceEquals(pipeline.Topics, other.Topics);
}
