using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Text;
using Analytics.Actors.Core.Times;

namespace Analytics.Actors.Tool.RecordFiles.Logs;

/// <summary>A <see cref="LoggedFrame"/> in UTF-8.</summary>
/// <param name="Time">The log time, if it could be parsed without the evidence of other lines.</param>
/// <param name="TimeText">The log time if <paramref name="Time"/> is null.</param>
internal readonly record struct BufferedFrame(long Line, ParsedTime? Time, string TimeText, byte[] Charger, byte[] Prefix, byte[] Json)
{
    public static BufferedFrame Of(LoggedFrame frame) => new(
        frame.Line, null, frame.Time, Encoding.UTF8.GetBytes(frame.Charger), Encoding.UTF8.GetBytes(frame.Prefix.ToString()),
        Encoding.UTF8.GetBytes(frame.Json));
}

/// <summary>Keeps parsed frames in the order of the log until their time zone is known. Full blocks go to a temporary file.</summary>
internal sealed class FrameBuffer(bool keepsPrefixes) : IDisposable
{
    private const int BlockBytes = 2 * 1024 * 1024;

    private readonly List<int> blockLengths = [];
    private byte[] block = new byte[BlockBytes];
    private int length;
    private FileStream? file;

    public void Add(in LoggedFrame frame, ParsedTime? time)
    {
        var timeText = time is null ? frame.Time : "";
        var prefix = keepsPrefixes ? frame.Prefix.Span : [];
        var bytesMax = Unsafe.SizeOf<Header>() + Encoding.UTF8.GetMaxByteCount(timeText.Length + frame.Charger.Length + prefix.Length + frame.Json.Length);
        if (length + bytesMax > block.Length) Spill();
        if (bytesMax > block.Length) block = new byte[bytesMax];
        var header = block.AsSpan(length);
        length += Unsafe.SizeOf<Header>();
        MemoryMarshal.Write(header, new Header(frame.Line, time, Append(timeText), Append(frame.Charger), Append(prefix), Append(frame.Json)));
    }

    /// <summary>Only one enumeration can be in progress. Do not add frames afterwards.</summary>
    public IEnumerable<BufferedFrame> Read()
    {
        if (file is not null)
        {
            var stored = new byte[block.Length];
            file.Position = 0;
            foreach (var storedLength in blockLengths)
            {
                file.ReadExactly(stored, 0, storedLength);
                for (var position = 0; position < storedLength;) yield return ReadFrame(stored, ref position);
            }
        }

        for (var position = 0; position < length;) yield return ReadFrame(block, ref position);
    }

    public void Dispose() => file?.Dispose();

    private static BufferedFrame ReadFrame(ReadOnlySpan<byte> bytes, ref int position)
    {
        var (line, time, timeEnd, chargerEnd, prefixEnd, jsonEnd) = MemoryMarshal.Read<Header>(bytes[position..]);
        var timeText = Encoding.UTF8.GetString(bytes[(position + Unsafe.SizeOf<Header>())..timeEnd]);
        position = jsonEnd;
        return new BufferedFrame(
            line, time, timeText, bytes[timeEnd..chargerEnd].ToArray(), bytes[chargerEnd..prefixEnd].ToArray(), bytes[prefixEnd..jsonEnd].ToArray());
    }

    private int Append(ReadOnlySpan<char> text) => length += Encoding.UTF8.GetBytes(text, block.AsSpan(length));

    private void Spill()
    {
        file ??= TemporaryFile.Create();
        try
        {
            file.Write(block, 0, length);
            file.Flush();
        }
        catch (IOException cause)
        {
            throw TemporaryFile.NotWritable(cause);
        }

        blockLengths.Add(length);
        length = 0;
    }

    // The texts follow the header. Their ends are positions in the block.
    [StructLayout(LayoutKind.Auto)]
    private readonly record struct Header(long Line, ParsedTime? Time, int TimeEnd, int ChargerEnd, int PrefixEnd, int JsonEnd);
}
