using Akka;
using Akka.Streams.Dsl;

namespace Analytics.Actors.Node.History.Feed;

/// <summary>
/// Decides which runs the feed stores together. A statement costs as much CPU time as many results, so results that arrive one by one wait to
/// share their statements.
/// </summary>
internal static class RunGroups
{
    private const long GroupBytesMax = 16 * 1024 * 1024, RunOverheadBytes = 1024, ResultOverheadBytes = 256;

    /// <summary>Returns a flow that stores one group at a time. The runs that arrive meanwhile form the next group.</summary>
    /// <param name="pause">Is awaited after a group with results, unless the group is at least half full.</param>
    public static Flow<UploadRun, T, NotUsed> Storing<T>(Func<List<UploadRun>, Task<T>> store, Func<Task> pause) => Flow.Create<UploadRun>()
        .BatchWeighted(GroupBytesMax, WeightOf, run => new List<UploadRun> { run }, Append)
        .SelectAsync(1, async runs =>
        {
            var stored = await store(runs).ConfigureAwait(false);
            if (runs.Exists(run => run.Results.Count > 0) && runs.Sum(WeightOf) < GroupBytesMax / 2) await pause().ConfigureAwait(false);
            return stored;
        });

    private static long WeightOf(UploadRun run) => run.Bytes + RunOverheadBytes + (run.Results.Count * ResultOverheadBytes);

    private static List<UploadRun> Append(List<UploadRun> runs, UploadRun run)
    {
        runs.Add(run);
        return runs;
    }
}
