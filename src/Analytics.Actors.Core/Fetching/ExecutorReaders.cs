using Analytics.Actors.Core.Nodes;
using Analytics.Actors.Core.Shards;
using Analytics.Actors.Core.Sources;

namespace Analytics.Actors.Core.Fetching;

/// <summary>Turns the fetch orders of a node's executors into readers of the node's shared fetches.</summary>
internal sealed class ExecutorReaders(FetchSchedule fetches, FetchLimits limits)
{
    private readonly Dictionary<(int Executor, TopicPartition Partition, FetchStream Stream), Reader> readers = [];
    private readonly Dictionary<(int Executor, FetchStream Stream), ReaderPace> paces = [];

    public void Read(int executor, ReadSource order, long nowMs, List<NodeEffect> effects)
    {
        var key = (executor, order.Opening.Partition, order.Stream);
        readers.Remove(key, out var replaced);
        // An executor with an outdated opening orders again when it receives the new one.
        if (fetches.Find(order.Opening.Partition) is { } fetch && ReferenceEquals(fetch.Opening, order.Opening))
        {
            if (!paces.TryGetValue((executor, order.Stream), out var pace)) paces.Add((executor, order.Stream), pace = new ReaderPace(limits));
            fetch.Add(readers[key] = new Reader(executor, order, fetch, pace), nowMs);
            fetches.Touch(fetch);
        }

        // The old reader goes last, because a fetch without readers stops.
        Remove(replaced, effects);
    }

    public void Pause(int executor, PauseSource order)
    {
        if (!readers.TryGetValue((executor, order.Partition, order.Stream), out var reader)) return;
        reader.IsPaused = order.Pause;
        if (IsOpen(reader)) fetches.Touch(reader.Fetch);
    }

    public void Stop(int executor, StopSource order, List<NodeEffect> effects)
    {
        readers.Remove((executor, order.Partition, order.Stream), out var reader);
        Remove(reader, effects);
    }

    private void Remove(Reader? reader, List<NodeEffect> effects)
    {
        if (reader is null || !IsOpen(reader)) return;
        reader.Fetch.Remove(reader, effects);
        fetches.Touch(reader.Fetch);
    }

    private bool IsOpen(Reader reader) => fetches.Find(reader.Fetch.Opening.Partition) == reader.Fetch;

    private sealed class Reader(int executor, ReadSource order, SharedFetch fetch, ReaderPace pace) : RunReader(pace)
    {
        private long next = order.From;

        public SharedFetch Fetch => fetch;
        public bool IsPaused { get; set; }

        // The executor has already decided that its leading shards must not wait for these.
        public override bool MayRewindFront => order.Stream == FetchStream.Front;

        public override long? PositionIn(SourceOpening opening) => next;

        public override bool IsReady(SourceOpening opening) => !IsPaused;

        public override bool Receive(RoutedRun run, long nowMs, List<NodeEffect> effects)
        {
            next = run.To;
            run.Retain();
            effects.Add(new DeliverRun(executor, new RunArrived(run, order.Stream)));
            return true;
        }
    }
}
