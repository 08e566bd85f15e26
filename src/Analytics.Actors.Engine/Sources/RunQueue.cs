using Analytics.Actors.Core.Records;

namespace Analytics.Actors.Engine.Sources;

/// <summary>The consecutive runs of one partition that a shard has not completely taken.</summary>
internal sealed class RunQueue
{
    private readonly Queue<(RoutedRun Run, long FetchedMs, long LoggedMs)> runs = new();

    public int Count => runs.Count;

    /// <summary>The oldest run, when the shard received it, and the earliest time at which it is known to have been in the log.</summary>
    public (RoutedRun Run, long FetchedMs, long LoggedMs) First => runs.Peek();

    /// <summary>The offset after the last run that was added.</summary>
    public long Until { get; private set; }

    public void Add(RoutedRun run, long fetchedMs, long loggedMs)
    {
        run.Retain();
        runs.Enqueue((run, fetchedMs, loggedMs));
        Until = run.To;
    }

    /// <summary>Releases the oldest run, and returns its weight.</summary>
    public long RemoveFirst()
    {
        var run = runs.Dequeue().Run;
        var weight = run.Weight;
        run.Release();
        return weight;
    }

    public void Clear()
    {
        while (runs.Count > 0) RemoveFirst();
    }

    /// <summary>Returns the records that follow a record of the oldest run.</summary>
    public IEnumerable<LogRecord> RecordsAfter(int index)
    {
        var (next, from) = (index + 1, 0L);
        foreach (var (run, _, _) in runs)
        {
            // Runs can overlap, because a fetch may go back for another shard.
            for (; next < run.Records.Length; next++)
                if (run.Records[next].Offset >= from) yield return run.Records[next];
            (next, from) = (0, run.To);
        }
    }

    public void ClockSetBack(long nowMs)
    {
        for (var count = runs.Count; count > 0; count--) runs.Enqueue((runs.Dequeue().Run, nowMs, nowMs));
    }
}
