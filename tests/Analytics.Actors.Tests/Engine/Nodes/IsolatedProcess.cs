using System.Text;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Fetching;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Engine.Shards;
using Analytics.Actors.Engine.Sources;

namespace Analytics.Actors.Tests.Engine.Nodes;

/// <summary>
/// One process with several cores and their isolation coordinator, on virtual time. A seeded generator interleaves mailboxes, commits and calls.
/// A call for a station whose id starts with "poison" ends the process.
/// </summary>
internal sealed class IsolatedProcess
{
    private static readonly TopicPartition Source = new(SmallPipelines.Meters, 0);

    private readonly ICheckpointStore store;
    private readonly IReadOnlyList<string> log;
    private readonly Random random;
    private readonly NodeCore[] cores;
    private readonly Queue<NodeMessage>[] mailboxes;
    private readonly IsolationCoordinator coordinator;
    private readonly RunBuilder reader;
    private readonly List<Action> pending = [];
    private readonly HashSet<CallId> running = [];
    private CallId? isolated;
    private bool hasCrashed;

    /// <param name="isCoordinated">False lets each core believe that it is alone in the process.</param>
    public IsolatedProcess(ShardSettings settings, ICheckpointStore store, IReadOnlyList<string> log, int executors, bool isCoordinated, Random random)
    {
        (this.store, this.log, this.random) = (store, log, random);
        cores = [.. Enumerable.Range(0, executors).Select(_ => new NodeCore(new NodeSettings { Shards = settings, Executors = isCoordinated ? executors : 1 }))];
        mailboxes = [.. cores.Select(_ => new Queue<NodeMessage>())];
        coordinator = new IsolationCoordinator(executors);
        reader = new RunBuilder(_ => settings);
        for (var shard = 0; shard < settings.ShardCount; shard++) mailboxes[shard % executors].Enqueue(new ShardsAssigned([new ShardId(shard)]));
        var opening = new SourceOpening(Source, 0, 0, 0, null, new SourceRules(Source, 0, [new RulesFrom(0, 0)]));
        foreach (var mailbox in mailboxes) mailbox.Enqueue(new SourceOpened(opening));
    }

    public long NowMs { get; set; }

    public List<ShardEvent> Events { get; } = [];

    /// <summary>The number of calls that began while an isolated call was in progress, or that were running when it began.</summary>
    public int Overlaps { get; private set; }

    /// <summary>The station of each call in the order of their start, and whether the call was isolated.</summary>
    public List<(string Station, bool IsIsolated)> Calls { get; } = [];

    /// <summary>How far the clock advances during a call, at most.</summary>
    public int CallMsMax { get; init; }

    /// <summary>Runs until the process crashes (false), or until nothing is due within ten seconds (true).</summary>
    public bool Run()
    {
        for (var steps = 0; !hasCrashed; steps++)
        {
            steps.ShouldBeLessThan(1_000_000, "the process must become idle");
            var ready = Enumerable.Range(0, cores.Length).Where(index => mailboxes[index].Count > 0 || cores[index].NextDueMs <= NowMs).ToList();
            if (ready.Count + pending.Count == 0)
            {
                if (cores.Min(core => core.NextDueMs) is not { } due || due > NowMs + 10_000) return true;
                NowMs = due;
            }
            else if (random.Next(ready.Count + pending.Count) is var choice && choice < ready.Count)
            {
                Turn(ready[choice]);
            }
            else
            {
                var action = pending[choice - ready.Count];
                pending.RemoveAt(choice - ready.Count);
                action();
            }
        }

        return false;
    }

    private void Turn(int executor)
    {
        List<NodeEffect> effects = [];
        var core = cores[executor];
        for (var count = random.Next(1, 5); count > 0 && mailboxes[executor].TryDequeue(out var message); count--) core.Handle(message, NowMs, effects);
        if (core.NextDueMs <= NowMs) core.Handle(new TimePassed(), NowMs, effects);
        core.Settle(NowMs, effects);
        core.TakeEvents(Events);
        foreach (var effect in effects) Execute(executor, effect);
    }

    private void Execute(int executor, NodeEffect effect)
    {
        var mailbox = mailboxes[executor];
        switch (effect)
        {
            case IsolationEffect coordinated:
                List<(int Executor, IsolationMessage Message)> messages = [];
                coordinator.Handle(executor, coordinated, messages);
                foreach (var (to, message) in messages) mailboxes[to].Enqueue(message);
                break;
            case BeginCall begin: Begin(executor, begin.Call); break;
            case TakeOver take: pending.Add(() => mailbox.Enqueue(new ShardTakenOver(Wait(store.TakeOverAsync(take.Shard, "node", default))))); break;
            case ShardLoad load: pending.Add(() => mailbox.Enqueue(store.LoadAsync(load, default).AsTask().GetAwaiter().GetResult())); break;
            case Commit commit: pending.Add(() => mailbox.Enqueue(new CommitFinished(Wait(store.CommitAsync(commit.Checkpoints, default))))); break;
            case SendMessage send: mailboxes[send.Message.To % cores.Length].Enqueue(new MessageArrived(send.Message)); break;
            case SendOutputs send:
                foreach (var entry in send.Entries) mailbox.Enqueue(new OutputsSent(send.Shard, send.Epoch, entry.Destination, entry.Sequence));
                break;
            case ReportReaders report:
                foreach (var started in report.Reports.OfType<ReaderStarted>().Where(started => started.From < log.Count)) Deliver(started, mailbox);
                break;
        }
    }

    private void Deliver(ReaderStarted started, Queue<NodeMessage> mailbox)
    {
        List<RoutedRun> runs = [];
        List<LogRecord> records = [.. log.Select((text, offset) => new LogRecord(Source, offset, NowMs, Encoding.UTF8.GetBytes(text))).Skip((int)started.From)];
        reader.Read(started.Opening, started.From, records, log.Count, log.Count, runs);
        foreach (var run in runs) mailbox.Enqueue(new RunArrived(run, [started.Shard]));
    }

    private void Begin(int executor, ModuleCall call)
    {
        var isIsolated = cores[executor].Find(call.Id.Shard)!.Calls.IsIsolated(call.Id);
        // The previous isolated call counts until its outcome has committed.
        if (isolated is { } last && cores[last.Shard.Value % cores.Length].Find(last.Shard)!.Calls is { IsIsolating: true } calls && calls.IsIsolated(last))
            Overlaps++;
        if (isIsolated) (isolated, Overlaps) = (call.Id, Overlaps + running.Count);
        running.Add(call.Id);
        Calls.Add((call.Input.Station, isIsolated));
        pending.Add(() =>
        {
            hasCrashed = call.Input.Station.StartsWith("poison", StringComparison.Ordinal);
            NowMs += random.Next(CallMsMax + 1);
            running.Remove(call.Id);
            mailboxes[executor].Enqueue(new CallReturned(call.Id, CoreNode.Result("{}"), true));
        });
    }

    private static T Wait<T>(ValueTask<T> task) => task.AsTask().GetAwaiter().GetResult();
}
