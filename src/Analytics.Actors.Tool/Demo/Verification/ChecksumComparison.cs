using System.Globalization;
using System.Runtime.InteropServices;
using Analytics.Actors.Core;
using Analytics.Actors.Node.Http.Contract;

namespace Analytics.Actors.Tool.Demo.Verification;

/// <summary>What one shard reports as applied from one source partition: the number of station events and the XOR of their position hashes.</summary>
internal readonly record struct AppliedChecksum(int Shard, string Topic, int Partition, long Count, ulong Hash)
{
    /// <summary>
    /// Creates a checksum from a shard's deduplication offset for a source partition. The incarnation is ignored, because the ledger sums over
    /// incarnations.
    /// </summary>
    public static AppliedChecksum Of(ShardId shard, SourcePartition source, long count, ulong hash) =>
        new(shard.Value, source.Topic, source.Partition, count, hash);

    /// <summary>Creates a checksum from an entry of <c>/api/v1/marks</c>.</summary>
    public static AppliedChecksum Of(MarkView mark) =>
        new(mark.Shard, mark.Topic, mark.Partition, mark.AppliedCount, ulong.Parse(mark.AppliedHash, NumberStyles.HexNumber, CultureInfo.InvariantCulture));
}

/// <summary>Identifies a checksum by shard and source partition.</summary>
internal readonly record struct ChecksumKey(int Shard, string Topic, int Partition);

/// <summary>
/// An order-independent checksum of station events: their count and the XOR of their position hashes. Every missing or duplicated event changes it.
/// </summary>
internal readonly record struct EventChecksum(long Count, ulong Hash)
{
    public EventChecksum With(EventOffset place) => new(Count + 1, Hash ^ place.Hash());
    public EventChecksum Without(EventOffset place) => new(Count - 1, Hash ^ place.Hash());
}

/// <summary>A shard and source partition whose applied station events differ from the acknowledged ones.</summary>
/// <param name="Explanation">The position of the missing or duplicated event if the hashes identify it; otherwise empty.</param>
internal sealed record ChecksumMismatch(ChecksumKey Key, EventChecksum Expected, EventChecksum Applied, long Lost, long Duplicated, string Explanation);

/// <summary>
/// Compares the checksums of the acknowledged station events with those that the shards applied. The counts give the number of lost or duplicated
/// events. If only the hashes differ, at least one event was lost and one duplicated.
/// </summary>
internal static class ChecksumComparison
{
    /// <summary>Returns the known event offsets of one shard and source partition, and whether they are complete.</summary>
    public delegate (IEnumerable<EventOffset> Places, bool AreAll) PlacesOf(ChecksumKey key);

    public static IReadOnlyList<ChecksumMismatch> Compare(
        IReadOnlyDictionary<ChecksumKey, EventChecksum> expected, IReadOnlyDictionary<ChecksumKey, EventChecksum> applied, PlacesOf places)
    {
        var differences = new List<ChecksumMismatch>();
        foreach (var key in expected.Keys.Union(applied.Keys))
        {
            var expectedSum = expected.GetValueOrDefault(key);
            var appliedSum = applied.GetValueOrDefault(key);
            if (expectedSum != appliedSum) differences.Add(Explain(key, expectedSum, appliedSum, places));
        }

        differences.Sort((left, right) =>
            (left.Key.Topic, left.Key.Partition, left.Key.Shard).CompareTo((right.Key.Topic, right.Key.Partition, right.Key.Shard)));
        return differences;
    }

    /// <summary>Combines the checksums of each shard and partition across incarnations and logs. Only source topics are included.</summary>
    public static Dictionary<ChecksumKey, EventChecksum> Sum(IEnumerable<AppliedChecksum> checksums, Func<string, bool> isSource)
    {
        var sum = new Dictionary<ChecksumKey, EventChecksum>();
        foreach (var checksum in checksums)
        {
            if (!isSource(checksum.Topic) || checksum is { Count: 0, Hash: 0 }) continue;
            ref var total = ref CollectionsMarshal.GetValueRefOrAddDefault(sum, new ChecksumKey(checksum.Shard, checksum.Topic, checksum.Partition), out _);
            total = new EventChecksum(total.Count + checksum.Count, total.Hash ^ checksum.Hash);
        }

        return sum;
    }

    private static ChecksumMismatch Explain(ChecksumKey key, EventChecksum expected, EventChecksum applied, PlacesOf places)
    {
        var more = applied.Count - expected.Count;
        var lost = Math.Max(0, -more);
        var duplicated = Math.Max(0, more);
        var explanation = "";
        if (more == 0)
        {
            lost = duplicated = 1;
        }
        else if (more is 1 or -1)
        {
            // One missing or duplicated event changes the XOR by exactly its own hash.
            var hash = expected.Hash ^ applied.Hash;
            var (known, areAll) = places(key);
            var found = known.Where(place => place.Hash() == hash).Take(1).ToArray();
            if (found.Length == 1)
            {
                explanation = $"{(more < 0 ? "missing" : "repeated")}: {key.Topic}:{key.Partition}:{found[0].Offset}, item {found[0].Index}";
            }
            else if (areAll && more < 0)
            {
                // No single missing event explains the difference, so at least two are missing and another was duplicated.
                lost++;
                duplicated++;
            }
            else if (areAll)
            {
                explanation = $"{key.Topic}[{key.Partition}], shard {key.Shard}: an applied station event matches no acknowledged record";
            }
        }

        return new ChecksumMismatch(key, expected, applied, lost, duplicated, explanation);
    }
}
