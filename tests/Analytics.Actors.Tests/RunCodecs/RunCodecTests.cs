using System.Buffers;
using System.Reflection;
using System.Security.Cryptography;
using System.Text;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Checkpoints;
using Analytics.Actors.Core.Nodes;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Routing;
using Analytics.Actors.Core.Sources;
using Analytics.Actors.Tests.CoreRules;
using Analytics.Actors.Tests.Pipeline;
using static Analytics.Actors.Tests.CoreRules.SmallPipelines;
using static Analytics.Actors.Tests.RunCodecs.RunSamples;

namespace Analytics.Actors.Tests.RunCodecs;

/// <summary>Tests that a streamed run is equivalent to the original run for its shards, and what streaming costs.</summary>
public class RunCodecTests
{
    private static readonly ShardSet[] Subsets = [AllShards, new([0, 2]), new([1]), new([3]), ShardSet.Empty];

    public static TheoryData<string> Kinds => [.. All.Keys];

    [Theory]
    [MemberData(nameof(Kinds))]
    public void A_decoded_run_holds_everything_for_its_shards_and_nothing_for_others(string kind)
    {
        var run = All[kind].Split();
        All[kind].IsOfKind(run).ShouldBeTrue(ObjectText.Of(run, AllShards));
        foreach (var shards in Subsets)
        {
            var decoded = RunCodec.Read(Encode(run, shards), null);
            ObjectText.Of(decoded, AllShards).ShouldBe(ObjectText.Of(run, shards));
            decoded.Shards!.Ids.ToArray().ShouldBe(shards.Ids.ToArray());
            decoded.Opening.ShouldBeNull();
            decoded.Release();
        }
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public void Shards_reach_the_same_state_with_the_decoded_run_and_change_neither_run(string kind)
    {
        foreach (var shards in Subsets[..^1]) Process(All[kind], shards, isStreamed: true).ShouldBe(Process(All[kind], shards, isStreamed: false));
    }

    [Fact]
    public void Fields_that_only_forwarded_rows_use_are_encoded_too()
    {
        var run = All["plain"].Split();
        run.Events.Records[1].IsReprocessed = true;
        run.Events.Records[2].IsFromDevice = true;
        run.Events.Records[3].PreviousOffset = 77;
        run.Events.Records[4].Rules = 9;
        run.Events.Records[5].TimestampMs = long.MinValue;
        run.Events.Records[6].TimestampMs = long.MaxValue;
        run.Events.Events[7].Ordinal = 3;
        ObjectText.Of(RunCodec.Read(Encode(run, AllShards), null), AllShards).ShouldBe(ObjectText.Of(run, AllShards));
    }

    [Theory]
    [InlineData(typeof(RoutedEvents.Record), "Batches Events Global Incarnation IsFromDevice IsReprocessed IsWarm Offset Origin Partition PreviousOffset "
        + "Replay Rules Shard TimestampMs Topic TraceParent")]
    [InlineData(typeof(RoutedEvents.Event), "Batches Index ItemIndexes ItemTopics Items OfKey Ordinal Rejected Removes Station")]
    [InlineData(typeof(RoutedEvents), "Batches Events ItemIndexes Items Records")]
    [InlineData(typeof(RoutedRecord), "Events Manifests")]
    [InlineData(typeof(RoutedRun), "Behind Bytes From Last Opening RecordCount Shards To Version chunks holders lastValue outputs records routed rows spareStarts split starts")]
    [InlineData(typeof(BatchReference), "_hasBits0 _unknownFields batchId_ home_ module_ windowStartMs_")]
    [InlineData(typeof(RejectedPart), "_unknownFields bytes_ checksum_ code_ detail_ form_ length_")]
    [InlineData(typeof(Origin), "Partition Sequence Shard Store")]
    [InlineData(typeof(RecordDigest), "Checksum TimestampMs")]
    public void The_codec_knows_every_field(Type type, string known)
    {
        var fields = type.GetFields(BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic)
            .Select(field => field.Name.TrimStart('<').Split('>')[0]);
        string.Join(' ', fields.Order(StringComparer.Ordinal))
            .ShouldBe(known, "Encode the new field in RunEncoder and RunDecoder, increment RunCodec.Format, add a sample, and then list the field here.");
    }

    [Fact]
    public void The_bytes_change_only_with_the_format_number()
    {
        RunCodec.Format.ShouldBe(1);
        Convert.ToHexString(Encode(All["encoded"].Split(), AllShards)).ShouldBe(
            "016306000020020180F8E8AFCF66B7A0BEBC08010F02206176726F7B2273746174696F6E4964223A225331222C2276616C7565223A317D070004001C08021C8001030180F8E8"
            + "AFCF6600074D45544552530402000101040001096261642D6176726F02185468652076616C7565206973207472756E63617465642E04ECA2E8CA0C01000302000100010000");
        var all = All.OrderBy(pair => pair.Key, StringComparer.Ordinal).SelectMany(pair => Encode(WithFixedDetails(pair.Value.Split()), AllShards));
        Convert.ToHexString(SHA256.HashData([.. all])).ShouldBe("68EA9650AAE8EF13981702CD2F21ED0F1AC24B30C077B854993ACBB8357DDDB0");
    }

    [Fact]
    public void Bytes_that_rows_or_events_share_are_sent_once()
    {
        var marker = new string('q', 1_000);
        RunSample[] samples =
        [
            All["global"] with { Records = [Record($$"""{"day":"{{marker}}"}""")] },
            All["plain"] with { Records = [Record(Item(marker[..100]).Replace(":1", $":\"{marker[100..]}\""))] },
        ];
        foreach (var sample in samples)
        {
            var run = sample.Split();
            run.Events.Items.Count.ShouldBe(1);
            Encode(run, AllShards).Count(letter => letter == 'q').ShouldBeInRange(1_000, 1_010);
        }
    }

    [Fact]
    public void Slices_that_overlap_in_any_way_keep_their_bytes_and_are_sent_once()
    {
        var random = TestSeed.Random(1);
        for (var round = 0; round < 200; round++)
        {
            byte[][] arrays = [new byte[60], new byte[60]];
            HashSet<(int, int)> used = [];
            ReadOnlyMemory<byte> Slice()
            {
                var (array, start, length) = (random.Next(2), random.Next(50), random.Next(11));
                used.UnionWith(Enumerable.Range(start, length).Select(at => (array, at)));
                return arrays[array].AsMemory(start, length);
            }

            foreach (var array in arrays) random.NextBytes(array);
            var slices = new RunSlices();
            var added = Enumerable.Range(0, random.Next(12)).Select(_ => Slice()).ToList();
            added.ForEach(slices.Add);
            var output = new ArrayBufferWriter<byte>();
            slices.Flush(output, new RunByteWriter());
            var reader = new RunByteReader(output.WrittenSpan);
            var data = reader.Block();
            data.Length.ShouldBe(used.Count);
            reader = new RunByteReader(reader.Block());
            var position = 0;
            foreach (var slice in added)
            {
                reader.Count().ShouldBe(slice.Length);
                if (!slice.IsEmpty) data.Slice(position += reader.Int32(), slice.Length).ToArray().ShouldBe(slice.ToArray());
            }
        }
    }

    [Fact]
    public void The_shares_of_four_nodes_add_less_than_four_percent_to_records_of_400_bytes()
    {
        var records = Enumerable.Range(0, 600).Select(number => Record(Item($"S{number}").PadRight(400).Replace("} ", " ") + "}")).ToArray();
        var run = (All["plain"] with { Records = records }).Split();
        run.Events.Items.Count.ShouldBe(600);
        Enumerable.Range(0, 4).Sum(shard => Encode(run, new ShardSet([shard])).Length).ShouldBeInRange((int)run.Bytes, (int)(run.Bytes * 1.04));
    }

    [Theory]
    [InlineData("plain")]
    [InlineData("derived")]
    public void Neither_side_allocates_per_record(string kind)
    {
        var records = All[kind].Records[..3];
        var run = (All[kind] with { Records = [.. Enumerable.Range(0, 2_000).Select(number => records[number % 3])] }).Split();
        var output = new ArrayBufferWriter<byte>();
        var least = long.MaxValue;
        // Other tests share the pools, so a round may get a run or an encoder whose tables still have to grow.
        for (var round = 0; round < 20; round++)
        {
            output.ResetWrittenCount();
            var before = GC.GetAllocatedBytesForCurrentThread();
            RunCodec.Write(run, AllShards, output);
            RunCodec.Read(output.WrittenMemory, null).Release();
            least = Math.Min(least, GC.GetAllocatedBytesForCurrentThread() - before);
        }

        least.ShouldBeLessThan(2_000);
    }

    [Fact]
    public void A_decoded_run_refers_to_its_chunk_until_the_last_holder_releases_it()
    {
        var encoded = Encode(All["plain"].Split(), AllShards);
        var chunk = RecordChunk.Rent(encoded.Length, 1);
        var bytes = chunk.Add(encoded);
        Should.Throw<InvalidDataException>(() => RunCodec.Read(bytes[..^1], chunk));
        var run = RunCodec.Read(bytes, chunk);
        bytes.Span.Overlaps(run.Events.Items[0].Span).ShouldBeTrue();
        Encoding.UTF8.GetString(run.Events.Events[0].Station.Span).ShouldBe("S1");
        run.Retain();
        run.Release();
        chunk.Held.ShouldBe(1);
        run.Release();
        chunk.Held.ShouldBe(0);
    }

    [Fact]
    public void A_run_that_lacks_the_events_of_the_shards_cannot_be_written()
    {
        var part = RunCodec.Read(Encode(All["plain"].Split(), new ShardSet([1, 2])), null);
        Should.Throw<ArgumentException>(() => Encode(part, new ShardSet([2, 3]))).Message.ShouldContain("only the events of shards 1,2");
        var pipeline = PipelineFiles.Valid(OneModule(topicOptions: "\"keyed\": \"station\""));
        var feed = new SourceFeed(new ShardSettings { Pipeline = pipeline, Group = CoreNode.Group, ShardCount = 4, StoreId = RunSample.StoreId });
        var partition = feed.Open(new TopicPartition(Meters, 0)).Opening.Partition;
        var keyed = feed.Read(Record(Values(1, "S1"), "S1") with { Partition = partition }).Run;
        Should.Throw<ArgumentException>(() => Encode(keyed, AllShards)).Message.ShouldContain("only one shard reads it");
    }

    // The wording of a rejection may change without a new format.
    private static RoutedRun WithFixedDetails(RoutedRun run)
    {
        foreach (var stationEvent in run.Events.Events.Span) stationEvent.Rejected?.Detail = "detail";
        return run;
    }

    // Returns everything that a node with these shards stores, calls and reports.
    private static string Process(RunSample sample, ShardSet shards, bool isStreamed)
    {
        var node = new CoreNode(sample.Pipeline, new CoreNodeOptions { Shards = RunSample.Shards });
        node.Send(new ShardsLost([.. AllShards.Ids.ToArray().Where(shard => !shards.Contains(shard)).Select(shard => new ShardId(shard))]));
        var run = sample.Split(out var opened);
        node.Send(opened);
        if (isStreamed) (run = RunCodec.Read(Encode(run, shards), null)).Bind(opened.Opening);
        var before = ObjectText.Of(run, AllShards);
        run.Retain();
        node.Send(new RunArrived(run, FetchStream.Front));
        node.Advance(60_000);
        ObjectText.Of(run, AllShards).ShouldBe(before, "Executors on other threads read the same run, so a shard must not change it.");
        node.Core.Running.Select(shard => shard.Positions[sample.Partition].Next).Distinct().ShouldBe([run.To]);
        run.Release();
        return string.Join('\n', [.. node.Checkpoints.Select(ObjectText.Of), .. node.Calls.Select(call => call.Input.ToJsonString()),
            .. node.Events.Select(happened => happened.GetType().Name)]);
    }
}
