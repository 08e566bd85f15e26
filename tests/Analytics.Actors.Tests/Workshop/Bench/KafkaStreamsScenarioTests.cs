using System.Text.Json.Nodes;
using Analytics.Actors.Tests.Tool.Cli;
using Analytics.Actors.Workshop.Bench;
using Analytics.Actors.Workshop.Bench.Peers;

namespace Analytics.Actors.Tests.Workshop.Bench;

/// <summary>Tests the errors, the sizes and the result check of <c>bench kafka-streams</c>. These tests need no Java.</summary>
public sealed class KafkaStreamsScenarioTests : IDisposable
{
    private const long NowMs = 1_762_214_400_000;

    private readonly DirectoryInfo folder = Directory.CreateTempSubdirectory("analytics-jars-");

    public void Dispose() => folder.Delete(recursive: true);

    [Theory]
    [InlineData("Start Apache Kafka, and pass --bootstrap HOST:PORT.")]
    [InlineData("--cases: unknown case \"small\". Available cases: main, main-plain, main-python, uc2, ocpp.", "--cases", "uc2,small")]
    [InlineData("unknown case \"huge\". Available cases: small, large, week, main, main-plain, main-python, uc2, ocpp.", "fleet", "--cases", "uc2,small,huge")]
    [InlineData("needs --kafka-libs FOLDER. Download Apache Kafka", "--bootstrap", "127.0.0.1:1")]
    [InlineData("--kafka-libs absent: The folder does not exist.", "--bootstrap", "127.0.0.1:1", "--kafka-libs", "absent")]
    public async Task A_missing_requirement_is_refused(string message, params string[] arguments)
    {
        var run = await CommandRun.InWorkshopAsync(["bench", "kafka-streams", .. arguments]);
        run.Code.ShouldBe(2);
        run.Error.ShouldContain(message);
    }

    [Fact]
    public async Task The_jars_that_no_folder_contains_are_named()
    {
        var first = folder.CreateSubdirectory("first").FullName;
        var second = folder.CreateSubdirectory("second").FullName;
        await File.WriteAllTextAsync(Path.Combine(first, "kafka-clients-4.4.0.jar"), "");
        await File.WriteAllTextAsync(Path.Combine(second, "rocksdbjni-10.1.3.jar"), "");
        var run = await CommandRun.InWorkshopAsync(
            "bench", "kafka-streams", "--bootstrap", "127.0.0.1:1", "--kafka-libs", first, "--kafka-libs", second);
        run.Error.ShouldContain("Cannot find kafka-streams-*.jar, jackson-databind-*.jar, slf4j-api-*.jar. Download Apache Kafka");
    }

    [Fact]
    public async Task A_missing_compiler_is_reported_with_its_path()
    {
        using var java = new JavaJobs([folder.FullName], folder.FullName);
        var failure = await Should.ThrowAsync<BenchFailedException>(() => java.CompileAsync(CancellationToken.None));
        failure.Message.ShouldStartWith($"Cannot start \"{Path.Combine(folder.FullName, "bin", "javac")}\". Install JDK 17 or later");
    }

    [Theory]
    [InlineData("uc2", 7_205, 7_200, 7_190)]
    [InlineData("ocpp", null, 4_080, 972)]
    [InlineData("ocpp", 1_000, 1_360, 324)]
    [InlineData("ocpp", 1_000_000, 36_720, 8_748)]
    public void The_size_of_a_case_is_rounded_to_whole_periods(string name, int? records, long produced, double total)
    {
        var job = PeerCase.Create(name, new BenchOptions { Stations = 10, Records = records }, NowMs);
        job.Records.ShouldBe(produced);
        job.Expected.Total.ShouldBe(total, 1e-9);
        job.Workload.At(produced - 1).TimestampMs.ShouldBeLessThan(NowMs);
    }

    [Theory]
    [InlineData(7, 30)]
    [InlineData(250, 7)]
    [InlineData(300, 100)]
    public void The_expected_sum_of_the_main_job_equals_that_of_real_windows(int stations, int records)
    {
        var job = PeerCase.Create("main", new BenchOptions { Stations = stations, Records = records }, NowMs);
        Dictionary<string, List<double>> values = [];
        var sum = 0.0;
        foreach (var item in Enumerable.Range(0, records).SelectMany(number => JsonNode.Parse(job.Workload.At(number).Value)!.AsArray()))
        {
            var station = $"{item!["stationId"]}";
            values[station] = [.. values.GetValueOrDefault(station, []), (double)item["kw"]!];
            sum += values[station].TakeLast(24).Sum() / 24;
        }

        job.Expected.Total.ShouldBe(1.3 * sum, 1e-6);
    }

    [Theory]
    [InlineData(60, true)]
    [InlineData(59, false)]
    [InlineData(61, false)]
    public void The_latest_checked_result_of_each_key_must_add_up_to_the_input(double last, bool isComplete)
    {
        var tally = new ResultTally(new ExpectedResults(Keys: 2, Total: 100, "records", Tolerance: 0));
        tally.Add(new JobResult("a", 100, IsChecked: true));
        tally.IsComplete.ShouldBeFalse();
        tally.Add(new JobResult("a", 40, IsChecked: true));
        tally.Add(new JobResult("c", 1, IsChecked: false));
        tally.Add(new JobResult("b", last, IsChecked: true));
        (tally.IsComplete, tally.Results).ShouldBe((isComplete, 4));
    }
}
