using System.Text;
using System.Text.Json;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Samples;
using Analytics.Actors.Tests.Core.Modules;

namespace Analytics.Actors.Tests.Samples;

/// <summary>Checks the history that load_prediction keeps in its private state.</summary>
public class LoadHistoryTests
{
    private static readonly DateTime Start = new(2025, 3, 3, 0, 0, 0, DateTimeKind.Unspecified);

    private static ModuleInput Input(IEnumerable<int> hours, Func<int, double> kw, ReadOnlyMemory<byte> state = default)
    {
        var plain = JsonInput.Of(
            JsonSerializer.Serialize(new { sendTime = hours.Select(hour => Start.AddHours(hour)), outputPowerPerStationAvg = hours.Select(kw) }));
        return new ModuleInput(plain.Station, plain.TimeMs, plain.Fragments, plain.Quality) { State = state };
    }

    private static LoadHistory Add(LoadHistory? before, int newest, int window, Func<int, double> kw) => LoadHistory.Of(
        StationGrid.Read(Input(Enumerable.Range(newest - window + 1, window), kw))!, Start.AddHours(newest), before?.ToState() ?? default);

    [Fact]
    public void Daily_calls_with_state_give_the_forecast_of_one_long_window()
    {
        static double Load(int hour) => 1 + hour * 37 % 23;
        var (module, result, end) = (new LoadPrediction(), default(ModuleResult), LoadHistory.HoursMax + 240);
        for (var hours = 168; hours <= end; hours += 24) result = module.Call(Input(Enumerable.Range(hours - 168, 168), Load, result.State), default);
        result.Element()!.Value.GetRawText().ShouldBe(module.Call(Input(Enumerable.Range(0, end), Load), default).Element()!.Value.GetRawText());
        result.Element()!.Value.GetProperty("historyHours").GetInt32().ShouldBe(LoadHistory.HoursMax);
        result.State.Length.ShouldBeLessThan(LoadHistory.HoursMax * 6);
    }

    [Fact]
    public void A_filled_gap_of_a_week_does_not_lower_the_forecast()
    {
        const int GapFrom = 21 * 24, GapUntil = 28 * 24;
        static bool IsGap(int hour) => hour is >= GapFrom and < GapUntil;
        var (module, result) = (new LoadPrediction(), default(ModuleResult));
        for (var hours = 168; hours <= GapUntil + 240; hours += 24)
        {
            if (IsGap(hours - 1)) continue;
            var window = Enumerable.Range(hours - 168, 168).ToList();
            var input = Input(window, hour => IsGap(hour) ? 0 : 10, result.State);
            var (from, until) = (window.FindIndex(IsGap), window.FindLastIndex(IsGap) + 1);
            var quality = input.Quality with { FilledRanges = from < 0 ? [] : [new(input.Fragments[0].Topic, [from..until])] };
            result = module.Call(new ModuleInput(input.Station, input.TimeMs, input.Fragments, quality) { State = input.State }, default);
            result.Element()!.Value.GetProperty("forecastEnergyKwh").GetDouble().ShouldBe(240, 1, $"after {hours} hours");
        }
    }

    [Fact]
    public void Filled_zeros_before_the_first_record_never_count_but_later_idle_hours_do()
    {
        static double Load(int hour) => hour == 0 ? 30 : 0;
        var first = Add(null, 0, 168, Load);
        first.Kw.ShouldBe([30]);
        Add(Add(first, 100, 168, Load), 200, 168, Load).Kw.ShouldBe([30, .. new double[200]]);
    }

    [Fact]
    public void Filled_zeros_do_not_count_if_the_first_record_is_idle() =>
        Add(Add(null, 0, 168, _ => 0), 2, 168, hour => hour == 2 ? 30 : 0).Kw.ShouldBe([0, 0, 30]);

    [Fact]
    public void Corrections_replace_stored_hours_and_a_gap_is_missing()
    {
        var history = Add(Add(null, 2, 3, _ => 1), 3, 3, _ => 2);
        Add(history, 7, 3, _ => 3).Kw.ShouldBe([1, 2, 2, 2, double.NaN, 3, 3, 3]);
        Add(history, 2, 2, _ => 4).Kw.ShouldBe([1, 4, 4]);
        Add(history, -50_000, 2, _ => 5).Kw.ShouldBe([5, 5]);
        Add(history, 50_000, 2, _ => 5).Kw.ShouldBe([5, 5]);
    }

    [Fact]
    public void Hours_keep_their_time_of_day_when_the_clock_changes()
    {
        double[] Of(params int[] hours) => LoadHistory.Of(StationGrid.Read(Input(hours, hour => hour + 1))!, Start.AddHours(hours[^1]), default).Kw;
        Of(0, 1, 3, 4).ShouldBe([1, 2, double.NaN, 4, 5]);
        Of(0, 1, 2, 2, 3).ShouldBe([1, 2, 3, 4]);
    }

    [Theory]
    [InlineData(1, 0)]
    [InlineData(4, 3)]
    public void Sessions_that_are_reported_at_their_end_make_the_newest_hours_incomplete(int sessionHours, int expected)
    {
        LoadHistory? history = null;
        for (var now = 0; now <= 96; now++)
            history = Add(history, now, 24, hour => hour >= 0 && hour % 12 < sessionHours && hour - hour % 12 + sessionHours - 1 <= now ? 10 : 0);
        history!.IncompleteHours.ShouldBeInRange(expected, expected + expected / 3);
    }

    [Theory]
    [InlineData("""{"other": 1}""")]
    [InlineData("""{"newestHour": 1e300, "hourlyKw": "AAAA"}""")]
    [InlineData("""{"newestHour": 17743000, "hourlyKw": "not Base64"}""")]
    [InlineData("""{"newestHour": 17743000, "hourlyKw": [1], "totalKwh": "x"}""")]
    public void A_foreign_state_is_replaced(string state) =>
        new LoadPrediction().Call(Input([0, 1], _ => 2, Encoding.UTF8.GetBytes(state)), default).State.ToArray()
            .ShouldBe(new LoadPrediction().Call(Input([0, 1], _ => 2), default).State.ToArray());
}
