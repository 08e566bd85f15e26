using Analytics.Actors.Node.Hosting.Diagnostics;

namespace Analytics.Actors.Tests.Node.Hosting;

public class StationIssuesTests
{
    [Fact]
    public void An_issue_stays_until_it_is_resolved()
    {
        var issues = new StationIssues(TimeProvider.System);
        issues.Add("S1", "load", "call-error", "first");
        issues.Add("S1", "load", "call-error", "second");
        issues.Add("S2", "load", "call-error", "third");
        issues.Of("S1").ShouldHaveSingleItem().Text.ShouldBe("second");
        issues.Resolve("S1", "load", "call-error");
        issues.Of("S1").ShouldBeEmpty();
        issues.Recent()["call-error"].ShouldHaveSingleItem().Station.ShouldBe("S2");
        issues.Add("S1", "load", "call-error", "again");
        issues.Recent()["call-error"].Count().ShouldBe(2);
    }

    [Fact]
    public void The_number_of_kept_issues_is_bounded()
    {
        var issues = new StationIssues(TimeProvider.System);
        issues.Add("S1", "METER", "older-than-ttl", "");
        for (var station = 0; station < StationIssues.Kept + 10; station++) issues.Add($"S{station}", "load", "call-error", "");
        issues.Recent()["call-error"].Count().ShouldBe(StationIssues.Kept);
        issues.Of("S9").ShouldBeEmpty();
        issues.Of("S1").ShouldHaveSingleItem().Origin.ShouldBe("METER", "another kind is not pushed out");
        issues.Of($"S{StationIssues.Kept + 9}").Count.ShouldBe(1);
    }
}
