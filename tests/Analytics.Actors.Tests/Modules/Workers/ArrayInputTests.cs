using System.Buffers;
using System.Globalization;
using System.Text;
using Analytics.Actors.Charging;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Core.Windows.Shaping;
using Analytics.Actors.Engine.Stations.Snapshots;
using Analytics.Actors.Modules.Workers;
using Analytics.Actors.Tests.Core.Records;

namespace Analytics.Actors.Tests.Modules.Workers;

/// <summary>Checks which input fields become NumPy arrays, by decoding encoded inputs in a real Python process.</summary>
[Trait("Tier", "Component")]
public sealed class ArrayInputTests
{
    // Prints each input. It also checks that the arrays equal those that the training examples build from the input's JSON.
    private const string Show = """
        import json, sys
        import numpy as np
        from analytics_actors.arrays import read_arrays, restore_arrays
        def show(value):
            if isinstance(value, np.ndarray):
                assert value.flags.writeable and value.flags.aligned and value.flags.c_contiguous
                return f"{value.dtype}{value.shape}{value.astype(str).tolist() if value.dtype.kind == 'M' else value.tolist()}"
            if isinstance(value, dict):
                return "{" + " ".join(f"{ascii(name)[1:-1]}={show(inner)}" for name, inner in value.items()) + "}"
            return ascii(value)
        for line in sys.stdin.read().split():
            payload, text, arrays = map(bytes.fromhex, line.split(","))
            served, trained = read_arrays(payload), restore_arrays(json.loads(text), json.loads(arrays))
            assert show(served) == show(trained), (show(served), show(trained))
            del served["stationId"], served["_data_quality"]
            print(show(served))
        """;

    private const string Grid = """
        "time": "t", "mode": "merge", "window": 3, "period": "1h",
        "shape": { "kind": "grid", "times": "t", "keys": "guns.k", "keysName": "gun", "series": ["guns.kw"], "rowSeries": ["total"] MEMBER }
        """;

    private const long NowMs = 1_761_480_000_000;

    private readonly Random random = TestSeed.Random(43);

    [NumPyFact]
    public async Task Lists_of_numbers_become_arrays_and_identifiers_do_not()
    {
        (string Json, string Seen)[] cases =
        [
            ("""{"a":[1, 2.5 ,null,-0,1e2]}""", "{a=float64(5,)[1.0, 2.5, nan, 0.0, 100.0]}"),
            ("""{"a":[],"b":[null],"c":[[],[]]}""", "{a=float64(0,)[] b=float64(1,)[nan] c=float64(2, 0)[[], []]}"),
            ("""{"a":[ [1,2] , [3,null] ]}""", "{a=float64(2, 2)[[1.0, 2.0], [3.0, nan]]}"),
            ("""{"a":[[1],[2,3]],"b":[1,"x"],"c":[true],"d":[[[1]]],"e":7}""", "{a=[[1], [2, 3]] b=[1, 'x'] c=[True] d=[[[1]]] e=7}"),
            ("""{"gunNo":[1],"meter_ids":[2],"code":[],"hostID":[3]}""", "{gunNo=[1] meter_ids=[2] code=[] hostID=[3]}"),
            ("""{"grid":[1],"PAID":[2]}""", "{grid=float64(1,)[1.0] PAID=float64(1,)[2.0]}"),
            ("""{"meters":[1734000000000000001]}""", "{meters=[1734000000000000001]}"),
            ("""{"plan":{ "kw" : [1], "by":{"id":[1]} },"rows":[{"kw":[1]}]}""", "{plan={kw=float64(1,)[1.0] by={id=[1]}} rows=[{'kw': [1]}]}"),
            ("""{"odd":"\ud800","a":[1]}""", @"{odd='\ud800' a=float64(1,)[1.0]}"),
        ];

        (await ShowAsync(Rules(""), cases.Select(one => Parse(one.Json)))).ShouldBe(cases.Select(one => one.Seen));
    }

    [NumPyTheory]
    [InlineData("""  "fields": [{ "from": "a", "type": "text" }, { "indexOf": "c", "as": "b" }, "c"] """)]
    [InlineData("""  "time": "a", "shape": { "kind": "aligned", "keys": "b", "times": "a", "series": ["c"] } """)]
    public async Task Declared_texts_and_keys_remain_lists(string topic) =>
        (await ShowAsync(Rules(topic), [Parse("""{"a":[null],"b":[0],"c":[5]}""")])).ShouldBe(["{a=[None] b=[0] c=float64(1,)[5.0]}"]);

    [NumPyFact]
    public async Task An_empty_list_of_orders_remains_a_list() =>
        (await ShowAsync(Rules(""" "mode": "second", "shape": { "kind": "orders", "member": "a" } """), [Parse("""{"a":[]}""")])).ShouldBe(["{a=[]}"]);

    [NumPyFact]
    public async Task A_grid_has_local_times_a_matrix_per_gun_and_plain_keys()
    {
        var topic = Grid.Replace("MEMBER", "", StringComparison.Ordinal);
        var fragment = Shape(
            topic, """{"t":"2025-05-01 08:00:00","total":3,"guns":[{"k":1,"kw":1},{"k":2,"kw":2}]}""",
            """{"t":"2025-05-01 10:00:00","total":4.5,"guns":[{"k":1,"kw":4.5}]}""");

        (await ShowAsync(Rules(topic), [fragment, Parse("""{"t":[],"gun":[],"kw":[],"total":[]}""")])).ShouldBe(
        [
            "{t=datetime64[s](3,)['2025-05-01T08:00:00', '2025-05-01T09:00:00', '2025-05-01T10:00:00'] gun=[1, 2] "
                + "kw=float64(3, 2)[[1.0, 2.0], [nan, nan], [4.5, nan]] total=float64(3,)[3.0, nan, 4.5]}",
            "{t=datetime64[s](0,)[] gun=[] kw=float64(0, 0)[] total=float64(0,)[]}",
        ]);
    }

    [NumPyTheory]
    [InlineData("", "zero")]
    [InlineData(""", "member": "site" """, "linear")]
    [InlineData(""", "member": "site" """, "missing")]
    [Trait("Tier", "Gate")]
    public async Task A_grid_from_a_checkpoint_is_encoded_like_the_window(string member, string fill)
    {
        var topic = Grid.Replace("MEMBER", member, StringComparison.Ordinal) + $", \"fill\": \"{fill}\"";
        string[] numbers = ["null", "0", "-1.25", "7", "0.1234567890123456789", "1734000000000000001", "1e-7"];
        var rules = Rules(topic);
        List<InputFragment> fragments = [];
        for (var round = 0; round < 200; round++)
        {
            // Daylight saving time ends in this night.
            var live = Shape(topic, ["""{"t":"2025-10-26T00:00:00Z","total":1}""", .. Enumerable.Range(0, random.Next(4)).Select(_ => Row())]);
            var saved = new CapturedTopic();
            SavedFragments.Save(live, saved, null);
            fragments.AddRange(live, SavedFragments.Load(saved, live.Form, OcppProtocol.Instance)!);
        }

        var seen = await ShowAsync(rules, fragments);

        seen.Length.ShouldBe(fragments.Count);
        seen.Chunk(2).ShouldAllBe(pair => pair[0] == pair[1] && pair[0].Contains("t=datetime64[s](3,)") && pair[0].Contains("kw=float64(3, "));

        string Row()
        {
            var guns = Enumerable.Range(1, random.Next(3)).Select(gun => $$"""{"k":{{gun}},"kw":{{random.Pick(numbers)}}}""");
            return string.Create(
                CultureInfo.InvariantCulture,
                $$"""{"t":"2025-10-26T0{{random.Next(4)}}:00:00Z","total":{{random.Pick(numbers)}},"guns":[{{string.Join(',', guns)}}]}""");
        }
    }

    [NumPyTheory]
    [InlineData("\"pad\": true, \"fill\": \"zero\"")]
    [InlineData("\"pad\": true, \"fill\": \"linear\"")]
    [InlineData("\"pad\": false")]
    [InlineData("\"fields\": [\"kw\", \"gunId\"]")]
    public async Task A_list_from_a_checkpoint_is_encoded_like_the_window(string options)
    {
        var topic = $"\"window\": 4, {options}";
        string[][] kinds =
        [
            ["0", "-1.25", "7", "1e-7"], ["null", "2", "-0", "-0.0"], ["null"], ["1734000000000000001", "9007199254740993", "1e999", "3"],
            ["[1,2]", "[null,0.5]"], ["[1]", "[]", "[[2]]", "null", "5"], ["\"7\"", "true", "8"],
        ];
        List<InputFragment> fragments = [];
        for (var round = 0; round < 300; round++)
        {
            var values = random.Pick(kinds);
            var live = Shape(topic, [.. Enumerable.Range(0, random.Next(1, 7)).Select(_ => $$"""{"kw":{{random.Pick(values)}},"gunId":{{round}}}""")]);
            var saved = new CapturedTopic();
            SavedFragments.Save(live, saved, null);
            fragments.AddRange(live, SavedFragments.Load(saved, live.Form, OcppProtocol.Instance)!);
        }

        var seen = await ShowAsync(Rules(topic), fragments);

        seen.Length.ShouldBe(fragments.Count);
        seen.Chunk(2).Where(pair => pair[0] != pair[1]).ShouldBeEmpty();
        seen.ShouldContain(line => line.Contains("kw=float64(4,)"));
    }

    [NumPyFact]
    public async Task Random_values_equal_their_JSON_form()
    {
        var values = Enumerable.Range(0, 2_000).Select(_ => new JsonFragment(["a", "b"], [new RandomJson(random).Value(3), Numbers()])).ToList();

        var seen = await ShowAsync(Rules(""), values);

        seen.Length.ShouldBe(values.Count);
        seen.ShouldAllBe(line => line.Contains(" b=float64("));

        byte[] Numbers() => Encoding.UTF8.GetBytes($"[{string.Join(',', Enumerable.Range(0, random.Next(9)).Select(_ =>
            $"{random.Pick(["", "-"])}{random.NextInt64(1L << random.Next(50))}.{random.GetString("0123456789", random.Next(1, 17))}"))}]");
    }

    [Fact]
    public void A_malformed_list_is_refused_without_an_exception()
    {
        string[] lists = ["[1,2.5,null]", "[[1,2],[3,4]]", """["2025-05-01 08:00:00",null]"""];
        using var buffer = new PooledBuffer();
        for (var round = 0; round < 20_000; round++)
        {
            byte[] json = [(byte)'[', .. RandomJson.Mutate(random, Encoding.UTF8.GetBytes(random.Pick(lists)[1..]))];
            buffer.Clear();
            var shape = ArrayLists.TryAddNumbers(json, mayRound: false, buffer) ?? ArrayLists.TryAddTimes(json, buffer);
            buffer.Written.Length.ShouldBe(sizeof(double) * (shape?.Rows * shape?.Columns ?? 0));
        }
    }

    private static PipelineConfiguration Pipeline(string topic)
    {
        var reading = ChargingPipeline.Read(Encoding.UTF8.GetBytes($$"""
            { "timeZone": "Europe/Berlin", "topics": { "T": { {{topic}} } },
              "modules": { "m": { "topics": ["T"], "code": "python:m:f", "arrays": "numpy" } } }
            """), "test");
        return reading.Configuration.ShouldNotBeNull(string.Join("; ", reading.Problems));
    }

    private static ArrayFields Rules(string topic) => Pipeline(topic).Modules["m"].Arrays!;

    private static JsonFragment Parse(string json) => JsonFragment.Parse(Encoding.UTF8.GetBytes(json));

    private static InputFragment Shape(string topic, params string[] rows)
    {
        var pipeline = Pipeline(topic);
        var window = TopicWindows.Create(pipeline.Topics["T"], pipeline.TimeZone);
        window.Apply([.. rows.Select(row => (ReadOnlyMemory<byte>)Encoding.UTF8.GetBytes(row))], NowMs, NowMs);
        return window.Shape()!;
    }

    private static async Task<string[]> ShowAsync(ArrayFields rules, IEnumerable<InputFragment> fragments)
    {
        var lines = fragments.Select(fragment =>
        {
            var input = new ModuleInput("S1", 0, [new("T", fragment)], WorkerGroupTests.Input("S1").Quality);
            var payload = new ArrayBufferWriter<byte>();
            ArrayInput.Write(input, rules, payload);
            return $"{Convert.ToHexString(payload.WrittenSpan)},{Convert.ToHexString(input.ToJson())},{Convert.ToHexString(ArrayInput.Describe(input, rules))}";
        });
        return (await NumPy.RunAsync(Show, string.Join('\n', lines))).Split('\n');
    }
}
