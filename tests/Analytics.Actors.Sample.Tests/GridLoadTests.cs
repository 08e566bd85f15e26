using Akka.Actor;
using Akka.Streams;
using Akka.TestKit.Xunit2;
using Analytics.Actors.Node.Embedding;
using Analytics.Actors.Node.Testing;
using Microsoft.Extensions.DependencyInjection;
using Xunit;

namespace Analytics.Actors.Sample.Tests;

public sealed class GridLoadTests() : TestKit("akka.test.single-expect-default = 60s")
{
    [Fact]
    public async Task A_reading_reaches_the_upload_and_the_station()
    {
        await using var host = await AnalyticsTestHost.StartAsync("pipeline.json", services => services.AddModule<GridLoad>("grid_load"));
        var probe = CreateTestProbe();
        _ = host.Client.UploadSource<Utilization>("grid_load", "test").RunForeach(upload => probe.Ref.Tell(upload), Sys.Materializer());

        await host.SendAsync("METER-READINGS", """[{"stationId": "S1", "powerKw": 100}]""");

        var upload = await probe.ExpectMsgAsync<Upload<Utilization>>();
        Assert.Equal(new Utilization(Load: 0.25, PeakKw: 100), Assert.Single(upload.Stations).Result);

        var stations = Sys.ActorOf(Props.Create(() => new StationsActor(host.Client)));
        stations.Tell(new GetStation("S1"), probe);
        var station = await probe.ExpectMsgAsync<StationSnapshot>();
        Assert.Equal(100, station.GetState<Peak>("grid_load")?.Kw);
    }
}
