using Analytics.Actors.Core.Charging.Reliability;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Tests.CoreRules;
using static Analytics.Actors.Tests.Ocpp.OcppFrames;

namespace Analytics.Actors.Tests.Reliability;

public sealed class SourceActivityTests
{
    [Theory]
    [InlineData(3, 1)]
    [InlineData(6, 6)]
    [InlineData(100, 4)]
    public void The_silences_do_not_depend_on_the_order_of_the_partitions(int chargers, int partitions)
    {
        // Every fourth charger sends rarely. The backend is down twice in ten days.
        var records = (from charger in Enumerable.Range(0, chargers)
                       from step in Enumerable.Range(0, 2_880)
                       let minute = 5 * step + 5.0 * charger / chargers
                       where (charger % 4 < 3 || step % 24 == 0) && minute is not (>= 1_000 and < 1_030 or >= 9_000 and < 9_020)
                       orderby minute
                       select (Charger: charger, TimeMs: Ms(minute))).ToList();

        var inOrder = SilencesOf(records, partitions);
        inOrder.Select(gap => Math.Round((gap.UntilMs - gap.FromMs) / 600_000.0)).ShouldBe([3, 2]);
        SilencesOf(records.OrderBy(record => record.Charger % partitions), partitions).ShouldBe(inOrder);
        SilencesOf(records.OrderByDescending(record => record.Charger % partitions), partitions).ShouldBe(inOrder);
    }

    [Fact]
    public void Fast_chargers_replace_the_slow_ones_that_came_first()
    {
        var records = from minute in Enumerable.Range(0, 400).Where(minute => minute is < 305 or >= 335)
                      from charger in Enumerable.Range(0, 40).Where(charger => charger >= 8 || minute % 60 == 0)
                      select (charger, Ms(minute) + 1_000 * charger);

        SilencesOf(records, partitions: 1).ShouldHaveSingleItem().UntilMs.ShouldBe(Ms(335) + 8_000);
    }

    [Fact]
    public void Skipped_records_are_a_silence_even_for_one_charger()
    {
        var source = new SourceActivity(new SourceActivityState());
        source.Observe(source.Begin(0, 0, 0), 1, "\"Heartbeat\""u8, Ms(0));
        source.Observe(source.Begin(0, 0, fromOffset: 50), 1, "\"Heartbeat\""u8, Ms(60));

        var judged = Silences.Judge(new ChargerSilence { FromMs = Ms(0), UntilMs = Ms(60), LimitMs = 600_000 }, source, Ms(61));

        judged.IsOffline.ShouldBeFalse();
        judged.Unknown.ShouldBe([new SourceGap { FromMs = Ms(0), UntilMs = Ms(60) }]);
    }

    [Fact]
    public void A_partition_of_a_keyed_topic_recognizes_a_silent_source()
    {
        string[] chargers = [.. Enumerable.Range(1, 12).Select(number => $"CP{number}")];
        var fleet = new FleetNode(sharedOptions: """, "keyed": "station" """, nodeOptions: new CoreNodeOptions { Shards = 2 }, partitions: 2);

        fleet.At(0, Status(0, 1, "Available")).Beat(0, 10, chargers).Beat(45, 50, chargers).Beat(55, 70, chargers[1..]);

        fleet.Timeline().ShouldBe("available 0, unknown 10, available 45, offline 50");
    }

    [Fact]
    public void Records_with_old_timestamps_that_are_still_arriving_make_no_charger_offline()
    {
        var fleet = new FleetNode().Until(600);
        for (var minute = 0; minute <= 600; minute += 5)
        {
            fleet.Append("CP1", minute == 0 ? Status(0, 1, "Available") : FleetNode.Heartbeat, Ms(minute));
            fleet.Node.Advance(2_000);
        }

        fleet.StatesSeen("CP1").ShouldBe(["available"]);
    }

    private static List<ActivityGap> SilencesOf(IEnumerable<(int Charger, long TimeMs)> records, int partitions)
    {
        var source = new SourceActivity(new SourceActivityState());
        foreach (var (charger, timeMs) in records) source.Observe(source.Begin(charger % partitions, 0, 0), (uint)charger, "\"Heartbeat\""u8, timeMs);
        source.Settle(source.State.NewestMs, _ => { });
        return [.. source.GapsIn(0, source.State.NewestMs, source.State.NewestMs)];
    }
}
