using System.Globalization;
using System.Net;
using System.Net.Http.Headers;
using Analytics.Actors.Modules.Code.Archives;
using Analytics.Actors.Tool.Terminal;

namespace Analytics.Actors.Tool.Cli.Administration.Deploying;

/// <summary>The body of the request that uploads an archive. It reports its progress.</summary>
internal sealed class ArchiveUpload : HttpContent
{
    private readonly Stream archive;
    private readonly ProgressLine progress;

    public ArchiveUpload(Stream archive, ProgressLine progress)
    {
        (this.archive, this.progress) = (archive, progress);
        Headers.ContentType = new MediaTypeHeaderValue(CodeArchive.ContentType);
    }

    public static string Size(double bytes) => bytes < 1 << 20
        ? string.Create(CultureInfo.InvariantCulture, $"{Math.Ceiling(bytes / 1024)} KB")
        : string.Create(CultureInfo.InvariantCulture, $"{bytes / (1 << 20):0.0} MB");

    protected override Task SerializeToStreamAsync(Stream stream, TransportContext? context) => SerializeToStreamAsync(stream, context, default);

    protected override async Task SerializeToStreamAsync(Stream stream, TransportContext? context, CancellationToken cancellationToken)
    {
        archive.Position = 0;
        var buffer = new byte[64 * 1024];
        for (int count; (count = await archive.ReadAsync(buffer, cancellationToken).ConfigureAwait(false)) > 0;)
        {
            await stream.WriteAsync(buffer.AsMemory(0, count), cancellationToken).ConfigureAwait(false);
            progress.Report(() => $"Uploaded {Size(archive.Position)} of {Size(archive.Length)}.");
        }
    }

    protected override bool TryComputeLength(out long length)
    {
        length = archive.Length;
        return true;
    }
}
