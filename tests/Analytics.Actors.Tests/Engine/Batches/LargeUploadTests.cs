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

            // A part that the broker rejects moves behind the later parts.
            var mayReorder = limit == "unknown" || (limit == "compressed" && sizes.Values.Count(size => size > Limit) > 1);
            List<string> results = [], failed = [];
            var uploads = node.Uploads("m");
            foreach (var upload in uploads)
            {
                var own = (upload["stations"] ?? upload["results"])!.AsArray().Select(item => (string)item!["station_id"]!).ToList();
                ((int)(upload["station_count"] ?? upload["stations_count"])!).ShouldBe(own.Count);
                foreach (var station in own) ((string)(upload["versions"]?[station] ?? upload["version"])!).ShouldBe($"v{sizes[station]}");
                results.AddRange(own);
                failed.AddRange(BatchTests.Texts(upload["failed"]));
                if (!mayReorder) MissingIn(upload).ShouldBe(sizes.Count - results.Count - failed.Count);
            }

            results.Order().ShouldBe(sizes.Keys.Where(station => sizes[station] is > 0 and < Limit).Order());
            failed.Order().ShouldBe(sizes.Keys.Where(station => sizes[station] is < 0 or > Limit).Order());
            node.Events.OfType<DeadLettered>().Select(dead => dead.DeadLetter.Station).Order().ShouldBe(failed.Where(station => sizes[station] > 0).Order());
            var revisions = uploads.Select(upload => (int)upload["revision"]!).ToList();
            revisions.ShouldBe(revisions.Distinct().Order());
            Headers(node)[^1].ShouldEndWith("true");
            MissingIn(uploads[^1]).ShouldBe(sizes.Values.Count(size => size == 0));
            if (mayReorder) continue;
            Headers(node).ShouldBe(Enumerable.Range(1, uploads.Count).Select(number => $"{number} {(number == uploads.Count ? "true" : "false")}"));
            uploads.Count.ShouldBeLessThanOrEqualTo(2 + (node.Logs(Output).Sum(entry => entry.Value.Length) / (Limit / 2)));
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
