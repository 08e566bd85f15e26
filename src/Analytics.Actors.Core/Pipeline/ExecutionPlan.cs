namespace Analytics.Actors.Core.Pipeline;

/// <summary>The topic or the timer that causes a call.</summary>
internal sealed record CauseName(string? Topic, string? Timer = null);

/// <summary>One module in an execution plan.</summary>
/// <param name="IsDirect">True if the event that starts the plan triggers the module directly. Otherwise only the outputs of earlier steps trigger
/// it.</param>
/// <param name="WaitsFor">The indexes of the earlier steps whose outputs the module waits for.</param>
/// <param name="Batch">The module's batch configuration. Its deadline is extended by the longest deadline of the steps that it waits for.</param>
internal sealed record PlanStep(ModuleConfiguration Module, bool IsDirect, int[] WaitsFor, BatchConfiguration Batch)
{
    /// <summary>
    /// The dependencies that the plan does not call, and whose results come from a topic that the module reads too. The module needs the outcome of
    /// their latest call, because an earlier result would not fit that topic's data.
    /// </summary>
    public ModuleConfiguration[] Coupled { get; init; } = [];

    /// <summary>The topic that triggers the module: one that the event has changed, or else the output of an earlier step. Null if there is none.</summary>
    public CauseName? Cause { get; init; }
}

/// <summary>
/// The modules that one event triggers, directly or through the outputs of other modules, in dependency order. A station calls each of these modules
/// at most once for the event.
/// </summary>
internal sealed class ExecutionPlan(PlanStep[] steps)
{
    public static readonly ExecutionPlan None = new([]);

    public PlanStep[] Steps => steps;

    public bool IsEmpty => steps.Length == 0;

    public PlanStep? Find(string module)
    {
        for (var index = 0; index < steps.Length; index++)
            if (steps[index].Module.Name == module) return steps[index];
        return null;
    }
}

/// <summary>Builds and holds the execution plans of a pipeline. Thread-safe.</summary>
internal sealed class ExecutionPlans
{
    private readonly PipelineConfiguration pipeline;

    // The enabled modules in dependency order, and the modules that read each output topic.
    private readonly List<ModuleConfiguration> inOrder = [];
    private readonly Dictionary<string, ModuleConfiguration[]> readers;
    private readonly Dictionary<string, ExecutionPlan> byTopic = new(StringComparer.Ordinal);
    private readonly Dictionary<string, ExecutionPlan> bySource = new(StringComparer.Ordinal);
    private readonly Dictionary<string, ExecutionPlan> byModule;
    private readonly Dictionary<string, ModuleConfiguration[]> coupledTo;
    private readonly HashSet<(string Module, string Dependency)> sharingRecords = [];

    public ExecutionPlans(PipelineConfiguration pipeline)
    {
        this.pipeline = pipeline;
        var enabled = pipeline.Modules.Values.Where(module => module.Enabled).ToList();
        readers = enabled.SelectMany(module => module.Topics.Where(pipeline.IsLocalOutput).Select(topic => (Topic: topic, Module: module)))
            .GroupBy(reader => reader.Topic).ToDictionary(topic => topic.Key, topic => topic.Select(reader => reader.Module).ToArray(), StringComparer.Ordinal);
        var missing = enabled.ToDictionary(
            module => module.Name, module => module.Topics.Count(topic => topic != module.OutputTopic && pipeline.IsLocalOutput(topic)),
            StringComparer.Ordinal);
        inOrder.AddRange(enabled.Where(module => missing[module.Name] == 0));
        for (var index = 0; index < inOrder.Count; index++)
        {
            foreach (var reader in ReadersOf(inOrder[index].OutputTopic))
                if (--missing[reader.Name] == 0) inOrder.Add(reader);
        }

        coupledTo = FindCoupled();
        foreach (var topic in pipeline.Topics.Values)
            byTopic[topic.Name] = topic.Triggers ? Of(enabled.Where(module => module.IsTriggeredBy(topic.Name)), [topic.Name]) : ExecutionPlan.None;
        foreach (var (name, source) in pipeline.Sources) bySource[name] = Of(source.Readers.Select(reader => reader.Name));
        byModule = enabled.ToDictionary(module => module.Name, module => Of([module]), StringComparer.Ordinal);
        var ofRecords = byTopic.Where(topic => !pipeline.IsLocalOutput(topic.Key)).Select(topic => topic.Value);
        var ofTimers = enabled.Where(module => module is not { IntervalMs: null, Span: null }).Select(module => byModule[module.Name]);
        Coupled = ofRecords.Concat(ofTimers).SelectMany(plan => plan.Steps).SelectMany(step => step.Coupled)
            .Select(module => module.Name).ToHashSet(StringComparer.Ordinal);
    }

    /// <summary>The names of the modules that can be in <see cref="PlanStep.Coupled"/>.</summary>
    public IReadOnlySet<string> Coupled { get; }

    /// <summary>Returns the execution plan that starts with a call of the module. It is empty for a disabled or unknown module.</summary>
    public ExecutionPlan OfModule(string module) => byModule.GetValueOrDefault(module, ExecutionPlan.None);

    /// <summary>Returns the execution plan for a record of the topic.</summary>
    public ExecutionPlan Of(string topic) => byTopic.GetValueOrDefault(topic, ExecutionPlan.None);

    /// <summary>Returns the execution plan for a record of a Kafka topic that all of its readers accept.</summary>
    public ExecutionPlan OfSource(string source) => bySource.GetValueOrDefault(source) is { IsEmpty: false } plan ? plan : Of(source);

    /// <summary>Builds the execution plan for a record that changes the windows of all these topics.</summary>
    public ExecutionPlan Of(IEnumerable<string> topics) =>
        Of(topics.SelectMany(topic => Of(topic).Steps).Where(step => step.IsDirect).Select(step => step.Module), [.. topics]);

    /// <summary>Builds the execution plan that starts with calls of these modules.</summary>
    /// <param name="changed">The topics whose change starts the plan.</param>
    public ExecutionPlan Of(IEnumerable<ModuleConfiguration> modules, string[]? changed = null)
    {
        var concerned = modules.Select(module => module.Name).ToHashSet(StringComparer.Ordinal);
        if (concerned.Count == 0) return ExecutionPlan.None;
        List<PlanStep> steps = [];
        var places = new Dictionary<string, int>(StringComparer.Ordinal);
        foreach (var module in inOrder)
        {
            // A dependency that is declared with "wait": false neither triggers nor delays the module.
            var before = module.Topics.Where(topic => !module.IsNotAwaited(topic) && pipeline.Topics[topic].OutputOf is { } writer && places.ContainsKey(writer)
                && pipeline.IsLocalOutput(topic)).ToList();
            if (!concerned.Contains(module.Name) && !before.Exists(topic => pipeline.Triggers(topic, module))) continue;
            var waitsFor = before.ConvertAll(topic => places[pipeline.Topics[topic].OutputOf!]);
            var earlierMs = waitsFor.Select(place => steps[place].Batch.DeadlineMs).DefaultIfEmpty(0).Max();
            places.Add(module.Name, steps.Count);
            var batch = earlierMs == 0 ? module.Batch : module.Batch with { DeadlineMs = module.Batch.DeadlineMs + earlierMs };
            var isDirect = concerned.Contains(module.Name);
            var cause = (isDirect ? module.Topics.Intersect(changed ?? []) : before).FirstOrDefault(topic => pipeline.Triggers(topic, module));
            steps.Add(new PlanStep(module, isDirect, [.. waitsFor], batch)
            {
                Cause = cause is null ? null : new CauseName(cause),
                Coupled = Array.FindAll(coupledTo[module.Name], dependency => !places.ContainsKey(dependency.Name)),
            });
        }

        return new ExecutionPlan([.. steps]);
    }

    /// <summary>Returns true if the results of a dependency come from a topic that the module reads too.</summary>
    public bool IsCoupled(ModuleConfiguration module, string dependency) => Array.Exists(coupledTo[module.Name], coupled => coupled.Name == dependency);

    /// <summary>True if a record that causes a call of the dependency can also change the module's other input.</summary>
    public bool SharesRecords(ModuleConfiguration module, string dependency) => sharingRecords.Contains((module.Name, dependency));

    /// <summary>Returns the dependencies that share a topic with the module or with another of its dependencies.</summary>
    public ReadOnlySpan<ModuleConfiguration> CoupledTo(ModuleConfiguration module) => coupledTo[module.Name];

    /// <summary>Returns the modules that read an output topic whose results are applied locally in the producing station.</summary>
    public ReadOnlySpan<ModuleConfiguration> ReadersOf(string output) => readers.GetValueOrDefault(output);

    internal bool BelongTo(PipelineConfiguration other) =>
        ReferenceEquals(pipeline.Modules, other.Modules) && ReferenceEquals(pipeline.Topics, other.Topics);

    private Dictionary<string, ModuleConfiguration[]> FindCoupled()
    {
        // The topics whose records cause a call of each module, also through its dependencies.
        var causes = new Dictionary<string, HashSet<string>>(StringComparer.Ordinal);
        var coupled = new Dictionary<string, ModuleConfiguration[]>(StringComparer.Ordinal);
        foreach (var module in inOrder)
        {
            var awaited = module.Topics.Where(topic => pipeline.IsLocalOutput(topic) && !module.IsNotAwaited(topic))
                .Select(topic => pipeline.Modules[pipeline.Topics[topic].OutputOf!]).ToList();
            var inherited = awaited.Where(dependency => pipeline.Triggers(dependency.OutputTopic, module)).SelectMany(dependency => causes[dependency.Name]);
            causes[module.Name] = [.. module.Topics.Where(topic => pipeline.Triggers(topic, module)), .. inherited];
            coupled[module.Name] = [.. awaited.Where(dependency => causes[dependency.Name].Overlaps(module.Topics)
                || awaited.Exists(other => other.Name != dependency.Name && causes[other.Name].Overlaps(causes[dependency.Name])))];
            var sources = module.Topics.Select(SourceOf).ToHashSet(StringComparer.Ordinal);
            foreach (var dependency in awaited.Where(dependency => sources.Overlaps(causes[dependency.Name].Select(SourceOf))).Union(coupled[module.Name]))
                sharingRecords.Add((module.Name, dependency.Name));
        }

        return coupled;

        string SourceOf(string topic) => pipeline.Topics[topic].SourceName;
    }
}
