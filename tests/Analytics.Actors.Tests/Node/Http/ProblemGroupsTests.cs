using Analytics.Actors.Node.Http.Monitoring;

namespace Analytics.Actors.Tests.Node.Http;

/// <summary>Checks that problems of many partitions with the same cause are reported in one line.</summary>
public class ProblemGroupsTests
{
    private static string[] Describe(params (string What, string Reason)[] problems) =>
        [.. ProblemGroups.OfPartitions(problems.Select(problem => KeyValuePair.Create(problem.What, problem.Reason)), "is not read", "are not read")];

    [Fact]
    public void A_single_problem_is_reported_unchanged() => Describe(("A[3]", "trimmed")).ShouldBe(["A[3] is not read: trimmed"]);

    [Fact]
    public void Several_problems_are_counted_and_reported_with_the_first_reason()
    {
        Describe(("A[10]", "away"), ("A[2]", "away")).ShouldBe(["2 partitions of A are not read: away"]);
        Describe(("A[0]", "away"), ("B[0]", "away"), ("B[1]", "gone")).ShouldBe(["2 partitions of A, B are not read: away", "B[1] is not read: gone"]);
        Describe(("A[10]", "begins at 7"), ("A[2]", "begins at 5")).ShouldBe(["2 partitions of A are not read: A[2]: begins at 5"]);
        Describe(("A[0]", "set A, at 3"), ("B7[0]", "set B7, at 3")).ShouldBe(["2 partitions of A, B7 are not read: set TOPIC, at 3"]);
        Describe([.. "ABCDEFG".Select(topic => ($"{topic}[0]", "away"))]).ShouldBe(["7 partitions of A, B, C, D, E and 2 more are not read: away"]);
        Describe(("group g", "no Read"), ("A", "no Read")).ShouldBe(["A, group g are not read: no Read"]);
    }

    [Fact]
    public void Texts_that_differ_only_in_durations_are_grouped() =>
        ProblemGroups.Group(["waits for 12 s", "is full", "waits for 1.5 s"], text => text).Select(alike => string.Join('|', alike))
        .ShouldBe(["waits for 12 s|waits for 1.5 s", "is full"]);

    [Theory]
    [InlineData("Module model1 is failing.", "Module model2 is failing.")]
    [InlineData("A[3] is not being consumed: trimmed", "A[4] is not being consumed: trimmed")]
    [InlineData("2 stuck calls", "200 stuck calls")]
    public void Texts_with_other_names_or_counts_stay_apart(string one, string other) => ProblemGroups.Group([one, other], text => text).Count().ShouldBe(2);
}
