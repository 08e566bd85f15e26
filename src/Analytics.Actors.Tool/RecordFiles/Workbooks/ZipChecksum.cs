namespace Analytics.Actors.Tool.RecordFiles.Workbooks;

/// <summary>Computes the CRC-32 of a ZIP entry. <c>ZipArchive</c> does not verify it, so a damaged digit would become a wrong number.</summary>
internal static class ZipChecksum
{
    private const uint Polynomial = 0xEDB88320;

    private static readonly uint[] Table = [.. Enumerable.Range(0, 256).Select(value => RemainderOf((uint)value))];

    /// <param name="checksum">The checksum of the preceding bytes, or 0 at the start.</param>
    public static uint Append(uint checksum, ReadOnlySpan<byte> bytes)
    {
        var remainder = ~checksum;
        foreach (var value in bytes) remainder = Table[(byte)(remainder ^ value)] ^ (remainder >> 8);
        return ~remainder;
    }

    private static uint RemainderOf(uint value)
    {
        for (var bit = 0; bit < 8; bit++) value = (value >> 1) ^ ((value & 1) * Polynomial);
        return value;
    }
}
