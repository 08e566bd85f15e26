using Analytics.Actors.Core;
using Analytics.Actors.Core.Checkpoints;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Nodes;
using Analytics.Actors.Core.Outputs;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Routing;
using Analytics.Actors.Core.Shards;
using Analytics.Actors.Core.Sources;
using Analytics.Actors.Core.Windows.Devices;
using Analytics.Actors.Core.Windows.Grids;
using Analytics.Actors.Kafka;

namespace Analytics.Actors.Node.Offline;

/// <summary>
/// Runs records through the production reader and node core on virtual time, without a broker or a database. All offline commands and the
/// test kits use this class, so they see the module inputs that a node builds. The same records always produce the same calls and events.
/// </summary>
internal sealed class OfflineRunner
{
    /// <summary>The virtual time that passes after the last record, so that retries, deadlines and other pending timers fire.</summary>
    public const long SettleMs = 60_000;

    private const string StoreId = "000000000000";

    private readonly PipelineConfiguration pipeline;
    private readonly IOfflineObserver observer;
    private readonly NodeCore core;
    private readonly RunBuilder reader;
    private readonly ShardSettings settings;
    private readonly Dictionary<TopicPartition, long> nextOffsets = [];
    private readonly Dictionary<TopicPartition, SourceOpening> sources = [];
    private readonly HashSet<string> loopedTopics;
    private readonly bool skipsIdleWork;

    // A message for the core, or an output that returns as a source record.
    private readonly Queue<(NodeMessage? Message, OutboxEntry? Output)> work = new();
    private readonly List<NodeEffect> effects = [];
    private readonly List<ShardEvent> events = [];
    private readonly List<RoutedRun> runs = [];
    private readonly LogRecord[] oneRecord = new LogRecord[1];

    /// <param name="skipsIdleWork">
    /// True for a long history. The runner then omits the checkpoints and sweeps that nothing waits for. Module inputs stay the same, but
    /// an event that reports expired data may come later.
    /// </param>
    /// <param name="divertsViewItems">True to pass the items of OCPP views to the observer as <see cref="ViewItemDiverted"/>. Windows stay
    /// empty.</param>
    public OfflineRunner(
        PipelineConfiguration pipeline, IOfflineObserver observer, long startMs, int shards = 1, bool skipsIdleWork = false,
        bool divertsViewItems = false)
    {
        this.skipsIdleWork = skipsIdleWork;
        // A local result is already in its station's window. Reading it back would only take the offset of another producer's record.
        loopedTopics = pipeline.SourceTopics.Where(topic => topic.OutputOf is null || !pipeline.IsLocalOutput(topic.Name))
            .Select(topic => topic.Name)
            .ToHashSet(StringComparer.Ordinal);
        this.pipeline = pipeline;
        this.observer = observer;
        NowMs = startMs;
        Groups = new OfflineGroups(effects);
        settings = new ShardSettings
        {
            Pipeline = pipeline, Group = "trace", ShardCount = shards, StoreId = StoreId, DetailedEvents = true,
            DivertsViewItems = divertsViewItems,
        }.WithoutStore();
        // Outputs are committed at once, so that effects appear together with their cause.
        core = new NodeCore(
            new NodeSettings { Shards = settings, CheckpointIntervalMs = skipsIdleWork ? Shard.SweepIntervalMs : 0, UrgentIntervalMs = 0 });
        reader = new RunBuilder(_ => settings);
        Handle(new ShardsAssigned(Enumerable.Range(0, shards).Select(shard => new ShardId(shard)).ToList()));
        Drain();
    }

    /// <summary>The virtual time in Unix milliseconds.</summary>
    public long NowMs { get; private set; }

    /// <summary>Runs calls for the observer, with the ready calls of a vectorized module in one group.</summary>
    public OfflineGroups Groups { get; }

    /// <summary>Applies a record of a source topic at the current virtual time.</summary>
    /// <param name="value">Null for a tombstone.</param>
    public void Record(
        TopicPartition partition, long offset, long timestampMs, ReadOnlyMemory<byte>? value, string? origin = null,
        ReadOnlyMemory<byte>? key = null,
        IReadOnlyList<RecordHeader>? headers = null, EncodedValue? encoded = null)
    {
        var record = RecordHeader.Mark(
            new LogRecord(partition, offset, timestampMs, value ?? default, key, origin, HasValue: value is not null), headers);
        if (pipeline.Sources.GetValueOrDefault(partition.Topic) is { NeedsHeaders: true })
            record = record with { Headers = RecordHeader.AsText(headers ?? []) };
        if (encoded is not null) record = record with { Encoded = encoded };
        observer.OnRecord(record);
        Route(record);
        Drain();
    }

    /// <summary>
    /// Supplies the outcome of a call for which the observer returned none. Do not call it from a method of the observer.
    /// </summary>
    public void Return(CallId call, CallOutcome outcome)
    {
        Handle(new CallReturned(call, outcome, true));
        Drain();
    }

    /// <summary>Returns the id of the batch that waits for a running call, or null if its result is a single result.</summary>
    public string? BatchOf(CallId call) => core.Find(call.Shard)?.Calls.BatchOf(call);

    /// <summary>Returns the forecast series as the station's window has it now, or null if the window has no data.</summary>
    public MeasuredSeries? Measured(ShardId shard, string station, ForecastConfiguration forecast) =>
        core.Find(shard)?.Stations.GetValueOrDefault(station)?.Windows.Find(forecast.Topic) is { HasInput: true } window
            ? window.FindMeasured(forecast.Of)
            : null;

    /// <summary>Returns the entries that a device has now in the lookups that read a topic.</summary>
    public IReadOnlyList<DeviceEntry> EntriesOf(ShardId shard, string device) =>
        core.Find(shard)?.Stations.GetValueOrDefault(device)?.Device?.EntriesOf(device) ?? [];

    /// <summary>
    /// Returns the station whose <see cref="Measured"/> series the event may have changed, or null if it changes no window.
    /// </summary>
    public static string? ChangedStation(ShardEvent happened) => happened switch
    {
        EventApplied applied => applied.Station,
        OutputStored stored => stored.Station,
        TimerFired { Kind: "period" } fired => fired.Entity,
        _ => null,
    };

    public void Advance(long ms) => AdvanceTo(NowMs + ms);

    /// <summary>Advances virtual time and fires the timers that become due. An earlier time has no effect.</summary>
    public void AdvanceTo(long untilMs)
    {
        while (core.NextDueMs is { } due && due <= untilMs)
        {
            NowMs = Math.Max(NowMs, skipsIdleWork ? AfterIdleSweeps(due, untilMs) : due);
            Handle(new TimePassed());
            Drain();
        }

        NowMs = Math.Max(NowMs, untilMs);
    }

    // Of several consecutive sweeps, only the last two matter: one drops the expired entries, and the next one removes the stations that
    // are empty.
    private long AfterIdleSweeps(long dueMs, long untilMs)
    {
        foreach (var shard in core.Running) untilMs = Math.Min(untilMs, shard.SweepDueMs == dueMs ? shard.TimerDueMs : dueMs);
        return dueMs + Math.Max(0, (untilMs - dueMs) / Shard.SweepIntervalMs - 1) * Shard.SweepIntervalMs;
    }

    private void Route(LogRecord record)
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
        if (offset < next) return;
        nextOffsets[partition] = offset + 1;
        runs.Clear();
        oneRecord[0] = record;
        reader.Read(opening, next, oneRecord, offset + 1, offset + 1, runs);
        Post(new RunArrived(runs.Single()));
    }

    private void Post(NodeMessage message) => work.Enqueue((message, null));

    private void Drain()
    {
        while (work.TryDequeue(out var next))
        {
            if (next.Output is not { } entry) Handle(next.Message!);
            else Route(new LogRecord(
                entry.Destination, nextOffsets.GetValueOrDefault(entry.Destination), NowMs, entry.Value, Origin: Header.OriginOf(entry)));
        }
    }

    private void Handle(NodeMessage message)
    {
        effects.Clear();
        events.Clear();
        core.Handle(message, NowMs, effects);
        core.Settle(NowMs, effects);
        core.TakeEvents(events);
        foreach (var happened in events) observer.OnEvent(this, happened);
        foreach (var effect in effects) Execute(effect);
    }

    private void Execute(NodeEffect effect)
    {
        if (NullStore.Respond(effect) is { } response) Post(response);
        switch (effect)
        {
            case SendMessage send:
                Post(new MessageArrived(send.Message));
                break;
            case SendOutputs send:
                foreach (var entry in send.Entries) Send(send, entry);
                break;
            case BeginCall begin:
                if (observer.OnCall(this, begin.Call) is { } outcome) Post(new CallReturned(begin.Call.Id, outcome, true));
                break;
            case Warn warn:
                throw new InvalidOperationException(warn.Text);
            default:
                break;
        }
    }

    private void Send(SendOutputs send, OutboxEntry entry)
    {
        Post(new OutputsSent(send.Shard, send.Epoch, entry.Destination, entry.Sequence));
        if (loopedTopics.Contains(entry.Destination.Topic)) work.Enqueue((null, entry));
    }
}
