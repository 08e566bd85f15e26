namespace Analytics.Actors.Core.Records.Json;

/// <summary>Compares bytes by their content.</summary>
internal sealed class ByBytes : IEqualityComparer<ReadOnlyMemory<byte>>, IEqualityComparer<byte[]>
{
    public static readonly ByBytes Instance = new();

    public bool Equals(ReadOnlyMemory<byte> left, ReadOnlyMemory<byte> right) => left.Span.SequenceEqual(right.Span);

    public bool Equals(byte[]? left, byte[]? right) => left.AsSpan().SequenceEqual(right);

    public int GetHashCode(ReadOnlyMemory<byte> bytes) => Utf8Names.Comparer.GetHashCode(bytes.Span);

    public int GetHashCode(byte[] bytes) => Utf8Names.Comparer.GetHashCode(bytes.AsSpan());
}
