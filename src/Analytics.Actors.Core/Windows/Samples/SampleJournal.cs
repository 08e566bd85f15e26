using System.Text;
using Analytics.Actors.Core.Records.Binary;

namespace Analytics.Actors.Core.Windows.Samples;

/// <summary>
/// The samples that a window has accepted since its last snapshot, so that a checkpoint need not rewrite the window. The journal has
/// several levels, each stored in its own row. A full level is appended to the next one, and a new snapshot replaces all levels when the
/// last one is full.
/// </summary>
internal sealed class SampleJournal
{
    /// <summary>The size limit of each level in bytes. Larger levels write fewer bytes per sample, but take more memory.</summary>
    private static readonly int[] Capacities = [128, 500, 1_300, 2_400];

    // The snapshot size for which the limits are tuned.
    private const double ReferenceSnapshotBytes = 80_000;

    private const int PrefixBytesMax = 5, SpareBytes = 32;

    private readonly byte[][] levels = [.. Capacities.Select(_ => Array.Empty<byte>())];
    private int changedLevels;

    // Every sample is appended to the first level, so its array has spare capacity and is reused.
    private int firstLength;

    // For a larger snapshot, each level is larger than the previous one by this additional factor. The last level grows with the snapshot.
    private double growth = 1;

    public static int LevelCount => Capacities.Length;

    /// <summary>True if the next checkpoint must write a snapshot. Samples are not journaled until then.</summary>
    public bool NeedsSnapshot { get; private set; } = true;

    /// <summary>The time that the times of entries are relative to.</summary>
    public long EpochMs { get; private set; }

    public long SizeBytes
    {
        get
        {
            var bytes = 0L;
            foreach (var level in levels) bytes += level.Length;
            return bytes;
        }
    }

    /// <summary>The entries of the first level. They are valid until the journal changes.</summary>
    public ReadOnlyMemory<byte> First => levels[0].AsMemory(0, firstLength);

    /// <summary>The entries of a level after the first one.</summary>
    public byte[] this[int level] => levels[level];

    public void Add(string key, in Sample sample, ReadOnlySpan<double> values, SampleBuffers buffers)
    {
        if (NeedsSnapshot) return;
        buffers.Codec.Reset(EpochMs);
        var encoded = buffers.Encoded.AsSpan(0, buffers.Codec.Write(sample, values, buffers.Encoded));
        var keyBytes = Encoding.UTF8.GetByteCount(key);
        var lengthMax = firstLength + PrefixBytesMax + keyBytes + encoded.Length;
        if (lengthMax > levels[0].Length) Array.Resize(ref levels[0], Math.Max(lengthMax + SpareBytes, Capacities[0]));
        Varints.WriteSigned(keyBytes, levels[0], ref firstLength);
        firstLength += Encoding.UTF8.GetBytes(key, levels[0].AsSpan(firstLength));
        encoded.CopyTo(levels[0].AsSpan(firstLength));
        firstLength += encoded.Length;
        for (var level = 0; !NeedsSnapshot && IsFull(level); level++)
        {
            if (level == LevelCount - 1)
            {
                RequireSnapshot();
            }
            else
            {
                levels[level + 1] = [.. levels[level + 1], .. EntriesOf(level)];
                if (level == 0) firstLength = 0;
                else levels[level] = [];
                changedLevels = Math.Max(changedLevels, level + 2);
            }
        }
    }

    public void RequireSnapshot()
    {
        NeedsSnapshot = true;
        Array.Fill(levels, []);
        firstLength = 0;
    }

    /// <summary>Starts an empty journal after a snapshot.</summary>
    public void Restart(long epochMs)
    {
        NeedsSnapshot = false;
        EpochMs = epochMs;
        changedLevels = LevelCount;
    }

    /// <summary>Adapts the size limits of the levels to the size of the snapshot.</summary>
    public void ScaleTo(int snapshotBytes) => growth = Math.Pow(Math.Max(1, snapshotBytes / ReferenceSnapshotBytes), 1.0 / LevelCount);

    /// <summary>Returns how many levels, counted from the first, have changed since the last call.</summary>
    public int TakeChangedLevels()
    {
        var changed = changedLevels;
        changedLevels = 0;
        return changed;
    }

    /// <summary>
    /// Restores the levels, and returns the key of each entry, oldest first. The samples of the entries are appended to the list.
    /// </summary>
    public List<string> Restore(long epochMs, IEnumerable<byte[]> stored, SampleCodec codec, SampleList into)
    {
        NeedsSnapshot = false;
        EpochMs = epochMs;
        stored.ToArray().CopyTo(levels, 0);
        firstLength = levels[0].Length;
        List<string> keys = [];
        foreach (var level in Enumerable.Reverse(levels))
        {
            for (var at = 0; at < level.Length;)
            {
                var length = (int)Varints.ReadSigned(level, ref at);
                keys.Add(Encoding.UTF8.GetString(level, at, length));
                at += length;
                codec.Reset(epochMs);
                codec.Read(level, ref at, into);
            }
        }

        return keys;
    }

    private ReadOnlySpan<byte> EntriesOf(int level) => level == 0 ? First.Span : levels[level];

    private bool IsFull(int level) =>
        EntriesOf(level).Length is var length && length > Capacities[level] && length > Capacities[level] * Math.Pow(growth, level + 1);
}
