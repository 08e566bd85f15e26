using System.Text;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Texts;
using Analytics.Actors.Node.Tracing;

namespace Analytics.Actors.Tool.RecordFiles;

/// <summary>
/// The input of <c>send</c>. UTF-8 values from a pipe pass through as they arrive. All other input is available as a file.
/// </summary>
internal sealed class SendInput : IDisposable
{
    private readonly Stream? pipe;
    private readonly bool isDecoded;

    /// <param name="detectsTables">False if the user has specified the format.</param>
    public SendInput(string path, string? encoding, bool detectsTables, FileSettings settings)
    {
        var separator = settings.Separator;
        InputFiles.CheckEncoding(encoding);
        if (!detectsTables && path != "-" && Directory.Exists(path))
            throw new BadArgumentsException(
                $"{path} is a directory, which can only be read as a Parquet table or as logs. Remove the option that sets the format.");
        if (path == "-")
        {
            var input = Console.OpenStandardInput();
            var first = ReadSome(input);
            var isFile = encoding is not null || (detectsTables
                && (settings.NamesChargers || InputFile.IsGzip(first)
                    || InputFile.FormatOf(path, first, separator) != FileFormat.Json || InputFile.IsPlainText(path, first)));
            var whole = new ChunkStream(Chunks(first, input));
            if (isFile) File = InputFile.Open(path, encoding, whole);
            else pipe = whole;
        }
        else File = InputFile.Open(path, encoding);

        if (File is null) return;
        File.Content.Position = 0;
        Span<byte> beginning = stackalloc byte[2];
        beginning = beginning[..File.Content.ReadAtLeast(beginning, 2, throwOnEndOfStream: false)];
        isDecoded = encoding is not null || JsonValues.IsWide(beginning) || InputFile.IsGzip(beginning);
        if (!detectsTables) return;
        Format = File.Format(separator);
        IsJson = Format == FileFormat.Json && !File.IsPlainText() && !settings.NamesChargers;
    }

    /// <summary>The input as a file, or null if it can be read only once.</summary>
    public InputFile? File { get; }

    public FileFormat Format { get; }

    /// <summary>False if the pipeline decides how the input is read.</summary>
    public bool IsJson { get; } = true;

    /// <summary>Returns the input in UTF-8 from its beginning. This object owns the stream.</summary>
    public Stream Open()
    {
        if (File is null) return pipe!;
        File.Content.Position = 0;
        return isDecoded ? new ChunkStream(File.Text().Select(Encoding.UTF8.GetBytes)) : File.Content;
    }

    public void Dispose() => File?.Dispose();

    private static IEnumerable<byte[]> Chunks(byte[] first, Stream input)
    {
        for (var chunk = first; chunk.Length > 0; chunk = ReadSome(input)) yield return chunk;
    }

    private static byte[] ReadSome(Stream input)
    {
        Span<byte> buffer = stackalloc byte[16 * 1024];
        return buffer[..input.Read(buffer)].ToArray();
    }
}
