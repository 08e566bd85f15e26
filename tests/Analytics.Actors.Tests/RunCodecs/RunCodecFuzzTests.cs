using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Sources;
using static Analytics.Actors.Tests.RunCodecs.RunSamples;

namespace Analytics.Actors.Tests.RunCodecs;

/// <summary>Tests that the run decoder rejects malformed input quickly, with one exception type and little memory.</summary>
public class RunCodecFuzzTests
{
    private static readonly byte[][] Valid = [.. All.Values.Select(sample => Encode(sample.Split(), AllShards)).Where(bytes => bytes.Length < 10_000)];

    [Fact]
    public void A_truncated_or_extended_message_is_rejected()
    {
        foreach (var bytes in Valid)
        {
            for (var length = 0; length < bytes.Length; length += 1 + (length / 100))
                Should.Throw<InvalidDataException>(() => RunCodec.Read(bytes.AsMemory(0, length), null));
            Should.Throw<InvalidDataException>(() => RunCodec.Read(bytes.AsMemory()[..^1], null));
            Should.Throw<InvalidDataException>(() => RunCodec.Read((byte[])[.. bytes, 0], null)).Message.ShouldContain("unused bytes follow");
        }
    }

    [Fact]
    public void Another_format_is_rejected_by_its_number() =>
        Should.Throw<InvalidDataException>(() => RunCodec.Read((byte[])[2, .. Valid[0][1..]], null)).Message.ShouldContain("it has format 2");

    [Fact]
    public void A_changed_message_is_rejected_or_yields_a_consistent_run_within_a_memory_limit()
    {
        var random = TestSeed.Random(2);
        var (accepted, rejected) = (0, 0);
        for (var round = 0; round < 15_000; round++)
        {
            var bytes = Mutate(Valid[random.Next(Valid.Length)], random);
            var before = GC.GetAllocatedBytesForCurrentThread();
            var run = TryRead(bytes);
            (GC.GetAllocatedBytesForCurrentThread() - before).ShouldBeLessThan(100_000 + (200L * bytes.Length), $"round {round}");
            if (run is null)
            {
                rejected++;
                continue;
            }

            accepted++;
            RequireConsistent(run);
            run.Release();
        }

        Math.Min(accepted, rejected).ShouldBeGreaterThan(1_000);
    }

    private static RoutedRun? TryRead(byte[] bytes)
    {
        try
        {
            return RunCodec.Read(bytes, null);
        }
        catch (InvalidDataException)
        {
            return null;
        }
    }

    // Checks what a shard relies on when it reads the run.
    private static void RequireConsistent(RoutedRun run)
    {
        var rows = 0;
        foreach (var shard in run.Shards!.Ids)
        {
            var next = run.From;
            foreach (var number in run.RowsOf(shard))
            {
                var row = run.Events.Records[number];
                Assert.True(row.Shard == shard && row.Offset >= next && row.Offset < run.To);
                (next, rows) = (row.Offset + 1, rows + 1);
                foreach (var part in EventMessages.Of(run.Events, row).Parts)
                {
                    Assert.True(part.ItemIndexes.Count == 0 || part.ItemIndexes.Count == part.Items.Count);
                    Assert.True(part.ItemTopics.Count == 0 || part.ItemTopics.Count == (part.Rejected is null ? part.Items.Count : 1));
                }
            }
        }

        rows.ShouldBe(run.Events.Records.Count);
        Assert.All(run.Manifests.Select(pair => pair.Manifest.Offset).Concat(run.Outputs.Select(output => output.Offset)),
            offset => Assert.InRange(offset, run.From, run.To - 1));
    }

    private static byte[] Mutate(byte[] valid, Random random)
    {
        var bytes = valid.ToList();
        for (var changes = random.Next(1, 3); changes > 0; changes--)
        {
            // The middle of a message holds mostly record bytes, which the decoder does not interpret.
            var at = random.Next(3) == 0 ? random.Next(Math.Min(30, bytes.Count)) : random.Next(random.Next(2) * bytes.Count / 2, bytes.Count);
            switch (random.Next(5))
            {
                case 0: bytes[at] ^= (byte)(1 << random.Next(8)); break;
                case 1: bytes[at] = (byte)random.Next(256); break;
                case 2: bytes.RemoveAt(at); break;
                case 3: bytes[at] = (byte)random.Next(4); break;
                default: bytes.InsertRange(at, Enumerable.Repeat((byte)0xFF, random.Next(1, 10))); break;
            }
        }

        return [.. bytes];
    }
}
