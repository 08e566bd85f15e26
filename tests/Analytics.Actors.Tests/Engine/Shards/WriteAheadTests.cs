using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Engine.Checkpoints;
using static Analytics.Actors.Tests.Engine.SmallPipelines;

namespace Analytics.Actors.Tests.Engine.Shards;

/// <summary>
/// Tests write-ahead attempts. After a crash, calls are persisted before they start, for as long as one of them may have caused the crash.
/// </summary>
public class WriteAheadTests
{
    private const int WriteAheadCount = 6;

    private readonly CoreNode node = new(
        With("""
            "m": { "topics": ["METERS"], "batch": "none", "callTimeout": "1h" },
            "minutes": { "topics": ["PARAMS"], "trigger": { "window": "1min" } }
            """),
        new CoreNodeOptions { Adjust = settings => settings with { WriteAheadCheckpoints = WriteAheadCount } });

    // Records for each call whether a checkpoint held its attempt when the call started.
    private readonly List<(string Station, bool WasWritten)> begun = [];

    public WriteAheadTests()
    {
        node.Module("m", Begin).Module("minutes", Begin);
        node.Produce(Meters, Values(0, "before"));
        node.Restart();
        begun.Clear();
    }

    [Fact]
    public void Write_ahead_ends_after_the_configured_checkpoints_and_restarts_after_the_next_crash()
    {
        ProduceOthers();
        (begun[0].WasWritten, begun[^1].WasWritten).ShouldBe((true, false));
        node.Restart();
        node.Produce(Meters, Values(1, "after"));
        begun[^1].ShouldBe(("after", true));
    }

    [Fact]
    public void A_call_triggered_during_write_ahead_is_persisted_however_late_it_starts()
    {
        node.Produce(Meters, Values(1, "slow"));
        node.Produce(Meters, Values(2, "slow"));
        ProduceOthers();
        begun[^1].WasWritten.ShouldBeFalse();
        var checkpoints = node.Checkpoints.Count;
        var whenBegun = 0;
        node.Module("m", _ =>
        {
            whenBegun = node.Checkpoints.Count;
            return null;
        });
        node.Complete("m", "slow", CoreNode.Result("{}"));
        whenBegun.ShouldBeGreaterThan(checkpoints);
    }

    [Fact]
    public void A_call_for_a_span_that_closes_by_idleness_long_after_the_crash_is_persisted()
    {
        node.Produce(Params, """[{"stationId":"silent","capacity":5}]""");
        node.Advance(1_000);
        node.Restart();
        ProduceOthers();
        begun[^1].WasWritten.ShouldBeFalse();
        node.Advance(120_000);
        begun[^1].ShouldBe(("silent", true));
    }

    private CallOutcome? Begin(SeenCall call)
    {
        var row = node.Checkpoints.SelectMany(checkpoint => checkpoint.Entities)
            .LastOrDefault(entity => entity.Kind == EntityKind.Station && entity.Key == call.Station);
        begun.Add((call.Station, row?.State is { } state && StationState.Parser.ParseFrom(state).Triggers.Any(trigger => trigger.Attempts > 0)));
        return call.Station == "slow" ? null : CoreNode.Result("{}");
    }

    private void ProduceOthers()
    {
        for (var number = 0; number < WriteAheadCount; number++) node.Produce(Meters, Values(1, $"S{number}"));
    }
}
