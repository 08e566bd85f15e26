using System.Text.RegularExpressions;

namespace Analytics.Actors.Tests.Tidy;

/// <summary>Rules that keep test results independent of chance, of the time of day and of the machine's speed.</summary>
public partial class RepeatabilityTests
{
    private const string UnitTests = "tests/Analytics.Actors.Tests", IntegrationTests = "tests/Analytics.Actors.Integration";

    [Fact]
    public void Generated_input_has_a_fixed_seed() => Find(UnitTests, Unseeded(), "TestSeed.cs")
        .ShouldBeEmpty("use TestSeed.Random or TestSeed.Config");

    // ClusterSchedulerTests reads the tick count to check the alignment of intervals, which holds at any speed.
    [Fact]
    public void Only_timing_tests_measure_time() => Find(UnitTests, MeasuresTime(), "ClusterSchedulerTests.cs")
        .Where(finding => !File.ReadLines(Path.Combine(Repository.Root, finding.File)).Contains("""[Trait("Suite", "timing")]"""))
        .ShouldBeEmpty("assert events or counts, or move the test to a class with the trait Suite=timing");

    // Akka constructs its scheduler, ClusterScheduler, without access to the node's objects, and Akka's deadlines use the system clock.
    // TimerAlignment reads the tick count only for TimeProvider.System.
    [Fact]
    public void Membership_uses_its_time_provider() => Find("src/Analytics.Actors.Node/Membership", BypassesTimeProvider(), "ClusterScheduler.cs", "TimerAlignment.cs")
        .ShouldBeEmpty("use the TimeProvider of ClusterSystemSettings");

    [Fact]
    public void In_process_nodes_use_the_test_timeouts() => FindInAllTests(CreatesDependencies())
        .Where(finding => !UsesTestTimeouts().IsMatch(File.ReadAllText(Path.Combine(Repository.Root, finding.File))))
        .ShouldBeEmpty("call WithTestTimeouts on the NodeDependencies and on their pipeline, or use LiveNode or TestNode");

    // A batch that reaches its deadline is uploaded without its slow stations.
    [Fact]
    public void Batches_on_real_time_outlast_the_waits_of_tests() => Find(IntegrationTests, ShortDeadline())
        .Concat(Find(UnitTests, ShortDeadline()).Where(finding => RunsNode().IsMatch(File.ReadAllText(Path.Combine(Repository.Root, finding.File)))))
        .ShouldBeEmpty("omit the deadline so that WithTestTimeouts sets it, or use 10min; test deadlines on virtual time");

    [Fact]
    public void Current_times_do_not_depend_on_a_time_zone() => FindInAllTests(ReadsZonelessTime())
        .ShouldBeEmpty("use UtcNow and write the offset, or convert the time to the pipeline's time zone first");

    [Fact]
    public void Actor_systems_use_the_scheduler_of_nodes() => Find(UnitTests, CreatesActorSystem(), "TestActorSystem.cs")
        .ShouldBeEmpty("use TestActorSystem.Create, because Akka's default scheduler can block the whole thread pool when it starts");

    // librdkafka closes the broker's listener and binds the port again. A child process holds a copy of the listener between fork and exec. If another
    // test starts a process at that moment, the bind fails and librdkafka aborts the test host.
    [Fact]
    public void Tests_that_take_a_broker_down_run_alone() => Find(UnitTests, TakesBrokerDown())
        .Where(finding => !File.ReadAllText(Path.Combine(Repository.Root, finding.File))
            .Contains("Collection(IsolatedTests.Name)", StringComparison.Ordinal))
        .ShouldBeEmpty("add the class to the collection IsolatedTests");

    // test.sh repeats a test that fails with a TimeoutException, which would hide a lost result.
    [Fact]
    public void Tests_do_not_wait_for_a_task_with_a_plain_timeout() => FindInAllTests(WaitsWithTimeout())
        .Where(finding => !finding.File.Contains("/Support/", StringComparison.Ordinal)).ShouldBeEmpty("use EventuallyAsync");

    [Fact]
    public async Task An_await_does_not_start_a_thread()
    {
        await Task.Yield();
        Thread.CurrentThread.IsThreadPoolThread.ShouldBeTrue($"{nameof(ContinueOnThreadPoolAttribute)} has no effect");
    }

    [Theory]
    [InlineData("var random = new Random();", true)]
    [InlineData("private readonly Random random = new();", true)]
    [InlineData("Random.Shared.Next()", true)]
    [InlineData("}).QuickCheckThrowOnFailure();", true)]
    [InlineData("}).Check(Config.QuickThrowOnFailure.WithMaxTest(5));", true)]
    [InlineData("var random = new Random(seed);", false)]
    [InlineData("}).Check(TestSeed.Config.WithMaxTest(5));", false)]
    public void Unseeded_generators_are_recognized(string code, bool expected) => Unseeded().IsMatch(code).ShouldBe(expected);

    [Theory]
    [InlineData("Stopwatch.GetTimestamp()", true)]
    [InlineData("await Task" + ".Delay(TimerAlignment.Until(Look, time), stopping.Token);", true)]
    [InlineData("new PeriodicTimer(interval)", true)]
    [InlineData("await Task" + ".Delay(TimerAlignment.Until(Look, time), time, stopping.Token);", false)]
    [InlineData("new PeriodicTimer(interval, time)", false)]
    public void Uses_of_the_system_clock_are_recognized(string code, bool expected) => BypassesTimeProvider().IsMatch(code).ShouldBe(expected);

    [Theory]
    [InlineData("""DateTime.UtcNow.ToString("yyyy-MM-dd HH:00:00", culture)""", true)]
    [InlineData("{DateTimeOffset.UtcNow.AddHours(-1):yyyy-MM-dd HH}:00:00", true)]
    [InlineData("DateTime.Today", true)]
    [InlineData("{DateTimeOffset.UtcNow:yyyy-MM-ddTHH:mm:ssZ}", false)]
    public void Times_without_a_zone_are_recognized(string code, bool expected) => ReadsZonelessTime().IsMatch(code).ShouldBe(expected);

    private static IEnumerable<(string File, int Line)> FindInAllTests(Regex pattern) => Find(UnitTests, pattern).Concat(Find(IntegrationTests, pattern));

    // The files in Tidy contain the forbidden words as test data.
    private static IEnumerable<(string File, int Line)> Find(string folder, Regex pattern, params string[] exempt) =>
        from file in Repository.Files(folder, "*.cs")
        let relative = Repository.Relative(file)
        where !exempt.Contains(Path.GetFileName(file)) && !relative.StartsWith($"{UnitTests}/Tidy/", StringComparison.Ordinal)
        from line in File.ReadLines(file).Index()
        where pattern.IsMatch(line.Item)
        select (relative, line.Index + 1);

    [GeneratedRegex(@"new (System\.)?Random\(\)|\bRandom \w+ = new\(\)|\bRandom\.Shared|\b(Quick|Verbose)Check|\b(Config|Check)\.(Quick|Verbose|Default)|\.Sample\(")]
    private static partial Regex Unseeded();

    [GeneratedRegex(@"\bStopwatch\b|\bTickCount|TimeProvider\.System\.Get(Timestamp|ElapsedTime)|Now - \w+\)\.(Total\w+\.)?Should|\bperformance\.(now|getEntries)")]
    private static partial Regex MeasuresTime();

    // The second alternative matches a timer unless one of its own arguments is "time"; nested calls are skipped as a whole.
    [GeneratedRegex(@"\b(Stopwatch|TickCount(64)?|Thread\.Sleep|DateTime(Offset)?\.(Utc)?Now|TimeProvider\.System)\b"
        + @"|(Task\.Delay|new PeriodicTimer)\((?!([^()]|\(([^()]|\([^()]*\))*\))*, time\b)")]
    private static partial Regex BypassesTimeProvider();

    // A semaphore returns false instead of throwing.
    [GeneratedRegex(@"\.WaitAsync\([\w.]*(Timeout|Limit|Deadline|TimeSpan)\b(?!.*ShouldBeTrue)")]
    private static partial Regex WaitsWithTimeout();

    [GeneratedRegex(@"\bActorSystem\.Create\(")]
    private static partial Regex CreatesActorSystem();

    [GeneratedRegex(@"\bnew NodeDependencies\b")]
    private static partial Regex CreatesDependencies();

    [GeneratedRegex(@"\bPipeline = [^,]*\.WithTestTimeouts\(\).*\}\.WithTestTimeouts\(\)", RegexOptions.Singleline)]
    private static partial Regex UsesTestTimeouts();

    [GeneratedRegex("""deadline\\?"(: |\] = )\\?"(\d+m?s|[12]min)""")]
    private static partial Regex ShortDeadline();

    [GeneratedRegex(@"\b(LiveNode|DefectTestNode|HistoryRig|RecomputeCluster|AddAnalytics)\b")]
    private static partial Regex RunsNode();

    [GeneratedRegex(@"\bDateTime(Offset)?\.(Now|Today)\b|\bUtcNow\b.*yyyy-MM-dd HH")]
    private static partial Regex ReadsZonelessTime();

    [GeneratedRegex(@"\.Down\(\d")]
    private static partial Regex TakesBrokerDown();
}
