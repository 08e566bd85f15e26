using Analytics.Actors.Core;
using Analytics.Actors.Node.Hosting.Diagnostics;

namespace Analytics.Actors.Tests.Engine.Fetching;

/// <summary>Tests that the fetch metrics count a record once.</summary>
public sealed class FetchedOffsetsTests
{
    [Fact]
    public void Records_count_again_only_in_another_incarnation()
    {
        var offsets = new FetchedOffsets();
        (int Incarnation, long To)[] ranges = [(1, 10), (1, 20), (1, 10), (1, 24), (1, 34), (2, 10)];
        ranges.Select(range => offsets.CountNew(new FetchedRange(new TopicPartition("METERS", 0), range.Incarnation, range.To, 10, 0)))
            .ShouldBe([10, 10, 0, 4, 10, 10]);
    }
}
