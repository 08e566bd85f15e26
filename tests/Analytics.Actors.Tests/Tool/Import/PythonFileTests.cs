using System.Text.Json.Nodes;
using Analytics.Actors.Tool.Import;

namespace Analytics.Actors.Tests.Tool.Import;

/// <summary>Tests reading the settings of a Python file without running it. A setting that cannot be determined has no value.</summary>
[Trait("Suite", "tools")]
public class PythonFileTests
{
    [Fact]
    public Task Values_are_read() => AreKnownAsync("",
    [
        ("A = 7 * 24", "168"),
        ("A = 35 * 24 * 3600", "3024000"),
        ("A = -1_000 + 2", "-998"),
        ("A = 1.5e3", "1500"),
        ("A = 10 << 20 | 1", "10485761"),
        ("A = 2 ** 10 // 3 % 7", "5"),
        ("A = -7 // 2", "-4"),
        ("A = 0x10", "16"),
        ("A: int = 3  # three", "3"),
        ("A = (1, 'x',)", """[1,"x"]"""),
        ("A = 1, 2", "[1,2]"),
        ("A = (1)", "1"),
        ("A = {'x', 'y'}", """["x","y"]"""),
        ("A = ('one'\n     ' and two')", "\"one and two\""),
        ("A = 'it\\'s \\u7ad9\\t#' # no comment inside", "\"it's \\u7AD9\\t#\""),
        ("A = r'\\d'", "\"\\\\d\""),
        ("A = {'x': True, 'y': None, \"z\": [False, ],}", """{"x":true,"y":null,"z":[false]}"""),
        ("A = '''two\nlines'''", "\"two\\nlines\""),
        ("A = 1 + \\\n  2", "3"),
        ("B = 2\nA = B * 3", "6"),
        ("A = B = 4", "4"),
        ("B, A = 1, 2", "2"),
        ("B = 1; A = 2;", "2"),
        ("A = [1]\nA += [2]\nA.append(3)\nA.extend((4,))", "[1,2,3,4]"),
    ]);

    [Fact]
    public Task String_expressions_are_evaluated() => AreKnownAsync("H = 'k1'\nP = 9092\n",
    [
        ("A = f'{H}:{P}'", "\"k1:9092\""),
        ("A = f\"{H + 'x'}{{}}{P!s}\"", "\"k1x{}9092\""),
        ("A = f'{P!r}{H!r}'", "\"9092'k1'\""),
        ("A = F'{H.upper()}' '-' f'{P + 1}'", "\"K1-9093\""),
        ("A = '%s:%d' % (H, P)", "\"k1:9092\""),
        ("A = '%(h)s %%' % {'h': H}", "\"k1 %\""),
        ("A = 'to %s' % H", "\"to k1\""),
        ("A = '{}:{}'.format(H, P)", "\"k1:9092\""),
        ("A = '{h}:{0}{{}}'.format(P, h=H)", "\"k1:9092{}\""),
        ("A = H + ':' + str(P)", "\"k1:9092\""),
        ("A = ','.join([H + ':1', 'b:2'])", "\"k1:1,b:2\""),
        ("A = ','.join(f'{h}:{P}' for h in (H, 'k2') if h)", "\"k1:9092,k2:9092\""),
        ("A = 'a, b'.replace(' ', '').split(',')", """["a","b"]"""),
        ("A = ' x '.strip().upper() * 2", "\"XX\""),
        ("A = int('5') + int(2.9) + len(H)", "9"),
        ("A = [float('1.5'), bool('False'), str(True), str(2.0)]", """[1.5,true,"True","2.0"]"""),
        ("A = H[0] + H[-1] + 'abc'[1:]", "\"k1bc\""),
        ("A = H if P > 9000 and not P == 1 else 'no'", "\"k1\""),
        ("A = None or '' or H", "\"k1\""),
        ("A = '{:>5}'.format(P)", "\" 9092\""),
        ("A = f'{P:05d}'", "\"09092\""),
        ("A = '%05d' % P", "\"09092\""),
    ]);

    [Fact]
    public Task Dict_expressions_are_evaluated() => AreKnownAsync("BASE = {'g': {'id': 'old'}}\n",
    [
        ("A = dict(a=1, b=dict())", """{"a":1,"b":{}}"""),
        ("A = {**BASE, 'x': 1}", """{"g":{"id":"old"},"x":1}"""),
        ("A = dict(BASE, **{'x': 1})", """{"g":{"id":"old"},"x":1}"""),
        ("A = BASE | {'x': 1}", """{"g":{"id":"old"},"x":1}"""),
        ("A = BASE\nA.update({'x': 1}, y=2)", """{"g":{"id":"old"},"x":1,"y":2}"""),
        ("A = BASE\nBASE['g']['id'] = 'new'", """{"g":{"id":"new"}}"""),
        ("A = BASE.copy()\nBASE['x'] = 1\nBASE['g']['id'] = 'shared'", """{"g":{"id":"shared"}}"""),
        ("import copy\nA = copy.deepcopy(BASE)\nBASE['g']['id'] = 'shared'", """{"g":{"id":"old"}}"""),
        ("A = {k: [v['id']] for k, v in BASE.items()}", """{"g":["old"]}"""),
        ("A = [BASE.get('g', 0), BASE.get('x', 5), BASE['g']['id']]", """[{"id":"old"},5,"old"]"""),
        ("A = dict([('a', 1)])\nA.setdefault('b', 2)\nA.pop('a')", """{"b":2}"""),
        ("A = {'a': 1, 'b': 2}\ndel A['a']", """{"b":2}"""),
    ]);

    [Fact]
    public Task A_setting_that_cannot_be_determined_has_no_value() => AreKnownAsync("import os, socket\n",
    [
        ("A = os.getenv('X')", null),
        ("A = os.environ['X']", null),
        ("A = os.environ.get('X', '')", null),
        ("A = int(os.getenv('X'))", null),
        ("A = os.getenv('X').split(',')", null),
        ("A = os.getenv('X', '').split(',')", null),
        ("A = f'{os.getenv(\"X\")}:9092'", null),
        ("A = 'a' + os.environ['X']", null),
        ("A = get_it()", null),
        ("A = socket.gethostname()", null),
        ("A = ['a', get_it()]", null),
        ("A = {get_it(): 1}['a']", null),
        ("A = lambda x: x", null),
        ("A = UNKNOWN", null),
        ("A = open('password').read().strip()", null),
        ("A = b'bytes'", null),
        ("A = 1 / 0", null),
        ("A = 10 ** 10 ** 10", null),
        ("A = 'x' * 10 ** 9", null),
        ("A = [0] * 10 ** 9", null),
        ("A = 'a' + 1", null),
        ("A = int('five')", null),
        ("A = {'a': 1}['b']", null),
        ("from secrets import A", null),
        ("if x:\n  A = 1\nelse:\n  A = 2", null),
        ("for A in (1, 2): pass", null),
        ("with open('x') as A: pass", null),
        ("try:\n  A = 1\nexcept ImportError: A = 2", null),
        ("def f():\n  global A\n  A = 1", null),
    ]);

    [Fact]
    public async Task Code_that_may_change_a_value_is_reported_and_not_applied()
    {
        (string Source, string By)[] cases =
        [
            ("if os.getenv('E') == 'prod':\n  K['g'] = 2", "a condition"),
            ("if x: K['g'] = 2", "a condition"),
            ("for t in K: K[t] = 2", "a condition"),
            ("while x:\n  K.update(g=2)", "a condition"),
            ("def f():\n  K['g'] = 2", "f()"),
            ("def f(c):\n  c['g'] = 2\nf(K)", "f()"),
            ("from .local import *", ".local"),
            ("change(K)", "an unknown function"),
            ("from tools import change\nchange(K)", "tools.change()"),
        ];
        foreach (var ((source, by), read) in cases.Zip(await ReadAsync(cases.Select(one => $"K = {{'g': 1}}\n{one.Source}"))))
        {
            read.Values["K"]!.ToJsonString().ShouldBe("""{"g":1}""", source);
            read.Remarks.Where(remark => remark.Key.StartsWith('K')).SelectMany(remark => remark.Value)
                .ShouldContain(remark => remark.Subject.Contains(by, StringComparison.Ordinal), source);
        }
    }

    [Fact]
    public async Task Code_that_sets_nothing_is_ignored()
    {
        foreach (var read in await ReadAsync([
            "# -*- coding: utf-8 -*-\n\"\"\"What\nit is.\"\"\"\n\nA = 1\n",
            "import logging\nfrom os import path\nlog = logging.getLogger(__name__)\nA = 1\ndef f(x):\n    A = 2\n    return x\n",
            "\uFEFFA = 1\r\n\r\nif __name__ == '__main__':\r\n    A = 2\r\n    main()\r\n",
            "A = 1 # eins\n@decorated\nclass B:\n  pass\nassert A\n",
        ]))
        {
            read.Unparsed.ShouldBeEmpty();
            read.Values.ToJsonString().ShouldBe("""{"A":1}""");
        }
    }

    [Fact]
    public async Task Settings_may_be_defined_in_a_class()
    {
        (string Source, string? Group)[] cases =
        [
            ("class Config:\n    KAFKA_CONFIG = {'group_id': 'a'}", "a"),
            ("class Base:\n    ID = 'a'\n    KAFKA_CONFIG = dict(group_id=ID)\nclass Prod(Base):\n    DEBUG = False", "a"),
            ("class Config:\n    ID = 'a'\nKAFKA_CONFIG = {'group_id': Config.ID}", "a"),
            ("class Dev:\n    KAFKA_CONFIG = {'group_id': 'a'}\nclass Prod:\n    KAFKA_CONFIG = {'group_id': 'b'}", null),
        ];
        foreach (var ((source, group), read) in cases.Zip(await ReadAsync(cases.Select(one => one.Source))))
            ((string?)read.Values["KAFKA_CONFIG"]?["group_id"]).ShouldBe(group, source);
    }

    [Fact]
    public async Task Expressions_that_exceed_the_evaluation_limit_are_not_evaluated()
    {
        var reports = await PythonReader.ReadAsync(
        [
            .. "([{-".Select(sign => $"A = {new string(sign, 200_000)}"),
            "A = " + string.Concat(Enumerable.Repeat("1 + ", 100_000)) + "1",
            string.Concat(Enumerable.Range(0, 1_000).Select(depth => $"{new string(' ', depth)}if x:\n")),
            "A = 1\nB = [1, 2",
        ], isRun: false);
        // Some Python versions reject the whole file, and others reject only the line.
        foreach (var one in reports) (one![0]!["problem"] ?? one[0]!["notes"]![0]![1])!.GetValue<string>().ShouldNotBeEmpty();

        var read = await ReadAsync(
        [
            "A = ['x']\n" + string.Concat(Enumerable.Repeat("A = [A, A]\n", 60)),
            "A = {}\nA['a'] = A",
            "A = 'x'\n" + string.Concat(Enumerable.Repeat("A = A + A\n", 60)),
            "R = 'x' * 1000\nA = [a + b + c for a in R.split('x') for b in R.split('x') for c in R.split('x')]",
        ]);
        read[0].Values.ToJsonString().Length.ShouldBeLessThan(10_000_000);
        read[1].IsUnknown("A.a").ShouldBeTrue();
        read[2].Values.ShouldBeEmpty();
        read[3].Unparsed.ShouldHaveSingleItem().Why.ShouldContain("the evaluation limit was reached");
    }

    // Checks that A has the expected value. Null means that A is unknown.
    private static async Task AreKnownAsync(string before, (string Source, string? Expected)[] cases)
    {
        foreach (var ((source, expected), read) in cases.Zip(await ReadAsync(cases.Select(one => before + one.Source))))
        {
            read.Unparsed.ShouldBeEmpty(source);
            var value = read.Values["A"];
            (expected is null ? value is null : JsonNode.DeepEquals(value, JsonNode.Parse(expected))).ShouldBeTrue($"{source}: {value?.ToJsonString()}");
        }
    }

    private static async Task<List<ImportSource>> ReadAsync(IEnumerable<string> sources) =>
        [.. (await PythonReader.ReadAsync([.. sources], isRun: false)).Select(report => PythonFile.Source(report![0]!)!)];
}
