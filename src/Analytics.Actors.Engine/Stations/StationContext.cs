using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records.Json;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Core.Windows.Items;
using Analytics.Actors.Engine.Batches;
using Analytics.Actors.Engine.Forecasts;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Engine.Stations.Items;
using Analytics.Actors.Engine.Stations.Timers;

namespace Analytics.Actors.Engine.Stations;

/// <summary>
/// The dependencies that all stations of one shard share. A node can hold a million stations, so each station keeps one reference to this
/// object instead of one per dependency. Classes that exist once per shard take their dependencies as constructor parameters.
/// </summary>
internal sealed class StationContext
{
    private readonly Dictionary<string, ExecutionPlan> plansByTopics = new(StringComparer.Ordinal);
    private readonly Dictionary<string, InputCache> inputCaches = new(StringComparer.Ordinal);
    private readonly StationTimers[] timers;
    private readonly Dictionary<string, TopicConfiguration> rekeyed;

    public StationContext(
        ShardSettings settings, ShardOutputs outputs, OutcomeRouter outcomes, CallRegister calls, WindowContexts windowContexts,
        GlobalWindows globals,
        IIdleClocks idleClocks)
    {
        var pipeline = settings.Pipeline;
        Pipeline = pipeline;
        Outputs = outputs;
        Outcomes = outcomes;
        Calls = calls;
        WindowContexts = windowContexts;
        Globals = globals;
        IdleClocks = idleClocks;
        WaitingTimers = new WaitingTimers(idleClocks, module => Items!.IsFull(module));
        timers = Array.ConvertAll(outputs.Clocks.All, _ => new StationTimers());
        HasDevices = pipeline.DeviceWindows.Count > 0;
        Derived = new DerivedItems(settings, outputs);
        ZoneField = pipeline.StationTimeZone is { } zone ? new FieldLocator([zone.Member]) : null;
        Modules = pipeline.Modules.Values.Where(module => module.Enabled).ToDictionary(module => module.Name, StringComparer.Ordinal);
        SpanModules = Modules.Values.Where(module => module.Span is not null).Select(module => SpanModule.Of(pipeline, module)).ToArray();
        IntervalModules = Modules.Values.Where(module => module.IntervalMs is not null).ToList();
        ForecastModules = [.. Modules.Values.Where(module => module.Forecast is not null)];
        Scores = new ShardScores(pipeline);
        // Each result is split like a record that consists of this item.
        rekeyed = pipeline.Groups.ItemLinks.Where(link => pipeline.IsRekeyedOutput(link.Topic))
            .ToDictionary(link => link.Module, link => pipeline.Topics[link.Topic] with { Envelope = [new EnvelopeForm(EnvelopeKind.Object)] });
        Items = new ItemSender(this);
    }

    public PipelineConfiguration Pipeline { get; }
    public ShardOutputs Outputs { get; }
    public OutcomeRouter Outcomes { get; }
    public CallRegister Calls { get; }
    public WindowContexts WindowContexts { get; }
    public GlobalWindows Globals { get; }
    public IIdleClocks IdleClocks { get; }
    public WaitingTimers WaitingTimers { get; }
    public DerivedItems Derived { get; }
    public ItemSender Items { get; }

    public IntervalPauses IntervalPauses { get; } = new();

    public EffectRules EffectRules => field ??= new EffectRules(Pipeline, Outputs.Settings.RecordBytesMax, Outputs.Settings.TimestampAheadMaxMs);

    public StationBuffers Buffers { get; } = new();

    /// <summary>True if the pipeline has a lookup or a view of the device protocol, so that an actor can be a device.</summary>
    public bool HasDevices { get; }

    /// <summary>The enabled modules by name.</summary>
    public Dictionary<string, ModuleConfiguration> Modules { get; }
    public IReadOnlyList<ModuleConfiguration> IntervalModules { get; }

    /// <summary>The enabled modules that declare a forecast.</summary>
    public ModuleConfiguration[] ForecastModules { get; }

    public ShardScores Scores { get; }

    /// <summary>The modules that event-time windows trigger.</summary>
    internal SpanModule[] SpanModules { get; }

    /// <summary>Locates the field in which stations report their time zone; null if none is configured.</summary>
    internal FieldLocator? ZoneField { get; }

    /// <summary>Returns the execution plan for a change of several topics at once.</summary>
    public ExecutionPlan PlanOf(IReadOnlyList<string> topics)
    {
        var key = string.Join(' ', topics.Distinct().Order(StringComparer.Ordinal));
        if (!plansByTopics.TryGetValue(key, out var plan)) plansByTopics.Add(key, plan = Pipeline.Plans.Of(topics));
        return plan;
    }

    /// <summary>
    /// Returns the output topic whose window receives the module's results directly in the station; null if no module reads them locally.
    /// </summary>
    public TopicConfiguration? OutputOf(ModuleConfiguration module) =>
        Pipeline.Plans.ReadersOf(module.OutputTopic).IsEmpty ? null : Pipeline.Topics[module.OutputTopic];

    /// <summary>Returns the module's output topic if its results become items for other keys.</summary>
    public TopicConfiguration? RekeyedOutputOf(ModuleConfiguration module) => rekeyed.Count == 0 ? null : rekeyed.GetValueOrDefault(module.Name);

    public GroupClock ClockOf(ModuleConfiguration module) => Outputs.Clocks.Of(module);

    /// <summary>Returns the queue of the timers that run on a clock.</summary>
    public StationTimers TimersOf(GroupClock clock) => timers[clock.Index];

    /// <summary>True if the module runs on this clock and its outcome may affect later calls, as the input of a module or through a timer.</summary>
    public bool IsAwaited(string name, GroupClock clock) =>
        Modules.TryGetValue(name, out var module) && (Calls.Modules.MaySetTimers(name) || OutputOf(module) is not null) && ClockOf(module) == clock;

    internal InputCache InputCacheOf(ModuleConfiguration module)
    {
        if (!inputCaches.TryGetValue(module.Name, out var cache)) inputCaches.Add(module.Name, cache = new InputCache());
        return cache;
    }
}
