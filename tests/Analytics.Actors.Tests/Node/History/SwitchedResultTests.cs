using System.Text;
using Analytics.Actors.Node.History.Journal;

namespace Analytics.Actors.Tests.Node.History;

/// <summary>Tests that the history recognizes a result that a switch of brokers has given another batch id.</summary>
public sealed class SwitchedResultTests
{
    private static readonly StationResult Stored = ResultIdentity.Admit(Result("METERS:0:17", "1"), [])!;

    [Theory]
    [InlineData("METERS:0:1000000000004", "1", false)]
    [InlineData("METERS:0:1000000000004.2", "1", false)]
    [InlineData("METERS:0:1000000000004", "2", true)]
    [InlineData("METERS:1:1000000000004", "1", true)]
    [InlineData("METERS:0:18", "1", true)]
    public void Only_an_equal_result_of_the_same_partition_and_time_is_a_repeat(string batchId, string json, bool isNew) =>
        (ResultIdentity.Admit(Result(batchId, json), [Stored]) is not null).ShouldBe(isNew);

    [Fact]
    public void A_recomputed_result_replaces_the_one_from_before_the_switch() =>
        ResultIdentity.Admit(Result("METERS:0:1000000000004", "2") with { IsRecomputed = true, Revision = 9 }, [Stored])!.Id.ShouldBe(Stored.Id);

    [Fact]
    public void Two_recomputed_results_of_one_millisecond_replace_one_result_each()
    {
        List<StationResult> journal = [Stored, ResultIdentity.Admit(Result("METERS:0:18", "2"), [Stored])!];

        foreach (var batchId in (string[])["METERS:0:1000000000004", "METERS:0:1000000000005"])
            journal.Add(ResultIdentity.Admit(Result(batchId, "3") with { IsRecomputed = true, Revision = 9 }, journal).ShouldNotBeNull());

        journal[2..].Select(result => result.Id).ShouldBe(["METERS:0:17", "METERS:0:18"]);
    }

    private static StationResult Result(string batchId, string json) =>
        new() { Station = "S1", Module = "m", TimeMs = 5, UploadedMs = 6, BatchId = batchId, Revision = 1, Json = Encoding.UTF8.GetBytes(json) };
}
