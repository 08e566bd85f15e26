using System.Runtime.CompilerServices;
using System.Text;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Core.Windows.Shaping;
using Analytics.Actors.Tests.Core.Records;

namespace Analytics.Actors.Tests.Core.Windows;

public class FragmentTests
{
    [Theory]
    [InlineData("[1,2.5,null]", 3, 1)]
    [InlineData("[]", 0, 1)]
    [InlineData("[[1,2],[3,null]]", 2, 2)]
    [InlineData("[[],[]]", 2, 0)]
    public void Lists_of_numbers_are_series(string json, int rows, int columns)
    {
        var fragment = Fragment(json);
        fragment.TryGetSeries("m", out var series).ShouldBeTrue();
        (series.Rows, series.Columns, series.Values.Length).ShouldBe((rows, columns, rows * columns));
    }

    [Fact]
    public void A_series_has_the_numbers_of_its_list()
    {
        Fragment("[[1,2],[3,null]]").TryGetSeries("m", out var series).ShouldBeTrue();
        series.Values.ToArray().ShouldBe([1, 2, 3, double.NaN]);
        series[1, 0].ShouldBe(3);
        series.Row(0).ToArray().ShouldBe([1, 2]);
    }

    [Theory]
    [InlineData("1")]
    [InlineData("null")]
    [InlineData("\"[1]\"")]
    [InlineData("{}")]
    [InlineData("[\"1\"]")]
    [InlineData("[true]")]
    [InlineData("[[1],[1,2]]")]
    [InlineData("[1,[2]]")]
    [InlineData("[[1],2]")]
    [InlineData("[[1],null]")]
    [InlineData("[[[1]]]")]
    [InlineData("[1,{}]")]
    public void Other_JSON_values_are_not_series(string json) => Fragment(json).TryGetSeries("m", out _).ShouldBeFalse();

    [Fact]
    public void An_absent_field_is_empty()
    {
        var fragment = Fragment("1");
        fragment.GetJson("other").IsEmpty.ShouldBeTrue();
        fragment.TryGetSeries("other", out _).ShouldBeFalse();
    }

    [Fact]
    public void A_fragment_round_trips_through_JSON()
    {
        const string json = """{"a":1.50,"站":"x\"y","quo\"te\n":[1, 2],"n":null}""";
        var fragment = JsonFragment.Parse(DefaultTopics.Bytes(json));
        fragment.Names.ShouldBe(["a", "站", "quo\"te\n", "n"]);
        Encoding.UTF8.GetString(fragment.GetJson("quo\"te\n").Span).ShouldBe("[1, 2]");
        Encoding.UTF8.GetString(fragment.ToJsonObject()).ShouldBe(json);
        JsonFragment.Parse(DefaultTopics.Bytes("{}")).Names.ShouldBeEmpty();
    }

    [Fact]
    public void The_last_value_of_a_duplicate_field_wins()
    {
        JsonFragment.Parse(DefaultTopics.Bytes("""{"a":1,"b":2,"a":3}""")).ToJsonObject().ShouldBe("""{"a":3,"b":2}"""u8.ToArray());
        var many = string.Join(',', Enumerable.Range(0, 100).Select(i => $"\"m{i % 50}\":{i}"));
        var fragment = JsonFragment.Parse(DefaultTopics.Bytes($"{{{many}}}"));
        fragment.Names.Count.ShouldBe(50);
        Encoding.UTF8.GetString(fragment.GetJson("m7").Span).ShouldBe("57");
    }

    [Theory]
    [InlineData("")]
    [InlineData("[]")]
    [InlineData("{\"a\":1")]
    [InlineData("{\"a\":1}x")]
    [InlineData("{\"\\ud800\":1}")]
    public void JSON_that_is_not_a_valid_object_is_rejected(string json) => Should.Throw<FormatException>(() => JsonFragment.Parse(DefaultTopics.Bytes(json)));

    [Fact]
    public void The_JSON_of_a_grid_is_built_once_and_shared_by_concurrent_readers()
    {
        var window = DefaultTopics.Window(DefaultTopics.All[DefaultTopics.Realtime] with { TtlMs = null });
        window.Apply([DefaultTopics.Bytes(SampleRecords.Item(DefaultTopics.Realtime))], 0, 1_800_000_000_000);
        var shape = window.Shape()!;
        var asked = new ReadOnlyMemory<byte>[8];
        Parallel.For(0, asked.Length, i => asked[i] = shape.GetJson("outputPowerPerGunAvg"));
        foreach (var json in asked) json.Span.SequenceEqual(asked[0].Span).ShouldBeTrue();
        shape.GetJson("outputPowerPerGunAvg").Equals(shape.GetJson("outputPowerPerGunAvg")).ShouldBeTrue();
        var copy = JsonFragment.Parse(shape.ToJsonObject());
        foreach (var name in shape.Names) copy.GetJson(name).Span.SequenceEqual(shape.GetJson(name).Span).ShouldBeTrue(name);
    }

    [Fact]
    public void A_large_fragment_does_not_keep_its_stored_form_alive()
    {
        var values = $"[{string.Join(',', Enumerable.Range(0, 1000))}]";
        var fragment = Fragment(values);
        var saved = SavedFormOf(fragment);

        GC.Collect();

        saved.IsAlive.ShouldBeFalse();
        fragment.Saved.ToStringUtf8().ShouldBe($$"""{"m":{{values}}}""");
    }

    [Fact]
    public void A_small_fragment_keeps_its_stored_form()
    {
        var fragment = Fragment("[1,2]");
        var saved = SavedFormOf(fragment);

        GC.Collect();

        fragment.Saved.ShouldBeSameAs(saved.Target);
        fragment.Saved.ToStringUtf8().ShouldBe("""{"m":[1,2]}""");
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private static WeakReference SavedFormOf(InputFragment fragment)
    {
        var saved = fragment.Saved;
        fragment.Saved.ShouldBeSameAs(saved, "the calls of one checkpoint share it");
        return new WeakReference(saved);
    }

    private static JsonFragment Fragment(string json) => new(["m"], [DefaultTopics.Bytes(json)]);
}
