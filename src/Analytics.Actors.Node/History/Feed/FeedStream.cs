using Akka.Actor;
using Akka.Streams;
using Akka.Streams.Dsl;
using Analytics.Actors.Node.History.Journal;
using Positions = System.Collections.Generic.Dictionary<Analytics.Actors.Core.TopicPartition, Analytics.Actors.Node.History.Feed.FeedPosition>;

namespace Analytics.Actors.Node.History.Feed;

/// <summary>
/// One run of the stream from the output topics to the journal. It stores one group of records at a time, and commits their offsets
/// afterwards. After the first failure it stores and commits nothing more, so no offset passes a result that is not durable.
/// </summary>
internal sealed class FeedStream : IAsyncDisposable
{
    private static readonly TimeSpan GroupPause = TimeSpan.FromSeconds(1);

    // A repeated result is recognized, so a late commit costs only a little work after a failover.
    private static readonly TimeSpan CommitInterval = TimeSpan.FromSeconds(1);

    private readonly TaskCompletionSource<Exception> failure = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly CancellationTokenSource stopping;
    private readonly CancellationToken token;
    private readonly HistoryContext context;
    private readonly JournalWriter writer;
    private readonly FeedOffsets offsets;

    /// <param name="reader">The stream owns the reader.</param>
    public FeedStream(
        HistoryContext context, OutputReader reader, JournalWriter writer, FeedOffsets offsets, ActorSystem system,
        CancellationToken cancellation)
    {
        this.context = context;
        Reader = reader;
        this.writer = writer;
        this.offsets = offsets;
        stopping = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        token = stopping.Token;
        _ = ObserveAsync(system);
    }

    public OutputReader Reader { get; }

    /// <summary>Completes with the reason when the stream has failed.</summary>
    public Task<Exception> Failure => failure.Task;

    public async ValueTask DisposeAsync()
    {
        await stopping.CancelAsync().ConfigureAwait(false);
        await Reader.DisposeAsync().ConfigureAwait(false);
        stopping.Dispose();
    }

    private static Positions Merge(Positions earlier, Positions later)
    {
        foreach (var (partition, position) in later) earlier[partition] = position;
        return earlier;
    }

    private async Task PauseAsync() => await Task.Delay(GroupPause, token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    private async Task ObserveAsync(ActorSystem system)
    {
        try
        {
            await ChannelSource.FromReader(Reader.Runs)
                .Via(RunGroups.Storing(runs => GuardAsync(() => StoreAsync(runs)), PauseAsync))
                .Conflate(Merge)
                .SelectAsync(1, positions => GuardAsync(() => CommitAsync(positions)))
                .RunWith(Sink.Ignore<Positions>(), system.Materializer()).ConfigureAwait(false);
        }
        catch (Exception ended)
        {
            failure.TrySetResult(ended);
        }
    }

    // Akka would log the exception of a stage as an error with its stack trace, on every attempt during an outage.
    private async Task<Positions> GuardAsync(Func<Task<Positions>> stage)
    {
        try
        {
            return Failure.IsCompleted ? [] : await Task.Run(stage, token).ConfigureAwait(false);
        }
        catch (Exception failed)
        {
            failure.TrySetResult(failed);
            return [];
        }
    }

    private async Task<Positions> StoreAsync(List<UploadRun> runs)
    {
        // In reverse, so that the oldest record of each partition is reported last.
        for (var index = runs.Count - 1; index >= 0; index--)
            context.Status.Storing(runs[index].Partition, runs[index].After.Next, runs[index].OldestMs);
        var modules = context.Modules.Select(module => module.Name).ToHashSet(StringComparer.Ordinal);
        var results = runs.SelectMany(run => run.Results).Where(result => modules.Contains(result.Module)).ToList();
        await writer.StoreAsync(results, token).ConfigureAwait(false);
        foreach (var (module, count) in results.CountBy(result => result.Module)) context.Status.Metrics.Stored(module, count);
        Positions positions = [];
        foreach (var run in runs) positions[run.Partition] = run.After;
        foreach (var (partition, position) in positions) context.Status.Stored(partition, position.Next);
        return positions;
    }

    private async Task<Positions> CommitAsync(Positions positions)
    {
        await offsets.SaveAsync(positions, token).ConfigureAwait(false);
        context.Status.Succeeded(HistoryOperation.Store);
        await Task.Delay(CommitInterval, token).ConfigureAwait(false);
        return positions;
    }
}
