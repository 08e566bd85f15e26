using System.Runtime.CompilerServices;
using System.Text;
using Analytics.Actors.Core.Records.Json;

namespace Analytics.Actors.Engine.Stations;

/// <summary>A station id stored inline as UTF-8, so a comparison reads no other memory. Unusually long ids are compared as strings.</summary>
internal readonly struct StationKey
{
    // Fits the numeric ids of any platform, and a UUID with hyphens.
    private const int BytesMax = 36;

    private readonly InlineBytes bytes;
    private readonly byte length;

    public StationKey(string id)
    {
        if (Encoding.UTF8.GetByteCount(id) > BytesMax) return;
        length = (byte)Encoding.UTF8.GetBytes(id, bytes);
    }

    /// <summary>Returns true if the UTF-8 bytes equal this station id.</summary>
    /// <param name="text">This key's id as a string, used if the id is too long to store inline.</param>
    public bool Is(ReadOnlySpan<byte> id, string text) =>
        length > 0 ? id.SequenceEqual(((ReadOnlySpan<byte>)bytes)[..length]) : Utf8Names.Comparer.Equals(id, text);

    [InlineArray(BytesMax)]
    private struct InlineBytes
    {
        private byte first;
    }
}
