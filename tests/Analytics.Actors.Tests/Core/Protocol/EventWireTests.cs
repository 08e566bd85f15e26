using System.Text;
using System.Text.Json.Nodes;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Tests.Tidy;
using Google.Protobuf;

namespace Analytics.Actors.Tests.Core.Protocol;

/// <summary>Tests the conversion of station events between the message that shards exchange and the tables that shards process.</summary>
public class EventWireTests
{
    private static readonly string[] Texts = ["", "S1", "METERS", "站点七", "é", new string('x', 200), "0123456789abcdef0123456789abcdef"];
    private static readonly long[] Numbers = [0, 1, -1, 127, 128, 300, 16_384, int.MaxValue, int.MinValue, 1L << 35, long.MaxValue, long.MinValue];
    private readonly RoutedEvents tables = new();

    [Fact]
    public void A_message_survives_a_round_trip()
    {
        for (var seed = 0; seed < 1_000; seed++)
        {
            var envelope = Envelope(TestSeed.Random(seed));
            RoundTrip(envelope).ShouldBe(envelope, $"seed {seed}");
        }
    }

    [Fact]
    public void Reading_never_throws_for_arbitrary_bytes()
    {
        var (broken, read) = (0, 0);
        for (var seed = 0; seed < 10_000; seed++)
        {
            var random = TestSeed.Random(seed);
            var bytes = Mutated(Envelope(random).ToByteArray(), random);
            if (WireMessages.Read(EventsEnvelope.Parser, bytes, out var failure) is { } envelope)
            {
                RoundTrip(envelope).Records.Count.ShouldBe(envelope.Records.Count);
                read++;
                continue;
            }

            failure.ShouldNotBeEmpty();
            broken++;
        }

        broken.ShouldBeGreaterThan(500);
        read.ShouldBeGreaterThan(500);
    }

    [Theory]
    [InlineData("v0.1.json")]
    [InlineData("v0.2.json")]
    [InlineData("v0.2-dead-letters.json")]
    public void Messages_of_older_versions_are_read_and_written_back_identically(string file)
    {
        var golden = JsonNode.Parse(File.ReadAllText(Path.Combine(Repository.Root, "tests", "Analytics.Actors.Tests", "Core", "Protocol", file)))!;
        var bytes = Convert.FromHexString((string)golden["messages"]!["parts-envelope"]!);
        RoundTrip(EventsEnvelope.Parser.ParseFrom(bytes)).ToByteArray().ShouldBe(bytes);
    }

    [Fact]
    public void A_message_copies_its_bytes()
    {
        var bytes = "S1{}x"u8.ToArray();
        tables.Clear();
        tables.Items.Add(bytes.AsMemory(2, 2));
        tables.Events.Add(new RoutedEvents.Event
        {
            Station = bytes.AsMemory(0, 2), Items = tables.Items.Since(0),
            Rejected = new RejectedEvent { Bytes = UnsafeByteOperations.UnsafeWrap(bytes.AsMemory(4, 1)) },
        });
        tables.Records.Add(new RoutedEvents.Record { Topic = "T", Origin = "", Events = tables.Events.Since(0) });
        var message = EventMessages.Of(tables, tables.Records[0]);
        Array.Clear(bytes);
        var part = message.Events.ShouldHaveSingleItem();
        (part.Station, part.Items[0].ToStringUtf8(), part.Rejected.Bytes.ToStringUtf8()).ShouldBe(("S1", "{}", "x"));
    }

    private EventsEnvelope RoundTrip(EventsEnvelope envelope)
    {
        tables.Clear();
        foreach (var record in envelope.Records) EventMessages.Add(record, tables);
        var back = new EventsEnvelope();
        foreach (ref readonly var record in tables.Records.Span) back.Records.Add(EventMessages.Of(tables, record));
        return back;
    }

    private static EventsEnvelope Envelope(Random random)
    {
        var envelope = new EventsEnvelope();
        for (var records = random.Next(4); records > 0; records--)
        {
            var record = new RecordEvents
            {
                Topic = Text(random), Incarnation = (int)Number(random), Partition = (int)Number(random), Offset = Number(random), TimestampMs = Number(random),
                PreviousOffset = Number(random), Origin = Text(random), Global = random.Next(3) == 0, Rules = Number(random),
                Replay = random.Next(4) == 0 ? new ReplayedFrom { Topic = Text(random), Offset = Number(random), Item = random.Next(2) == 0 } : null,
            };
            for (var batches = random.Next(3); batches > 0; batches--) record.Batches.Add(Batch(random));
            for (var count = random.Next(5); count > 0; count--) record.Events.Add(PartOf(random));
            envelope.Records.Add(record);
        }

        return envelope;
    }

    private static RecordEvent PartOf(Random random)
    {
        var part = new RecordEvent
        {
            Station = Text(random), Index = (int)Number(random), Ordinal = (int)Number(random), Removes = random.Next(4) == 0,
            Rejected = random.Next(4) == 0
                ? new RejectedEvent { Code = Text(random), Bytes = ByteString.CopyFromUtf8(Text(random)), Length = Number(random),
                    Checksum = (uint)Number(random) }
                : null,
        };
        for (var items = random.Next(4); items > 0; items--) part.Items.Add(ByteString.CopyFromUtf8(Text(random)));
        for (var indexes = random.Next(3) * random.Next(3); indexes > 0; indexes--) part.ItemIndexes.Add((int)Number(random));
        for (var batches = random.Next(2) * random.Next(3); batches > 0; batches--) part.Batches.Add(Batch(random));
        return part;
    }

    private static BatchReference Batch(Random random)
    {
        var batch = new BatchReference { Module = Text(random), BatchId = Text(random) };
        if (random.Next(2) == 0) batch.WindowStartMs = Number(random);
        return batch;
    }

    // Changes, removes, duplicates or inserts bytes. The result may still be valid, with unknown or reordered fields.
    private static byte[] Mutated(byte[] bytes, Random random)
    {
        var changed = bytes.ToList();
        for (var times = random.Next(1, 4); times > 0; times--)
        {
            var at = random.Next(changed.Count + 1);
            switch (random.Next(5))
            {
                case 0 when at < changed.Count: changed[at] = (byte)random.Next(256); break;
                case 1 when at < changed.Count: changed[at] ^= (byte)(1 << random.Next(8)); break;
                case 2: changed.RemoveRange(at, Math.Min(random.Next(5), changed.Count - at)); break;
                case 3: changed.InsertRange(0, Unknown(random)); break;
                default: changed.AddRange(random.Next(2) == 0 ? bytes : Unknown(random)); break;
            }
        }

        return [.. changed];
    }

    private static byte[] Unknown(Random random) => random.Next(4) switch
    {
        0 => [0x78, 0x81, 0x01],
        1 => [0x7A, 0x02, 0x00, 0xFF],
        2 => [0x7D, 1, 2, 3, 4],
        _ => [0x79, 1, 2, 3, 4, 5, 6, 7, 8],
    };

    private static string Text(Random random) => random.Next(8) == 0 ? Encoding.UTF8.GetString([(byte)random.Next(32, 127)]) : Texts[random.Next(Texts.Length)];

    private static long Number(Random random) => Numbers[random.Next(Numbers.Length)];
}
