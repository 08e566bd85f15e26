using static System.FormattableString;
using static Analytics.Actors.Tests.Charging.Ocpp.OcppFrames;

namespace Analytics.Actors.Tests.Charging.Ocpp;

/// <summary>Chargers that send interval energy without a register. Times are minutes.</summary>
public sealed class OcppIntervalTests
{
    private static readonly string Clock = Context("Sample.Clock");

    /// <summary>What a stop reports: nothing, the energy since the last interval, or a series from the start of the transaction.</summary>
    private enum StopData { None, Last, Periodic, Aligned, Both }

    /// <param name="Periodic">The length of a periodic interval, or 0 if the charger sends none.</param>
    /// <param name="Aligned">The length of a clock-aligned interval, or 0 if the charger sends none.</param>
    /// <param name="OfStop">The length of the intervals in a stop.</param>
    private sealed record Model(bool IsV2, bool HasResults, int Periodic, int Aligned, bool HasStartTimestamps, StopData Stop, int OfStop);

    private sealed record Session(int Id, int Start, int End, int WhPerMinute)
    {
        public int WhBetween(int from, int to) => WhPerMinute * Math.Max(0, Math.Min(to, End) - Math.Max(from, Start));
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public void Generated_chargers_give_the_energy_that_was_charged_in_both_views() => CheckRounds(16);

    [Fact, Trait("Suite", "properties")]
    public void Many_generated_chargers_give_the_energy_that_was_charged_in_both_views() => CheckRounds(400);

    [Fact]
    public void A_stop_that_repeats_the_transaction_in_longer_intervals_adds_only_the_rest()
    {
        var frames = Frames(new Model(true, true, 15, 0, false, StopData.Periodic, 30), [new Session(1, 0, 60, 200)]).ToList();
        foreach (var order in (IEnumerable<(int Minute, string Text)>[])[frames, Enumerable.Reverse(frames)])
        {
            var charger = new OcppNode { Restarts = true }.At(60, order.Select(frame => frame.Text)).Finish();
            charger.SessionKwh.ShouldBe([12]);
            charger.Kw("1").ShouldBe([12]);
        }
    }

    [Fact]
    public void A_stop_that_lacks_its_oldest_intervals_adds_only_newer_ones()
    {
        var stop = Stop(70, 7, 0, $",'transactionData':[{Element(45, IntervalWh(1000))},{Element(60, IntervalWh(1000))},{Element(70, IntervalWh(500))}]");
        var charger = new OcppNode().At(70, [Start(0, 1, 0), Result(7), .. Enumerable.Range(1, 4).Select(n => Meter(15 * n, 1, 7, IntervalWh(1000))), stop]);

        charger.Finish().SessionKwh.ShouldBe([4.5]);
        charger.Kw("1", 2).ShouldBe([4, 0.5]);
    }

    [Fact]
    public void A_stop_with_more_power_samples_than_a_transaction_keeps_counts_all_intervals()
    {
        var data = string.Join(',', Enumerable.Range(1, 60).Select(minute => Element(minute, IntervalWh(125), Watts(7500))));

        new OcppNode().At(60, Start(0, 1, 0), Result(7), Stop(60, 7, 0, $",'transactionData':[{data}]")).Finish().SessionKwh.ShouldBe([7.5]);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void An_empty_interval_at_the_start_does_not_turn_the_last_interval_into_a_series(bool isClockAligned)
    {
        List<string> frames = [Start(0, 1, 0), Result(7)];
        List<string> data = [Element(0, IntervalWh(0, Context("Transaction.Begin")))];
        if (isClockAligned) data.Add(Element(15, IntervalWh(1500, Clock)));
        else frames.Add(Meter(15, 1, 7, IntervalWh(1500)));
        data.Add(Element(29, IntervalWh(1375, Context("Transaction.End"))));
        frames.Add(Stop(29, 7, 0, $",'transactionData':[{string.Join(',', data)}]"));

        var charger = new OcppNode().At(29, frames).Finish();
        charger.SessionKwh.ShouldBe([2.875]);
        charger.Kw("1").ShouldBe([2.875]);
    }

    [Theory]
    [InlineData(90)]
    [InlineData(85)]
    public void The_last_interval_of_a_stop_counts_once_if_the_next_transaction_starts_in_the_same_clock_aligned_interval(int start)
    {
        var charger = new OcppNode();
        var frames = Frames(new Model(false, true, 0, 15, false, StopData.Last, 0), [new Session(1, 60, 80, 200), new Session(2, start, start + 33, 200)]);
        foreach (var (minute, text) in frames.OrderBy(frame => frame.Minute)) charger.At(minute, text);

        charger.Finish().SessionKwh.ShouldBe([4, 6.6]);
        charger.Kw("1", 3).Sum().ShouldNotBeNull().ShouldBe(10.6, 0.001);
    }

    [Theory]
    [InlineData(2)]
    [InlineData(1)]
    [InlineData(0)]
    public void A_single_interval_for_the_whole_transaction_counts_once_in_any_order(int readingsBeforeStop)
    {
        var frames = Enumerable.Range(1, 3).Select(number => Meter(15 * number, 1, 7, IntervalWh(3000))).ToList();
        frames.Insert(readingsBeforeStop, Stop(60, 7, 0, $",'transactionData':[{Element(60, IntervalWh(12_000, Context("Transaction.End")))}]"));
        var charger = new OcppNode().At(60, [Start(0, 1, 0), Result(7), .. frames]).Finish();

        charger.SessionKwh.ShouldBe([12]);
        charger.Kw("1").ShouldBe([12]);
    }

    [Fact]
    public void Both_series_in_one_meter_value_count_once() => new OcppNode()
        .At(30, Start(0, 1, 0), Result(7), Meter(15, 1, 7, IntervalWh(1000)), Meter(30, 1, 7, IntervalWh(2000, Clock), IntervalWh(1000)), Stop(30, 7, 0))
        .Finish().SessionKwh.ShouldBe([2]);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void An_offline_queue_and_a_replayed_log_keep_the_timestamps_of_their_charger(bool hasStartTimestamps)
    {
        var frames = Frames(new Model(false, true, 0, 15, hasStartTimestamps, StopData.None, 0), [new Session(1, 60, 120, 200)]).OrderBy(frame => frame.Minute);
        foreach (var offlineFrom in (int[])[0, 61])
        {
            var charger = new OcppNode();
            foreach (var (minute, text) in frames) charger.At(minute >= offlineFrom ? Math.Max(minute, offlineFrom == 0 ? 400 : 135) : minute, text);
            charger.Finish().Kw("1", 3).Select(kw => kw ?? 0).ShouldBe([0, 12, 0]);
            charger.SessionKwh.ShouldBe([12]);
        }
    }

    [Fact]
    public void Start_timestamps_add_no_energy_before_a_transaction_with_registers()
    {
        var charger = new OcppNode().At(60, Start(60, 1, 5000), Result(7));
        for (var minute = 75; minute <= 120; minute += 15) charger.At(minute, Meter(minute - 15, 1, null, IntervalWh(2500, Clock)));

        charger.At(120, Stop(120, 7, 15_000)).Finish().Kw("1", 2).Select(kw => kw ?? 0).ShouldBe([0, 10]);
    }

    private static void CheckRounds(int count) =>
        Enumerable.Range(0, count).Select(round => Record.Exception(() => Check(round))?.Message).OfType<string>().Take(8).ToList().ShouldBeEmpty();

    private static void Check(int round)
    {
        var random = TestSeed.Random(round);
        var model = ModelOf(random);
        List<Session> sessions = [];
        for (int id = 1, start = 60 + random.Next(60), end; id <= 2; id++, start = end + random.Next(61, 100))
        {
            end = start + random.Next(3, 130);
            sessions.Add(new Session(id, start, end, random.Next(50, 400)));
        }

        var (name, repeats) = ($"round {round}: {model}, {string.Join(", ", sessions)}", random.Next(2) == 0);
        var charger = new OcppNode(window: 16) { Restarts = round % 10 == 0 };
        foreach (var frames in Frames(model, sessions).GroupBy(frame => frame.Minute, frame => frame.Text).OrderBy(frames => frames.Key))
            charger.At(frames.Key + 0.05, repeats ? frames.Concat(frames) : frames);

        charger.Finish().SessionKwh.ShouldBe(sessions.Select(session => (double?)session.WhBetween(0, int.MaxValue) / 1000), name);
        // A periodic interval counts in the hour in which it ends, so energy can be late by one interval, but never early.
        var lagMinutes = model.Periodic > 0 ? model.Periodic : model.Aligned > 0 ? 0 : model.OfStop;
        var countedWh = 0.0;
        foreach (var (hour, kw) in charger.Kw("1", 11).Index())
        {
            countedWh += 1000 * (kw ?? 0);
            var end = 60 * (hour + 1);
            countedWh.ShouldBeInRange(WhBetween(sessions, 0, end - lagMinutes) - 0.1, WhBetween(sessions, 0, end) + 0.1, $"hour {hour}, {name}");
        }
    }

    private static Model ModelOf(Random random)
    {
        int[] lengths = [0, 15, 20, 30, 60];
        var (periodic, aligned) = (random.GetItems(lengths, 1)[0], random.GetItems(lengths, 1)[0]);
        // Each model reports all energy in at least one series.
        var stop = (StopData)random.Next(periodic == 0 && aligned > 0 ? 0 : periodic > 0 ? 1 : 2, 5);
        var ofStop = stop is StopData.Aligned or StopData.Both && aligned > 0 ? aligned : lengths[random.Next(1, 5)];
        var hasStartTimestamps = random.Next(2) == 0 && (aligned > 0 || periodic == 0);
        return new Model(random.Next(2) == 0, random.Next(3) > 0, periodic, aligned, hasStartTimestamps, stop, ofStop);
    }

    private static int WhBetween(List<Session> sessions, int from, int to) => sessions.Sum(session => session.WhBetween(from, to));

    private static IEnumerable<(int Minute, string Text)> Frames(Model model, List<Session> sessions)
    {
        for (var end = model.Aligned; model.Aligned > 0 && end <= sessions[^1].End + 60; end += model.Aligned)
        {
            var start = end - model.Aligned;
            var frame = Meter(model.HasStartTimestamps ? start : end, 1, null, IntervalWh(WhBetween(sessions, start, end), Clock));
            yield return (end, model.IsV2 ? frame.Replace("connectorId", "evseId", StringComparison.Ordinal) : frame);
        }

        foreach (var session in sessions)
        {
            var id = Invariant($"t{session.Id}");
            yield return (session.Start, model.IsV2 ? Event("Started", session.Start, id, 1) : Start(session.Start, 1, 0, id));
            if (model is { IsV2: false, HasResults: true }) yield return (session.Start, Result(session.Id, id));
            var last = session.Start;
            for (; model.Periodic > 0 && last + model.Periodic < session.End; last += model.Periodic)
            {
                var (end, value) = (last + model.Periodic, IntervalWh(model.Periodic * session.WhPerMinute));
                yield return (end, model.IsV2 ? Event("Updated", end, id, 1, value) : Meter(end, 1, session.Id, value));
            }

            if (model is { Periodic: 0, Aligned: > 0 }) last = Math.Max(last, session.End / model.Aligned * model.Aligned);
            var data = string.Join(',', ElementsOfStop(model, session, last));
            yield return (session.End, model.IsV2 ? Event("Ended", session.End, id, 1)[..^2] + $",'meterValue':[{data}]}}]"
                : Stop(session.End, session.Id, 0, $",'transactionData':[{data}]"));
        }
    }

    private static IEnumerable<string> ElementsOfStop(Model model, Session session, int last)
    {
        if (model.Stop == StopData.Last) yield return Element(session.End, IntervalWh(session.WhBetween(last, session.End), Context("Transaction.End")));
        for (var start = session.Start; model.Stop is StopData.Periodic or StopData.Both && start < session.End; start += model.OfStop)
            yield return Element(Math.Min(start + model.OfStop, session.End), IntervalWh(session.WhBetween(start, start + model.OfStop)));
        if (model.Stop is not (StopData.Aligned or StopData.Both)) yield break;
        for (var start = session.Start / model.OfStop * model.OfStop; start < session.End; start += model.OfStop)
        {
            var end = Math.Min(start + model.OfStop, session.End);
            yield return Element(model.HasStartTimestamps ? start : end, IntervalWh(session.WhBetween(start, end), Clock));
        }
    }
}
