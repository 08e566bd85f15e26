using Analytics.Actors.Node.Hosting.Diagnostics;

namespace Analytics.Actors.Tests.Node.Hosting;

public class NewStationsTests
{
    [Fact]
    public void A_few_new_stations_among_many_are_reported_for_an_hour()
    {
        var time = new FakeTimeProvider();
        var stations = new NewStations(time);
        stations.Add("S1");
        stations.RecentIfFew(1).ShouldBeEmpty("nobody was there before");
        stations.RecentIfFew(3).ShouldHaveSingleItem().Id.ShouldBe("S1");
        time.Advance(TimeSpan.FromMinutes(40));
        stations.Add("S2");
        stations.RecentIfFew(5).ShouldBeEmpty("two among three");
        stations.RecentIfFew(100_000).Select(station => station.Id).ShouldBe(["S2", "S1"]);
        time.Advance(TimeSpan.FromMinutes(21));
        stations.Recent().ShouldHaveSingleItem().Id.ShouldBe("S2");
        stations.RecentIfFew(100_000).ShouldHaveSingleItem().Id.ShouldBe("S2");
    }

    [Fact]
    public void A_whole_new_fleet_is_not_reported()
    {
        var time = new FakeTimeProvider();
        var stations = new NewStations(time);
        for (var station = 0; station < 100_000; station++) stations.Add($"S{station}");
        stations.RecentIfFew(1_000_000).ShouldBeEmpty();
        time.Advance(TimeSpan.FromMinutes(61));
        stations.Add("S-1");
        stations.RecentIfFew(1_000_000).ShouldHaveSingleItem().Id.ShouldBe("S-1");
    }
}
