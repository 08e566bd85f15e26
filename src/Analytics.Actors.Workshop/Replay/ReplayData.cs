using Analytics.Actors.Node.Configuration;

namespace Analytics.Actors.Workshop.Replay;

/// <summary>
/// Streams published charging station measurements as source records in event-time order. The same options produce the same bytes. Memory use does
/// not grow with the number of records, except for session files, which are sorted in memory. The README of the data directory describes the files
/// and their topics. See <see cref="MelbourneReplay"/> and <see cref="SessionReplay"/> for the record contents.
/// </summary>
internal static class ReplayData
{
    /// <summary>Returns the records of a data directory. Files are opened when the enumeration begins.</summary>
    /// <exception cref="BadArgumentsException">A file is missing or malformed. The exception is thrown during the enumeration.</exception>
    public static IEnumerable<ReplayRecord> Read(string directory, ReplayOptions? options = null)
    {
        options ??= new ReplayOptions();
        if (options.HoursBetweenPushes is < 1 or > 24 || 24 % options.HoursBetweenPushes != 0)
            throw new ArgumentOutOfRangeException(nameof(options), options.HoursBetweenPushes, "The number of hours between pushes must be a divisor of 24.");
        var sources = new List<IEnumerable<ReplayRecord>>();
        if (options.Melbourne) sources.Add(MelbourneReplay.Records(directory, options));
        if (options.Epfl) sources.Add(SessionReplay.Epfl(directory, options));
        if (options.Boulder) sources.Add(SessionReplay.Boulder(directory, options));
        return Merge(sources);
    }

    /// <summary>Merges sequences that are each in event-time order. For equal times, the earlier sequence comes first.</summary>
    private static IEnumerable<ReplayRecord> Merge(List<IEnumerable<ReplayRecord>> sources)
    {
        var open = new List<IEnumerator<ReplayRecord>>();
        try
        {
            foreach (var source in sources)
            {
                var records = source.GetEnumerator();
                if (records.MoveNext()) open.Add(records);
                else records.Dispose();
            }

            while (open.MinBy(records => records.Current.TimestampMs) is { } next)
            {
                yield return next.Current;
                if (next.MoveNext()) continue;
                next.Dispose();
                open.Remove(next);
            }
        }
        finally
        {
            foreach (var records in open) records.Dispose();
        }
    }
}
