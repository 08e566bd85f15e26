namespace Analytics.Actors.Node.Texts;

/// <summary>The size limit for a part of a file that a reader must hold in memory as a whole.</summary>
/// <param name="Subject">The name of that part in messages.</param>
/// <param name="Advice">What the user can do about a longer part.</param>
internal sealed record TextLimit(int BytesMax, string Subject, string Advice)
{
    private const int Megabyte = 1024 * 1024;

    // The largest record, 512 MB, fits in a line even as base64. Decoding and parsing a value takes up to 16 times its size.
    private const int ValueMegabytesMax = 700, MemoryPerValueByte = 16;

    public static TextLimit Row { get; } = new(16 * Megabyte, "row", "Check that the file has one row per line");

    public static TextLimit Value { get; } = new(
        (int)Math.Clamp(GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / MemoryPerValueByte / Megabyte, 16, ValueMegabytesMax) * Megabyte,
        "line or JSON value",
        $"Write one record per line, and check that all brackets are closed. The limit grows with the available memory, up to {ValueMegabytesMax} MB");

    public string Size => $"{BytesMax / Megabyte} MB";

    public string Problem => $"the {Subject} is longer than the limit of {Size}. {Advice}";
}
