using System.Globalization;
using static Analytics.Actors.Tests.Storage.ReleasedStore;

namespace Analytics.Actors.Tests.Storage;

/// <summary>
/// Applies the patches in the table <c>entity</c> of a released store. The format is decoded here, so that a test does not depend on the reader that
/// it checks.
/// </summary>
internal static class ReleasedPatches
{
    /// <summary>A patch has the kind of its base plus this number.</summary>
    public const int KindOffset = 16;

    public static bool IsPatch(object[] row) => KindOf(row) > KindOffset;

    /// <param name="entities">The rows: shard, kind, key, state.</param>
    public static void Apply(List<object[]> entities)
    {
        foreach (var patch in entities.FindAll(IsPatch))
        {
            var row = entities.Single(row => Line(row[..3]) == Line(patch[0], KindOf(patch) - KindOffset, patch[2]));
            row[3] = Expand((byte[])row[3], (byte[])patch[3]);
        }

        entities.RemoveAll(IsPatch);
    }

    private static int KindOf(object[] row) => Convert.ToInt32(row[1], CultureInfo.InvariantCulture);

    // After the checksum, each step has literal bytes, a length to copy, and the zigzag-encoded distance from the previous copy.
    private static byte[] Expand(byte[] from, byte[] patch)
    {
        using var reader = new BinaryReader(new MemoryStream(patch[sizeof(uint)..]));
        List<byte> state = [];
        for (var position = 0; reader.BaseStream.Position < reader.BaseStream.Length;)
        {
            state.AddRange(reader.ReadBytes(reader.Read7BitEncodedInt()));
            var (count, distance) = (reader.Read7BitEncodedInt(), reader.Read7BitEncodedInt());
            position += distance % 2 == 0 ? distance / 2 : -(distance + 1) / 2;
            state.AddRange(from.AsSpan(position, count));
            position += count;
        }

        return [.. state];
    }
}
