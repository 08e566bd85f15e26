using System.Text.Json.Nodes;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Core.Windows.Items;
using Analytics.Actors.Tests.Core.Records;

namespace Analytics.Actors.Tests.Core.Windows;

/// <summary>Passes bad values in every field of every topic from the record to the shape. Nothing may throw, and no valid data may be lost.</summary>
public class WindowBadInputTests
{
    private const long NowMs = 1_763_000_000_000;
    private static readonly string[] Values =
    [
        "null", "true", "5", "-1.5", "1e400", "\"\"", "\"text\"", "[]", "[null]", "[1]", "[\"x\",\"y\"]", "[[1],[2]]", "[1,2,3,4,5]", "{}", "{\"a\":1}",
        "9007199254740993", "\"" + new string('x', 10_000) + "\"", new string('[', 60) + new string(']', 60),
    ];

    public static TheoryData<string> Topics => new(DefaultTopics.All.Keys);

    [Theory]
    [MemberData(nameof(Topics))]
    public void Wrong_values_in_every_field_are_applied_or_rejected_and_what_is_applied_can_be_shaped(string name)
    {
        var outcomes = new HashSet<string>();
        foreach (var path in Paths(JsonNode.Parse(SampleRecords.Item(name))!.AsObject()))
            foreach (var value in Values.Append(null))
                outcomes.Add(Outcome(name, With(SampleRecords.Item(name), path, value)));
        // Both valid and invalid items must occur, or the test proves nothing.
        outcomes.ShouldContain("applied");
        if (DefaultTopics.All[name].Scope == TopicScope.Station) outcomes.ShouldContain("invalid-id");
    }

    [Theory]
    [InlineData(DefaultTopics.Meter, "meterPower", "\"five\"")]
    [InlineData(DefaultTopics.Gun, "gunNo", "\"01\"")]
    [InlineData(DefaultTopics.Gun, "status", "[\"idle\"]")]
    [InlineData(DefaultTopics.Gun, "hostCode", "{}")]
    [InlineData(DefaultTopics.Dcdc, "dcWorkStatus", "\"00\"")]
    [InlineData(DefaultTopics.Dcdc, "dcdcPower", "[1]")]
    [InlineData(DefaultTopics.Dcdc, "dcdcPower", "1")]
    [InlineData(DefaultTopics.Acdc, "acPower", "\"1,234\"")]
    [InlineData(DefaultTopics.Realtime, "gunPower", "5")]
    [InlineData(DefaultTopics.Realtime, "gunPower.gunNo", "[\"01\"]")]
    [InlineData(DefaultTopics.Realtime, "gunPower.outputPowerPerGunAvg", "[1]")]
    [InlineData(DefaultTopics.Realtime, "outputPowerPerStationAvg", "{}")]
    public void A_value_that_a_shape_cannot_hold_is_rejected_with_the_reason_wrong_type(string name, string path, string value)
    {
        Outcome(name, With(SampleRecords.Item(name), path.Split('.'), value)).ShouldBe("wrong-type");
        Outcome(name, SampleRecords.Item(name)).ShouldBe("applied");
    }

    [Fact]
    public void An_ambiguous_date_is_rejected_and_the_other_days_are_kept()
    {
        var window = DefaultTopics.Window(DefaultTopics.Calendar);
        var change = window.Apply(DefaultTopics.Items("""
            {"calendar":[{"date":"05/11/2025","isHoliday":1},{"date":"2025-11-06","isHoliday":1},{"date":20251107},{"date":""},{"isHoliday":0}]}
            """), NowMs, NowMs);
        var reason = change.Rejected.ShouldHaveSingleItem().Reason;
        reason.Code.ShouldBe("bad-time");
        reason.Detail.ShouldStartWith("date: \"05/11/2025\" is not a valid timestamp or is ambiguous");
        System.Text.Encoding.UTF8.GetString(window.Shape()!.GetJson("date").Span).ShouldBe("""["2025-11-06",20251107,"",""]""");
        // Another date in the same list shows which number is the day.
        window.Apply(DefaultTopics.Items("""{"calendar":[{"date":"05/11/2025"},{"date":"13/11/2025"}]}"""), NowMs, NowMs).Rejected.ShouldBeEmpty();
        window.Apply(DefaultTopics.Items("""{"calendar":[{"date":"05/11/2025"},{"date":"13/11/2025"},{"date":"11/13/2025"}]}"""), NowMs, NowMs)
            .Rejected.ShouldHaveSingleItem().Reason.Code.ShouldBe("bad-time");
    }

    [Fact]
    public void A_value_of_ten_megabytes_is_held_and_shaped()
    {
        var window = DefaultTopics.Window(DefaultTopics.Weather);
        window.Apply([DefaultTopics.Bytes($$"""{"stationId":"S1","seasonTomorrow":"{{new string('x', 10_000_000)}}"}""")], NowMs,
            NowMs).Rejected.ShouldBeEmpty();
        window.Shape()!.GetJson("seasonTomorrow").Length.ShouldBe(10_000_002);
        window.SizeBytes.ShouldBeGreaterThan(10_000_000);
    }

    [Fact]
    public void A_grid_takes_rows_with_very_many_guns()
    {
        const int guns = 20_000;
        var names = string.Join(',', Enumerable.Range(0, guns));
        var window = DefaultTopics.Window(DefaultTopics.Realtime);
        window.Apply([DefaultTopics.Bytes($$$"""{"sendTime":"2025-11-04 03:00:00","gunPower":{"gunNo":[{{{names}}}],"outputPowerPerGunAvg":[{{{names}}}]}}""")],
            NowMs, NowMs).Rejected.ShouldBeEmpty();
        window.Shape()!.TryGetSeries("outputPowerPerGunAvg", out var series).ShouldBeTrue();
        series[167, guns - 1].ShouldBe(guns - 1);
    }

    [Theory]
    [MemberData(nameof(Topics))]
    public void Excessive_nesting_is_accepted_unparsed_or_rejected_without_a_crash(string name)
    {
        var deep = new string('[', 1000) + new string(']', 1000);
        var item = SampleRecords.Item(name).Replace("\"S1\"", $"\"S1\",\"deep\":{deep}");
        var window = DefaultTopics.Window(name);
        var change = window.Apply([DefaultTopics.Bytes(item)], NowMs, NowMs);
        if (change.Rejected.Count > 0) return;
        try
        {
            _ = window.Shape();
        }
        catch (ShapeException)
        {
            // The contract allows a window to store an item unparsed and to fail during shaping.
        }
    }

    private static string Outcome(string name, string item)
    {
        var topic = DefaultTopics.All[name];
        var split = SampleRecords.Split(topic, DefaultTopics.Bytes(SampleRecords.Wrap(name, item)));
        if (split.Rejected.Count > 0) return split.Rejected.Single().Reason.Code;
        var window = DefaultTopics.Window(topic);
        var change = window.Apply(split.ItemsOf(split.Events.Single()).ToArray(), NowMs, NowMs);
        if (window is SecondsWindow seconds) seconds.CloseDue(NowMs + 1_000).ShouldNotBeNull();
        if (window.Shape() is { } shape)
            foreach (var field in shape.Names) Should.NotThrow(() => JsonNode.Parse(shape.GetJson(field).Span), field);
        TopicWindows.Load(topic, DefaultTopics.Zone, window.Save()).Save().ShouldBe(window.Save());
        return change.Rejected.Count > 0 ? change.Rejected.Single().Reason.Code : "applied";
    }

    private static IEnumerable<string[]> Paths(JsonObject item)
    {
        foreach (var (name, value) in item)
        {
            yield return [name];
            if (value is JsonObject nested)
                foreach (var path in Paths(nested)) yield return [name, .. path];
        }
    }

    /// <summary>Returns the item with one field replaced. A null value removes the field.</summary>
    private static string With(string item, string[] path, string? value)
    {
        const string placeholder = "\"<here>\"";
        var root = JsonNode.Parse(item)!.AsObject();
        var owner = path[..^1].Aggregate(root, (node, name) => node[name]!.AsObject());
        if (value is null)
        {
            owner.Remove(path[^1]);
            return root.ToJsonString();
        }

        owner[path[^1]] = "<here>";
        return root.ToJsonString(new System.Text.Json.JsonSerializerOptions { Encoder = System.Text.Encodings.Web.JavaScriptEncoder.UnsafeRelaxedJsonEscaping })
            .Replace(placeholder, value);
    }
}
