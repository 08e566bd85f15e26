using System.Text;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Relay;
using Analytics.Actors.Core.Sources;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Tests.CoreRules;
using static Analytics.Actors.Tests.Relay.RelaySamples;

namespace Analytics.Actors.Tests.Relay;

/// <summary>Pins the wire format of relay messages, and checks that malformed input is rejected without a leak.</summary>
public class RelayCodecTests
{
    private static readonly string[] Stations = ["S1", "S2", "S3", "S4", "S5", "S6", "S7", "S8"];

    // A change of these bytes requires a new RelayCodec.Version.
    private static readonly (RelayMessage Message, string Hex)[] Pinned =
    [
        (new Subscribe(1, Source, 0x0102030405060708, 300, new ShardSet([0, 9])), "0102074D45544552530308" + "0807060504030201" + "D804" + "020102"),
        (new Unsubscribe(2), "0204"),
        (new Demand(64, new ShardSet([1]), [1, 2], [3], true), "038001" + "0102" + "020204" + "0106" + "01"),
        (new Demand(0, ShardSet.Empty, [], [], false), "030000000000"),
        (new SubscriptionAccepted(3), "0406"),
        (new SubscriptionEnded(4), "0508"),
        (new RelayStatus(5, [new StreamStatus(1, 2, -1)]), "070A01020401"),
    ];

    [Fact]
    public void Messages_have_their_pinned_bytes()
    {
        RelayCodec.Version.ShouldBe(1);
        foreach (var (message, hex) in Pinned)
        {
            Convert.ToHexString(Encode(message)).ShouldBe(hex);
            var (read, chunk) = Read(Convert.FromHexString(hex));
            read.ShouldBeOfType(message.GetType());
            Convert.ToHexString(Encode(read)).ShouldBe(hex);
            chunk.Held.ShouldBe(0);
        }
    }

    [Fact]
    public void Every_message_type_has_a_wire_format() =>
        Pinned.Select(pinned => pinned.Message.GetType()).Append(typeof(StreamedRun)).Distinct()
            .ShouldBe(typeof(RelayMessage).Assembly.GetTypes().Where(type => type.IsSubclassOf(typeof(RelayMessage))), ignoreOrder: true);

    [Fact]
    public void Extreme_values_survive()
    {
        var sent = new Subscribe(long.MaxValue, Source with { Partition = int.MaxValue }, ulong.MaxValue, long.MinValue, new([NodeOptions.ShardsMax - 1]));
        var read = Read(Encode(sent)).Message.ShouldBeOfType<Subscribe>();
        (read with { Shards = sent.Shards }).ShouldBe(sent);
        read.Shards.ToString().ShouldBe(sent.Shards.ToString());
    }

    [Fact]
    public void A_streamed_run_holds_the_events_of_its_shards_and_keeps_its_chunk_until_it_is_released()
    {
        var (sent, source) = Run(1, SmallPipelines.Values(7, Stations), new ShardSet([1, 2]));
        var expected = StationsOf(sent.Run, [1, 2]);
        var bytes = Encode(sent);
        source.Held.ShouldBe(1, "writing does not release the run");
        sent.Run.Release();
        Convert.ToHexString(bytes).ShouldStartWith("0602074D45544552530308" + "0900000000000000" + "C801");

        var (message, chunk) = Read(bytes);
        var read = message.ShouldBeOfType<StreamedRun>();
        (read.Id, read.Partition, read.Fingerprint, read.SentBytes, read.Shards.ToString()).ShouldBe((1L, Source, 9UL, 100L, "1,2"));
        expected.Count.ShouldBeInRange(1, Stations.Length - 1);
        StationsOf(read.Run, [0, 1, 2, 3]).ShouldBe(expected);
        chunk.Held.ShouldBe(1);
        read.Run.Release();
        chunk.Held.ShouldBe(0);
    }

    [Fact]
    public void Truncated_and_extended_messages_are_rejected()
    {
        foreach (var bytes in Samples())
        {
            for (var length = 0; length < bytes.Length; length++) IsAccepted(bytes[..length]).ShouldBeFalse(Convert.ToHexString(bytes[..length]));
            IsAccepted([.. bytes, 0]).ShouldBeFalse(Convert.ToHexString(bytes));
        }
    }

    [Fact]
    public void Damaged_input_is_read_or_rejected_and_its_chunk_is_released()
    {
        var (random, samples, accepted) = (TestSeed.Random(1), Samples(), 0);
        for (var round = 0; round < 20_000; round++)
        {
            var bytes = samples[random.Next(samples.Count)].ToList();
            for (var changes = random.Next(1, 4); changes > 0; changes--)
            {
                var at = random.Next(bytes.Count);
                if (random.Next(4) == 0) bytes.InsertRange(at, Enumerable.Repeat((byte)0xFF, random.Next(1, 11)));
                else bytes[at] = (byte)random.Next(256);
            }

            if (IsAccepted([.. bytes])) accepted++;
        }

        accepted.ShouldBeInRange(1, 19_999);
    }

    private static List<byte[]> Samples()
    {
        var run = Run(1, SmallPipelines.Values(7, Stations)).Message;
        List<byte[]> samples = [.. Pinned.Select(pinned => Encode(pinned.Message)), Encode(run)];
        run.Run.Release();
        return samples;
    }

    private static bool IsAccepted(byte[] bytes)
    {
        var chunk = RecordChunk.Rent(bytes.Length, 1);
        try
        {
            (RelayCodec.Read(chunk.Add(bytes), chunk) as StreamedRun)?.Run.Release();
            return true;
        }
        catch (InvalidDataException)
        {
            return false;
        }
        finally
        {
            chunk.Held.ShouldBe(0);
        }
    }

    private static (RelayMessage Message, RecordChunk Chunk) Read(byte[] bytes)
    {
        var chunk = RecordChunk.Rent(bytes.Length, 1);
        return (RelayCodec.Read(chunk.Add(bytes), chunk), chunk);
    }

    private static List<string> StationsOf(RoutedRun run, int[] shards) =>
    [
        .. from row in run.Events.Records.Span.ToArray()
           where shards.Contains(row.Shard)
           from stationEvent in run.Events.Events.Of(row.Events).ToArray()
           select Encoding.UTF8.GetString(stationEvent.Station.Span),
    ];
}
