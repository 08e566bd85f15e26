using static Analytics.Actors.Tests.Engine.CoreNode;

namespace Analytics.Actors.Tests.Engine.Forecasts;

/// <summary>Checks that an input says how many periods of each window have no measured value.</summary>
public class FilledPeriodsTests
{
    private const string Plain = """ "mode": "merge", "shape": { "kind": "grid", "times": "t", "rowSeries": ["kw"] } """;
    private const string Nested = """ "mode": "merge", "shape": { "kind": "grid", "times": "t", "rowSeries": ["kw"], "member": "load" } """;
    private const string Sampled = """ "shape": { "kind": "grid", "times": "t", "rowSeries": [{ "from": "kw", "kind": "delta" }] } """;

    [Theory]
    [InlineData(Plain, "3,2,1,1,1,0")]
    [InlineData(Nested, "3,2,1,1,1,0")]
    [InlineData(Sampled, "3,2,1,1,1")]
    public void A_grid_counts_its_periods_without_a_value_also_in_a_restored_call(string shape, string expected)
    {
        var node = new CoreNode(Pipeline($""" "time": "t", "period": "1h", "fill": "zero", {shape} """)).Hold("m");
        foreach (var hour in (int[])[0, 1, 3, 4, 5, 6]) node.Produce("T", $$"""{"stationId":"S1","t":"2025-11-12 0{{hour}}:30:00","kw":0}""");
        CountsAfterRestart(node).ShouldBe(expected);
    }

    [Fact]
    public void A_padded_window_counts_its_padding()
    {
        var node = new CoreNode(Pipeline(""" "fields": ["kw"], "pad": true, "fill": "zero" """)).Hold("m");
        for (var count = 0; count < 5; count++) node.Produce("T", $$"""{"stationId":"S1","kw":{{count}}}""");
        CountsAfterRestart(node).ShouldBe("3,2,1,0,0");
    }

    [Fact]
    public void Other_windows_are_not_listed()
    {
        var node = new CoreNode(Pipeline(""" "fields": ["kw"] """));
        node.Produce("T", """{"stationId":"S1","kw":1}""");
        node.Calls.ShouldHaveSingleItem().Input["_data_quality"]!["filled_periods"]!.ToJsonString().ShouldBe("{}");
    }

    private static string Pipeline(string topic) => SmallPipelines.Build(
        $$""" "T": { "envelope": "object", "window": 4, {{topic}} } """, """ "m": { "topics": ["T"], "coalesce": "every" } """);

    // All calls but the last are restored from their JSON, because their window has changed since.
    private static string CountsAfterRestart(CoreNode node)
    {
        var first = node.Calls.ShouldHaveSingleItem().Input.ToJsonString();
        node.Module("m", _ => Result("{}")).Restart();
        node.Calls[1].Input.ToJsonString().ShouldBe(first);
        return string.Join(',', node.Calls.Skip(1).Select(call => call.Input["_data_quality"]!["filled_periods"]!["T"]));
    }
}
