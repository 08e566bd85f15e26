using Analytics.Actors.Core;
using Analytics.Actors.Tool.Demo.Verification;

namespace Analytics.Actors.Tests.Tool.Demo;

/// <summary>Tests the faults of <c>demo --fault</c>.</summary>
public sealed class InjectedFaultsTests
{
    [Theory]
    [InlineData(0, 0, 0, 0)]
    [InlineData(1, 1, 1, 1)]
    [InlineData(0, 5, 0, 5)]
    [InlineData(100, 0, 6, 0)]
    public void The_comparison_finds_the_faults(int drop, int duplicate, int lost, int duplicated)
    {
        EventOffset[] events = [new(0, 0, 0), new(1, 0, 0), new(2, 0, 0)];
        var sum = events.Aggregate(default(EventChecksum), (checksum, place) => checksum.With(place));
        Dictionary<ChecksumKey, EventChecksum> expected = new() { [new(0, "T", 0)] = sum, [new(1, "T", 0)] = sum };
        var applied = expected.ToDictionary();

        new InjectedFaults(drop, duplicate).ApplyTo(applied, _ => events);

        var differences = ChecksumComparison.Compare(expected, applied, _ => (events, true));
        (differences.Sum(one => one.Lost), differences.Sum(one => one.Duplicated)).ShouldBe((lost, duplicated));
    }
}
