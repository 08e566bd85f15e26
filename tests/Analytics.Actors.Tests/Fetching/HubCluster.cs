using System.Buffers;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Fetching;
using Analytics.Actors.Core.Nodes;
using Analytics.Actors.Core.Relay;
using Analytics.Actors.Core.Shards;
using Analytics.Actors.Core.Sources;

namespace Analytics.Actors.Tests.Fetching;

/// <summary>Fetch hubs on virtual time, connected by a network that takes one step of 10 ms. Each executor has one shard and reads all partitions.</summary>
internal sealed class HubCluster
{
    public const int Partitions = 4;

    private List<(Member From, SendToPeer Send)> network = [];

    public HubCluster(int nodes, long end)
    {
        Log.End = end;
        Nodes = [.. Enumerable.Range(0, nodes).Select(index => new Member(this, $"node{index}"))];
        foreach (var node in Nodes) node.Handle(new PeersChanged(node.Name, [.. Nodes.Select(other => other.Name)]));
    }

    public CountingLog Log { get; } = new();
    public IReadOnlyList<Member> Nodes { get; }
    public long NowMs { get; private set; }

    /// <summary>Decides which messages are lost, by sender.</summary>
    public Func<Member, SendToPeer, bool> Loses { get; set; } = (_, _) => false;

    public void RunFor(long ms, Action? each = null)
    {
        var until = NowMs + ms;
        RunUntil(() => NowMs >= until, each);
    }

    public void RunToEnd(params Member[] nodes) =>
        RunUntil(() => (nodes.Length == 0 ? Nodes : nodes).All(node => node.Positions.Values.All(position => position == Log.End)));

    private void RunUntil(Func<bool> isDone, Action? each = null)
    {
        for (; !isDone(); NowMs += 10)
        {
            NowMs.ShouldBeLessThan(300_000, string.Join(' ', Nodes.SelectMany(node => node.Positions.Values)));
            each?.Invoke();
            (var sent, network) = (network, []);
            foreach (var (from, send) in sent) Carry(from, send);
            foreach (var node in Nodes) node.Step();
        }
    }

    private void Carry(Member from, SendToPeer send)
    {
        var message = send.Message;
        var isLost = Loses(from, send);
        if (message is StreamedRun streamed)
        {
            var bytes = new ArrayBufferWriter<byte>();
            RunCodec.Write(streamed.Run, streamed.Shards, bytes);
            streamed.Run.Release();
            message = streamed with { Run = RunCodec.Read(bytes.WrittenMemory, null) };
        }

        if (!isLost) Nodes.Single(node => node.Name == send.Peer).Handle(new PeerMessageArrived(from.Name, message));
    }

    /// <summary>One node.</summary>
    public sealed class Member
    {
        private readonly HubCluster cluster;
        private readonly SourceOpening[] openings = [.. Enumerable.Range(0, Partitions).Select(partition => CountingLog.Open(partition))];

        public Member(HubCluster cluster, string name)
        {
            (this.cluster, Name, Consumer) = (cluster, name, new CountingLog.Consumer(cluster.Log));
            foreach (var opening in openings) Handle(new PartitionOpened(opening));
        }

        public string Name { get; }
        public FetchHub Hub { get; } = new(CountingLog.Limits);
        public CountingLog.Consumer Consumer { get; }
        public List<FallbackReason> Fallbacks { get; } = [];
        public Dictionary<(int Shard, int Partition), long> Positions { get; } = [];

        public void StartShard(int shard, long from = 0)
        {
            Handle(new ExecutorRequested(shard, new AnnounceShard(new ShardId(shard))));
            foreach (var opening in openings)
            {
                Positions[(shard, opening.Partition.Partition)] = from;
                Handle(new ExecutorRequested(shard, new ReadSource(opening, FetchStream.Front, from)));
            }
        }

        public void Pause(int shard, bool isPaused)
        {
            foreach (var opening in openings) Handle(new ExecutorRequested(shard, new PauseSource(opening.Partition, FetchStream.Front, isPaused)));
        }

        public void Reopen(int incarnation)
        {
            for (var index = 0; index < Partitions; index++) Handle(new PartitionOpened(openings[index] = CountingLog.Open(index, incarnation)));
        }

        public void Step()
        {
            if (Hub.NextDueMs <= cluster.NowMs) Handle(new HubTimePassed());
            if (cluster.NowMs % 2_000 == 0) Handle(new StreamEndsSeen(Hub.Streamed.ToDictionary(partition => partition, _ => cluster.Log.End)));
            foreach (var arrived in Consumer.Poll()) Handle(new RunFetched(arrived.Run, arrived.Stream));
        }

        public void Handle(HubMessage message)
        {
            List<NodeEffect> effects = [];
            Hub.Handle(message, cluster.NowMs, effects);
            foreach (var effect in effects)
            {
                if (effect is DeliverRun deliver) Take(deliver.Executor, deliver.Arrived.Run);
                else if (effect is SendToPeer send) cluster.network.Add((this, send));
                else if (effect is StreamFellBack fellBack) Fallbacks.Add(fellBack.Reason);
                else Consumer.Execute(effect).ShouldBeTrue();
            }
        }

        private void Take(int shard, RoutedRun run)
        {
            var key = (shard, run.Partition.Partition);
            run.Opening.ShouldBeSameAs(openings[key.Partition]);
            run.Covers(new ShardId(shard)).ShouldBeTrue();
            Positions[key].ShouldBeInRange(run.From, run.To - 1);
            Positions[key] = run.To;
            run.Release();
        }
    }
}
