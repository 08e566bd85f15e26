using System.Globalization;
using System.Text;

namespace Analytics.Actors.Workshop.Bench.Workloads;

/// <summary>
/// The main job. Each record lists a group of stations with one value each, and the groups take turns. The module <c>mean</c> reads a station's window, and
/// <c>fee</c> depends on it.
/// </summary>
internal sealed class ListWorkload(int stations, int window, WorkloadOptions options) : Workload(stations, options)
{
    public const string Topic = "lists", Mean = "mean", Fee = "fee";
    public const double Price = 0.3;

    private const int GroupSizeMax = 100;

    public override string Name => "lists";

    public override IReadOnlyList<string> Topics { get; } = [Topic];

    public int GroupSize => Math.Min(GroupSizeMax, Stations);

    private int Groups => Stations / GroupSize;

    public override WorkloadRecord At(long number) => ListOf(number, (int)(number % Groups), GroupSize);

    /// <summary>Returns a record that lists this many stations, beginning with the first one of a group.</summary>
    public WorkloadRecord ListOf(long number, int group, int count)
    {
        var items = Enumerable.Range(0, count).Select(item => string.Create(
            CultureInfo.InvariantCulture, $$"""{"stationId":"S{{(group * GroupSize) + item}}","kw":{{ValueOf(number, item):0.0}}}"""));
        return Record(Topic, $"G{group}", Options.StartMs + (number * 1_000), Encoding.UTF8.GetBytes($"[{string.Join(',', items)}]"));
    }

    /// <summary>Returns the sum of all results of <c>mean</c> for this many records.</summary>
    public double SumOfMeans(long records)
    {
        var sum = 0.0;
        for (var number = 0L; number < records; number++)
        {
            var windowsWithValue = Math.Min(window, ((records - 1 - number) / Groups) + 1);
            for (var item = 0; item < GroupSize; item++) sum += ValueOf(number, item) * windowsWithValue / window;
        }

        return sum;
    }

    /// <param name="keyed">Ignored, because a record has several stations.</param>
    public override string Pipeline(bool keyed) => $$"""
        {
          "timeZone": "+00:00",
          "topics": { "{{Topic}}": { "envelope": "list", "fields": ["kw"], "window": {{window}}, "pad": true, "fill": "zero", "start": "earliest" } },
          "modules": { "{{Mean}}": { "topics": ["{{Topic}}"] }, "{{Fee}}": { "dependsOn": ["{{Mean}}"] } }
        }
        """;

    public string PipelineWith(string meanCode, string feeCode) => BenchPipelines.Edit(Pipeline(keyed: false), root =>
    {
        root["modules"]![Mean]!["code"] = meanCode;
        root["modules"]![Fee]!["code"] = feeCode;
    });

    private double ValueOf(long number, int item) => Draw((number << 16) + item, 0) % 1_200 / 10.0;
}
