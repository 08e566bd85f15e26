using System.IO.Compression;
using System.Text;
using System.Text.Json;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Texts;
using Analytics.Actors.Node.Tracing;
using Analytics.Actors.Tool.RecordFiles.Logs;
using Analytics.Actors.Tool.RecordFiles.Workbooks;

namespace Analytics.Actors.Tool.RecordFiles;

/// <summary>The format of a file of records.</summary>
internal enum FileFormat { Json, Csv, Parquet, Workbook, OcppLog }

/// <summary>
/// A file of records, or a folder of Parquet files, that can be read several times. Input from a pipe is copied to a temporary file.
/// </summary>
internal sealed class InputFile : IDisposable
{
    private const int BeginningBytes = 16 * 1024;

    private readonly string path;
    private readonly string? encoding;
    private bool isValidated;
    private FileStream? extracted;

    private InputFile(string path, FileStream content, string? encoding)
    {
        this.path = path;
        Content = content;
        this.encoding = encoding;
    }

    /// <summary>The name for messages.</summary>
    public string Name => path == "-" ? "standard input" : path;

    /// <inheritdoc cref="FileSettings.HasOptions"/>
    public bool HasOptions { get; set; } = true;

    /// <summary>The bytes of the file, or of a folder's first Parquet file.</summary>
    public FileStream Content { get; }

    /// <param name="path">The path, or <c>-</c> for standard input.</param>
    /// <param name="standardInput">Replaces the standard input of the process.</param>
    public static InputFile Open(string path, string? encoding, Stream? standardInput = null)
    {
        InputFiles.CheckEncoding(encoding);
        if (path != "-" && !Path.Exists(path)) throw new BadArgumentsException($"--records {path}: the file does not exist.");
        try
        {
            var first = !IsFolder(path) ? path : ParquetFolder.FirstFile(path)
                ?? throw new BadArgumentsException(
                    $"--records {path}: is a directory without Parquet files. Pass each of its files with --records.");
            // A spreadsheet keeps its file open for writing.
            var source = path == "-" ? standardInput ?? Console.OpenStandardInput()
                : new FileStream(first, FileMode.Open, FileAccess.Read, FileShare.ReadWrite);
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
    /// <param name="separator">The separator that the user has specified. It makes such a text a table, whatever its extension is.</param>
    public FileFormat Format(char? separator = null)
    {
        var format = IsFolder(path) ? FileFormat.Parquet : FormatOf(path, Beginning(), separator);
        if (format is FileFormat.Parquet or FileFormat.Workbook) return format;
        // The first frame of a log may follow any number of other lines.
        return format != FileFormat.OcppLog && IsPlainText() && !LogRecognition.HasHeader(WholeLines(LinesOf(Beginning())))
            && new TextLog(Lines).Frames().Any()
            ? FileFormat.OcppLog
            : format;
    }

    /// <summary>Returns true if the file is uncompressed text that is not in UTF-16, and is not named as a table.</summary>
    public bool CanGrowByLines()
    {
        var beginning = Beginning();
        return Bytes() == Content && !JsonValues.IsWide(beginning) && !IsParquet(beginning) && !IsWorkbook(beginning)
            && ExtensionOf(path) is not (".CSV" or ".TSV");
    }

    /// <param name="format">The format of a table.</param>
    /// <param name="isField">Returns true for a name that the pipeline reads. Such names identify the header.</param>
    public ITable Table(FileFormat format, Func<string, bool> isField, FileSettings settings) => new CleanedTable(format switch
    {
        FileFormat.Parquet =>
            IsFolder(path) ? Guarded(() => new ParquetFolder(path, settings.Error)) : new ParquetTable(this, settings.Error),
        FileFormat.Workbook => new SheetTable(this, isField, settings),
        _ => new CsvTable(this, isField, settings),
    }, settings);

    /// <summary>Returns true if the file does not begin as JSON does, and its name does not say that it is JSON or a table.</summary>
    public bool IsPlainText() => IsPlainText(path, Beginning());

    public static bool IsPlainText(string path, ReadOnlySpan<byte> beginning) =>
        !IsParquet(beginning) && !IsWorkbook(beginning) && ExtensionOf(path) is not (".JSON" or ".JSONL" or ".NDJSON" or ".CSV" or ".TSV")
        && LinesOf(beginning) is [var first, ..] && !IsConsoleLine(first) && !LogRecognition.BeginsAsJson(first) && !IsJsonSequence(first);

    public static bool IsGzip(ReadOnlySpan<byte> beginning) => beginning is [0x1F, 0x8B, ..];

    public static FileFormat FormatOf(string path, ReadOnlySpan<byte> beginning, char? separator)
    {
        if (IsParquet(beginning)) return FileFormat.Parquet;
        if (IsWorkbook(beginning)) return FileFormat.Workbook;
        var extension = ExtensionOf(path);
        if (extension is ".JSON" or ".JSONL" or ".NDJSON") return FileFormat.Json;
        var lines = LinesOf(beginning);
        if (lines.Length == 0 || IsConsoleLine(lines[0])) return FileFormat.Json;
        var isTable = extension is ".CSV" or ".TSV";
        if (LogRecognition.IsLog(WholeLines(lines), isTable)) return FileFormat.OcppLog;
        if (lines[0][0] is '{' or '[') return FileFormat.Json;
        if (isTable || (separator is { } sign && lines[0][0] != '/' && lines.Any(line => line.Contains(sign, StringComparison.Ordinal))))
            return FileFormat.Csv;
        var isJson = lines[0][0] == '/' || IsJsonSequence(lines[0]) || lines.Any(line => line[0] is '{' or '[' or '｛' or '［');
        return !isJson && lines.Any(line => line.AsSpan().ContainsAny(CsvTable.Separators)) ? FileFormat.Csv : FileFormat.Json;
    }

    /// <summary>Returns the decoded text from the beginning, in chunks of whole lines. Only one enumeration can be in progress.</summary>
    /// <param name="limit">The limit for a line. The default is the limit for JSON.</param>
    public IEnumerable<string> Text(TextLimit? limit = null)
    {
        using var chunks = UserFile.ReadChunks(Guarded(Bytes), encoding, limit ?? TextLimit.Value).GetEnumerator();
        while (Guarded(chunks.MoveNext)) yield return chunks.Current;
    }

    /// <summary>
    /// Returns the lines that are not blank. They are in UTF-8, but are not validated. Only one enumeration can be in progress.
    /// </summary>
    public IEnumerable<FileValue> Lines()
    {
        var isDecoded = encoding is not null || JsonValues.IsWide(Beginning());
        var text = isDecoded ? new ChunkStream(Text(TextLimit.Row).Select(Encoding.UTF8.GetBytes)) : Guarded(Bytes);
        using var lines = new JsonValues(text, Name, "", TextLimit.Row).Lines(isText: true).GetEnumerator();
        while (Guarded(lines.MoveNext)) yield return lines.Current;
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

    private byte[] Beginning()
    {
        var beginning = new byte[BeginningBytes];
        return beginning[..Guarded(() => Bytes().ReadAtLeast(beginning, BeginningBytes, throwOnEndOfStream: false))];
    }

    private Stream Bytes()
    {
        Content.Position = 0;
        var isGzip = IsGzip([(byte)Content.ReadByte(), (byte)Content.ReadByte()]);
        Content.Position = 0;
        if (!isGzip) return Content;
        if (!isValidated) GzipCheck.Validate(Content);
        isValidated = true;
        Content.Position = 0;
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
            throw new BadArgumentsException($"{Name} {wrong.Location}: {wrong.Advice(HasOptions)}");
        }
        catch (InvalidDataException)
        {
            throw new BadArgumentsException($"{Name}: the gzip data is damaged or truncated. Copy or create the file again.");
        }
        catch (Exception wrong) when (wrong is IOException or UnauthorizedAccessException)
        {
            throw new BadArgumentsException($"--records {path}: cannot read the file: {wrong.Message}");
        }
    }

    private static bool IsFolder(string path) => path != "-" && Directory.Exists(path);

    private static bool IsWorkbook(ReadOnlySpan<byte> beginning) =>
        beginning is [(byte)'P', (byte)'K', 3, 4, ..] or [0xD0, 0xCF, 0x11, 0xE0, ..];

    // An encrypted Parquet file begins with PARE, as the name of a CSV column may.
    private static bool IsParquet(ReadOnlySpan<byte> beginning) =>
        beginning.StartsWith("PAR1"u8) || (beginning.StartsWith("PARE"u8) && beginning.Contains((byte)0));

    private static string ExtensionOf(string path) =>
        Path.GetExtension(path.EndsWith(".gz", StringComparison.OrdinalIgnoreCase) ? path[..^3] : path).ToUpperInvariant();

    // Only ASCII characters matter here, so removing the zero bytes is enough to read UTF-16.
    private static string[] LinesOf(ReadOnlySpan<byte> beginning) =>
        Encoding.UTF8.GetString(beginning).Replace("\0", "", StringComparison.Ordinal).TrimStart('\uFFFD', '\uFEFF')
            .Split(['\r', '\n'], StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);

    private static bool IsConsoleLine(string line) => ConsoleLine.Is(line) || ConsoleLine.IsWarning(line);

    // The end of the beginning may cut a line in JSON so that it looks like a line of a log.
    private static string[] WholeLines(string[] lines) => lines.Length > 1 ? lines[..^1] : lines;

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
