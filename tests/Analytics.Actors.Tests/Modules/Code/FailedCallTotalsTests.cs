using Analytics.Actors.Core;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Node.Hosting.Diagnostics;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tests.Engine;

namespace Analytics.Actors.Tests.Modules.Code;

/// <summary>Tests which modules the status names for their open calls.</summary>
public sealed class FailedCallTotalsTests
{
    [Theory]
    [InlineData(10, 20, "m")]
    [InlineData(5, 20, "m after")]
    [InlineData(10, 25, "m after")]
    public void Skipped_calls_are_omitted_only_within_the_time_range_of_their_dependency(long fromMs, long toMs, string expected)
    {
        var pipeline = PipelineFiles.Valid(SmallPipelines.With(""" "m": { "topics": ["METERS"] }, "after": { "dependsOn": ["m"] } """));
        CallGroupRow[] groups = [Group("m", DeadLetter.CallFailed, 10, 20), Group("after", DeadLetter.CallSkipped, fromMs, toMs)];
        FailedCallTotals.Of(groups, pipeline).Select(totals => totals.Module).ShouldBe(expected.Split(' '));
    }

    private static CallGroupRow Group(string module, string reason, long fromMs, long toMs) => new(
        DeadLetter.Of(new SourcePartition("METERS", 0, 0), 0, 0, "S1", new Rejection(reason, ""), default, toMs) with { Call = new(module, "", "", fromMs) },
        2, 1, fromMs, toMs);
}
