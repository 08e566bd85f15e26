using System.Text;

namespace Analytics.Actors.Node.Relay;

/// <summary>
/// The first frame in each direction of a relay connection. It is UTF-8 text with one value per line. This format must not change, because it is how
/// nodes of different versions find out that they cannot relay for each other.
/// </summary>
/// <param name="From">The member that sends the frame.</param>
/// <param name="To">The member that the sender expects at the other end. A restarted node has the same address, but another name.</param>
/// <param name="Compatibility">See <see cref="RelayCompatibility"/>.</param>
internal sealed record RelayHello(string From, string To, string Compatibility)
{
    private const string Magic = "analytics-relay";
    private const int BytesMax = 16 << 10;

    /// <exception cref="InvalidDataException">The frame is not a hello.</exception>
    public static async Task<RelayHello> ReadAsync(FrameReader reader, CancellationToken cancellation)
    {
        var (bytes, chunk) = await reader.ReadAsync(BytesMax, cancellation).ConfigureAwait(false);
        var text = Encoding.UTF8.GetString(bytes.Span);
        chunk.Release();
        return text.Split('\n', 4) is [Magic, var from, var to, var compatibility]
            ? new RelayHello(from, to, compatibility)
            : throw new InvalidDataException("The first frame is not a relay handshake.");
    }

    public async Task WriteAsync(Stream stream, CancellationToken cancellation)
    {
        using var writer = new FrameWriter();
        writer.BeginFrame();
        Encoding.UTF8.GetBytes($"{Magic}\n{From}\n{To}\n{Compatibility}", writer);
        if (!writer.TryEndFrame(BytesMax)) throw new InvalidDataException($"The relay handshake exceeds {BytesMax} bytes.");
        await writer.FlushAsync(stream, cancellation).ConfigureAwait(false);
    }
}
