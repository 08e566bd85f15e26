using Analytics.Actors.Core;
using Analytics.Actors.Engine.Stations;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tests.Core.Windows;

namespace Analytics.Actors.Tests.Engine.Stations;

/// <summary>Tests when a station schedules a timer for its open seconds of charging orders.</summary>
public class SilenceTests
{
    private const long NowMs = 1_763_000_000_000;

    [Fact]
    public void The_earliest_of_several_open_seconds_sets_the_station_timer()
    {
        var pipeline = PipelineFiles.DefaultConfiguration();
        var first = pipeline.Topics[DefaultTopics.Order];
        var second = first with { Name = "OTHER-ORDERS" };
        pipeline = pipeline with { Topics = new[] { first, second }.ToDictionary(topic => topic.Name),
            Modules = pipeline.Modules.Take(0).ToDictionary() };
        var station = new Station("S1", StationContexts.Create(pipeline));
        station.NextDueMs.ShouldBeNull();

        Apply(first, 0);
        station.NextDueMs.ShouldBe(NowMs + 1_000);
        Apply(second, 300);
        station.NextDueMs.ShouldBe(NowMs + 1_000, "the other one's order changes nothing about the first");
        Apply(first, 500);
        station.TimePassed(NowMs + 1_000);
        station.NextDueMs.ShouldBe(NowMs + 1_300);
        station.TimePassed(NowMs + 1_300);
        station.NextDueMs.ShouldBe(NowMs + 1_500);
        station.TimePassed(NowMs + 1_500);
        station.NextDueMs.ShouldBeNull();

        void Apply(Analytics.Actors.Core.Pipeline.TopicConfiguration topic, long atMs) =>
            station.Apply(
                topic,
                new StationEvent(new SourcePartition(topic.Name, 0, 0), new EventOffset(atMs, 0, 0), NowMs + atMs, DefaultTopics.Items("""{"stationId":"S1"}"""),
                    default, default, null),
                NowMs + atMs);
    }
}
