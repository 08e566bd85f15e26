using Analytics.Actors.Benchmarks.Feeds;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Shards;
using Analytics.Actors.Tool.Demo.Fleet;
using Analytics.Actors.Workshop.Bench.InProcess;
using Analytics.Actors.Workshop.Bench.Workloads;

namespace Analytics.Actors.Benchmarks;

/// <summary>A hot code path with its allocation limit. The benchmarks measure its speed and the tests enforce its limit, both from the same list.</summary>
/// <param name="name">Describes one operation.</param>
/// <param name="bytesMax">The maximum amortised allocation per operation in steady state, in bytes.</param>
/// <param name="operations">The number of operations per run.</param>
internal abstract class HotPath(string name, double bytesMax, int operations)
{
    public string Name => name;
    public double BytesMax => bytesMax;
    public int Operations => operations;

    /// <summary>Prepares a run. This work is not measured.</summary>
    public virtual void Prepare() { }

    /// <summary>Performs <see cref="Operations"/> operations, all on the calling thread.</summary>
    public abstract void Run();

    /// <summary>The factories of all hot paths, by name. Tighten a limit as soon as the code allows it. Never loosen a limit to make a test pass.</summary>
    public static IReadOnlyDictionary<string, Func<HotPath>> All { get; } = new Dictionary<string, Func<HotPath>>
    {
        ["split"] = () => new Split(bytesMax: 1),
        ["keyed"] = () => new Keyed(shards: 1, bytesMax: 32),
        ["keyed-64"] = () => new Keyed(shards: 64, bytesMax: 32),
        ["routed"] = () => new NotKeyed(bytesMax: 64),
        ["push"] = () => new Push(bytesMax: 15_000),
        ["input-after-push"] = () => new Input(isAfterPush: true, bytesMax: 29_000),
        ["input-after-other"] = () => new Input(isAfterPush: false, bytesMax: 2_400),
        ["result"] = () => new ResultPath(bytesMax: 4_300),
        ["result-of-default-pipeline"] = () => new FleetPath(bytesMax: 14_300),
        ["save"] = () => new Save(bytesMax: 2_600_000),
    };

    /// <summary>Splits a record of the mixed workload into station events.</summary>
    internal sealed class Split : HotPath
    {
        private readonly List<(TopicConfiguration Topic, byte[] Value)> records;
        private readonly SplitRecord split = new();

        public Split(double bytesMax) : base("record split", bytesMax, 2_000)
        {
            var workload = new MixWorkload();
            var topics = workload.Configuration(keyed: true).Topics;
            records = [.. Enumerable.Range(0, Operations).Select(number => workload.At(number)).Select(record => (topics[record.Topic], record.Value))];
        }

        public override void Run()
        {
            foreach (var (topic, value) in records)
            {
                RecordSplitter.Split(topic, value, split);
                if (split.Events.Count != 1) throw new InvalidOperationException("a record of the mix is about one station");
            }
        }
    }

    // The clock follows the records' timestamps.
    private static SteppedClock InTime(MixWorkload workload, int records) =>
        new(workload.TimeOf(0), recordsPerMs: records / (double)(workload.TimeOf(records) - workload.TimeOf(0)));

    /// <summary>Decodes a station-keyed record of the mixed workload and updates its window.</summary>
    internal sealed class Keyed : HotPath
    {
        private readonly RecordRing ring;
        private readonly SteppedClock clock;
        private readonly CoreDriver core;

        public Keyed(int shards, double bytesMax) : base($"keyed record, {shards} shards", bytesMax, 10_000)
        {
            var workload = new MixWorkload();
            ring = new RecordRing(workload, 0, 40_000, shards, perRun: shards == 1 ? 100 : 20);
            clock = InTime(workload, 40_000);
            core = new CoreDriver(workload.Configuration(keyed: true), clock.NowMs, new CoreDriverOptions { Shards = shards });
        }

        public override void Run() => ring.Read(core, Operations, clock);
    }

    /// <summary>Splits an unkeyed record of the mixed workload for all shards and applies it to its station's window.</summary>
    internal sealed class NotKeyed(double bytesMax) : HotPath("record not keyed", bytesMax, 10_000)
    {
        private readonly UnkeyedFeed unkeyed = new(new MixWorkload(), 40_000);

        public override void Run() => unkeyed.Read(Operations);
    }

    /// <summary>Decodes and stores an hourly push of 168 hours and 8 guns.</summary>
    internal sealed class Push : HotPath
    {
        private readonly RecordRing ring;
        private readonly SteppedClock clock;
        private readonly CoreDriver core;

        public Push(double bytesMax) : base("grid push", bytesMax, 100)
        {
            var workload = new GridWorkload(50);
            ring = new RecordRing(workload, 1 + workload.Stations, 2 * workload.Stations, 4, perRun: 10);
            clock = new SteppedClock(ring.LastMs + 3_600_000, recordsPerMs: 1);
            core = new CoreDriver(WithoutModules(workload), clock.NowMs, new CoreDriverOptions { Shards = 4 });
        }

        public override void Run() => ring.Read(core, Operations, clock);

        // Without a module, no input is shaped.
        private static PipelineConfiguration WithoutModules(GridWorkload workload)
        {
            var all = workload.Configuration(keyed: true);
            return all with
            {
                Topics = all.Topics.Where(topic => topic.Key == ScheduleTopics.RealtimeData).ToDictionary(),
                Modules = new Dictionary<string, ModuleConfiguration>(),
            };
        }
    }

    /// <summary>Builds a load_prediction input, either after a push or after a change of only the parameters.</summary>
    internal sealed class Input : HotPath
    {
        private const int Stations = 50;

        private readonly InputFeed feed = new(Stations);
        private readonly bool isAfterPush;

        public Input(bool isAfterPush, double bytesMax) : base(isAfterPush ? "input after a push" : "input after another topic", bytesMax,
            isAfterPush ? Stations : 20 * Stations)
        {
            this.isAfterPush = isAfterPush;
            feed.Push();
            feed.Request(1);
        }

        public override void Prepare()
        {
            if (isAfterPush) feed.Push();
        }

        public override void Run() => feed.Request(Operations / Stations);
    }

    /// <summary>Writes the changed state of 250 stations into their shard's checkpoint.</summary>
    internal sealed class Save : HotPath
    {
        private readonly RecordRing ring;
        private readonly SteppedClock clock;
        private readonly CoreDriver core;
        private readonly Shard shard;

        public Save(double bytesMax) : base("checkpoint of 250 stations", bytesMax, 1)
        {
            var workload = new MixWorkload(250);
            ring = new RecordRing(workload, 0, 20_000, 1);
            clock = InTime(workload, 20_000);
            core = new CoreDriver(workload.Configuration(keyed: true), clock.NowMs, new CoreDriverOptions { Shards = 1 });
            shard = core.Core.Running.Single();
        }

        public override void Prepare() => ring.Read(core, ring.Count, clock);

        public override void Run()
        {
            var checkpoint = shard.TakeCheckpoint(release: false, clock.NowMs);
            if (checkpoint.Entities.Count < 3 * 250) throw new InvalidOperationException($"the checkpoint holds {checkpoint.Entities.Count} rows");
            shard.Committed(checkpoint.Number);
        }
    }
}
