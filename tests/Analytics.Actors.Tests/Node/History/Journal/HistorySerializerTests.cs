using System.Runtime.Serialization;
using Analytics.Actors.Node.History.Journal;

namespace Analytics.Actors.Tests.Node.History.Journal;

/// <summary>Pins the manifests and bytes of the history's events. Journals depend on them.</summary>
public sealed class HistorySerializerTests
{
    private const string ResultBytes = "0a025331" + "12016d" + "1a0169" + "2002" + "28e807" + "30d00f" + "3a027b7d" + "420162" + "4a0177"
        + "520176" + "5801"
        + "60b817" + "6a016f" + "720172";

    private static readonly StationResult Full = new()
    {
        Station = "S1", Module = "m", Id = "i", Revision = 2, TimeMs = 1_000, UploadedMs = 2_000, Json = "{}"u8.ToArray(), BatchId = "b",
        WindowStart = "w",
        Version = "v", IsRecomputed = true, ForecastStartMs = 3_000, Origin = "o", ResultId = "r",
    };

    private readonly HistorySerializer serializer = new(null!);

    [Fact]
    public void The_formats_do_not_change()
    {
        serializer.Identifier.ShouldBe(1702);
        (object Value, string Manifest, string Bytes)[] formats =
        [
            (Full, "result.v1", ResultBytes),
            (new StationForgotten { Station = "S1", AtMs = 1_000 }, "forgotten.v1", "0a02533110e807"),
        ];
        foreach (var (value, manifest, bytes) in formats)
        {
            (serializer.Manifest(value), Convert.ToHexStringLower(serializer.ToBinary(value))).ShouldBe((manifest, bytes));
            var read = serializer.FromBinary(Convert.FromHexString(bytes), manifest);
            (serializer.Manifest(read), Convert.ToHexStringLower(serializer.ToBinary(read))).ShouldBe((manifest, bytes));
        }
    }

    [Fact]
    public void A_long_result_is_compressed_and_damage_to_it_is_reported()
    {
        var result = Full with { Json = JournalExamples.LongValue(7) };
        var bytes = serializer.ToBinary(result);

        serializer.Manifest(result).ShouldBe("result.v2");
        bytes.Length.ShouldBeLessThan(result.Json.Length / 2);
        var read = (StationResult)serializer.FromBinary(bytes, "result.v2");
        read.Json.ToArray().ShouldBe(result.Json.ToArray());
        (read with { Json = Full.Json }).ShouldBe(Full);
        for (var length = 0; length < bytes.Length; length++)
            Should.Throw<SerializationException>(
                () => serializer.FromBinary(bytes[..length], "result.v2")).Message.ShouldContain("damaged");
    }

    // The encoder may change with the runtime, so only the decoding is pinned. The stream has one uncompressed Brotli block.
    [Fact]
    public void The_compressed_format_does_not_change() =>
        Convert.ToHexStringLower(
            serializer.ToBinary(serializer.FromBinary(Convert.FromHexString($"082a122e8b1480{ResultBytes}03"), "result.v2")))
            .ShouldBe(ResultBytes);

    [Fact]
    public void Persistence_ids_and_tags_do_not_change()
    {
        EventTags.PersistenceIdOf("S1").ShouldBe("station-S1");
        EventTags.PersistenceIdOf("\0").ShouldBe("station#6e340b9cffb37a989ca544e6bb780a2c78901d3fb33738768511a30617afa01d");
        EventTags.Of("m", 1_000).ShouldBe("m;0000000001000");
        EventTags.Of("m", 1_000, "w").ShouldBe("m;0000000001000=e37c83655b0e75ba");
    }

    [Fact]
    public void Absent_fields_stay_null_and_unknown_fields_are_ignored()
    {
        var read = (StationResult)serializer.FromBinary(Convert.FromHexString("0a025331f80101"), "result.v1");
        read.Station.ShouldBe("S1");
        new object?[] { read.BatchId, read.WindowStart, read.Version, read.ForecastStartMs, read.Origin }.ShouldAllBe(
            field => field == null);
    }

    [Fact]
    public void An_unknown_manifest_and_damaged_bytes_are_reported()
    {
        Should.Throw<SerializationException>(() => serializer.FromBinary([], "result.v9")).Message.ShouldContain("'result.v9'");
        Should.Throw<SerializationException>(() => serializer.FromBinary([0x0a, 0x7f], "result.v1")).Message.ShouldContain("damaged");
    }
}
