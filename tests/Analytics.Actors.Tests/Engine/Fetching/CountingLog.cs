using System.Text;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Fetching;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Engine.Sources;
using Analytics.Actors.Tests.Core.Pipeline;

namespace Analytics.Actors.Tests.Engine.Fetching;

/// <summary>A topic whose partitions all have the same length. It counts the records that its consumers fetch.</summary>
internal sealed class CountingLog(ShardSettings? settings = null)
{
    public const int RunLength = 10;

    /// <summary>Limits under which a few hundred records are a backlog, and five runs fill a buffer.</summary>
    public static readonly FetchLimits Limits = new()
    {
        BufferBytes = 6_000, ProgressBytes = 3_000, NearOffsets = 50, BacklogOffsets = 100,
    };

    public static readonly ShardSettings Settings = new()
    {
        Pipeline = PipelineFiles.Valid(SmallPipelines.OneModule()), Group = "test", ShardCount = 4, StoreId = "c0decafe0123",
    };

    private readonly RunBuilder builder = new(_ => settings ?? Settings);
    private readonly List<RecordChunk> chunks = [];

    public long End { get; set; }
    public long Fetched { get; private set; }

    /// <summary>The number of fetched runs that have not been released.</summary>
    public int Held => chunks.Count(chunk => chunk.Held > 0);

    public static SourceOpening Open(int partition, int incarnation = 0)
    {
        var source = new TopicPartition(SmallPipelines.Meters, partition);
        return new SourceOpening(source, incarnation, 0, 0, null, new SourceRules(source, incarnation, [new RulesFrom(0, 0)]));
    }

    public RoutedRun Read(SourceOpening opening, long from)
    {
        var to = Math.Min(End, from + RunLength);
        var chunk = RecordChunk.Rent(64 * RunLength, (int)(to - from));
        chunks.Add(chunk);
        List<LogRecord> records = [];
        for (var offset = from; offset < to; offset++)
        {
            var value = chunk.Add(Encoding.UTF8.GetBytes(SmallPipelines.Values(1, $"S{offset % 10}")));
            records.Add(new LogRecord(opening.Partition, offset, CoreNode.StartMs, value, Chunk: chunk));
        }

        List<RoutedRun> runs = [];
        builder.Read(opening, from, records, to, End, runs);
        Fetched += records.Count;
        return runs.Single();
    }

    /// <summary>Executes fetch requests as the Kafka consumers of one node do.</summary>
    public sealed class Consumer(CountingLog log)
    {
        private readonly Dictionary<(TopicPartition, FetchStream Stream), (SourceOpening Opening, long Next, bool IsPaused)> assigned = [];

        public int AssignedCount => assigned.Count;

        /// <summary>Returns false if the effect is not a fetch request.</summary>
        public bool Execute(HubEffect effect)
        {
            if (effect is ReadSource read) assigned[(read.Opening.Partition, read.Stream)] = (read.Opening, read.From, false);
            if (effect is PauseSource pause) assigned[(pause.Partition, pause.Stream)] = assigned[(pause.Partition, pause.Stream)] with { IsPaused = pause.Pause };
            if (effect is StopSource stop) assigned.Remove((stop.Partition, stop.Stream)).ShouldBeTrue();
            return effect is ReadSource or PauseSource or StopSource;
        }

        /// <summary>Fetches one run for each assignment that is not paused.</summary>
        public List<RunFetched> Poll()
        {
            List<RunFetched> fetched = [];
            foreach (var (key, (opening, next, isPaused)) in assigned.ToList())
            {
                if (isPaused || next >= log.End) continue;
                fetched.Add(new RunFetched(log.Read(opening, next), key.Stream));
                assigned[key] = (opening, fetched[^1].Run.To, false);
            }

            return fetched;
        }
    }
}
