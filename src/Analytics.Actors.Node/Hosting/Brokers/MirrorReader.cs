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
            // A finished search leaves the queue, which frees its records.
            var searches = new Queue<MirrorSearch>(some.Select(one => new MirrorSearch(one.Source, one.Log, limit)));
            await BeginAsync(searches).ConfigureAwait(false);
            await Task.Run(() => ReadAll(searches), cancellation).ConfigureAwait(false);
        }

        void ReadAll(Queue<MirrorSearch> searches)
        {
            var ranges = searches.Select(search => new OffsetRange(search.Source.Partition, search.From, search.Log.High)).ToList();
            using var reader = new RangeReader(kafka, group, ranges, cancellation, BufferBytes);
            for (var range = 0; searches.TryDequeue(out var search); range++)
            {
                while (reader.Take(range) is { } fetched && search.Add(MirrorRecord.Of(fetched.Record, HashOf(fetched.Headers))))
                    Count(finishedCount, sources.Count);
                reader.Abandon(range);
                finished(search);
                finishedCount++;
            }
        }
    }

    private static int HashOf(IReadOnlyList<RecordHeader> headers)
    {
        var hash = new HashCode();
        foreach (var header in headers)
        {
            hash.Add(header.Name, StringComparer.Ordinal);
            hash.AddBytes(header.Value);
        }

        return hash.ToHashCode();
    }

    // One request serves all partitions whose unit of time is known. The lookup for any unit takes several requests per partition.
    private async Task BeginAsync(IEnumerable<MirrorSearch> searches)
    {
        var timed = searches.Where(search => search.SinceMs is not null && search.Log.Low < search.Log.High).ToList();
        var timestamps = timed.Where(search => search.Timestamp is not null).ToDictionary(search => search.Source.Partition, search => search.Timestamp!.Value);
        var indexed = await lookup.IndexedOffsetsAsync(timestamps).ConfigureAwait(false);
        foreach (var search in timed)
        {
            var partition = search.Source.Partition;
            search.BeginAt(indexed.GetValueOrDefault(partition) ?? (await lookup.FindTimeAsync(partition, search.SinceMs!.Value).ConfigureAwait(false)).Offset);
        }
    }

    private void Count(int finishedCount, int sourceCount)
    {
        readCount++;
        if (time.GetElapsedTime(reportedAt) < ReportInterval) return;
        reportedAt = time.GetTimestamp();
        report(FormattableString.Invariant($"Searched {finishedCount} of {sourceCount} partitions, and read {readCount:#,0} records."));
    }
}
