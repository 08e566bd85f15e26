using System.Diagnostics;
using Analytics.Actors.Tests.Workshop.Bench;

namespace Analytics.Actors.Tests.Core.Records;

/// <summary>Time limits for splitting malformed records.</summary>
[Trait("Suite", "timing")]
[Collection(IsolatedTests.Name)]
public sealed class RecordSplitterTimingTests
{
    [Theory]
    [MemberData(nameof(LenientRecordTests.MalformedFragments), MemberType = typeof(LenientRecordTests))]
    public void A_megabyte_of_malformed_items_does_not_take_quadratic_time(string fragment)
    {
        var watch = Stopwatch.StartNew();
        LenientRecordTests.SplitRepeated(fragment).Events.ShouldBeEmpty();
        watch.Elapsed.ShouldBeLessThan(TimeSpan.FromSeconds(20));
    }
}
