using System.Text;
using Analytics.Actors.Kafka;
using Analytics.Actors.Tool.Recompute;

namespace Analytics.Actors.Tests.Tool.Recompute;

/// <summary>Tests which recomputed uploads are selected for publishing.</summary>
public sealed class RecomputePlanTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(1_000)]
    public void A_corrected_result_is_published_after_the_one_that_it_replaces(int outcomesInMemory)
    {
        using var uploads = SpooledUpload.NewSpool();
        string[] stations = ["""{"v":1,"station_id":"A"},{"v":1,"station_id":"B"}""", """{"v":2,"station_id":"A"}"""];
        foreach (var results in stations) uploads.Add(new SpooledUpload("b", Upload(results, 1)));
        int[] Selected(params string[] published)
        {
            var plan = RecomputePlan.Of("m", uploads, published.Select(results => new FetchedRecord(
                new(default, 0, 0, Upload(results, 2_000_000)), [new("aa-recomputed", "true"u8.ToArray())])), outcomesInMemory);
            plan.Revision.ShouldBe(published.Length == 0 ? 1_000_001 : 2_000_001);
            return [.. Enumerable.Range(0, 2).Where(plan.IsSelected)];
        }

        Selected().ShouldBe([0, 1]);
        Selected(stations[0]).ShouldBe([1]);
        Selected(stations).ShouldBeEmpty();
        Selected(stations[1]).ShouldBe([0, 1]);

        static byte[] Upload(string results, int revision) =>
            Encoding.UTF8.GetBytes($$"""{"batch_id":"b","module":"m","stations":[{{results}}],"revision":{{revision}}}""");
    }

    [Fact]
    public void The_revision_is_above_that_of_a_replayed_payload()
    {
        using var uploads = SpooledUpload.NewSpool();
        var payload = new FetchedRecord(new(default, 0, 0, "[]"u8.ToArray()), [new("aa-revision", "1001001"u8.ToArray())]);
        RecomputePlan.Of("m", uploads, [payload], withHandler: true).Revision.ShouldBe(1_001_002);
    }
}
