using System.Globalization;
using System.Runtime.InteropServices;
using Xunit.Abstractions;

namespace Analytics.Actors.Tests.Engine;

/// <summary>
/// Gives each mode and shape an input of two sizes, and compares the work per unit. Allocated bytes are an exact count. The thread's CPU time also shows
/// work that allocates nothing, and has a wide margin.
/// </summary>
[Trait("Tier", "Component")]
public sealed class GrowthTests(ITestOutputHelper output)
{
    private const int Small = 500, Large = 16 * Small;
    private const double BytesFactorMax = 2.5, TimeFactorMax = 5;
    private const long Second = 1_000;

    private const string Keyed = """ "keys": "guns", "times": "times", "series": ["kws"] """;

    // N stands for the size of the input.
    private static readonly Dictionary<string, string> Topics = new()
    {
        ["fields"] = """ "window": 1 """,
        ["fields, list"] = """ "window": N, "fields": ["kw"] """,
        ["fields, list of all fields"] = """ "window": N """,
        ["fields, replace"] = """ "mode": "replace", "window": N, "fields": ["kw"] """,
        ["fields, merge"] = """ "mode": "merge" """,
        ["flat"] = """ "shape": "flat" """,
        ["flat, merge"] = """ "mode": "merge", "shape": "flat" """,
        ["columns"] = """ "fields": ["kw"], "shape": {"kind": "columns", "list": "rows"} """,
        ["columns, replace"] = """ "mode": "replace", "fields": ["kw"], "shape": {"kind": "columns", "list": "rows"} """,
        ["aligned"] = $$""" "window": N, "shape": {"kind": "aligned", {{Keyed}} } """,
        ["aligned, replace"] = $$""" "mode": "replace", "window": N, "shape": {"kind": "aligned", {{Keyed}} } """,
        ["aligned, merge"] = $$""" "mode": "merge", "shape": {"kind": "aligned", {{Keyed}} } """,
        ["devices"] = """ "mode": "device", "device": "code", "shape": {"kind": "devices", "member": "devices"} """,
        ["devices, merge"] = """ "mode": "merge", "device": "code", "shape": {"kind": "devices", "member": "devices"} """,
        ["tariff"] = """ "fields": ["kw"], "shape": {"kind": "tariff", "from": "from"} """,
        ["tariff, merge"] = """ "mode": "merge", "fields": ["kw"], "shape": {"kind": "tariff", "from": "from"} """,
        ["orders"] = """ "mode": "second", "shape": {"kind": "orders", "member": "orders"} """,
        ["grid"] = $$""" "mode": "merge", "period": "1s", "window": 600, "shape": {"kind": "grid", {{Keyed}}, "rowSeries": ["kw"]} """,
        ["grid, replace"] = """ "mode": "replace", "period": "1s", "window": 600, "shape": {"kind": "grid", "times": "times", "rowSeries": ["kw"]} """,
        ["grid of samples"] = """
            "period": "1min", "window": 600, "lateness": "10h", "shape": {"kind": "grid", "times": "times", "rowSeries": [{"from": "kw", "kind": "gauge"}]}
            """,
        ["event-time window"] = """ "fields": ["kw"] """,
        ["transform"] = """ "transform": "value", "window": N, "fields": ["kw"] """,
    };

    // Each input is the records of one size.
    private static readonly Dictionary<string, Func<int, Random, string[]>> Inputs = new()
    {
        ["oldest first"] = (size, _) => [List(Range(size).Select(n => Item(n - size)))],
        ["newest first"] = (size, _) => [List(Range(size).Select(n => Item(-n - 1)))],
        ["shuffled, twice"] = (size, random) => [.. Range(2).Select(_ => List(Range(size).Select(_ => Item(-1 - random.Next(size)))))],
        ["one time"] = (size, _) => [List(Range(size).Select(n => Item(-1, kw: $"{n}")))],
        ["new devices"] = (size, random) => [List(Range(size).Select(n => Item(-1, code: random.Next(), kw: $"{n}")))],
        ["new keys"] = (size, _) => [List(Range(size).Select(n => Item(n - size, gun: n)))],
        ["new stations"] = (size, _) => [List(Range(size).Select(n => Item(-1, station: n)))],
        ["future times"] = (size, _) => [List(Range(size).Select(n => Item(-1, more: $",\"from\":{CoreNode.StartMs + ((n + 1) * Second)}")))],
        ["one future time"] = (size, _) => [List(Range(size).Select(n => Item(-1, more: $",\"f{n}\":1,\"from\":{CoreNode.StartMs + (60 * Second)}")))],
        ["a new field each"] = (size, _) => [List(Range(size).Select(n => Item(n - size, more: $",\"f{n}\":1")))],
        ["many fields"] = (size, _) => [.. Range(4).Select(n => List([Item(n - 4, more: Fields(size, $"f{n % 2}_"))]))],
        ["small after large"] = (size, _) => [List([Item(-size, more: Fields(size, "f")), .. Range(size).Select(n => Item(n - size))])],
        ["small before large"] = (size, _) => [List([Item(-1, more: Fields(size, "f")), .. Range(size).Select(n => Item(n - size - 1, more: $",\"g{n}\":1"))])],
        ["invalid items"] = (size, _) => [List(Range(size).Select(n => n % 2 == 0 ? "1" : """{"stationId":"S0","time":"never"}"""))],
        ["invalid elements"] = (size, _) => [List([Item(-1, rows: string.Concat(Range(size).Select(_ => ",1")))])],
    };

    public static TheoryData<string> TopicNames => [.. Topics.Keys];

    [Theory]
    [MemberData(nameof(TopicNames))]
    public void The_work_for_a_record_is_linear_in_its_size(string topic)
    {
        var faults = Inputs.Select(input => Compare(input.Key, size =>
        {
            var node = Start(Topics[topic], size, topic == "event-time window" ? """{"window": "1h"}""" : "\"event\"");
            var records = input.Value(size, new Random(TestSeed.Value));
            return Measure(size, () =>
            {
                foreach (var record in records) node.Produce("T", record);
                node.Advance(2 * Second);
                node.Restart();
                node.Produce("T", List([Item(0)]));
            });
        }));

        faults.OfType<string>().ToList().ShouldBeEmpty();
    }

    [Fact]
    public void The_work_for_a_field_does_not_depend_on_the_declared_fields() => Compare("declared fields", size =>
    {
        var names = string.Join(',', Range(size).Select(n => $$"""{"from": "f{{n}}", "type": "number"}"""));
        // The other letter case and the quoted number need the lenient reader.
        string[] records = [List([Item(-1, more: Fields(size, "f"))]), List([Item(-1, more: Fields(size, "F").Replace(":1", ":\"1\""))])];
        return Measure(size, () =>
        {
            var node = Start($$""" "fields": [{{names}}] """, size, "\"event\"");
            foreach (var record in records) node.Produce("T", record);
            node.Calls.Select(call => (int)call.Input[$"f{size - 1}"]!).ShouldBe([1, 1]);
        });
    }).ShouldBeNull();

    private static CoreNode Start(string topic, int size, string trigger) => new($$"""
        {
          "timeZone": "UTC",
          "topics": {"T": {"envelope": "list", "time": "time", {{topic.Replace(": N", $": {size}", StringComparison.Ordinal)}} } },
          "modules": {"m": {"topics": ["T"], "trigger": {{trigger}} } }
        }
        """, new CoreNodeOptions { CheckpointIdleMs = Second });

    // Returns the fault, or null. A collection or the compiler can disturb the time, so it gets three attempts.
    private string? Compare(string input, Func<int, (double Bytes, double Ns)> measure)
    {
        measure(Small);
        var (small, large) = (measure(Small), measure(Large));
        for (var attempt = 1; attempt < 3 && large.Ns > TimeFactorMax * small.Ns; attempt++) large.Ns = Math.Min(large.Ns, measure(Large).Ns);
        var figures = string.Create(CultureInfo.InvariantCulture, $"{input}: {small.Bytes:0} and {large.Bytes:0} bytes, {small.Ns:0} and {large.Ns:0} ns");
        output.WriteLine(figures);
        return large.Bytes > BytesFactorMax * small.Bytes || large.Ns > TimeFactorMax * small.Ns ? figures : null;
    }

    private static (double Bytes, double Ns) Measure(int size, Action work)
    {
        var (bytes, ns) = (GC.GetAllocatedBytesForCurrentThread(), ThreadNs());
        work();
        return ((GC.GetAllocatedBytesForCurrentThread() - bytes) / (double)size, (ThreadNs() - ns) / (double)size);
    }

    private static long ThreadNs()
    {
        var threadClock = OperatingSystem.IsMacOS() ? 16 : 3;
        var time = new long[2];
        ReadClock(threadClock, time).ShouldBe(0);
        return (time[0] * 1_000_000_000) + time[1];
    }

    [DllImport("libc", EntryPoint = "clock_gettime")]
    private static extern int ReadClock(int clock, [Out] long[] time);

    private static IEnumerable<int> Range(int count) => Enumerable.Range(0, count);

    private static string List(IEnumerable<string> items) => $"[{string.Join(',', items)}]";

    private static string Fields(int count, string prefix) => string.Concat(Range(count).Select(n => $",\"{prefix}{n}\":1"));

    private static string Item(int second, int station = 0, int code = 1, int gun = 1, string kw = "1", string rows = "", string more = "") =>
        $$"""{"stationId":"S{{station}}","time":{{CoreNode.StartMs + (second * Second)}},"code":"D{{code}}","kw":{{kw}},"guns":[{{gun}}],"kws":[1],"""
        + $$""" "rows":[{"kw":1}{{rows}}]{{more}} }""";
}
