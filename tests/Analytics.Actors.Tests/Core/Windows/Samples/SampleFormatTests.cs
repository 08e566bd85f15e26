using Analytics.Actors.Core.Windows.Samples;

namespace Analytics.Actors.Tests.Core.Windows.Samples;

/// <summary>Tests the stored form of samples. The pinned bytes must stay readable: never change them, and add new ones for a new version.</summary>
public class SampleFormatTests
{
    private const long MidnightMs = 1_762_214_400_000;

    private const string PinnedSamples = "888088CA900D00D00F01B607088787CA900DC00C0000C00C00000000D202010F555555555555D53FB003FBFFFFFFFFFFFFFFBFCF2402310100";

    private const string Series = """{ "from": "kwh", "kind": "counter" }, { "from": "kw", "kind": "gauge" }""";

    // The snapshot that is written now. It adds the newest rise of a counter, and how regularly each series is reported.
    private const string PinnedSnapshot = "0A1354727565206B776820436F756E7465722031200A1054727565206B77204761756765203120122054727565206B776820436F756E74"
        + "65722031202053756D202033363030303030122454727565206B77204761756765203120204D65616E2020333630303030302046616C73"
        + "651880B7BAE6A4332286020A0141121108E8AFCB900DAE040408EFAECB900D02021A87010880A0A7E1A43312200000000000004E400000"
        + "000000004E400000000000804C40000000000000F8FF18E0B8AFE6A43321000000000050714028E0C7B9E1A43331000000000000F8FF39"
        + "0000000000004E4041000000000000F8FF5203010000890100000000006071409001C08DB3E6A4339801C08DB3E6A433A001C08DB3E6A4"
        + "33A801E0D4031A5D0880A0A7E1A43312200000000000000000000000000000F03F0000000000000040000000000000F8FF18C08DB3E6A4"
        + "3321000000000000004031000000000000F8FF41000000000000F8FF48C0B3D401A001C08DB3E6A433A801E0D40328C08DB3E6A433";

    // The first row, the second journal level and the snapshot, as release 0.10 stored them.
    private static readonly (int Number, string Bytes)[] PinnedRows =
    [
        (0, "323108A08180E7A43310A08180E7A43318BF948B0120BFC2B10B2A030100003210024108F010D40406024108E811D60406483C"),
        (1, "02410878B20406024108F001B40406024108E802B60406024108E003B80406024108D804BA0406024108D005BC0406024108C806BE0406024108C007C00406024108B808"
            + "C20406024108B009C40406024108A80AC60406024108A00BC80406024108980CCA0406024108900DCC0406024108880ECE0406024108800FD00406024108F80FD20406"),
        (4, "0A1354727565206B776820436F756E7465722031200A1054727565206B77204761756765203120122054727565206B776820436F756E7465722031202053756D20203336"
            + "3030303030122454727565206B77204761756765203120204D65616E2020333630303030302046616C73651880B7BAE6A43322D1010A0141121108E8AFCB900DAE040408"
            + "EFAECB900D02021A600880A0A7E1A43312200000000000004E400000000000004E400000000000004D40000000000000F8FF18C08DB3E6A43321000000000060714028E0"
            + "C7B9E1A43331000000000000F8FF390000000000004E4041000000000000F8FF52030100001A500880A0A7E1A43312200000000000000000000000000000F03F00000000"
            + "00000040000000000000F8FF18C08DB3E6A43321000000000000004031000000000000F8FF41000000000000F8FF48C0B3D40128C08DB3E6A433"),
    ];

    [Fact]
    public void Any_sequence_of_samples_is_decoded_without_loss()
    {
        var random = TestSeed.Random(1);
        for (var run = 0; run < 300; run++)
        {
            var width = random.Next(1, 12);
            var samples = new SampleList(width);
            var timeMs = random.NextInt64(-MidnightMs, 2 * MidnightMs);
            for (var index = random.Next(60); index > 0; index--)
            {
                timeMs += random.GetItems([0, 60_000, 60_000, random.Next(), -random.Next(100_000)], 1)[0];
                var sample = new Sample(timeMs, (SamplePhase)random.Next(5));
                var values = samples.Add(random.Next(4) > 0 ? sample : sample with { Id = -random.NextInt64() | 1, VersionMs = random.NextInt64(MidnightMs) });
                for (var column = 0; column < width; column++)
                {
                    double[] choices = [double.NaN, 0, 1e100, -999_999_999_999_999, 1e-12, random.NextDouble(), random.Next(-9_999, 9_999) / 1000.0];
                    values[column] = random.Next(4) > 0 ? 1_000 - index * 17 + random.Next(3) : random.GetItems(choices, 1)[0];
                }
            }

            AssertDecodes(Encode(samples, width), samples, width);
        }
    }

    [Fact]
    public void Samples_of_the_same_time_are_ordered_by_phase()
    {
        List<SamplePhase> order =
            [SamplePhase.Suspend, SamplePhase.None, SamplePhase.Active, SamplePhase.Stop, SamplePhase.Start, SamplePhase.End, SamplePhase.PeakRate];
        foreach (var (one, other) in from one in Enum.GetValues<SamplePhase>() from other in Enum.GetValues<SamplePhase>() select (one, other))
            Math.Sign(new Sample(0, one).Compare(new Sample(0, other))).ShouldBe(Math.Sign(order.IndexOf(one) - order.IndexOf(other)));
    }

    [Fact]
    public void The_encoding_of_samples_is_pinned()
    {
        var samples = new SampleList(2);
        for (var minute = 0; minute < 4; minute++) Add(new Sample(MidnightMs + minute * 60_000), 1_000 + 800 * minute, 47.5);
        Add(new Sample(MidnightMs + 240_001, SamplePhase.Stop), double.NaN, 1.0 / 3);
        Add(new Sample(MidnightMs + 300_000, SamplePhase.None, -5, MidnightMs), -0.25, 0);
        Convert.ToHexString(Encode(samples, 2)).ShouldBe(PinnedSamples);
        AssertDecodes(Convert.FromHexString(PinnedSamples), samples, 2);

        void Add(Sample sample, params double[] values) => values.CopyTo(samples.Add(sample));
    }

    [Fact]
    public void The_rows_of_a_window_are_pinned()
    {
        var pipeline = StoredSampleWindow.PipelineOf(Series, """ "lateness": "1min" """);
        var written = new StoredSampleWindow(pipeline);
        for (var minute = 0; minute < 200; minute++)
        {
            var timeMs = MidnightMs + minute * 60_000;
            written.Apply(timeMs, $$"""{"gun":"A","t":{{timeMs}},"kwh":{{(minute == 5 ? 0 : 100 + minute)}},"kw":{{minute / 60}}}""");
            if (minute >= 180) written.Checkpoint();
        }

        written.Rows.Select(row => (row.Key, Convert.ToHexString(row.Value))).ShouldBe([.. PinnedRows[..2], (4, PinnedSnapshot)]);
        var loaded = new StoredSampleWindow(pipeline);
        foreach (var (number, bytes) in PinnedRows) loaded.Rows[number] = Convert.FromHexString(bytes);
        loaded.Load();
        loaded.Apply(MidnightMs, $$"""{"gun":"A","t":{{MidnightMs + 240 * 60_000}},"kwh":340}""");
        loaded.Grid["kwh"]!.ToJsonString().ShouldBe("[[60],[60],[60]]");
        loaded.Grid["kw"]!.ToJsonString().ShouldBe("[[1],[2],[3]]");
    }

    private static byte[] Encode(SampleList samples, int width)
    {
        var codec = new SampleCodec(width);
        var buffer = new byte[codec.BytesMax];
        List<byte> bytes = [];
        for (var index = 0; index < samples.Count; index++) bytes.AddRange(buffer.AsSpan(0, codec.Write(samples[index], samples.ValuesOf(index), buffer)));
        return [.. bytes];
    }

    private static void AssertDecodes(byte[] bytes, SampleList expected, int width)
    {
        var decoded = new SampleList(width);
        new SampleCodec(width).ReadAll(bytes, decoded);
        decoded.Count.ShouldBe(expected.Count);
        for (var index = 0; index < expected.Count; index++)
        {
            decoded[index].ShouldBe(expected[index]);
            decoded.ValuesOf(index).SequenceEqual(expected.ValuesOf(index)).ShouldBeTrue($"sample {index}");
        }
    }
}
