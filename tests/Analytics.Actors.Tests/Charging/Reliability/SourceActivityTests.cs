using Analytics.Actors.Charging.Reliability;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Tests.Engine;
using static Analytics.Actors.Tests.Charging.Ocpp.OcppFrames;

namespace Analytics.Actors.Tests.Charging.Reliability;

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

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void The_summary_of_a_run_has_the_effect_of_its_records(int seed)
    {
        var random = new Random(seed);
        SourceActivity direct = new(new SourceActivityState()), summarized = new(new SourceActivityState());
        long[] clocks = [Ms(0), Ms(0), Ms(0)], offsets = [0, 0, 0];
        for (var run = 0; run < 400; run++)
        {
            var number = random.Next(clocks.Length);
            offsets[number] += random.Next(30) == 0 ? 1 : 0;
            var (own, other) = (direct.Begin(number, 0, offsets[number]), summarized.Begin(number, 0, offsets[number]));
            var after = new SourceActivity(new SourceActivityState { Partitions = { other.Clone() } });
            List<long> times = [];
            for (var left = random.Next(40); left > 0; left--)
            {
                clocks[number] += random.Next(100) == 0 ? random.Next(900_000) : random.Next(-1_000, 5_000);
                var charger = (uint)((12 * number) + random.Next(12));
                var frame = random.Next(4) switch { 0 => """[2,"1","Reset",{}]"""u8, 1 => """[3,"1",{}]"""u8, _ => """[2,"1","Heartbeat",{}]"""u8 };
                direct.Observe(own, charger, frame, clocks[number]);
                if (after.ObserveInPartition(after.State.Partitions[0], charger, frame, clocks[number])) times.Add(clocks[number]);
            }

            summarized.Apply(other, new RunActivity("", other.Clone(), after.State, RunActivity.SpansOf(times), 0));
            summarized.State.ShouldBe(direct.State, $"run {run}");
            // The clock can pass a partition that lags, so that later runs split gaps that have been judged.
            foreach (var source in new[] { direct, summarized }) source.Settle(clocks[0], _ => { });
        }

        direct.State.Gaps.ShouldNotBeEmpty();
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
