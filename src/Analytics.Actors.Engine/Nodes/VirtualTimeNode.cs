using System.Runtime.ExceptionServices;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Json;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Engine.Shards;
using Analytics.Actors.Engine.Sources;
using Analytics.Actors.Engine.Stations.Items;
using Analytics.Actors.Engine.Views;

namespace Analytics.Actors.Engine.Nodes;

/// <summary>
/// Executes the effects of a <see cref="NodeCore"/> on virtual time, without a broker or a database. It is the engine of all offline runs, and
/// the simulator's reference for the results of a backlog.
/// </summary>
internal abstract class VirtualTimeNode
{
    private const string StoreId = "000000000000";


    // Enough calls for all workers, and far fewer than those at which a shard stops reading.
    private const int WaveCallsMax = 256;

    private static readonly string ItemChannel = MessageChannel.OfGroup(ItemSender.OfflineLink);

    private readonly NodeCore core;
    private readonly RunBuilder reader;
    private readonly ShardSettings settings;
    private readonly Dictionary<TopicPartition, long> nextOffsets = [];
    private readonly Dictionary<TopicPartition, SourceOpening> sources = [];
    private readonly HashSet<string> loopedTopics;
    private readonly bool skipsIdleWork;

    // A message for the core, or an output that returns as a source record.
    private readonly Queue<(NodeMessage? Message, OutboxEntry? Output)> work = new();

    // Each entry with items waits for the calls of the previous one, as it does in a backlog.
    private readonly Queue<ShardMessage> items = new();

    // The calls that wait for Return and have not reached their timeout. They count as running, because an offline run has no queue.
    private readonly Dictionary<CallId, (long StartMs, long TimeoutMs)> running = [];
    private readonly List<NodeEffect> effects = [];
    private readonly List<ShardEvent> events = [];
    private readonly List<RoutedRun> runs = [];

    // The calls that wait to run together, and the stations of the records that have caused them.
    private readonly List<ModuleCall> waiting = [];
    private readonly HashSet<ReadOnlyMemory<byte>> waitingStations = new(ByBytes.Instance);
    private List<ModuleCall> wave = [];
    private readonly LogRecord[] oneRecord = new LogRecord[1];

    /// <param name="skipsIdleWork">
    /// True for a long history. The runner then omits the checkpoints and sweeps that nothing waits for. Module inputs stay the same, but
    /// an event that reports expired data may come later.
    /// </param>
    /// <param name="divertsViewItems">True to pass the items of OCPP views to the observer as <see cref="ViewItemDiverted"/>. Windows stay
    /// empty.</param>
    /// <param name="realTimeMs">The real time if the records are a backlog. With 0, they are live traffic at the virtual time.</param>
    protected VirtualTimeNode(PipelineConfiguration pipeline, long startMs, int shards, bool skipsIdleWork, bool divertsViewItems, long realTimeMs = 0)
    {
        this.skipsIdleWork = skipsIdleWork;
        // A local result is already in its station's window. Reading it back would only take the offset of another producer's record.
        loopedTopics = pipeline.SourceTopics.Where(topic => topic.OutputOf is null || !pipeline.IsLocalOutput(topic.Name))
            .Select(topic => topic.Name)
            .ToHashSet(StringComparer.Ordinal);
        NowMs = startMs;
        settings = new ShardSettings
        {
            Pipeline = pipeline, Group = "trace", ShardCount = shards, StoreId = StoreId, DetailedEvents = true,
            DivertsViewItems = divertsViewItems, OfflineRealTimeMs = realTimeMs, LingerMs = 0,
        }.WithoutStore();
        // Outputs are committed at once, so that effects appear together with their cause.
        core = new NodeCore(
            new NodeSettings { Shards = settings, CheckpointIdleMs = skipsIdleWork ? Shard.SweepIntervalMs : 0, CheckpointWaitingMs = 0 });
        reader = new RunBuilder(_ => settings);
        Handle(new ShardsAssigned(Enumerable.Range(0, shards).Select(shard => new ShardId(shard)).ToList()));
        Drain();
    }

    /// <summary>The virtual time in Unix milliseconds.</summary>
    public long NowMs { get; private set; }

    /// <summary>
    /// True to collect calls until nothing else can be done, also across records of different stations at the same time. The calls of a station keep their
    /// order and their inputs. <see cref="AdvanceTo"/> runs the last ones.
    /// </summary>
    public bool RunsWaves { get; init => field = value && HasIndependentStations(settings.Pipeline); }

    /// <summary>The calls that are being passed to <see cref="OnCall"/>, in that order. None of them depends on another.</summary>
    protected IEnumerable<ModuleCall> ReadyCalls => RunsWaves ? wave : effects.OfType<BeginCall>().Select(begin => begin.Call);

    /// <summary>
    /// Supplies the outcome of a call for which the observer returned none. Do not call it from a method of the observer.
    /// </summary>
    public void Return(CallId call, CallOutcome outcome)
    {
        running.Remove(call);
        Handle(new CallReturned(call, outcome, true));
        Drain();
    }

    public void Advance(long ms) => AdvanceTo(NowMs + ms);

    /// <summary>Advances virtual time and fires the timers that become due. An earlier time has no effect.</summary>
    public void AdvanceTo(long untilMs)
    {
        if (waiting.Count > 0 && (untilMs > NowMs || core.NextDueMs <= untilMs)) Drain();
        while (core.NextDueMs is { } due && due <= untilMs)
        {
            NowMs = Math.Max(NowMs, skipsIdleWork ? AfterIdleSweeps(due, untilMs) : due);
            foreach (var (call, (startMs, timeoutMs)) in running)
            {
                core.Handle(new CallRunning(call, NowMs - startMs), NowMs, effects);
                if (NowMs - startMs > timeoutMs) running.Remove(call);
            }

            Handle(new TimePassed());
            Drain();
        }

        NowMs = Math.Max(NowMs, untilMs);
    }

    /// <summary>Applies a source record at the current virtual time.</summary>
    protected void Apply(in LogRecord record)
    {
        var run = Route(record);
        var mayWait = RunsWaves && run is not null && JoinsWave(run);
        if (!mayWait && waiting.Count > 0) Drain();
        if (run is not null) Post(new RunArrived(run));
        if (mayWait) DoWork();
        else Drain();
    }

    /// <summary>Shows a later record of a lookup to the shards, as a node sees the entries that are already in Kafka.</summary>
    protected void ReadAhead(in LogRecord record)
    {
        foreach (var shard in core.Running) shard.FirstEntries.Read(record, 0);
    }

    protected ReadOnlyShard? Find(ShardId shard) => new ReadOnlyNode(core).Find(shard);

    protected abstract void OnEvent(ShardEvent happened);

    /// <summary>Runs a call. Returns null if <see cref="Return"/> supplies the outcome later.</summary>
    protected abstract CallOutcome? OnCall(ModuleCall call);

    // Of several consecutive sweeps, only the last two matter: one drops the expired entries, and the next one removes the stations that
    // are empty.
    private long AfterIdleSweeps(long dueMs, long untilMs)
    {
        foreach (var shard in core.Running) untilMs = Math.Min(untilMs, shard.SweepDueMs == dueMs ? shard.TimerDueMs : dueMs);
        return dueMs + Math.Max(0, (untilMs - dueMs) / Shard.SweepIntervalMs - 1) * Shard.SweepIntervalMs;
    }

    // Items, devices, global results and uploads that are read back let the outcome of a call affect other stations.
    private bool HasIndependentStations(PipelineConfiguration pipeline) => pipeline.DeviceWindows.Count == 0 && !pipeline.Topics.Values.Any(
        topic => pipeline.IsItemTopic(topic.Name) || (topic.OutputOf is not null && (topic.Scope == TopicScope.Global || loopedTopics.Contains(topic.Name))));

    // Returns false if the run needs the outcomes of all earlier calls, and its own calls must not wait.
    private bool JoinsWave(RoutedRun run)
    {
        if (run.Events.Records.Count == 0) return false;
        foreach (ref readonly var record in run.Events.Records.Span)
            if (record.Global) return false;
        var isBusy = waiting.Count >= WaveCallsMax;
        foreach (ref readonly var stationEvent in run.Events.Events.Span) isBusy |= waitingStations.Contains(stationEvent.Station);
        if (isBusy || waiting.Count == 0) Drain();
        foreach (ref readonly var stationEvent in run.Events.Events.Span) waitingStations.Add(stationEvent.Station.ToArray());
        return true;
    }

    private RoutedRun? Route(LogRecord record)
    {
        var partition = record.Partition;
        var offset = record.Offset;
        if (!sources.TryGetValue(partition, out var opening))
        {
            sources.Add(partition, opening = new SourceOpening(partition, 0, offset, offset, null, new SourceRules(partition, 0, [new RulesFrom(0, 0)]))
            {
                // All shards read a recorded partition that has no shard of its own here. The result is the same.
                Reader = partition.Partition < settings.ShardCount ? settings.ReaderOf(partition) : null,
            });
            Handle(new SourceOpened(opening));
        }

        var next = nextOffsets.GetValueOrDefault(partition, offset);
        if (offset < next) return null;
        nextOffsets[partition] = offset + 1;
        runs.Clear();
        oneRecord[0] = record;
        reader.Read(opening, next, oneRecord, offset + 1, offset + 1, runs);
        return runs.Single();
    }

    private void Post(NodeMessage message) => work.Enqueue((message, null));

    private void Drain()
    {
        for (DoWork(); waiting.Count > 0; DoWork())
        {
            wave = [.. waiting];
            waiting.Clear();
            wave.ForEach(Run);
        }
        waitingStations.Clear();
    }

    private void Run(ModuleCall call)
    {
        if (OnCall(call) is { } outcome) Post(new CallReturned(call.Id, outcome, true));
        else running[call.Id] = (NowMs, call.Module.CallTimeoutMs);
    }

    private void DoWork()
    {
        while (work.Count > 0 || items.Count > 0)
        {
            var next = work.Count > 0 ? work.Dequeue() : (Message: new MessageArrived(items.Dequeue()), Output: null);
            if (next.Output is not { } entry) Handle(next.Message!);
            else if (Route(RecordOf(entry)) is { } run) Post(new RunArrived(run));
        }
    }

    private LogRecord RecordOf(OutboxEntry entry) =>
        new(entry.Destination, nextOffsets.GetValueOrDefault(entry.Destination), NowMs, entry.Value, Origin: Header.OriginOf(entry));

    private void Handle(NodeMessage message)
    {
        effects.Clear();
        events.Clear();
        core.Handle(message, NowMs, effects);
        core.Settle(NowMs, effects);
        core.TakeEvents(events);
        foreach (var happened in events) OnEvent(happened);
        foreach (var effect in effects) Execute(effect);
    }

    private void Execute(NodeEffect effect)
    {
        if (NullStore.Respond(effect) is { } response) Post(response);
        switch (effect)
        {
            case SendMessage send:
                Send(send.Message);
                break;
            case SendOutputs send:
                foreach (var entry in send.Entries) Send(send, entry);
                break;
            case BeginCall begin when RunsWaves:
                waiting.Add(begin.Call);
                break;
            case BeginCall begin:
                Run(begin.Call);
                break;
            case ShardFailed failed:
                ExceptionDispatchInfo.Throw(failed.Failure.InnerException!);
                break;
            case Warn warn:
                throw new InvalidOperationException(warn.Text);
            default:
                break;
        }
    }

    private void Send(ShardMessage message)
    {
        if (message.Entries.Any(IsItem))
        {
            foreach (var entry in message.Entries.Where(IsItem))
                items.Enqueue(new ShardMessage { StoreId = message.StoreId, From = message.From, To = message.To, Entries = { entry } });
            var others = message.Entries.Where(entry => !IsItem(entry)).ToList();
            message.Entries.Clear();
            message.Entries.AddRange(others);
        }
        Post(new MessageArrived(message));

        static bool IsItem(MessageEntry entry) => entry.Channel == ItemChannel;
    }

    private void Send(SendOutputs send, OutboxEntry entry)
    {
        Post(new OutputsSent(send.Shard, send.Epoch, entry.Destination, entry.Sequence));
        if (loopedTopics.Contains(entry.Destination.Topic)) work.Enqueue((null, entry));
    }
}
