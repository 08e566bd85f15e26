using System.Text;
using System.Text.Json;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Progress;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Engine.Shards;
using Analytics.Actors.Tests.Core.Pipeline;
using static Analytics.Actors.Tests.Engine.SmallPipelines;

namespace Analytics.Actors.Tests.Engine.Nodes;

/// <summary>Runs executors on virtual time, with commits and calls that take time. Each executor has one worker per module. Times count from the start.</summary>
internal sealed class TimedExecutors
{
    public const long CommitMs = 10, PauseMs = 10;

    private static readonly TopicPartition Partition = new(Meters, 0);

    private readonly NodeCore[] cores;
    private readonly SourceFeed sources;
    private readonly PriorityQueue<(int Executor, NodeMessage Message), (long DueMs, int Order)> inbox = new();
    private readonly Dictionary<(int Executor, string Module), long> workerFreeMs = [];
    private long nowMs, offset;
    private int order;

    public TimedExecutors(string pipeline, int executors = 1, int shards = 8, Func<ShardSettings, ShardSettings>? adjust = null)
    {
        var settings = new ShardSettings
        {
            Pipeline = PipelineFiles.Valid(pipeline), Group = "g", ShardCount = shards, StoreId = "c0decafe0123", ReportsLogEnds = true,
        };
        settings = adjust?.Invoke(settings) ?? settings;
        cores = [.. Enumerable.Range(0, executors).Select(_ => new NodeCore(new NodeSettings { Shards = settings, CheckpointWaitingMs = PauseMs }))];
        sources = new SourceFeed(settings);
        var opened = sources.Open(Partition);
        Broadcast(() => opened, -1);
        for (var shard = 0; shard < shards; shard++) Post(shard % executors, new ShardsAssigned([new ShardId(shard)]), -1);
    }

    /// <summary>Returns the duration and the outcome of a call.</summary>
    public Func<ModuleCall, (long Ms, CallOutcome Outcome)> Module { get; init; } = _ => (0, CoreNode.Result("{}"));

    /// <summary>Returns how much later than planned an executor receives each record.</summary>
    public Func<int, long> FetchMs { get; init; } = _ => 0;

    /// <summary>The duration of a commit.</summary>
    public long StoreMs { get; init; } = CommitMs;

    /// <summary>Returns by how much the executors' clock has been set back at a time.</summary>
    public Func<long, long> ClockBehindMs { get; init; } = _ => 0;

    public Action<MessageEntry> OnEntry { get; init; } = _ => { };

    public List<long> Commits { get; } = [];

    public List<(long AtMs, string Module)> Returns { get; } = [];

    public List<(long AtMs, string Module, int Results)> Uploads { get; } = [];

    public int PendingCallsMax { get; private set; }

    /// <summary>Plans a record. Calls must be in the order of their times.</summary>
    public void Produce(long atMs, int stations, int first = 0, long ageMs = 0)
    {
        var value = Encoding.UTF8.GetBytes(Values(1, [.. Enumerable.Range(first, stations).Select(number => $"S{number}")]));
        var record = new LogRecord(Partition, offset++, CoreNode.StartMs + atMs - ageMs, value);
        for (var executor = 0; executor < cores.Length; executor++) Post(executor, sources.Read(record), atMs + FetchMs(executor));
    }

    /// <param name="logEnd">The end offset that the brokers report.</param>
    public void Run(long untilMs, long logEnd = 0)
    {
        for (nowMs = -1; nowMs < untilMs; nowMs++)
        {
            var clockMs = CoreNode.StartMs + nowMs - ClockBehindMs(nowMs);
            if (nowMs % 1_000 == 0) Broadcast(() => new LogEndsSeen(new LogEnds(new Dictionary<TopicPartition, long> { [Partition] = logEnd }, clockMs)), 0);
            foreach (var (executor, core) in cores.Index())
                if (core.NextDueMs <= clockMs) Post(executor, new TimePassed(), nowMs);
            while (inbox.TryPeek(out _, out var next) && next.DueMs <= nowMs)
            {
                var (executor, message) = inbox.Dequeue();
                List<NodeEffect> effects = [];
                cores[executor].Handle(message, clockMs, effects);
                cores[executor].Settle(clockMs, effects);
                PendingCallsMax = Math.Max(PendingCallsMax, cores[executor].PendingCalls);
                foreach (var effect in effects) Execute(executor, effect);
            }
        }
    }

    private void Execute(int executor, NodeEffect effect)
    {
        if (NullStore.Respond(effect) is { } response) Post(executor, response, effect is Commit ? nowMs + StoreMs : nowMs);
        switch (effect)
        {
            case Commit: Commits.Add(nowMs); break;
            case BeginCall { Call: var call }:
                var (worker, (ms, outcome)) = ((executor, call.Module.Name), Module(call));
                var endMs = workerFreeMs[worker] = Math.Max(nowMs, workerFreeMs.GetValueOrDefault(worker)) + ms;
                Returns.Add((endMs, call.Module.Name));
                Post(executor, new CallReturned(call.Id, outcome, true), endMs);
                break;
            case SendMessage { Message: var message }:
                foreach (var entry in message.Entries) OnEntry(entry);
                Post(message.To % cores.Length, new MessageArrived(message), nowMs);
                break;
            case SendOutputs send:
                foreach (var entry in send.Entries)
                {
                    if (JsonElement.Parse(entry.Value) is var upload && upload.TryGetProperty("stations", out var results))
                        Uploads.Add((nowMs, upload.GetProperty("module").GetString()!, results.GetArrayLength()));
                    Post(executor, new OutputsSent(send.Shard, send.Epoch, entry.Destination, entry.Sequence), nowMs);
                }

                break;
        }
    }

    private void Broadcast(Func<NodeMessage> create, long dueMs)
    {
        for (var executor = 0; executor < cores.Length; executor++) Post(executor, create(), dueMs);
    }

    private void Post(int executor, NodeMessage message, long dueMs) => inbox.Enqueue((executor, message), (dueMs, order++));
}
