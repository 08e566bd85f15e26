using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Node.Tracing;

namespace Analytics.Actors.Tool.RecordFiles.Logs;

/// <summary>Removes the frames that several files contain. A frame that one file repeats stays as often as that file has it.</summary>
internal static class FileOverlap
{
    // Copies of a frame have the same time, so they are close to each other. Without log times, they are at most a few frames apart.
    private const int RememberedMin = 2_048, RememberedMax = 500_000;

    /// <param name="records">Sorted by time. The offset of a record is the number of its file.</param>
    public static IEnumerable<RecordedLine> Remove(IEnumerable<RecordedLine> records)
    {
        Dictionary<Identity, Copies> older = [], recent = [];
        long? previousMs = null;
        foreach (var record in records)
        {
            if (recent.Count >= (record.TimestampMs is null || record.TimestampMs != previousMs ? RememberedMin : RememberedMax))
                (older, recent) = (recent, []);
            previousMs = record.TimestampMs;
            var identity = new Identity(record.TimestampMs, Checksum.Of(record.Key), Checksum.Of(record.Value));
            var known = recent.TryGetValue(identity, out var found) ? found : older.GetValueOrDefault(identity);
            var count = known.File == record.Offset ? known.InFile + 1 : 1;
            recent[identity] = new Copies(record.Offset, count, Math.Max(known.Kept, count));
            if (count > known.Kept) yield return record;
        }
    }

    private readonly record struct Identity(long? TimeMs, uint Charger, uint Frame);

    /// <param name="InFile">The number of copies in the file that had the latest one.</param>
    private readonly record struct Copies(long? File, int InFile, int Kept);
}
