using System.Text;
using System.Text.Json;
using Analytics.Actors.Core.Transforms;
using Analytics.Actors.Tests.Core.Pipeline;

namespace Analytics.Actors.Tests.Core.Transforms;

/// <summary>Tests the results, the error messages and the limits of JMESPath expressions.</summary>
public class TransformExpressionTests
{
    private const string Document = """
        {"id":1234567890123456789,"huge":12345678901234567890123,"at":"2025-11-04T08:00:00.000+08:00","n":2,"whole":4.0,"ms":1762214400123,
         "list":[{"t":1762214400002,"at":"b","w":null},{"t":1762214400001,"at":"a","w":5}],"digits":[0,1,2,3,4]}
        """;

    public static TheoryData<string> ExpensiveExpressions => new(
        "pad_left('', `2000000000`)", "pad_right('', `2000000000`)", "replace(text, 'a', text)", "join(text, words)", "split(pad_left('', `900000`), '')",
        "words[*].[$.words[*].[$.words[*]]]", "words[*].[$.nulls[]]", "words[?$.words[?$.words[?@ == 'x']]]", "map(&map(&$.text, $.words), words)",
        "words[*].[$.named]", "words[*].[$.text[0:1]]", "contains(pad_left('', `400000`), pad_left('x', `200000`))",
        string.Join(" | ", Enumerable.Repeat("[@, @]", 60)), "text | " + string.Join(" | ", Enumerable.Repeat("join('', [@, @])", 60)),
        "text | " + string.Join(" | ", Enumerable.Repeat("to_string([@])", 60)));

    [Theory]
    [InlineData("[id, huge, to_string(id), id == `1234567890123456788`]", """[1234567890123456789,12345678901234567890123,"1234567890123456789",false]""")]
    [InlineData("[at, '2025-11-04T00:00:00Z']", """["2025-11-04T08:00:00.000+08:00","2025-11-04T00:00:00Z"]""")]
    [InlineData("[pow(`10`, n), pow(n, `-1`), `1.5` * pow(`10`, `3`)]", "[100,0.5,1500]")]
    [InlineData("[n * n == `4`, whole == `4`, to_string(n + n), ms * `1000`]", """[true,true,"4",1762214400123000]""")]
    [InlineData("[ms // `10`, `-3` // n, abs(`0` - ms), abs(ms), abs(`-0.5`)]", "[176221440012,-2,1762214400123,1762214400123,0.5]")]
    [InlineData("[sort_by(list, &t)[*].at, max_by(list, &at).t, min_by(list, &t).at, sort(`[1, 0.5]`)]", """[["a","b"],1762214400002,"a",[0.5,1]]""")]
    [InlineData("[n * $.whole, `8` / n * n, n*list[1].w + n, 'a * b', list[1].*]", """[8,8,12,"a * b",[1762214400001,"a",5]]""")]
    [InlineData("let $in = n in * | length(@) * $in", "16")]
    [InlineData("let $a = n, $b = whole in let $c = digits[1] in [$a, $b, $c]", "[2,4,1]")]
    [InlineData("[list[*].w, sum(list[].w)]", "[[5],5]")]
    [InlineData("""merge(`{"a":[1],"b":{"c":1}}`, absent, `{"a":[2],"b":{"d":2}}`)""", """{"a":[2],"b":{"d":2}}""")]
    [InlineData("[replace('a.b.c', '.', '$_'), replace('a.b.c', '.', '', `1`)]", """["a$_b$_c","ab.c"]""")]
    [InlineData("[split('a-b-c', '-', `1`), split('a-b-c', '-'), pad_left('7', n, '0'), pad_left('7', n)]", """[["a","b-c"],["a","b","c"],"07"," 7"]""")]
    [InlineData("[digits[1:3], digits[::-2], digits[-2:], digits[0:2147483647:2], digits[9:], at[:4], n[:1]]", """[[1,2],[4,2,0],[3,4],[0,2,4],[],"2025",null]""")]
    [InlineData("let $factor = n in digits[?@ > `2`].[@ * $factor, $.n]", "[[6,2],[8,2]]")]
    [InlineData("[`7` * `3` // n, `7` * `3` % `4`, `20` / n // `3`, `20` // `3` * n, `20` % `7` // n, `1` + `7` // $.n, '//']", """[10,1,3,12,3,4,"//"]""")]
    [InlineData("[`-2.5` // `1`, `-2.5` % n, `5` % `-3`, `-4` % n, pow(n, absent), absent % n]", "[-3,1.5,-1,0,null,null]")]
    [InlineData("[map(&(@ % `2`), digits), max_by(list, &t % `2`).at, from_items([['a', n], ['a', whole]])]", """[[0,1,0,1,0],"a",{"a":4}]""")]
    [InlineData("[-n // `3`, -n % `3`, `8` / -n * n, n - -n, - -n + n, -(n + n) * n, n * (`7` // n), digits[-1] * -$.n]", "[-1,1,-8,4,4,-8,6,-8]")]
    [InlineData("""[from_json('{"a":[1234567890123456789]}').a[0], from_json(to_string(at)[:4]), from_json(absent), from_json(digits)[1]]""", "[1234567890123456789,2025,null,1]")]
    [InlineData("[sha256('abc'), sha256(absent)]", """["ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad",null]""")]
    public void An_expression_has_the_result_that_the_specification_defines(string expression, string expected) =>
        Evaluate(expression, Document).ShouldBe(expected);

    [Theory]
    [InlineData("date_time('2018-03-13T00:00:00+13:00', '8:05 PM')", "\"2018-03-13 20:05:00\"")]
    [InlineData("date_time(`20180313`, '08:05+01:00')", "\"2018-03-13 07:05:00Z\"")]
    [InlineData("next_time('2018-03-13T22:00:00+01:00', '01:30')", "\"2018-03-14 00:30:00Z\"")]
    [InlineData("next_time('2018-03-13 22:00:40', '22:00')", "\"2018-03-13 22:00:40\"")]
    [InlineData("add_seconds('2018-03-13 23:00', to_seconds('1,5', 'h'))", "\"2018-03-14 00:30:00\"")]
    [InlineData("[to_seconds('1:30'), to_seconds('1:30', 'min'), to_seconds('26:00:05'), to_seconds('1 days 02:00:05')]", "[5400,90,93605,93605]")]
    [InlineData("[to_seconds('PT1H30M'), to_seconds('1h 30min'), to_seconds('1.02:00:05'), to_seconds(n)]", "[5400,5400,93605,2]")]
    [InlineData("[date_time(absent, '08:00'), next_time('2018-03-13', 'N/A'), add_seconds('0000-00-00', n), to_seconds('')]", "[null,null,null,null]")]
    public void Times_are_built_from_their_parts(string expression, string expected) => Evaluate(expression, Document).ShouldBe(expected);

    [Fact]
    public void A_damaged_part_of_a_time_gives_a_value_or_a_transform_error()
    {
        var (random, results) = (TestSeed.Random(53), 0);
        string[] pieces = ["9999-12-31", "2018-03-13", " ", "T", "24:00", "23:59", ":", "1", "99999999999", "e308", "-", "+14:00", "P", "h", "d", ".", ","];
        foreach (var function in (string[])["date_time(a, b)", "next_time(a, b)", "add_seconds(a, b)", "to_seconds(b, 'd')"])
        {
            for (var round = 0; round < 50; round++)
            {
                var failure = Record.Exception(() => Evaluate(function, $$"""{"a": "{{pieces[round % 2]}}{{Text(0)}}", "b": "{{Text(1)}}"}"""));
                if (failure is null) results++;
                else failure.ShouldBeOfType<TransformException>().Message.ShouldStartWith("invalid-value, function");
            }
        }

        results.ShouldBeGreaterThan(5);

        string Text(int countMin) => string.Concat(random.GetItems(pieces, random.Next(countMin, 3)));
    }

    [Theory]
    [InlineData("date_time('13/03/2018', '08:00')", "expects a date and a time of day, but got \"13/03/2018\" and \"08:00\"")]
    [InlineData("to_seconds('P1M')", "function to_seconds expects a duration")]
    [InlineData("to_seconds(n, 'weeks')", "but got \"weeks\"")]
    [InlineData("pow('2', n)", "function pow expects two numbers")]
    [InlineData("pow(`10`, `999`)", "not a finite number")]
    [InlineData("from_json('{\"a\":')", "from_json is not valid JSON")]
    [InlineData("sha256(n)", "function sha256 expects a string")]
    [InlineData("from_json('1 2')", "from_json is not valid JSON")]
    [InlineData("from_json(pad_left('', `1000`, '['))", "from_json is not valid JSON")]
    [InlineData("n / `0`", "division by zero")]
    [InlineData("n % `0`", "division by zero")]
    [InlineData("from_items(digits)", "function from_items expects")]
    [InlineData("sort(list)", "function sort expects")]
    [InlineData("sort_by(list, t)", "function sort_by expects")]
    [InlineData("merge(list)", "function merge expects")]
    public void A_failed_evaluation_names_its_cause(string expression, string cause) =>
        Should.Throw<TransformException>(() => Evaluate(expression, Document)).Message.ShouldContain(cause);

    [Theory]
    [InlineData("value..a", "position 7")]
    [InlineData("{a: value.a,\n b value.b}", "position 17")]
    [InlineData("'é' * value..a", "position 13")]
    [InlineData("a > `\"2025-11-04T00:00:00Z\"`", "position 5")]
    [InlineData("value.a ==", "ends unexpectedly at position 11")]
    [InlineData("value | nothing(a)", "position 9")]
    [InlineData("value | pow(a)", "position 9")]
    [InlineData("value.a[0:5:0]", "position 13")]
    [InlineData("{a: $value.a}", "position 5")]
    [InlineData("value.a == `{`", "position 12")]
    [InlineData("value.a // `2` % ..", "position 18")]
    [InlineData("value.meter == \"meter\"", "position 16: .* single quotes")]
    [InlineData("value.a == true", "position 12: .* backticks")]
    [InlineData("{valu: valu.a}", "position 8")]
    [InlineData("value.list[?site].{a: $.site}", "position 25")]
    [InlineData("let $a = value in @ | length(site)", "position 30")]
    [InlineData("let $a = value.a, $b = value.b, $c = value.c in [$a, $b, $c]", "position 31, .* at most two bindings")]
    public void Config_check_names_the_position_of_an_error(string expression, string position)
    {
        var run = PipelineFiles.Check(PipelineFiles.WithTopic($"\"transform\": {JsonSerializer.Serialize(expression)}"));
        run.ExitCode.ShouldBe(2);
        run.Error.ShouldContain("topics.T.transform");
        run.Error.ShouldMatch($@"{position}\b");
    }

    [Theory]
    [InlineData("value | {a: a, b: $.key, c: $.headers.c, t: $.timestamp}")]
    [InlineData("value.list[?a == b].{c: c} | [0].c")]
    [InlineData("[map(&a, value), sort_by(value, &a.b), value.*.a, value[].a, value[0].a, value[1:].a, *.a, {a: key}.a]")]
    [InlineData("let $v = value in (value || $v).a // $v.b")]
    public void Fields_below_the_root_are_accepted(string expression) =>
        PipelineFiles.Check(PipelineFiles.WithTopic($"\"transform\": {JsonSerializer.Serialize(expression)}")).ExitCode.ShouldBe(0);

    // Allocated bytes stand in for time, which depends on the machine.
    [Theory]
    [MemberData(nameof(ExpensiveExpressions))]
    public void An_expensive_expression_fails_early(string expression)
    {
        var document = JsonSerializer.Serialize(new
        {
            text = new string('a', 20_000), words = Enumerable.Repeat("a", 2_000), nulls = new string?[2_000],
            named = new Dictionary<string, int> { [new string('n', 20_000)] = 1 },
        });
        var before = GC.GetAllocatedBytesForCurrentThread();
        Should.Throw<TransformException>(() => Evaluate(expression, document)).Message.ShouldContain("too much data");
        (GC.GetAllocatedBytesForCurrentThread() - before).ShouldBeLessThan(100_000_000);
    }

    [Fact]
    public void A_large_record_can_be_reshaped()
    {
        var document = JsonSerializer.Serialize(new { site = "S", rows = Enumerable.Range(0, 10_000).Select(row => new { gun = row, w = row % 2 }) });
        Evaluate("rows[?w > `0`].{stationId: $.site, gun: gun, kw: w / `1000`} | length(@)", document).ShouldBe("5000");
    }

    [Theory]
    [InlineData("!", "a", "", 8_000)]
    [InlineData("a||(", "a", ")", 1_600)]
    [InlineData("[", "a", "]", 4_000)]
    [InlineData("", "a", ".a", 4_000)]
    [InlineData("", "a", "[]", 4_000)]
    [InlineData("abs(", "a", ")", 1_600)]
    public void A_deeply_nested_expression_is_refused(string before, string middle, string after, int depth)
    {
        var expression = string.Concat(Enumerable.Repeat(before, depth)) + middle + string.Concat(Enumerable.Repeat(after, depth));
        FailureOnSmallStack(() => _ = new Transform(expression)).ShouldContain("nested");
    }

    [Fact]
    public void A_deeply_nested_value_is_refused()
    {
        static string Nested(int depth, string middle) => new string('[', depth) + middle + new string(']', depth);
        JsonTokens.Parse(Encoding.UTF8.GetBytes(Nested(100_000, ""))).ShouldBeNull();
        FailureOnSmallStack(() => _ = new Transform($"`{Nested(4_000, "")}`")).ShouldContain("position 1");
        var growing = new Transform(string.Join('|', Enumerable.Repeat(Nested(80, "@"), 48)));
        FailureOnSmallStack(() => growing.Evaluate(1, Transform.ValueBytesMax)).ShouldContain("nested too deeply");
    }

    private static string FailureOnSmallStack(Action action)
    {
        Exception? failure = null;
        var thread = new Thread(() => failure = Record.Exception(action), 1024 * 1024);
        thread.Start();
        thread.Join();
        return failure.ShouldBeOfType<TransformException>().Message;
    }

    private static string Evaluate(string expression, string document) => Encoding.UTF8.GetString(
        JsonTokens.Serialize(new Transform(expression).Evaluate(JsonTokens.Parse(Encoding.UTF8.GetBytes(document))!, document.Length)).Span);
}
