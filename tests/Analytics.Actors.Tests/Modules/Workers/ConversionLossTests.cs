using Analytics.Actors.Modules.Workers;

namespace Analytics.Actors.Tests.Modules.Workers;

/// <summary>Tests the warnings about results and private states that lose information as JSON.</summary>
[Trait("Tier", "Component")]
public sealed class ConversionLossTests
{
    private const string Prelude = """
        import collections, dataclasses, datetime, decimal, enum, json, math, random, warnings, numpy
        from analytics_actors import losses, protocol, results, testing
        from analytics_actors.state import StateError
        Pair = collections.namedtuple("Pair", "low high")
        Box = dataclasses.make_dataclass("Box", ["content"])
        Mode = enum.IntEnum("Mode", "AC DC")

        def warned(action):
            with warnings.catch_warnings(record=True) as caught:
                warnings.simplefilter("always")
                losses._first_texts.clear()
                try:
                    with losses.as_warnings(action):
                        action()
                except (losses.LossError, StateError) as refusal:
                    return [f"refused: {refusal}"]
            return [str(one.message) for one in caught if one.category is testing.ConversionWarning]

        def check_results(exact, lossy):
            wrappers = [lambda a, b: [a, b], lambda a, b: (b, a), lambda a, b: {"x": a, 7: b}, lambda a, b: Box([a, b]), lambda a, b: {("k", 1): b, "y": a}]
            for seed in range(1500):
                rng = random.Random(seed)
                value, word = rng.choice(lossy) if seed % 2 else (rng.choice(exact), None)
                for _ in range(rng.randrange(4)):
                    value = rng.choice(wrappers)(value, rng.choice(exact))
                found = warned(lambda: protocol.encode_reply({"field": value, "other": rng.choice(exact)}))
                assert [word in text and "result['field']" in text for text in found] == [True] * (seed % 2), (seed, value, found)
                assert all(text.startswith("refused") == (word in ("index", "one field", "null")) for text in found), (seed, value, found)
            print("right")

        """;

    [NumPyFact]
    public async Task A_random_state_is_refused_exactly_if_the_next_call_would_receive_something_else() => (await NumPy.RunAsync(Prelude + """
        plain = [0, 2 ** 70, -1.5, "", "2", True, None, numpy.float64(0.1), numpy.float32(0.1), numpy.int64(3), numpy.bool_(True), numpy.str_("a")]
        other = [math.nan, -math.inf, numpy.float32("nan"), decimal.Decimal(1), datetime.date(2025, 5, 1), datetime.timedelta(1), Mode.AC, {1}, range(2),
                 numpy.zeros(2), numpy.datetime64("2025-05-01"), numpy.timedelta64(1, "s"), Pair(1, 2), Box(1), collections.Counter("ab")]

        def draw(rng, depth):
            is_odd, kind = rng.random() < 0.15, rng.randrange(3) if depth else 0
            if kind == 0:
                return rng.choice(other if is_odd else plain)
            items = [draw(rng, depth - 1) for _ in range(rng.randrange(4))]
            keys = [2, "2", 0.5, None, True, ("a", 1), numpy.int64(4), datetime.date(2025, 5, 1)] if is_odd else "abc"
            return (tuple(items) if is_odd else items) if kind == 1 else {rng.choice(keys): item for item in items}

        def same(one, read):
            one = one.item() if isinstance(one, numpy.generic) else one
            if type(one) is not type(read) or not isinstance(one, (dict, list)):
                return type(one) is type(read) and one == read
            return list(one) == list(read) and same(list(one.values()), list(read.values())) if type(one) is dict else all(map(same, one, read))

        def as_json(value):
            try:
                return json.loads(results.to_json({"value": value}))["value"]
            except losses.LossError:
                return NotImplemented

        verdicts = collections.Counter()
        for seed in range(4000):
            value, saved = draw(random.Random(seed), 3), {}
            found = warned(lambda: testing.call(lambda station, data, state: state.update(value=value), "S1", {}, saved))
            assert bool(found) != same(value, as_json(value) if found else saved["value"]), (seed, value, found)
            assert not found or (found[0].startswith("refused") and not saved), (seed, value, found)
            verdicts[bool(found)] += 1
        print(min(verdicts[True], verdicts[False]) > 500)
        """)).ShouldBe("True");

    [NumPyFact]
    public async Task A_random_result_reports_a_planted_loss_once_and_never_otherwise() => (await NumPy.RunAsync(Prelude + """
        check_results(
            [1, 0.1, "a", None, math.nan, {1: 2}, {3}, Mode.AC, decimal.Decimal("4.10"), datetime.date(2025, 5, 1), numpy.array([1.5, math.nan]),
             numpy.ma.masked_invalid([1, math.inf]), numpy.ma.masked, numpy.array(["2025-05-01"], "datetime64[ns]"), numpy.float32(0.1), numpy.array(2.0)],
            [(math.inf, "infinity"), (numpy.float32("-inf"), "infinity"), (numpy.array([[1, math.inf]]), "infinity"), (decimal.Decimal("inf"), "infinity"),
             (numpy.array([None, math.inf]), "infinity"), ({math.inf}, "infinity"), (decimal.Decimal(1) / 3, "digits"), ({2: 1, "2": 1}, "one field"),
             ({("a", "b"): 1, "a.b": 1}, "one field"), ({math.inf: 1}, "null"), (Pair(1, 2), "names"), (numpy.zeros(2, [("kw", "f8")]), "names")])
        """)).ShouldBe("right");

    [PandasFact]
    public async Task A_pandas_value_is_refused_if_it_loses_labels() => (await NumPy.RunAsync(Prelude + """
        warnings.simplefilter("ignore")
        import pandas
        rows = pandas.DataFrame({"tariff": ["peak", "night", "peak"], "gun": [0, 1, 1], "kwh": [4.0, math.nan, 5.0]})
        hours = pandas.date_range("2025-05-01", periods=2, tz="UTC")
        check_results(
            [rows, rows.kwh, rows[:0], rows.groupby("tariff").sum().reset_index(), hours, pandas.Series(hours), pandas.NA, pandas.NaT, rows.convert_dtypes()],
            [(rows.groupby("tariff").sum(), "index"), (rows.groupby("gun").kwh.sum(), "index"), (rows.groupby(["tariff", "gun"]).sum(), "index"),
             (pandas.Series([1, 2], hours), "index"), (pandas.Series({1: 5, 2: 6}), "index"), (rows[["kwh", "kwh"]], "one field"),
             (rows.fillna(math.inf), "infinity")])
        """)).ShouldBe("right");

    [Theory]
    [InlineData("def f(station, data):", "result", "")]
    [InlineData("async def f(station, data):", "result", "")]
    [InlineData("def f(inputs):\n    station, = inputs", "{station: result}", "\"vectorized\": true")]
    public async Task A_node_warns_once_for_all_stations_and_processes(string head, string returned, string keys)
    {
        await using var folder = new ModuleFolder(
            $"import os\n{head}\n    result = {{'ratio': float('inf') * (int(station) or os._exit(1))}}\n    return {returned}").Use(keys);
        await folder.CallAsync("2");
        await folder.CallAsync("3");
        await Should.ThrowAsync<ModuleCallException>(() => folder.CallAsync("0"));
        await folder.CallAsync("4");

        var warning = folder.Warnings.Where(warning => !warning.Contains("died")).ShouldHaveSingleItem();
        warning.ShouldStartWith("Lossy conversion in module m: result['ratio']");
        ((PythonModule)folder.Module).Workers.Status.Notes.ShouldContain(warning);
    }
}

/// <summary>A fact that is skipped if the interpreter with NumPy lacks pandas.</summary>
public sealed class PandasFactAttribute : FactAttribute
{
    public PandasFactAttribute() => Skip = NumPy.SkipReason ?? (HasPandas() ? null : "pandas is not installed (Debian package python3-pandas)");

    private static bool HasPandas() =>
        Task.Run(() => NumPy.RunAsync("import importlib.util; print(importlib.util.find_spec('pandas'))")).GetAwaiter().GetResult() != "None";
}
