using static System.FormattableString;
using static Analytics.Actors.Tests.Core.Windows.Samples.StoredSampleWindow;

namespace Analytics.Actors.Tests.Core.Windows.Samples;

/// <summary>A window copies unchanged periods from its previous grid. A window that has just been loaded computes all of them.</summary>
[Trait("Tier", "Component")]
public sealed class IncrementalGridTests
{
    // Five hours before daylight saving time ends in Berlin.
    private const long StartMs = 1_761_422_400_000, StepMs = 5 * 60_000;

    private static readonly string[] Series =
    [
        """{ "from": "register", "as": "increase", "kind": "counter", "max": 1000 }""",
        """{ "from": "kw", "as": "mean", "kind": "gauge", "maxGap": "40min" }, { "from": "kw", "as": "max", "kind": "gauge", "aggregate": "max" }""",
        """{ "from": "status", "as": "share", "kind": "state", "in": ["1"] }""",
        """{ "from": "fee", "kind": "delta" }""",
    ];

    public static TheoryData<int> Cases => new(Enumerable.Range(1, 15));

    [Theory]
    [MemberData(nameof(Cases))]
    [Trait("Tier", "Gate")]
    public void The_grid_equals_that_of_a_loaded_window_after_every_sample(int seriesBits)
    {
        var random = TestSeed.Random(seriesBits);
        var series = string.Join(',', Series.Where((_, index) => (seriesBits >> index & 1) != 0));
        var options = $$""" "lateness": "{{Pick("1h", "6h")}}", "fill": "{{Pick("missing", "zero")}}", "openPeriod": {{Pick("false", "true")}} """;
        // Only a topic that triggers on every sample always keeps its previous grid.
        if (seriesBits % 3 != 0) options += """, "triggers": true""";
        var pipeline = PipelineOf(series, options, Pick("15min", "1h", "90min"), Pick(3, 8, 30), Pick("Z", "Europe/Berlin"))
            .Replace("\"series\":", """ "rowSeries": [{ "from": "solar", "kind": "gauge" }], "series": """, StringComparison.Ordinal);
        var (live, loaded) = (new StoredSampleWindow(pipeline), new StoredSampleWindow(pipeline));
        var comparisons = 0;
        for (var step = 0; step < 400; step += random.Next(80) == 0 ? 30 : random.Next(3))
        {
            // Many samples are on a boundary, some are late, and a gun and the row series pause for hours.
            var at = random.Next(15) == 0 ? step - random.Next(12) : step;
            var gun = step / 60 % 3 == 1 ? 1 : random.Next(1, 3);
            var register = random.Next(4) == 0 ? "null" : random.Next(25) == 0 ? "0" : Invariant($"{1_000 + (at * 0.75) + Pick(0, 0.125)}");
            var fields = Invariant($""" "gun":{gun},"kw":{Pick("null", "0", "7.5", "22")},"status":"{at / 20 % 2}","fee":{Pick("null", "0.1")}""")
                + $",\"register\":{register}" + (step / 45 % 2 == 1 ? Invariant($",\"solar\":{step}") : "");
            live.Apply(StartMs + (step * StepMs), Invariant($$"""{"t":{{StartMs + (at * StepMs)}},{{fields}}}"""));
            if (!live.Window.HasInput || random.Next(3) == 0) continue;
            live.Checkpoint();
            loaded.Rows.Clear();
            foreach (var (row, state) in live.Rows) loaded.Rows[row] = state;
            loaded.Load();
            live.Grid.ToJsonString().ShouldBe(loaded.Grid.ToJsonString(), $"after step {step} of {pipeline}");
            comparisons++;
        }

        comparisons.ShouldBeGreaterThan(20);

        T Pick<T>(params T[] choices) => choices[random.Next(choices.Length)];
    }
}
