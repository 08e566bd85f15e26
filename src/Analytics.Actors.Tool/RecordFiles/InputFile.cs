using System.IO.Compression;
using System.Text;
using System.Text.Json;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Texts;
using Analytics.Actors.Node.Tracing;

namespace Analytics.Actors.Tool.RecordFiles;

/// <summary>The format of a file of records.</summary>
internal enum FileFormat { Json, Csv, Parquet }

/// <summary>A file of records that can be read several times. Input from a pipe is copied to a temporary file.</summary>
internal sealed class InputFile : IDisposable
{
    private const int BeginningBytes = 16 * 1024;

    private readonly string path;
    private readonly string? encoding;
    private bool isValidated;
    private FileStream? extracted;

    private InputFile(string path, FileStream content, string? encoding) => (this.path, Content, this.encoding) = (path, content, encoding);

    /// <summary>The name for messages.</summary>
    public string Name => path == "-" ? "standard input" : path;

    public FileStream Content { get; }

    /// <param name="path">The path, or <c>-</c> for standard input.</param>
    /// <param name="standardInput">Replaces the standard input of the process.</param>
    public static InputFile Open(string path, string? encoding, Stream? standardInput = null)
    {
        InputFiles.CheckEncoding(encoding);
        if (path != "-" && !File.Exists(path))
            throw new BadArgumentsException($"--records {path}: {(Directory.Exists(path) ? "is a directory, not a file" : "the file does not exist")}.");
        try
        {
            // A spreadsheet keeps its file open for writing.
            var source = path == "-" ? standardInput ?? Console.OpenStandardInput() : new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite);
            if (source is FileStream { CanSeek: true } file) return new InputFile(path, file, encoding);
            using (source)
            {
                var copy = TemporaryFile.Create();
                source.CopyTo(copy);
                return new InputFile(path, copy, encoding);
            }
        }
        catch (Exception wrong) when (wrong is IOException or UnauthorizedAccessException)
        {
            throw new BadArgumentsException($"--records {path}: cannot read the file: {wrong.Message}");
        }
    }

    /// <summary>Detects the format from the content. The extension decides only whether a text that is not JSON is a table.</summary>
    public FileFormat Format()
    {
        var beginning = new byte[BeginningBytes];
        var length = Guarded(() => Bytes().ReadAtLeast(beginning, BeginningBytes, throwOnEndOfStream: false));
        return FormatOf(path, beginning.AsSpan(0, length));
    }

    public static bool IsGzip(ReadOnlySpan<byte> beginning) => beginning is [0x1F, 0x8B, ..];

    public static FileFormat FormatOf(string path, ReadOnlySpan<byte> beginning)
    {
        // An encrypted Parquet file begins with PARE, as the name of a CSV column may.
        if (beginning.StartsWith("PAR1"u8) || (beginning.StartsWith("PARE"u8) && beginning.Contains((byte)0))) return FileFormat.Parquet;
        if (beginning is [(byte)'P', (byte)'K', 3, 4, ..] or [0xD0, 0xCF, 0x11, 0xE0, ..])
            throw new BadArgumentsException($"{path} is a spreadsheet or a ZIP archive. Save the sheet as CSV, or extract the archive.");
        var extension = Path.GetExtension(path.EndsWith(".gz", StringComparison.OrdinalIgnoreCase) ? path[..^3] : path).ToUpperInvariant();
        if (extension is ".JSON" or ".JSONL" or ".NDJSON") return FileFormat.Json;
        // Only ASCII characters matter here, so removing the zero bytes is enough to read UTF-16.
        var lines = Encoding.UTF8.GetString(beginning).Replace("\0", "", StringComparison.Ordinal).TrimStart('\uFFFD', '\uFEFF')
            .Split(['\r', '\n'], StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
        if (lines.Length == 0 || lines[0][0] is '{' or '[' || ConsoleLine.Is(lines[0]) || ConsoleLine.IsWarning(lines[0])) return FileFormat.Json;
        if (extension is ".CSV" or ".TSV") return FileFormat.Csv;
        var isJson = lines[0][0] == '/' || IsJsonSequence(lines[0]) || lines.Any(line => line[0] is '{' or '[' or '｛' or '［');
        return !isJson && lines.Any(line => line.AsSpan().ContainsAny(CsvTable.Separators)) ? FileFormat.Csv : FileFormat.Json;
    }

    /// <summary>Returns the decoded text from the beginning, in chunks of whole lines. Only one enumeration can be in progress.</summary>
    /// <param name="limit">The limit for a line. The default is the limit for JSON.</param>
    public IEnumerable<string> Text(TextLimit? limit = null)
    {
        using var chunks = TextChunks.Read(Guarded(Bytes), encoding, limit ?? TextLimit.Value).GetEnumerator();
        while (Guarded(chunks.MoveNext)) yield return chunks.Current;
    }

    /// <summary>Returns the bytes as a seekable stream, which this object owns. A gzip file is extracted to a temporary file.</summary>
    public Stream Decompressed() => extracted ?? Guarded(() =>
    {
        if (Bytes() is not GZipStream gzip) return Content;
        extracted = TemporaryFile.Create();
        using (gzip) gzip.CopyTo(extracted);
        return extracted;
    });

    public void Dispose()
    {
        extracted?.Dispose();
        Content.Dispose();
    }

    private Stream Bytes()
    {
        Content.Position = 0;
        var isGzip = IsGzip([(byte)Content.ReadByte(), (byte)Content.ReadByte()]);
        Content.Position = 0;
        if (!isGzip) return Content;
        if (!isValidated) GzipCheck.Validate(Content);
        (isValidated, Content.Position) = (true, 0);
        return new GZipStream(Content, CompressionMode.Decompress, leaveOpen: true);
    }

    private T Guarded<T>(Func<T> read)
    {
        try
        {
            return read();
        }
        catch (NotReadableException wrong)
        {
            throw new BadArgumentsException($"{Name} {wrong.Location}: {wrong.Advice(path, hasOption: true)}");
        }
        catch (InvalidDataException)
        {
            throw new BadArgumentsException($"{Name}: the gzip data is damaged or truncated. Copy or create the file again.");
        }
        catch (IOException wrong)
        {
            throw new BadArgumentsException($"--records {path}: cannot read the file: {wrong.Message}");
        }
    }

    private static bool IsJsonSequence(string line)
    {
        try
        {
            var reader = new Utf8JsonReader(Encoding.UTF8.GetBytes(line), new JsonReaderOptions { AllowMultipleValues = true });
            while (reader.Read()) reader.Skip();
            return !line.Contains('\t', StringComparison.Ordinal);
        }
        catch (JsonException)
        {
            return false;
        }
    }
}
