using Analytics.Actors.Engine.Brokers;
using Analytics.Actors.Engine.Positions;
using Analytics.Actors.Kafka;

namespace Analytics.Actors.Node.Hosting.Brokers;

/// <summary>Executes the searches of a switch on the brokers. It reads a few partitions at a time, which bounds the memory.</summary>
/// <param name="limit">The maximum number of records to read in one partition.</param>
/// <param name="report">Receives a line of progress every two seconds.</param>
internal sealed class MirrorReader(KafkaClientOptions kafka, string group, PositionLookup lookup, long limit, Action<string> report, TimeProvider time)
{
    private const int PartitionsAtOnce = 16, BufferBytes = 64 * 1024 * 1024;

    private static readonly TimeSpan ReportInterval = TimeSpan.FromSeconds(2);

    private long reportedAt = time.GetTimestamp();
    private long readCount;

    /// <summary>Searches for the positions of each source, and passes each finished search on.</summary>
    /// <param name="sources">The sources with the ranges of their logs. A partition that does not exist has an empty range.</param>
    public async Task SearchAsync(IReadOnlyList<(StoredSource Source, LogRange Log)> sources, Action<MirrorSearch> finished, CancellationToken cancellation)
    {
        var finishedCount = 0;
        foreach (var some in sources.Chunk(PartitionsAtOnce))
        {
            var searches = Array.ConvertAll(some, one => new MirrorSearch(one.Source, one.Log, limit));
            await BeginAsync(searches).ConfigureAwait(false);
            await Task.Run(() => ReadAll(searches), cancellation).ConfigureAwait(false);
        }

        void ReadAll(MirrorSearch[] searches)
        {
            var ranges = Array.ConvertAll(searches, search => new OffsetRange(search.Source.Partition, search.From, search.Log.High));
            using var reader = new RangeReader(kafka, group, ranges, cancellation, BufferBytes);
            foreach (var (range, search) in searches.Index())
            {
                while (reader.Take(range) is { } fetched && search.Add(MirrorRecord.Of(fetched.Record))) Count(finishedCount, sources.Count);
                reader.Abandon(range);
                finished(search);
                finishedCount++;
            }
        }
    }

    private async Task BeginAsync(MirrorSearch[] searches)
    {
        var timed = searches.Where(search => search.Timestamp is not null && search.Log.Low < search.Log.High).ToList();
        var indexed = await lookup.IndexedOffsetsAsync(timed.ToDictionary(search => search.Source.Partition, search => search.Timestamp!.Value))
            .ConfigureAwait(false);
        foreach (var search in timed) search.BeginAt(indexed[search.Source.Partition] ?? search.Log.High);
    }

    private void Count(int finishedCount, int sourceCount)
    {
        readCount++;
        if (time.GetElapsedTime(reportedAt) < ReportInterval) return;
        reportedAt = time.GetTimestamp();
        report(FormattableString.Invariant($"Searched {finishedCount} of {sourceCount} partitions, and read {readCount:#,0} records."));
    }
}
