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
using Analytics.Actors.Core.Windows.Validation;
using Analytics.Actors.Kafka;
using Analytics.Actors.Node.Workers;

namespace Analytics.Actors.Node.Tracing;

/// <summary>
/// Runs recorded records through the production reader and node core in virtual time, without a broker or database, and reports every effect. The
/// same input always produces byte-identical output.
/// </summary>
internal sealed class TraceRunner
{
    private const string StoreId = "000000000000";

    private readonly PipelineConfiguration pipeline;
    private readonly IReadOnlyDictionary<string, IModule> modules;
    private readonly IReadOnlySet<string> answeredByHand;
    private readonly Action<IReadOnlyList<(string Name, object Value)>> write;
    private readonly NodeCore core;
    private readonly RunBuilder reader;
    private readonly ShardSettings settings;
    private readonly Dictionary<TopicPartition, long> nextOffsets = [];
    private readonly Dictionary<TopicPartition, SourceOpening> sources = [];
    private readonly Dictionary<(string Module, string Station), Queue<ModuleCall>> waiting = [];
    private readonly Dictionary<string, string> firstSpellings = new(StringComparer.OrdinalIgnoreCase);
    private readonly Queue<Action> work = new();
    private readonly SourceItems derived;

    // The derived items of the record that is being processed, by station or device.
    private ILookup<string, SourceItem>? currentItems;

    /// <param name="answeredByHand">Modules whose calls wait for answers among the records.</param>
    /// <param name="write">Takes one effect as the members of its JSON object: texts, numbers, and JSON as bytes.</param>
    public TraceRunner(
        PipelineConfiguration pipeline, IReadOnlyDictionary<string, IModule> modules, IReadOnlySet<string> answeredByHand,
        Action<IReadOnlyList<(string Name, object Value)>> write, long startMs, int shards = 1)
    {
        this.pipeline = pipeline;
        this.modules = modules;
        this.answeredByHand = answeredByHand;
        this.write = write;
        derived = new SourceItems(pipeline);
        NowMs = startMs;
        settings = new ShardSettings { Pipeline = pipeline, Group = "trace", ShardCount = shards, StoreId = StoreId, DetailedEvents = true }.WithoutStore();
        // Nothing is stored, which takes no time: every change is committed at once, so that effects appear with their cause.
        core = new NodeCore(new NodeSettings { Shards = settings, CheckpointIntervalMs = 0, UrgentIntervalMs = 0 });
        reader = new RunBuilder(_ => settings);
        Handle(new ShardsAssigned(Enumerable.Range(0, shards).Select(shard => new ShardId(shard)).ToList()));
        Drain();
    }

    /// <summary>Virtual time, ms since 1970 UTC.</summary>
    public long NowMs { get; private set; }

    /// <summary>A record of a source topic.</summary>
    /// <param name="value">Null: the record has none.</param>
    public void Record(
        TopicPartition partition, long offset, long timestampMs, ReadOnlyMemory<byte>? value, string? origin = null, ReadOnlyMemory<byte>? key = null,
        IReadOnlyList<RecordHeader>? headers = null)
    {
        var record = new LogRecord(partition, offset, timestampMs, value ?? default, key, origin, HasValue: value is not null);
        if (pipeline.Sources.GetValueOrDefault(partition.Topic) is { NeedsHeaders: true })
            record = record with { Headers = RecordHeader.AsText(headers ?? []) };
        currentItems = derived.Of(record).ToLookup(item => item.Id, StringComparer.Ordinal);
        Route(record);
        Drain();
    }

    public void Advance(long ms) => AdvanceTo(NowMs + ms);

    /// <summary>Answers the oldest waiting call of the module and station; false where there is none.</summary>
    public bool SupplyOutcome(string module, string station, CallOutcome outcome)
    {
        if (!waiting.TryGetValue((module, station), out var calls) || !calls.TryDequeue(out var call)) return false;
        Handle(new CallReturned(call.Id, outcome, true));
        Drain();
        return true;
    }

    /// <summary>Time moves on, if this is later than now.</summary>
    public void AdvanceTo(long untilMs)
    {
        while (core.NextDueMs is { } due && due <= untilMs)
        {
            NowMs = Math.Max(NowMs, due);
            Handle(new TimePassed());
            Drain();
        }

        NowMs = Math.Max(NowMs, untilMs);
    }

    private void Route(LogRecord record)
    {
        var (partition, offset) = (record.Partition, record.Offset);
        if (!sources.TryGetValue(partition, out var opening))
        {
            sources.Add(partition, opening = new SourceOpening(partition, 0, offset, offset, null, new SourceRules(partition, 0, [new RulesFrom(0, 0)]))
            {
                // A recorded partition that has no shard here is read by all, which comes to the same.
                Reader = partition.Partition < settings.ShardCount ? settings.ReaderOf(partition) : null,
            });
            Handle(new SourceOpened(opening));
        }

        var next = nextOffsets.GetValueOrDefault(partition, offset);
        if (offset < next) return;
        nextOffsets[partition] = offset + 1;
        List<RoutedRun> runs = [];
        reader.Read(opening, next, [record], offset + 1, offset + 1, runs);
        work.Enqueue(() => Handle(new RunArrived(runs.Single(), FetchStream.Front)));
    }

    private void Drain()
    {
        while (work.TryDequeue(out var next)) next();
    }

    private void Handle(NodeMessage message)
    {
        List<NodeEffect> effects = [];
        core.Handle(message, NowMs, effects);
        core.Settle(NowMs, effects);
        List<ShardEvent> events = [];
        core.TakeEvents(events);
        foreach (var happened in events) Print(happened);
        foreach (var effect in effects) Execute(effect);
    }

    private void Execute(NodeEffect effect)
    {
        if (NullStore.Respond(effect) is { } answer) work.Enqueue(() => Handle(answer));
        switch (effect)
        {
            case SendMessage send:
                work.Enqueue(() => Handle(new MessageArrived(send.Message)));
                break;
            case SendOutputs send:
                foreach (var entry in send.Entries) Send(send, entry);
                break;
            case BeginCall begin:
                Call(begin.Call);
                break;
            case Warn warn:
                throw new InvalidOperationException(warn.Text);
            default:
                break;
        }
    }

    private void Send(SendOutputs send, OutboxEntry entry)
    {
        work.Enqueue(() => Handle(new OutputsSent(send.Shard, send.Epoch, entry.Destination, entry.Sequence)));
        if (pipeline.SourceTopics.Any(topic => topic.Name == entry.Destination.Topic))
        {
            var origin = Header.OriginOf(entry);
            work.Enqueue(() => Route(new LogRecord(entry.Destination, nextOffsets.GetValueOrDefault(entry.Destination), NowMs, entry.Value, Origin: origin)));
        }
    }

    private void Call(ModuleCall call)
    {
        Print(call);
        if (answeredByHand.Contains(call.Module.Name))
        {
            var key = (call.Module.Name, call.Input.Station);
            if (!waiting.TryGetValue(key, out var calls)) waiting.Add(key, calls = new Queue<ModuleCall>());
            calls.Enqueue(call);
            return;
        }

        var outcome = modules.TryGetValue(call.Module.Name, out var module) ? Run(module, call) : CallOutcome.WithoutCode;
        // Without it nobody could tell why no upload follows.
        if (outcome is { Kind: CallOutcomeKind.Nothing, Reason.Length: > 0 })
            Print("nothing", ("module", call.Module.Name), ("station", call.Input.Station), ("reason", outcome.Reason));
        work.Enqueue(() => Handle(new CallReturned(call.Id, outcome, true)));
    }

    private static CallOutcome Run(IModule module, ModuleCall call)
    {
        try
        {
            return CallOutcome.Of(module.CallAsync(call.Input, CancellationToken.None).AsTask().GetAwaiter().GetResult());
        }
        catch (Exception failure)
        {
            return ModuleErrors.Outcome(failure);
        }
    }

    private void Print(ModuleCall call) => Print(
        "call", ("module", call.Module.Name), ("station", call.Input.Station), ("batch", core.Find(call.Id.Shard)?.Calls.BatchOf(call.Id) ?? ""),
        ("input", (ReadOnlyMemory<byte>)call.Input.ToJson()));

    private void Print(ShardEvent happened)
    {
        switch (happened)
        {
            case EventApplied applied:
                foreach (var (topic, isRemoval) in TargetsOf(applied)) Print(isRemoval ? "removed" : "applied", ("station", applied.Station), ("topic", topic));
                break;
            case OutputStored kept:
                Print("applied", ("station", kept.Station), ("topic", kept.Topic));
                break;
            case TombstoneIgnored empty:
                Print("no-value", ("topic", empty.Source.Topic), ("partition", empty.Source.Partition), ("offset", empty.Place.Offset));
                break;
            case RecordFiltered skipped:
                Print("skipped", ("topic", skipped.Topic));
                break;
            case Uploaded uploaded:
                Print("upload", ("topic", uploaded.Topic), ("key", uploaded.Key), ("value", uploaded.Value));
                break;
            case DeadLettered { Letter: var letter }:
                Print(
                    "dead-letter", ("topic", letter.Source.Topic), ("partition", letter.Source.Partition), ("offset", letter.Offset),
                    ("reason", letter.Reason.Code), ("index", letter.Index), ("detail", letter.Reason.Detail));
                break;
            case WarningsRaised noticed:
                foreach (var (kind, what, count) in noticed.Notices.Describe(noticed.Station))
                {
                    (string, object)[] station = noticed.Station.Length > 0 ? [("station", noticed.Station)] : [];
                    Print("notice", [.. station, ("topic", noticed.Topic), ("reason", kind), ("count", count), ("detail", WindowWarnings.Format(count, what))]);
                }

                break;
            case StationAppeared { Station: var id } when !firstSpellings.TryAdd(id, id) && firstSpellings[id] != id:
                Print("notice", ("station", id), ("reason", "id-case"), ("count", 1), ("detail",
                    $"The station ids {id} and {firstSpellings[id]} differ only in letter case and are two stations. "
                        + "Set \"stationIdCase\" to \"upper\" or \"lower\" in the pipeline to treat them as one."));
                break;
            case TimerFired fired:
                Print("timer", ("kind", fired.Kind), ("entity", fired.Entity), ("time", NowMs));
                break;
            default:
                break;
        }
    }

    // The event names only the Kafka topic. That name remains for lookup entries and OCPP frames, which go to a device and not to one declaration.
    private IEnumerable<(string Topic, bool IsRemoval)> TargetsOf(EventApplied applied) =>
        (pipeline.Sources.ContainsKey(applied.Source.Topic) ? currentItems?[applied.Station] ?? [] : [])
        .Select(item => (item.Reader.IsDeviceWindow ? applied.Source.Topic : item.Reader.Name, item.Json.IsEmpty)).Distinct()
        .DefaultIfEmpty((applied.Source.Topic, applied.IsRemoval));

    private void Print(string what, params (string Name, object Value)[] members) => write([("event", what), .. members]);
}
