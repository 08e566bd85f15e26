using static Analytics.Actors.Tests.Core.Windows.Samples.StoredSampleWindow;

namespace Analytics.Actors.Tests.Core.Windows.Samples;

/// <summary>
/// A window that has aggregated its recent samples period by period must equal a window that aggregates them all at once.
/// </summary>
[Trait("Tier", "Gate")]
public class SampleCacheProperties
{
    private const long MidnightMs = 1_762_214_400_000, MinuteMs = 60_000, StepMs = 20_000;

    private const string Series = """
        { "from": "kw", "as": "mean", "kind": "gauge", "maxGap": "40min" },
        { "from": "kw", "as": "max", "kind": "gauge", "aggregate": "max" },
        { "from": "register", "as": "increase", "kind": "counter", "max": 1000 },
        { "from": "status", "as": "share", "kind": "state", "in": ["1"] },
        { "from": "kwh", "as": "spread", "kind": "delta", "until": "end" }
        """;

    public static TheoryData<int> Cases => new(Enumerable.Range(0, 8));

    [Theory]
    [MemberData(nameof(Cases))]
    public void The_grid_equals_that_of_the_restored_window(int number)
    {
        var random = TestSeed.Random(number);
        var (latenessHours, period, window) = (number % 2 == 0 ? 4 : 6, number % 4 < 2 ? "15min" : "1h", number < 4 ? 4 : 40);
        var pipeline = PipelineOf(Series, $$""" "lateness": "{{latenessHours}}h" """, period, window);
        var (live, restored) = (new StoredSampleWindow(pipeline), new StoredSampleWindow(pipeline));
        var comparisons = 0;
        for (var step = 0; step < 4_000; step += random.Next(400) == 0 ? 200 : 1)
        {
            // Some samples are late, and the register is silent for hours while the other fields continue.
            var at = random.Next(150) == 0 ? Math.Max(0, step - random.Next(260)) : step;
            var timeMs = MidnightMs + at * StepMs;
            var register = at / 700 % 3 == 1 ? "null" : $"{(random.Next(300) == 0 ? 0 : 1_000 + at)}";
            var span = random.Next(100) == 0 ? $$""","kwh":9,"end":{{timeMs + random.Next(1, 90) * MinuteMs}}""" : "";
            live.Apply(timeMs + 120 * MinuteMs,
                $$"""{"gun":1,"t":{{timeMs}},"kw":{{random.Next(50)}},"register":{{register}},"status":"{{at / 50 % 2}}"{{span}}}""");
            if (step % 37 != 0 || !live.Window.HasInput) continue;
            Compare(live, restored, step);
            comparisons++;
        }

        comparisons.ShouldBeGreaterThan(20);
    }

    [Theory]
    [MemberData(nameof(Cases))]
    public void A_kept_input_equals_a_computation_from_scratch_after_each_late_repeated_or_corrected_sample(int number)
    {
        var random = TestSeed.Random(100 + number);
        var series = number % 2 == 0 ? Series : Series[..Series.LastIndexOf(",\n", StringComparison.Ordinal)];
        var fill = number % 4 < 2 ? "missing" : "zero";
        var pipeline = PipelineOf(series, $$""" "lateness": "3h", "fill": "{{fill}}" """, number < 4 ? "15min" : "1h", 8);
        var (live, restored) = (new StoredSampleWindow(pipeline), new StoredSampleWindow(pipeline));
        var kept = 0;
        for (var minute = 0; minute < 900; minute += random.Next(60) == 0 ? 70 : random.Next(3))
        {
            // A minute that occurs twice gives a repeat or a correction.
            var at = random.Next(15) == 0 ? Math.Max(0, minute - random.Next(100)) : minute;
            var timeMs = MidnightMs + at * MinuteMs;
            var register = random.Next(4) == 0 ? "null" : $"{(random.Next(40) == 0 ? 0 : 1_000 + at + random.Next(2))}";
            var span = random.Next(30) == 0 ? $$""","kwh":9,"end":{{timeMs + random.Next(1, 30) * MinuteMs}}""" : "";
            var version = live.Window.Version;
            live.Apply(timeMs + 120 * MinuteMs,
                $$"""{"gun":{{random.Next(2)}},"t":{{timeMs}},"kw":{{random.Next(3)}},"register":{{register}},"status":"{{at / 50 % 2}}"{{span}}}""");
            if (!live.Window.HasInput) continue;
            if (live.Window.Version == version) kept++;
            Compare(live, restored, minute);
        }

        if (series != Series) kept.ShouldBeGreaterThan(50);
    }

    private static void Compare(StoredSampleWindow live, StoredSampleWindow restored, int step)
    {
        live.Checkpoint();
        restored.Rows.Clear();
        foreach (var (row, state) in live.Rows) restored.Rows[row] = state;
        restored.Load();
        live.Grid.ToJsonString().ShouldBe(restored.Grid.ToJsonString(), $"after step {step}");
    }
}
