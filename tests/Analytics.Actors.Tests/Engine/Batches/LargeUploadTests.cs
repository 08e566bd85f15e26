using System.Text;
using System.Text.Json.Nodes;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Tests.Engine.Handlers;
using static Analytics.Actors.Tests.Engine.CoreNode;
using static Analytics.Actors.Tests.Engine.SmallPipelines;

namespace Analytics.Actors.Tests.Engine.Batches;

/// <summary>Tests uploads that do not fit into one record.</summary>
public class LargeUploadTests
{
    private const string Output = "MODULE-OUTPUT-M";
    private const int Limit = 8_000;

    [Theory]
    [InlineData("maxRecordBytes", "current")]
    [InlineData("topic", "legacy")]
    [InlineData("compressed", "current")]
    [InlineData("unknown", "current")]
    public void Every_station_is_in_one_revision_and_only_an_oversized_result_fails(string limit, string format)
    {
        var random = TestSeed.Random(7);
        for (var round = 0; round < 25; round++)
        {
            // A negative size is an error, and 0 is no result.
            var sizes = Enumerable.Range(0, random.Next(2, round % 5 == 0 ? 900 : 40))
                .ToDictionary(number => $"Süd-{number}", number => number == 0 ? 1 : random.GetItems([-1, 0, 9, 9, 300, 300, 2_500, 9_000], 1)[0]);
            var node = Start(limit, $"\"retries\": 0, \"uploadFormat\": \"{format}\"").Module("m", call => sizes[call.Station] switch
            {
                < 0 => Error("no"),
                0 => Nothing,
                var size => Sized(size) with { Version = $"v{size}" },
            });
            node.Produce(Meters, Values(1, [.. sizes.Keys]));

            List<string> results = [], failed = [];
            var uploads = node.Uploads("m");
            foreach (var upload in uploads)
            {
                var own = (upload["stations"] ?? upload["results"])!.AsArray().Select(item => (string)item!["station_id"]!).ToList();
                ((int)(upload["station_count"] ?? upload["stations_count"])!).ShouldBe(own.Count);
                foreach (var station in own) ((string)(upload["versions"]?[station] ?? upload["version"])!).ShouldBe($"v{sizes[station]}");
                results.AddRange(own);
                failed.AddRange(BatchTests.Texts(upload["failed"]));
                MissingIn(upload).ShouldBe(sizes.Count - results.Count - failed.Count);
            }

            results.Order().ShouldBe(sizes.Keys.Where(station => sizes[station] is > 0 and < Limit).Order());
            failed.Order().ShouldBe(sizes.Keys.Where(station => sizes[station] is < 0 or > Limit).Order());
            node.Events.OfType<DeadLettered>().Select(dead => dead.DeadLetter.Station).Order().ShouldBe(failed.Where(station => sizes[station] > 0).Order());
            uploads.Select(upload => (int)upload["revision"]!).ShouldBe(Enumerable.Range(1, uploads.Count));
            Headers(node).ShouldBe(Enumerable.Range(1, uploads.Count).Select(number => $"{number} {(number == uploads.Count ? "true" : "false")}"));
            // The search for an unknown limit leaves smaller parts.
            if (limit == "unknown") continue;
            var oversized = limit == "compressed" ? sizes.Values.Count(size => size > Limit) : 0;
            uploads.Count.ShouldBeLessThanOrEqualTo(2 + oversized + (node.Logs(Output).Sum(entry => entry.Value.Length) / (Limit / 2)));
        }
    }

    [Theory]
    [InlineData("topic")]
    [InlineData("compressed")]
    [InlineData("unknown")]
    public void A_straggler_follows_the_parts_with_the_next_revision(string limit)
    {
        var node = Start(limit).Module("m", call => call.Station == "slow" ? null : Sized(5_000));
        node.Produce(Meters, Values(1, "S1", "slow", "S2"));
        node.Advance(5_000);
        node.Restart();
        node.Complete("m", "slow", Sized(1));
        Headers(node).ShouldBe(["1 false", "2 false", "3 true"]);
    }

    [Theory]
    [InlineData(20_000, "1 true")]
    [InlineData(10_000, "1 false", "2 true")]
    public void Uploads_and_results_that_fit_after_compression_stay_whole(int fittingBytes, params string[] headers)
    {
        var node = Start("compressed").Module("m", _ => Sized(9_000));
        node.MessageBytesMax = fittingBytes;
        node.Produce(Meters, Values(1, "S1", "S2"));
        Headers(node).ShouldBe(headers);
        node.DeadLetters.ShouldBeEmpty();
    }

    [Theory]
    [InlineData("topic", "handler-failed")]
    [InlineData("compressed", "payload-refused")]
    public void A_payload_stays_replayable_until_the_limit_is_raised(string limit, string reason)
    {
        var node = Start(limit, """ "batch": { "handler": true }""").Module("m.handler", _ => Sized(100_000));
        node.Produce(Meters, Values(1, "S1", "S2"));
        node.Replay();
        node.Events.OfType<DeadLettered>().Select(dead => dead.DeadLetter.Reason.Code).ShouldBe([reason, reason]);
        node.MessageBytesMax = 200_000;
        node.Send(new TopicLimitsSeen(new Dictionary<string, int> { [Output] = 200_000 }));
        node.Replay(2);
        Headers(node).ShouldBe(["1 true"]);
        node.Logs(Output).Single().Value.ShouldBe(Sized(100_000).Json.ToArray());
    }

    [Theory]
    [InlineData("maxRecordBytes")]
    [InlineData("topic")]
    public void A_part_fits_the_limit_with_its_key_and_all_headers(string limit)
    {
        var node = Start(limit).Module("m", _ => Sized(1) with { Version = new string('é', 40) });

        node.Produce(Meters, Values(1, [.. Enumerable.Range(0, 1_000).Select(number => $"S{number}")]));

        // A record batch has 61 bytes. A record has at most 36 more, and each of its headers has two lengths.
        var sizes = node.Logs(Output).Select(entry => 61 + 36 + entry.Key!.Length + entry.Value.Length
            + entry.Headers.Sum(header => 3 + header.Key.Length + Encoding.UTF8.GetByteCount(header.Value)));
        sizes.Max().ShouldBeInRange(Limit - 300, Limit);
    }

    [Fact]
    public void The_parts_of_a_rejected_window_revision_precede_its_next_revision()
    {
        var node = Start("unknown", """ "batch": { "kind": "window", "length": "1h", "deadline": "1s" }""").Module("m", call => Sized((int)call.Input["value"]!));
        node.DelaysSends = true;
        node.Produce(Meters, Values(5_000, "S1", "S2"));
        node.Advance(2_000);
        node.Produce(Meters, Values(1, "S1"));
        node.Advance(2_000);

        node.DelaysSends = false;
        node.Run();

        Headers(node).ShouldBe(["1 false", "2 true", "3 true"]);
        node.Uploads("m")[^1]["stations"]![0]!["x"]!.ToString().ShouldBe("x");
        node.DeadLetters.ShouldBeEmpty();
    }

    [Theory]
    [InlineData("topic")]
    [InlineData("unknown")]
    public void A_window_whose_only_result_is_too_large_reports_it_before_its_next_revision(string limit)
    {
        var node = Start(limit, """ "batch": { "kind": "window", "length": "1h", "deadline": "1s" }""").Module("m", call => Sized((int)call.Input["value"]!));
        node.Produce(Meters, Values(50_000, "S1"));
        node.Advance(2_000);

        node.Produce(Meters, Values(1, "S2"));
        node.Advance(2_000);

        Headers(node).ShouldBe(["1 true", "2 true"]);
        BatchTests.Texts(node.Uploads("m")[0]["failed"]).ShouldBe(["S1"]);
    }

    [Theory]
    [InlineData("topic", false)]
    [InlineData("compressed", false)]
    [InlineData("compressed", true)]
    public void No_payload_is_complete_after_an_earlier_one_was_too_large(string limit, bool isQueued)
    {
        var node = Start(limit, """ "batch": { "handler": true }""").Module("m", call => call.Station == "slow" ? null : Sized(1))
            .Module("m.handler", call => Sized((int)call.Input["revision"]! == 1 ? 100_000 : 1));
        node.DelaysSends = isQueued;
        node.Produce(Meters, Values(1, "S1", "slow"));
        node.Advance(5_000);
        if (!isQueued) node.Restart();
        node.Complete("m", "slow", Sized(1));

        node.DelaysSends = false;
        node.Run();

        Headers(node).ShouldBe(["2 false"]);
    }

    [Fact]
    public void A_waiting_handler_call_remembers_that_the_previous_revision_has_failed()
    {
        var node = Start("topic", """ "retries": 0, "batch": { "handler": true }""").Module("m", call => call.Station == "slow" ? null : Sized(1))
            .Hold("m.handler");
        node.Produce(Meters, Values(1, "S1", "slow"));
        node.Advance(5_000);
        node.Complete("m", "slow", Sized(1));
        node.Complete("m.handler", "METERS:0:0", Error("down"));

        node.Module("m.handler", _ => Sized(1)).Restart();

        Headers(node).ShouldBe(["2 false"]);
    }

    [Theory]
    [InlineData(0, false)]
    [InlineData(61_000, true)]
    public void A_rejected_size_is_remembered_for_a_minute(long pauseMs, bool staysWhole)
    {
        var node = Start("unknown").Module("m", _ => Sized(5_000));
        node.Produce(Meters, Values(1, "S1", "S2"));
        node.MessageBytesMax = 200_000;
        node.Advance(pauseMs);

        node.Produce(Meters, Values(2, "S1", "S2", "S3"));

        node.Uploads("m").Count.ShouldBe(staysWhole ? 3 : 5);
    }

    private static int MissingIn(JsonObject upload) => (int?)upload["missing_count"] ?? upload["missing"]!.AsArray().Count;

    private static CallOutcome Sized(int bytes) => Result($$"""{"x":"{{new string('x', bytes)}}"}""");

    private static List<string> Headers(CoreNode node) =>
        [.. node.Logs(Output).Select(entry => entry.Headers.ToDictionary()).Select(headers => $"{headers[Header.Revision]} {headers[Header.Complete]}")];

    private static CoreNode Start(string limit, string options = "")
    {
        ShardSettings Adjust(ShardSettings settings) => limit switch
        {
            "unknown" => settings,
            "maxRecordBytes" => settings with { OutputBytesMax = Limit },
            _ => settings with { TopicBytesMax = new Dictionary<string, int> { [Output] = Limit }, CompressesOutputs = limit == "compressed" },
        };
        return new CoreNode(OneModule(options), new CoreNodeOptions { Adjust = Adjust }) { MessageBytesMax = Limit };
    }
}
