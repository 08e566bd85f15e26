using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Fetching;
using Analytics.Actors.Engine.Fetching.Merging;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Progress;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Engine.Shards;
using Analytics.Actors.Engine.Sources;
using Analytics.Actors.Simulation;
using Analytics.Actors.Tests.Core.Pipeline;
using Google.Protobuf;

// The namespace is not called "Core", because inside Analytics.Actors.Tests that name would hide Analytics.Actors.Core.

namespace Analytics.Actors.Tests.Engine;

/// <summary>Options that a test sets for its <see cref="CoreNode"/>.</summary>
internal sealed record CoreNodeOptions
{
    public int Shards { get; init; } = 1;
    public string Group { get; init; } = CoreNode.Group;
    public long StartMs { get; init; } = CoreNode.StartMs;

    /// <summary>The end offsets of logs that existed before the store was opened. Their records have been trimmed.</summary>
    public IReadOnlyDictionary<TopicPartition, long> LogEnds { get; init; } = new Dictionary<TopicPartition, long>();

    /// <summary>Reopens the store for each process, as a restart does. Null selects an in-memory store.</summary>
    public Func<ICheckpointStore>? OpenStore { get; init; }

    /// <summary>The checkpoint interval. With 0, the next step commits every change.</summary>
    public long CheckpointIdleMs { get; init; }

    /// <inheritdoc cref="NodeSettings.CheckpointDeferMs"/>
    public long CheckpointDeferMs { get; init; }

    /// <summary>The seed for choosing the next step at random. If it is null, steps run in FIFO order.</summary>
    public int? Seed { get; init; }

    /// <summary>The steps after which the process crashes and a new one starts.</summary>
    public IReadOnlySet<int> CrashAtSteps { get; init; } = new HashSet<int>();

    /// <summary>True if the calls that wait for <see cref="CoreNode.Complete"/> count as queued. Otherwise they count as running.</summary>
    public bool QueuesHeldCalls { get; init; }

    /// <summary>True if the failure of a shard is a warning. Otherwise it fails the test.</summary>
    public bool ExpectsFailures { get; init; }

    /// <summary>The maximum number of records of a partition that are read together.</summary>
    public int RunLengthMax { get; init; } = 1;

    public IReadOnlyDictionary<string, int> PartitionCounts { get; init; } = new Dictionary<string, int>();
    public Func<ShardSettings, ShardSettings> Adjust { get; init; } = settings => settings;
}

/// <summary>A call as the module received it.</summary>
internal sealed record SeenCall(string Module, string Station, JsonObject Input, ModuleCall Call)
{
    public long StartMs { get; init; }
}

/// <summary>
/// Runs the production node core and its source reader on virtual time, with topic logs and a store that survive restarts. A test can discard the
/// process between any two steps and start a new one. The broker, the database and the modules act in single steps: a record is in the log before its
/// producer is acknowledged, and a checkpoint commits before its shard is notified.
/// </summary>
internal sealed class CoreNode
{
    public const string Group = "core";
    public const long StartMs = 1_763_000_000_000;

    private const int ElsewhereShard = 77;

    // A record may be nested 64 levels deep, and the input adds a few levels around it.
    private static readonly JsonDocumentOptions Deep = new() { MaxDepth = 128 };

    // The topic logs, and one log per channel with the entries that shards have sent to each other.
    private readonly Dictionary<TopicPartition, List<LogEntry>> logs = [];
    private readonly HashSet<(int From, long Sequence)> loggedEntries = [];

    /// <summary>The messages that shards have sent to each other.</summary>
    public List<ShardMessage> Messages { get; } = [];

    /// <summary>Returns all messages that other shards sent to a shard on channels of the given kind.</summary>
    public IEnumerable<LogEntry> SentTo(string kind, int shard) =>
        logs.Where(log => log.Key.Partition == shard && log.Key.Topic.StartsWith(kind, StringComparison.Ordinal)).SelectMany(log => log.Value);

    /// <summary>The size above which the broker rejects an output.</summary>
    public int MessageBytesMax { get; set; } = int.MaxValue;

    /// <summary>While true, the broker does not respond to outputs.</summary>
    public bool DelaysSends { get; set; }

    /// <summary>True to drop all messages between shards.</summary>
    public bool LosesMessages { get; set; }

    /// <summary>The partitions that deliver neither records nor end offsets.</summary>
    public HashSet<TopicPartition> Leaderless { get; } = [];

    /// <summary>True to report the end offsets as the barriers of a resharding, as <c>store reshard</c> does.</summary>
    public bool IsAligning { get; set; }

    /// <summary>Delivers a message again.</summary>
    public void Redeliver(ShardMessage message)
    {
        process!.Handle(new MessageArrived(message));
        Run();
    }

    /// <summary>Delivers a message from a shard of another node to shard 0, and runs the resulting steps.</summary>
    /// <param name="kind">See <see cref="MessageChannel"/>.</param>
    public void Receive(string kind, IMessage envelope) => Receive(kind, envelope.ToByteString());

    public void Receive(string kind, ByteString envelope)
    {
        var entry = new MessageEntry { Channel = MessageChannel.Of(kind, new TopicPartition(SmallPipelines.Meters, ElsewhereShard)), Sequence = ++lastSequence, Value = envelope };
        Redeliver(new ShardMessage { StoreId = identity.StoreId, From = ElsewhereShard, To = 0, Entries = { entry } });
    }

    private readonly Dictionary<string, Func<SeenCall, CallOutcome?>> modules = new(StringComparer.Ordinal);
    private ICheckpointStore store;
    private CoreNodeOptions options;
    private readonly Random? random;
    private StoreIdentity identity;
    private PipelineConfiguration pipeline;
    private Process? process;
    private long lastSequence;

    public CoreNode(string pipeline, CoreNodeOptions? options = null) : this(PipelineFiles.Valid(pipeline), options) { }

    public CoreNode(PipelineConfiguration pipeline, CoreNodeOptions? options = null)
    {
        this.pipeline = pipeline;
        this.options = options ?? new CoreNodeOptions();
        random = this.options.Seed is { } seed ? new Random(seed) : null;
        NowMs = this.options.StartMs;
        store = this.options.OpenStore?.Invoke() ?? new MemoryCheckpointStore("c0decafe0123");
        identity = Open();
        Start();
        Run();
    }

    public long NowMs { get; private set; }
    public int Steps { get; private set; }

    /// <summary>The shard events of all processes.</summary>
    public List<ShardEvent> Events { get; } = [];

    public List<SeenCall> Calls { get; } = [];
    public List<string> Warnings { get; } = [];
    public List<StationCommandEnded> CommandsEnded { get; } = [];

    /// <summary>The calls that wait for <see cref="Complete"/>, in the order in which they started.</summary>
    public IReadOnlyList<SeenCall> WaitingCalls => process!.Waiting;

    /// <summary>Every checkpoint that was passed to the store.</summary>
    public List<ShardCheckpoint> Checkpoints { get; } = [];

    public NodeCore Core => process!.Core;
    public Shard Shard => Core.Find(new ShardId(0))!;
    public ICheckpointStore Store => store;
    public ShardSettings Settings => process!.Settings;

    /// <summary>Sets the outcome of a module's calls. With null, the call waits for <see cref="Complete"/>. Other modules return {"ok":true}.</summary>
    public CoreNode Module(string name, Func<SeenCall, CallOutcome?> respond)
    {
        modules[name] = respond;
        return this;
    }

    /// <summary>The module's calls wait for <see cref="Complete"/>.</summary>
    public CoreNode Hold(string name) => Module(name, _ => null);

    public static CallOutcome Result(string json) => new(CallOutcomeKind.Result, Encoding.UTF8.GetBytes(json), "");
    public static CallOutcome Error(string reason) => new(CallOutcomeKind.Error, default, reason);
    public static CallOutcome Nothing { get; } = new(CallOutcomeKind.Nothing, default, "");
    public static CallOutcome TimedOut { get; } = new(CallOutcomeKind.Timeout, default, "no answer in time");

    /// <summary>Writes a source record, runs the resulting steps, and returns the record's offset.</summary>
    public long Produce(string topic, string value, int partition = 0, long? timestampMs = null, string? traceParent = null)
    {
        var offset = Write(topic, value, partition, timestampMs, traceParent);
        Run();
        return offset;
    }

    /// <summary>Writes a source record and runs no steps.</summary>
    public long Write(string topic, string value, int partition = 0, long? timestampMs = null, string? traceParent = null) =>
        Append(new TopicPartition(topic, partition), null, Encoding.UTF8.GetBytes(value), null, timestampMs ?? NowMs, traceParent);

    /// <summary>Writes a record without a value, and runs no steps.</summary>
    public void WriteTombstone(string topic, string? key, int partition = 0)
    {
        var log = new TopicPartition(topic, partition);
        LogOf(log).Add(new LogEntry(key is null ? null : Encoding.UTF8.GetBytes(key), [], null, NowMs) { IsEmpty = true });
        process?.Appended(log);
    }

    /// <summary>Appends bytes to any log, as an external producer or a retrying producer would.</summary>
    public long Append(TopicPartition partition, byte[]? key, byte[] value, string? origin, long timestampMs, string? traceParent = null)
    {
        var log = LogOf(partition);
        log.Add(new LogEntry(key, value, origin, timestampMs) { TraceParent = traceParent });
        process?.Appended(partition);
        return log.Count - 1;
    }

    public IReadOnlyList<LogEntry> Log(string topic, int partition = 0) => LogOf(new TopicPartition(topic, partition));

    public IEnumerable<LogEntry> Logs(string topic) =>
        logs.Where(log => log.Key.Topic == topic).OrderBy(log => log.Key).SelectMany(log => log.Value).Where(entry => !ReferenceEquals(entry, LogEntry.Gone));

    /// <summary>Completes the oldest waiting call of the module and station, and runs the resulting steps.</summary>
    public void Complete(string module, string station, CallOutcome outcome, bool releases = true)
    {
        process!.Complete(module, station, outcome, releases);
        Run();
    }

    /// <summary>Signals that the code of a timed-out call has returned.</summary>
    public void Release(CallId call)
    {
        process!.Handle(new CallReleased(call));
        Run();
    }

    public void Send(NodeMessage message)
    {
        process!.Handle(message);
        Run();
    }

    /// <summary>Runs all steps that are possible without advancing the clock.</summary>
    public void Run()
    {
        while (process is not null && Step()) { }
    }

    /// <summary>Runs one step. Returns false if there is none.</summary>
    public bool Step()
    {
        if (process is null || !process.Step()) return false;
        Steps++;
        if (Steps > 2_000_000) throw new InvalidOperationException("the node does not become idle");
        if (options.CrashAtSteps.Contains(Steps)) Restart();
        return true;
    }

    public void Advance(long ms)
    {
        var until = NowMs + ms;
        Run();
        for (var wakes = 0; process?.NextDueMs is { } due && due <= until; wakes++)
        {
            if (wakes > 100_000) throw new InvalidOperationException("the node asks for a time that has come, again and again");
            NowMs = Math.Max(NowMs, due);
            process.TimePassed();
            Run();
        }

        NowMs = until;
    }

    /// <summary>Advances the time, and reports the end offsets every second, as a host does.</summary>
    public void AdvanceWithEnds(long ms)
    {
        for (var leftMs = ms; leftMs > 0; leftMs -= 1_000)
        {
            Advance(Math.Min(leftMs, 1_000));
            process!.ReportEnds(isPeriodic: true);
            foreach (var partition in logs.Keys.ToList()) process.Appended(partition);
            Run();
        }
    }

    /// <summary>Discards the process with its in-memory state and its unfinished work.</summary>
    public void Crash() => process = null;

    /// <summary>Starts a new process from the store and the logs, optionally with another pipeline.</summary>
    public void Start(PipelineConfiguration? changed = null)
    {
        pipeline = changed ?? pipeline;
        if (process is null && Calls.Count + Steps > 0 && options.OpenStore is not null) Reopen();
        process = new Process(this);
        process.Begin();
    }

    public void Restart(PipelineConfiguration? changed = null)
    {
        Crash();
        Start(changed);
        if (options.CrashAtSteps.Count == 0) Run();
    }

    /// <summary>
    /// Changes the number of shards as <c>store reshard</c> does. The process may have stopped at any point. The shards first read to the log ends.
    /// </summary>
    /// <returns>The unmet preconditions. If there are any, nothing was changed.</returns>
    public IReadOnlyList<string> Reshard(int shards)
    {
        Restart();
        Send(new BarrierReached());
        while (!Core.Alignment.IsDone) Advance(10);
        Send(new StopRequested());
        while (Core.Phases.Any()) Advance(10);
        Crash();
        var missing = Rewrite(shards);
        Restart();
        return missing;
    }

    /// <summary>Attempts to reshard the store immediately, without aligning the shards first.</summary>
    public IReadOnlyList<string> Rewrite(int shards)
    {
        if (options.OpenStore is { } open)
        {
            store.DisposeAsync().AsTask().GetAwaiter().GetResult();
            store = open();
        }

        var missing = ((IReshardStore)store).ReshardAsync(rows => Resharding.Run(rows, pipeline, shards), default).AsTask().GetAwaiter().GetResult();
        if (missing.Count == 0) options = options with { Shards = shards };
        return missing;
    }

    /// <summary>Returns the uploads and single results of a module, deduplicated by origin.</summary>
    public IReadOnlyList<JsonObject> Uploads(string module)
    {
        var seen = new HashSet<string>(StringComparer.Ordinal);
        return Logs(pipeline.Modules[module].OutputTopic).Where(entry => seen.Add(entry.Origin!)).Select(entry => (JsonObject)JsonNode.Parse(entry.Value)!)
            .ToList();
    }

    public JsonObject Upload(string module) => Uploads(module).ShouldHaveSingleItem();

    public IReadOnlyList<JsonObject> DeadLetters
    {
        get
        {
            var seen = new HashSet<string>(StringComparer.Ordinal);
            return Logs(options.Group + ".dead-letters").Where(entry => seen.Add(entry.Origin!)).Select(entry => (JsonObject)JsonNode.Parse(entry.Value)!)
                .ToList();
        }
    }

    /// <summary>The stored dead letters of calls with their payloads, oldest first.</summary>
    public List<StoredDeadLetter> FailedCalls
    {
        get
        {
            var listed = store.ListDeadLettersAsync(DeadLetterFilter.All, null, int.MaxValue, default).AsTask().GetAwaiter().GetResult();
            var ids = listed.Where(one => one.DeadLetter.Call is not null).Select(one => one.Id).Reverse();
            return [.. store.FindDeadLettersAsync([.. ids], true, default).AsTask().GetAwaiter().GetResult()];
        }
    }

    public IEnumerable<string> DeadLetterReasons => DeadLetters.Select(deadLetter => (string)deadLetter["reason"]!);

    /// <summary>Returns the stored state of all shards. This fences the running process, so call it last.</summary>
    public IReadOnlyList<RecoveredShard> TakeOverAll() => Enumerable.Range(0, options.Shards)
        .Select(shard => store.TakeOverWholeAsync(new ShardId(shard), "test", default).AsTask().GetAwaiter().GetResult()).ToList();

    /// <summary>Stops the process and closes the store.</summary>
    public void Close()
    {
        Crash();
        store.DisposeAsync().AsTask().GetAwaiter().GetResult();
    }

    private StoreIdentity Open() => store.OpenAsync(options.Group, options.Shards, default).AsTask().GetAwaiter().GetResult();

    private void Reopen()
    {
        store.DisposeAsync().AsTask().GetAwaiter().GetResult();
        store = options.OpenStore!();
        var known = identity;
        identity = Open();
        if (!identity.Earlier.Contains(known.StoreId)) identity.StoreId.ShouldBe(known.StoreId, "only a renewal changes it");
    }

    private List<LogEntry> LogOf(TopicPartition partition)
    {
        if (!logs.TryGetValue(partition, out var log))
            logs.Add(partition, log = [.. Enumerable.Repeat(LogEntry.Gone, (int)options.LogEnds.GetValueOrDefault(partition))]);
        return log;
    }

    /// <summary>A record in a simulated topic log.</summary>
    internal sealed record LogEntry(byte[]? Key, byte[] Value, string? Origin, long TimestampMs)
    {
        /// <summary>A placeholder for a trimmed record.</summary>
        public static readonly LogEntry Gone = new(null, [], null, 0);

        public IReadOnlyList<KeyValuePair<string, string>> Headers { get; init; } = [];

        /// <summary>True for a tombstone, which differs from a value of zero bytes.</summary>
        public bool IsEmpty { get; init; }

        public string? TraceParent { get; init; }
    }

    /// <summary>One incarnation of the node process. Holds the state that a crash loses.</summary>
    private sealed class Process
    {
        private readonly CoreNode node;
        private readonly List<(string Queue, Action Do)> work = [];
        private readonly Dictionary<(TopicPartition Partition, FetchStream Stream), SharedReading> sources = [];
        private readonly HashSet<TopicPartition> opened = [];
        private readonly FetchHub hub = new(FetchLimits.Default);
        private readonly RunBuilder reader;
        private readonly List<SeenCall> waiting = [];
        private readonly IReadOnlySet<string> sourceTopics;

        public IReadOnlyList<SeenCall> Waiting => waiting;

        public Process(CoreNode node)
        {
            this.node = node;
            Settings = node.options.Adjust(new ShardSettings
            {
                Pipeline = node.pipeline,
                Group = node.options.Group,
                ShardCount = node.options.Shards,
                StoreId = node.identity.StoreId,
                EarlierStores = node.identity.Earlier,
                DetailedEvents = true,
                PartitionCounts = node.options.PartitionCounts,
            });
            Core = new NodeCore(new NodeSettings
            {
                Shards = Settings,
                CheckpointIdleMs = node.options.CheckpointIdleMs,
                CheckpointDeferMs = node.options.CheckpointDeferMs,
                CheckpointWaitingMs = Math.Min(10, node.options.CheckpointIdleMs),
            });
            reader = new RunBuilder(_ => Settings);
            sourceTopics = node.pipeline.SourceTopics.Select(topic => topic.Name).ToHashSet(StringComparer.Ordinal);
        }

        public NodeCore Core { get; }
        public ShardSettings Settings { get; }

        public long? NextDueMs => DueTimes.Earlier(Core.NextDueMs, hub.NextDueMs);

        public void Begin()
        {
            Handle(new ShardsAssigned(Enumerable.Range(0, Settings.ShardCount).Select(shard => new ShardId(shard)).ToList()));
            foreach (var partition in node.logs.Keys.Order().ToList()) Appended(partition);
        }

        private int failedProducer = -1;
        private readonly OutputSender sender = new();

        public bool Step()
        {
            bool MayRun((string Queue, Action Do) item) => !(node.DelaysSends && item.Queue.StartsWith("send ", StringComparison.Ordinal));
            var index = work.FindIndex(MayRun);
            if (index < 0) return false;
            if (node.random is { } random)
            {
                var queues = work.Where(MayRun).Select(item => item.Queue).Distinct().ToList();
                var queue = queues[random.Next(queues.Count)];
                index = work.FindIndex(item => item.Queue == queue);
            }

            var next = work[index];
            work.RemoveAt(index);
            next.Do();
            return true;
        }

        public void ReportEnds(bool isPeriodic)
        {
            var offsets = node.logs.Where(log => sourceTopics.Contains(log.Key.Topic))
                .ToDictionary(log => log.Key, log => (long)log.Value.Count);
            foreach (var partition in node.Leaderless) offsets[partition] = LogEnds.Unknown;
            Handle(new LogEndsSeen(new LogEnds(offsets, node.NowMs) { IsAligning = node.IsAligning }, isPeriodic));
        }

        public void TimePassed()
        {
            foreach (var held in node.options.QueuesHeldCalls ? [] : waiting) Core.Handle(new CallRunning(held.Call.Id, node.NowMs - held.StartMs), node.NowMs, []);
            Send(new HubTimePassed());
            Handle(new TimePassed());
        }

        public void Appended(TopicPartition partition)
        {
            if (partition.Topic == Settings.ReplayTopic || sourceTopics.Contains(partition.Topic)) Open(partition);
        }

        public void Handle(NodeMessage message)
        {
            if (message is SourceOpened source) Send(new PartitionOpened(source.Opening));
            List<NodeEffect> effects = [];
            Core.Handle(message, node.NowMs, effects);
            Core.Settle(node.NowMs, effects);
            Core.TakeEvents(node.Events);
            foreach (var effect in effects) CarryOut(effect);
        }

        public void Complete(string module, string station, CallOutcome outcome, bool releases)
        {
            var index = waiting.FindIndex(call => call.Module == module && call.Station == station);
            if (index < 0) throw new InvalidOperationException($"no call of {module} for {station} waits");
            var call = waiting[index];
            waiting.RemoveAt(index);
            Handle(new CallReturned(call.Call.Id, outcome, releases));
        }

        private void Send(HubMessage message)
        {
            List<HubEffect> effects = [];
            hub.Handle(message, node.NowMs, effects);
            foreach (var effect in effects) CarryOut(effect);
        }

        private void Open(TopicPartition partition)
        {
            if (opened.Add(partition))
            {
                var begin = node.options.LogEnds.GetValueOrDefault(partition);
                var rules = new SourceRules(partition, 0, [new RulesFrom(Version: Settings.ConfigurationVersion, FromOffset: 0)]);
                Handle(new SourceOpened(new SourceOpening(partition, 0, begin, begin, null, rules)
                {
                    Reader = Settings.ReaderOf(partition),
                }));
            }

            foreach (var stream in Enum.GetValues<FetchStream>())
            {
                if (sources.ContainsKey((partition, stream))) PumpSource(partition, stream);
            }
        }

        private void PumpSource(TopicPartition partition, FetchStream stream)
        {
            var reading = sources[(partition, stream)];
            if (reading.IsPumping || reading.IsPaused || node.Leaderless.Contains(partition) || reading.Next >= node.LogOf(partition).Count) return;
            reading.IsPumping = true;
            Do($"read {partition}", () =>
            {
                reading.IsPumping = false;
                if (sources.GetValueOrDefault((partition, stream)) != reading || reading.IsPaused) return;
                List<LogRecord> records = [];
                List<RoutedRun> runs = [];
                var next = reading.Next;
                for (; records.Count < node.options.RunLengthMax && next < node.LogOf(partition).Count; next++)
                {
                    var entry = node.LogOf(partition)[(int)next];
                    // The bytes are valid only until the run is released.
                    var chunk = RecordChunk.Rent(entry.Value.Length, 1);
                    var value = chunk.Add(entry.Value);
                    records.Add(new LogRecord(
                        partition, next, entry.TimestampMs, value, entry.Key is { } key ? key : default(ReadOnlyMemory<byte>?), entry.Origin, chunk,
                        !entry.IsEmpty, entry.TraceParent));
                }

                reader.Read(reading.Opening, reading.Next, records, next, next, runs);
                reading.Next = next;
                Send(new RunFetched(runs.Single(), stream));
                PumpSource(partition, stream);
            });
        }

        private void CarryOut(HubEffect effect)
        {
            switch (effect)
            {
                case DeliverRun delivery:
                    Do("mailbox", () => Handle(new RunArrived(delivery.Run, delivery.Shards)));
                    break;
                case ReadSource read:
                    sources[(read.Opening.Partition, read.Stream)] = new SharedReading { Opening = read.Opening, Next = read.From };
                    PumpSource(read.Opening.Partition, read.Stream);
                    break;
                case PauseSource pause:
                    sources[(pause.Partition, pause.Stream)].IsPaused = pause.Pause;
                    PumpSource(pause.Partition, pause.Stream);
                    break;
                case StopSource stop:
                    sources.Remove((stop.Partition, stop.Stream));
                    break;
            }
        }

        private void CarryOut(NodeEffect effect)
        {
            switch (effect)
            {
                case TakeOver takeOver:
                    Do("store", () =>
                    {
                        var recovered = node.store.TakeOverAsync(takeOver.Shard, "node", default).AsTask().GetAwaiter().GetResult();
                        Do("store", () => Handle(new ShardTakenOver(recovered)));
                    });
                    break;
                case ShardLoad load:
                    Do("store", () =>
                    {
                        var loaded = node.store.LoadAsync(load, default).AsTask().GetAwaiter().GetResult();
                        Do("load", () => Handle(loaded));
                    });
                    break;
                case ReportReaders report:
                    Send(new ReadersReported(0, report.Reports));
                    break;
                case Commit commit:
                    Do("store", () =>
                    {
                        var outcomes = node.store.CommitAsync(commit.Checkpoints, default).AsTask().GetAwaiter().GetResult();
                        node.Checkpoints.AddRange(commit.Checkpoints);
                        Do("store", () => Handle(new CommitFinished(outcomes)));
                    });
                    break;
                case RequestLogEnds:
                    Do("ends", () => ReportEnds(isPeriodic: false));
                    break;
                case AnnounceShard:
                    break;
                case SendMessage send:
                    node.Messages.Add(send.Message);
                    foreach (var entry in send.Message.Entries.Where(entry => node.loggedEntries.Add((send.Message.From, entry.Sequence))))
                        node.LogOf(new TopicPartition(entry.Channel, send.Message.To)).Add(new LogEntry(null, entry.Value.ToByteArray(), null, node.NowMs));
                    if (!node.LosesMessages) Do($"shard {send.Message.From} to {send.Message.To}", () => Handle(new MessageArrived(send.Message)));
                    break;
                case SendOutputs send:
                    SendAll(sends => sender.Enqueue(send.Shard, send.Epoch, send.Entries, node.NowMs, sends));
                    break;
                case ReleaseOutputs release:
                    SendAll(sends => sender.Released(release.Shard, release.Epoch, release.Destination, release.RemovedUpTo, node.NowMs, sends));
                    break;
                case BeginCall begin:
                    Call(begin.Call);
                    break;
                case ShardFailed failed when !node.options.ExpectsFailures: throw failed.Failure;
                case Warn warn:
                    node.Warnings.Add(warn.Text);
                    break;
                case StationCommandEnded ended:
                    node.CommandsEnded.Add(ended);
                    break;
                case AbandonShard or ReleaseShard:
                    break;
                default:
                    throw new InvalidOperationException($"not expected in these tests: {effect}");
            }
        }

        private void SendAll(Action<List<OutputSend>> decide)
        {
            List<OutputSend> sends = [];
            decide(sends);
            foreach (var send in sends) Do($"send {send.Entry.Destination}", () => Send(send));
        }

        private void Send(OutputSend send)
        {
            var entry = send.Entry;
            var isInterrupted = send.Mode == SendMode.Pipelined && send.Producer <= failedProducer;
            if (isInterrupted || (entry.Value.Length > node.MessageBytesMax && entry.Destination.Topic != Settings.DeadLetterTopic))
            {
                if (!isInterrupted && send.Mode == SendMode.Pipelined) failedProducer = send.Producer;
                Do($"send {entry.Destination}", () => Fail(send, isInterrupted));
                return;
            }

            var origin = entry.Headers.Single(header => header.Key == Header.Origin).Value;
            node.LogOf(entry.Destination).Add(new LogEntry(entry.Key, entry.Value, origin, entry.TimestampMs) { Headers = entry.Headers });
            Appended(entry.Destination);
            Do($"send {entry.Destination}", () =>
            {
                SendAll(sends => sender.Complete(send, SendStatus.Acknowledged, node.NowMs, sends).ShouldBe(SendVerdict.Delivered));
                Handle(new OutputsSent(send.Shard, send.Epoch, entry.Destination, entry.Sequence));
            });
        }

        // A pipelined producer ends with its first rejected record.
        private void Fail(OutputSend send, bool isInterrupted) => SendAll(sends =>
        {
            if (sender.Complete(send, isInterrupted ? SendStatus.Interrupted : SendStatus.Refused, node.NowMs, sends) == SendVerdict.Undeliverable)
                Handle(new OutputRefused(send.Shard, send.Epoch, send.Entry.Destination, send.Entry.Sequence, "too large", IsTooLarge: true));
            else if (!isInterrupted) sender.ProducerReplaced(node.NowMs, sends);
        });

        private void Call(ModuleCall call)
        {
            var seen = new SeenCall(call.Module.Name, call.Input.Station, (JsonObject)JsonNode.Parse(call.Input.ToJson(), documentOptions: Deep)!, call)
            {
                StartMs = node.NowMs,
            };
            node.Calls.Add(seen);
            Do($"call {call.Module.Name} {call.Input.Station}", () =>
            {
                var outcome = node.modules.TryGetValue(seen.Module, out var respond) ? respond(seen) : Result("""{"ok":true}""");
                if (outcome is { } given) Handle(new CallReturned(call.Id, given, true));
                else waiting.Add(seen);
            });
        }

        private void Do(string queue, Action action) => work.Add((queue, action));

        private sealed class SharedReading
        {
            public required SourceOpening Opening { get; init; }
            public long Next { get; set; }
            public bool IsPaused { get; set; }
            public bool IsPumping { get; set; }
        }
    }
}
