using System.Text.Json;

namespace Analytics.Actors.Tool.Demo.Verification;

/// <summary>Identifies a dead letter by its source record, item index (0 for a whole record) and reason code.</summary>
internal readonly record struct DeadLetterKey(string Topic, int Partition, long Offset, int Index, string Code)
{
    public override string ToString() => $"{Topic}:{Partition}:{Offset}, item {Index}: {Code}";

    /// <summary>Parses a record of the dead-letter topic. Returns false if it is not a dead letter.</summary>
    public static bool TryRead(ReadOnlySpan<byte> value, out DeadLetterKey key)
    {
        key = default;
        try
        {
            var reader = new Utf8JsonReader(value);
            var deadLetter = JsonElement.ParseValue(ref reader);
            key = new DeadLetterKey(
                deadLetter.GetProperty("topic").GetString()!, deadLetter.GetProperty("partition").GetInt32(), deadLetter.GetProperty("offset").GetInt64(),
                deadLetter.GetProperty("index").GetInt32(), deadLetter.GetProperty("reason").GetString()!);
            return key is { Topic: not null, Code: not null };
        }
        catch (Exception failure) when (failure is JsonException or KeyNotFoundException or InvalidOperationException or FormatException)
        {
            return false;
        }
    }
}

/// <summary>The dead letters that are missing, unexpected or duplicated.</summary>
internal sealed record DeadLetterDifferences(
    IReadOnlyList<DeadLetterKey> Missing, IReadOnlyList<DeadLetterKey> Unexpected, IReadOnlyList<DeadLetterKey> Repeated)
{
    public int Total => Missing.Count + Unexpected.Count + Repeated.Count;
}

/// <summary>Compares the dead letters that invalid records must cause with the dead letters read back from Kafka.</summary>
internal static class DeadLetterComparison
{
    /// <param name="read">The dead letters that were read, with the number of times each was read.</param>
    public static DeadLetterDifferences Compare(IReadOnlySet<DeadLetterKey> expected, IReadOnlyDictionary<DeadLetterKey, int> read) => new(
        [.. expected.Where(key => !read.ContainsKey(key))],
        [.. read.Keys.Where(key => !expected.Contains(key))],
        [.. read.Where(entry => entry.Value > 1 && expected.Contains(entry.Key)).Select(entry => entry.Key)]);
}
