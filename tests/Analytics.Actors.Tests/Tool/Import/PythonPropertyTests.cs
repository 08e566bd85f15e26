using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Analytics.Actors.Node.Texts;
using Analytics.Actors.Tool.Import;

namespace Analytics.Actors.Tests.Tool.Import;

/// <summary>
/// Properties of the Python file reader: every value that it reports as known equals the value that Python computes, and no text breaks a reader.
/// <c>ANALYTICS_IMPORTS</c> sets the number of files (default 1000), and <c>ANALYTICS_SEED</c> sets the seed of the first file.
/// </summary>
[Trait("Suite", "tools")]
public class PythonPropertyTests
{
    private const int EachTime = 1_000;
    private static readonly int Count = Option("ANALYTICS_IMPORTS", EachTime);
    private static readonly int FirstSeed = TestSeed.Value;

    [Fact]
    public async Task Every_known_value_equals_the_value_that_Python_computes()
    {
        var (compared, known) = (0, 0);
        for (var begun = 0; begun < Count; begun += EachTime)
        {
            var seeds = Enumerable.Range(FirstSeed + begun, Math.Min(EachTime, Count - begun)).ToList();
            var sources = seeds.ConvertAll(seed => new PythonWriter(seed).Write());
            var reports = await PythonReader.ReadAsync(sources, isRun: true);
            for (var index = 0; index < sources.Count; index++)
            {
                if (reports[index]![1] is not JsonObject names) continue;
                var read = PythonFile.Source(reports[index]![0]!)!;
                compared++;
                foreach (var (name, value) in read.Values) known += Compare(read, name, value, names[name], $"seed {seeds[index]}, {name}:\n{sources[index]}");
            }
        }

        // The test would prove nothing if all generated files failed or the reader knew no values.
        compared.ShouldBeGreaterThan(Count / 4);
        known.ShouldBeGreaterThan(compared);
    }

    [Fact]
    public async Task No_text_breaks_a_reader()
    {
        const string characters = "{}[]()'\"\\\n\t #:=,.%*-+0aAfrl$<>|&!“”‘，：\uFEFF\u2028\ud800é站";
        List<string> sources = [];
        for (var seed = FirstSeed; seed < FirstSeed + Count; seed++)
        {
            var random = new Random(seed);
            var text = new StringBuilder(new PythonWriter(seed).Write());
            for (var change = random.Next(1, 8); change > 0; change--)
            {
                var at = random.Next(text.Length);
                if (random.Next(3) == 0) text.Remove(at, Math.Min(random.Next(1, 20), text.Length - at));
                else text.Insert(at, characters[random.Next(characters.Length)]);
                if (text.Length == 0) text.Append(' ');
            }

            var source = text.ToString();
            sources.Add(source);
            try
            {
                Try(() => YamlTree.Read(source));
                Try(() => NonFiniteNumbers.ToNull(source));
                var bytes = Encoding.UTF8.GetBytes(source);
                bytes[random.Next(bytes.Length)] = (byte)random.Next(256);
                foreach (var encoding in new[] { null, "gbk", "latin1", "utf-16" }) Try(() => UserFile.Read(new MemoryStream(bytes), encoding));
            }
            catch (Exception wrong)
            {
                throw new InvalidOperationException($"seed {seed}: {source}", wrong);
            }
        }

        foreach (var report in await PythonReader.ReadAsync(sources, isRun: false)) Try(() => PythonFile.Source(report![0]!)?.Values.ToJsonString());
    }

    private static void Try(Action read)
    {
        try
        {
            read();
        }
        catch (Exception refused) when (refused is FormatException or NotReadableException)
        {
            // A rejection with a reason is acceptable.
        }
    }

    // Returns the number of equal values. A value that other code may change is not compared.
    private static int Compare(ImportSource read, string path, JsonNode? value, JsonNode? real, string where)
    {
        if (IsDoubtful(path)) return 0;
        if (value is JsonObject fields && real is JsonObject others)
        {
            // Python cannot write this value as JSON, because it contains itself.
            if (others.ContainsKey("__other__")) return 0;
            Certain(fields).ShouldBe(Certain(others), where);
            return fields.Sum(field => Compare(read, $"{path}.{field.Key}", field.Value, others[field.Key], where));
        }

        if (real is JsonObject none && none.ContainsKey("__other__")) return 0;
        AreSame(value, real).ShouldBeTrue($"{where}\nhere {value?.ToJsonString()}, in Python {real?.ToJsonString()}");
        return 1;

        // The reader flags fields whose presence is uncertain.
        IEnumerable<string> Certain(JsonObject node) =>
            node.Select(field => field.Key).Where(key => !IsDoubtful($"{path}.{key}")).Order(StringComparer.Ordinal);

        bool IsDoubtful(string at) => read.IsUnknown(at) || read.Remarks.GetValueOrDefault(at)?.Any(remark => remark.Kind != RemarkKind.Environment) == true;
    }

    private static bool AreSame(JsonNode? value, JsonNode? real) => (value?.GetValueKind(), real?.GetValueKind()) switch
    {
        (JsonValueKind.Number, JsonValueKind.Number) => Math.Abs(Number(value!) - Number(real!)) <= 1e-9 * Math.Max(1, Math.Abs(Number(real!))),
        (JsonValueKind.Array, JsonValueKind.Array) => value!.AsArray().Count == real!.AsArray().Count
            && value.AsArray().Zip(real.AsArray()).All(pair => AreSame(pair.First, pair.Second)),
        (JsonValueKind.Object, JsonValueKind.Object) => value!.AsObject().Count == real!.AsObject().Count
            && value.AsObject().All(field => AreSame(field.Value, real[field.Key])),
        _ => JsonNode.DeepEquals(value, real),
    };

    private static double Number(JsonNode node) => double.Parse(node.ToJsonString(), CultureInfo.InvariantCulture);

    private static int Option(string name, int otherwise) => int.TryParse(Environment.GetEnvironmentVariable(name), out var value) ? value : otherwise;
}
