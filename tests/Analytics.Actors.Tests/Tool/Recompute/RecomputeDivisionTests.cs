using Analytics.Actors.Node.Offline;
using Analytics.Actors.Tests.Engine;
using Analytics.Actors.Tool.Recompute;
using static Analytics.Actors.Tests.Engine.CoreNode;
using static Analytics.Actors.Tests.Engine.SmallPipelines;

namespace Analytics.Actors.Tests.Tool.Recompute;

/// <summary>Tests recomputed uploads that exceed the limit of their topic.</summary>
public class RecomputeDivisionTests
{
    [Theory]
    [InlineData(int.MaxValue, null)]
    [InlineData(6_000, "METERS:0:0")]
    public void The_parts_and_later_revisions_of_a_batch_have_consecutive_numbers(int offlineBytesMax, string? divided)
    {
        var result = Result($$"""{"x":"{{new string('x', 2_000)}}"}""");
        var node = new CoreNode(OneModule(), new CoreNodeOptions { Adjust = settings => settings with { OutputBytesMax = offlineBytesMax } })
            .Module("m", call => call.Station == "late" ? null : result);
        node.Produce(Meters, Values(1, "S1", "S2", "S3", "late"));
        node.Advance(6_000);
        node.Complete("m", "late", result);

        using var spool = SpooledUpload.NewSpool();
        var request = new RecomputeRequest(node.Settings.Pipeline, 0, "m", 0, long.MaxValue, null) { UploadBytesMax = 3_000 };
        var observer = new RecomputeObserver(request, null!, spool);
        var runner = new OfflineRunner(request.Pipeline, observer, StartMs);
        foreach (var happened in node.Events) observer.OnEvent(runner, happened);

        var parts = spool.Read().Select(part => (Upload: RecomputedUpload.Read(part.Json)!, part.IsComplete));
        parts.Select(part => (part.Upload.Revision, part.Upload.ResultCount, part.IsComplete)).ShouldBe([(1, 1, false), (2, 1, false), (3, 1, false), (4, 1, true)]);
        observer.DividedBatch.ShouldBe(divided);
    }
}
