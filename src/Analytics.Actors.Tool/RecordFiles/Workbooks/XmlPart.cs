using System.Globalization;
using System.IO.Compression;
using System.Text;
using System.Text.RegularExpressions;
using System.Xml;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Texts;

namespace Analytics.Actors.Tool.RecordFiles.Workbooks;

/// <summary>Reads the elements of one XML file in a workbook, in bounded memory. It ignores namespaces, which differ in Strict Open XML.</summary>
internal sealed partial class XmlPart : IDisposable
{
    private const int DepthMax = 100, ChunkBytes = 16 * 1024;

    // XmlReader holds a whole node in memory. A character takes at most ten bytes, as a character reference.
    private const int NodeBytesMax = 10 * WorkbookLimits.CellLengthMax;

    private readonly string file;
    private readonly string part;
    private readonly XmlReader reader;
    private readonly StringBuilder text = new();
    private long nodeBytes;

    public XmlPart(string file, ZipArchiveEntry entry, CancellationToken cancellation)
    {
        this.file = file;
        part = TableColumn.Shorten(entry.FullName);
        var settings = new XmlReaderSettings { CloseInput = true, IgnoreComments = true, IgnoreProcessingInstructions = true };
        reader = XmlReader.Create(new ChunkStream(Chunks(entry, cancellation)), settings);
    }

    /// <summary>The local name of the current element.</summary>
    public string Name => reader.LocalName;

    public int Depth => reader.Depth;

    /// <summary>Moves to the next element at any depth. Returns false at the end of the file.</summary>
    public bool Next()
    {
        while (Read())
            if (reader.NodeType == XmlNodeType.Element) return true;
        return false;
    }

    /// <summary>Moves to the next descendant of the element at a depth. Returns false at the end of that element.</summary>
    public bool NextWithin(int depth)
    {
        if (reader.Depth == depth && reader.IsEmptyElement) return false;
        while (Read() && reader.Depth > depth)
            if (reader.NodeType == XmlNodeType.Element) return true;
        return false;
    }

    /// <summary>Returns the attribute with a local name, or null.</summary>
    public string? Attribute(string name)
    {
        string? value = null;
        while (value is null && reader.MoveToNextAttribute())
            if (reader.LocalName == name && reader.Prefix != "xmlns") value = reader.Value;
        reader.MoveToElement();
        return value;
    }

    public int? Number(string attribute) => int.TryParse(Attribute(attribute), CultureInfo.InvariantCulture, out var number) ? number : null;

    /// <summary>Reads a value, or a string that may consist of formatted runs. It omits the phonetic reading of Japanese text.</summary>
    public string ReadText()
    {
        text.Clear();
        var depth = reader.Depth;
        if (Name == "v") AppendContent();
        var isPhonetic = false;
        while (Name != "v" && NextWithin(depth))
        {
            if (reader.Depth == depth + 1) isPhonetic = Name == "rPh";
            if (Name == "t" && !isPhonetic) AppendContent();
        }

        return Escape().Replace(text.ToString(), Unescape).Trim();

        static string Unescape(Match escape) => ((char)int.Parse(escape.ValueSpan[2..^1], NumberStyles.HexNumber, CultureInfo.InvariantCulture)).ToString();
    }

    public void Dispose() => reader.Dispose();

    private void AppendContent()
    {
        if (reader.IsEmptyElement) return;
        var depth = reader.Depth;
        while (Read() && reader.Depth > depth)
        {
            text.Append(reader.Value);
            if (text.Length > WorkbookLimits.CellLengthMax) throw TooLong();
        }
    }

    private bool Read()
    {
        nodeBytes = 0;
        return reader.Depth > DepthMax ? throw new InvalidDataException("its XML is nested too deeply") : reader.Read();
    }

    private IEnumerable<byte[]> Chunks(ZipArchiveEntry entry, CancellationToken cancellation)
    {
        using var content = entry.Open();
        var buffer = new byte[ChunkBytes];
        var length = 0L;
        while (content.Read(buffer) is > 0 and var count)
        {
            cancellation.ThrowIfCancellationRequested();
            nodeBytes += count;
            if (nodeBytes > NodeBytesMax) throw TooLong();
            length += count;
            yield return count == buffer.Length ? buffer : buffer[..count];
        }

        // ZipArchive verifies the checksum only if the entry has its declared length. A damaged digit must not become a wrong number.
        if (length != entry.Length) throw new InvalidDataException($"wrong length of {part}");
    }

    private BadArgumentsException TooLong() =>
        WorkbookLimits.Exceeded(file, $"a text in {part} exceeds the limit of {WorkbookLimits.CellLengthMax:N0} characters per cell");

    // Excel writes a character that XML does not preserve as _x000D_.
    [GeneratedRegex("_x[0-9A-Fa-f]{4}_")]
    private static partial Regex Escape();
}
