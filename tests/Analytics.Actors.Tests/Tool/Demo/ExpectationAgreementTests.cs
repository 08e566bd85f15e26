using Analytics.Actors.Charging;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Tests.Core.Records;
using Analytics.Actors.Tests.Tidy;
using Analytics.Actors.Tool.Demo;
using Analytics.Actors.Tool.Demo.Fleet;

namespace Analytics.Actors.Tests.Tool.Demo;

/// <summary>Checks the fleet's hand-written expectations for its records against the core with the default pipeline.</summary>
[Trait("Suite", "tools")]
public class ExpectationAgreementTests
{
    private const long StartMs = 1_763_000_000_000;

    [Fact]
    public void The_core_splits_every_record_as_the_fleet_expects()
    {
        var pipeline = Pipeline();
        var fleet = new StationFleet(new FleetOptions { StartMs = StartMs });
        var bad = 0;
        foreach (var record in fleet.Next(StartMs + 30_000))
        {
            var topic = pipeline.Topics[record.Topic];
            var split = SampleRecords.Split(topic, record.Value);
            split.IsGlobal.ShouldBe(record.Expectation.IsGlobal);
            var rejections = split.Rejected.Select(item => new ExpectedRejection(item.Index, item.Reason.Code)).ToList();
            foreach (var stationEvent in split.Events)
            {
                stationEvent.Ordinal.ShouldBe(0);
                // A window's item indexes are relative to the station event. The events that a window rejects hold consecutive items.
                rejections.AddRange(TopicWindows.Create(topic, pipeline.TimeZone).Apply(split.ItemsOf(stationEvent), record.TimestampMs, record.TimestampMs)
                    .Rejected.Select(item => new ExpectedRejection(stationEvent.Index + item.Index, item.Reason.Code)));
            }

            rejections.ShouldBe(record.Expectation.Rejections,
                $"{record.Topic} {record.Expectation.Bad}: {string.Join(", ", split.Rejected.Select(item => item.Reason))}");
            if (split.IsGlobal) split.Events.ShouldHaveSingleItem().Index.ShouldBe(0);
            else split.Events.Select(stationEvent => new ExpectedEvent(stationEvent.StationText, stationEvent.Index)).ShouldBe(record.Expectation.Events);
            if (rejections.Count > 0) bad++;
        }

        bad.ShouldBeGreaterThan(20);
    }

    private static PipelineConfiguration Pipeline()
    {
        const string file = "cluster-config/pipeline.json";
        return ChargingPipeline.Read(File.ReadAllBytes(Path.Combine(Repository.Root, file)), file).Configuration.ShouldNotBeNull();
    }
}
