using System.Buffers;
using System.Diagnostics;
using System.Text;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Core.Windows.Shaping;
using Analytics.Actors.Modules.Workers;
using Analytics.Actors.Tests.Core.Records;

namespace Analytics.Actors.Tests.Modules.Workers;

/// <summary>Checks the generated pickle data by loading it in a real Python process.</summary>
[Trait("Tier", "Component")]
public class PickleTests
{
    // Prints one line per pair. Comparing by repr distinguishes 1 from 1.0 and 0.0 from -0.0, and checks the order of fields.
    private const string Judge = """
        import json, pickle, pickletools, sys
        PLAIN = set("PROTO STOP MARK EMPTY_DICT SETITEMS EMPTY_LIST APPENDS NONE NEWTRUE NEWFALSE BININT LONG BINFLOAT BINUNICODE".split())
        for line in sys.stdin.read().split():
            text, pickled = map(bytes.fromhex, line.split(","))
            try:
                for code, _, _ in pickletools.genops(pickled):
                    assert code.name in PLAIN, text
                meant = repr(json.loads(text))
            except ValueError:
                print("no JSON")
            else:
                print("same" if repr(pickle.loads(pickled)) == meant else text)
        """;

    private readonly Random random = TestSeed.Random(28);

    [Fact]
    public async Task Every_pickled_value_equals_what_Python_parses_from_its_JSON()
    {
        string[] edges =
        [
            "-0", "-0.0", "1.0", "1e2", "1e999", "-1E-999", "5e-324", "2147483647", "2147483648", "-2147483648", "-2147483649", "9007199254740993",
            "0.1234567890123456789", "{}", "[[],{}]", """{"a":1,"b":2,"a":3}""", "\"\\u0000\\/\"", "\"cos\\nsystem\\n(tR.\"", $"\"{new string('站', 9_000)}\"",
        ];
        var numbers = Enumerable.Range(0, 20_000).Select(_ => $"{random.Pick(["", "-"])}{random.NextInt64(1L << random.Next(63))}"
            + (random.Next(4) == 0 ? "" : "." + random.GetString("0123456789", random.Next(1, 17))));
        var values = Enumerable.Range(0, 3_000).Select(_ => new RandomJson(random).Value(3)).Where(json => json.AsSpan().IndexOf("\\ud800"u8) < 0);
        List<byte[]> all = [.. edges.Concat(numbers).Select(Encoding.UTF8.GetBytes), .. values];

        var verdicts = await JudgeAsync(all);

        verdicts.Distinct().ShouldBe(["same"]);
        verdicts.Length.ShouldBe(all.Count);
    }

    [Fact]
    public async Task Broken_JSON_never_becomes_more_than_plain_values()
    {
        var verdicts = await JudgeAsync(Enumerable.Range(0, 10_000).Select(_ => RandomJson.Mutate(random, new RandomJson(random).Value(3))));
        verdicts.Distinct().ShouldBe(["same", "no JSON"], ignoreOrder: true);
    }

    [Fact]
    public async Task A_pickled_input_equals_its_JSON_form()
    {
        var shared = WorkerGroupTests.Input("S1").Quality;
        var pairs = Enumerable.Range(0, 1_000).Select(number =>
        {
            var fragments = Enumerable.Range(0, random.Next(3)).Select(topic => new TopicFragment(
                $"T{topic}", new JsonFragment([random.Pick(["a", "stationId", "_window"]), "站"], [Value(), Value()])));
            var quality = random.Next(3) == 0 ? shared with { TotalTopics = number } : shared;
            var input = new ModuleInput($"S\"{number}", 0, [.. fragments], quality) { Span = random.Next(2) == 0 ? null : new EventSpan(number, 2_000, 1) };
            var pickle = new ArrayBufferWriter<byte>();
            InputPickle.Write(input, pickle);
            return $"{Convert.ToHexString(input.ToJson())},{Convert.ToHexString(pickle.WrittenSpan)}";
        });

        (await JudgeAsync(pairs)).ShouldBe(Enumerable.Repeat("same", 1_000));

        byte[] Value() => new RandomJson(random).Value(2) is var json && json.AsSpan().IndexOf("\\ud800"u8) < 0 ? json : Value();
    }

    [Theory]
    [InlineData("\"\\ud800\"")]
    [InlineData("[NaN]")]
    [InlineData("[-Infinity]")]
    public void Nonstandard_JSON_that_Python_accepts_is_not_pickled(string json) => Pickled(Encoding.UTF8.GetBytes(json)).ShouldBeNull();

    private static string? Pickled(byte[] json)
    {
        using var pickle = new PooledBuffer();
        return Pickle.TryWrite(json, pickle) ? Convert.ToHexString(pickle.Written) : null;
    }

    private static Task<string[]> JudgeAsync(IEnumerable<byte[]> all) =>
        JudgeAsync(all.Select(json => Pickled(json) is { } pickle ? $"{Convert.ToHexString(json)},{pickle}" : ""));

    private static async Task<string[]> JudgeAsync(IEnumerable<string> pairs)
    {
        using var python = Process.Start(new ProcessStartInfo("python3", ["-c", Judge]) { RedirectStandardInput = true, RedirectStandardOutput = true })!;
        await python.StandardInput.WriteAsync(string.Join('\n', pairs));
        python.StandardInput.Close();
        var verdicts = await python.StandardOutput.ReadToEndAsync();
        await python.WaitForExitAsync();
        python.ExitCode.ShouldBe(0);
        return verdicts.Split('\n', StringSplitOptions.RemoveEmptyEntries);
    }
}
