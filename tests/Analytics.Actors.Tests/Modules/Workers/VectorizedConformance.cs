using System.Text;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Modules.Pool;
using Analytics.Actors.Tests.Kafka;

namespace Analytics.Actors.Tests.Modules.Workers;

/// <summary>
/// What a shard can rely on for a vectorized module in either language. The module's behavior depends on the prefix of each station id. It counts
/// calls in the private state, and appends the size of each group to a file. Timeouts run on virtual time.
/// </summary>
public abstract class VectorizedConformance : IAsyncLifetime
{
    private readonly EventLog<CallReturned> outcomes = new();
    private readonly List<string> stations = [];
    private ModulePool? pool;
    private ModuleConfiguration module = null!;

    private protected VectorizedConformance() => Folder = new ModuleFolder(time: Time);

    private protected FakeTimeProvider Time { get; } = new();
    private protected ModuleFolder Folder { get; }
    private protected abstract string Code { get; }

    /// <summary>One line per call: the group's size, followed by " hangs" if the call does not return.</summary>
    private protected string[] Log => File.Exists(LogPath) ? File.ReadAllLines(LogPath) : [];

    private int Hangs => Log.Count(line => line.EndsWith("hangs", StringComparison.Ordinal));

    private string LogPath => Path.Combine(Folder.Root, "calls.log");

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        pool?.Dispose();
        await Folder.DisposeAsync();
    }

    [Fact]
    public async Task Ready_calls_share_a_group_up_to_the_limit_and_a_single_call_does_not_wait()
    {
        await StartAsync("""{ "maxStations": 100 }""");
        var all = await CallAsync(Healthy(250));
        Log.ShouldBe(["100", "100", "50"]);
        ShouldSucceed(all, 250);
        ShouldSucceed(await CallAsync("ok-last"), 1);
        (pool!.RunningCount, pool.Load.Values.Sum(load => load.Waiting)).ShouldBe((0, 0));
    }

    [Fact]
    public async Task A_station_is_at_most_once_in_a_group()
    {
        await StartAsync();
        Begin("ok1", "ok2", "ok1");
        (await outcomes.WaitUntil(all => all.Count == 3)).Select(call => call.Call.Trigger).ShouldBe([0, 1, 2]);
        Log.ShouldBe(["2", "1"]);
    }

    [Fact]
    public async Task Returned_errors_and_missing_entries_affect_only_their_stations_without_another_call()
    {
        await StartAsync();
        var all = await CallAsync("ok", "fail", "omit", "none", "invalid");
        Log.ShouldBe(["5"]);
        ShouldSucceed(all, 1);
        (all["fail"].Kind, all["fail"].State.IsEmpty).ShouldBe((CallOutcomeKind.Error, true));
        all["fail"].Reason.ShouldContain("no tariff");
        (all["omit"].Kind, all["omit"].Reason).ShouldBe((CallOutcomeKind.Nothing, "the vectorized module returned no entry for this station"));
        (all["none"].Kind, all["none"].Reason, ModuleFolder.Text(all["none"].State)).ShouldBe((CallOutcomeKind.Nothing, "no battery", """{"n":8}"""));
        (all["invalid"].Kind, all["invalid"].State.IsEmpty).ShouldBe((CallOutcomeKind.Error, true));
    }

    [Theory]
    [InlineData("raise", "bad data")]
    [InlineData("unknown", "which is not a station of this call")]
    [InlineData("null", "Return a")]
    [InlineData("hang", "timed out after 10000 ms")]
    [Trait("Tier", "Gate")]
    public Task A_station_that_fails_its_group_fails_alone(string bad, string reason) => ShouldFailAloneAsync(bad, reason);

    [Fact]
    [Trait("Suite", "scenarios")]
    public async Task A_module_that_always_hangs_costs_a_few_timeouts_and_then_recovers()
    {
        await StartAsync();
        var all = await CallAsync([.. Enumerable.Range(0, 3_000).Select(number => $"hang{number}")]);
        all.Values.ShouldAllBe(outcome => outcome.Kind == CallOutcomeKind.Timeout);
        Log.Length.ShouldBeLessThanOrEqualTo(18);
        ShouldSucceed(await CallAsync([.. Healthy(50), "hang"]), 50);
    }

    [Fact]
    public async Task The_calls_of_a_shard_that_has_moved_do_not_run_again()
    {
        await StartAsync();
        Begin(["hang", .. Healthy(5)], shard: 1);
        await Waiting.UntilAsync(() => Task.FromResult(Log.Length == 1), () => Task.FromResult("the first group"));
        Begin(["ok-queued"], shard: 1);
        pool!.Load["m"].ShouldBe((6, 1));
        pool.Cancel(new ShardId(1), default);
        PassTimeout();
        ShouldSucceed(await CallAsync("ok-other"), 1);
        Log.ShouldBe(["6 hangs", "1"]);
    }

    private protected static string[] Healthy(int count) => [.. Enumerable.Range(0, count).Select(number => $"ok{number}")];

    private protected static void ShouldSucceed(Dictionary<string, CallOutcome> all, int count)
    {
        var healthy = all.Where(entry => entry.Key.StartsWith("ok", StringComparison.Ordinal)).ToList();
        healthy.Count.ShouldBe(count);
        foreach (var (station, outcome) in healthy)
        {
            (ModuleFolder.Text(outcome.Json), ModuleFolder.Text(outcome.State)).ShouldBe(($$"""{"id":"{{station}}"}""", """{"n":8}"""), outcome.Reason);
            outcome.Version.ShouldNotBeNull();
        }
    }

    private protected async Task ShouldFailAloneAsync(string bad, string reason)
    {
        await StartAsync();
        string[] group = [.. Healthy(200)[..77], bad, .. Healthy(200)[77..]];
        var all = await CallAsync(group);
        ShouldSucceed(all, 200);
        all[bad].Reason.ShouldContain(reason);
        all[bad].State.IsEmpty.ShouldBeTrue();
        var calls = Log.Length;
        calls.ShouldBeLessThan(35);

        ShouldSucceed(await CallAsync(group), 200);
        Log[calls..].Select(line => line.Split(' ')[0]).Distinct().ShouldBe(["200", "1"], ignoreOrder: true, "the station's next call runs alone");
    }

    private protected async Task StartAsync(string vectorized = "true")
    {
        var pipeline = ModuleFolder.Pipeline($$""" "vectorized": {{vectorized}}, "callTimeout": "10s", "settings": { "log": "{{LogPath}}" }""", Code);
        (await Folder.Loader.CheckAsync(pipeline, prepares: true)).ShouldBeEmpty();
        module = pipeline.Modules["m"];
        pool = new ModulePool(Folder.Loader.Use(pipeline), new Dictionary<string, int> { ["default"] = 1 }, PoolMessages.To(message =>
        {
            if (message is CallReturned returned) outcomes.Add(returned);
        }), time: Time);
    }

    /// <summary>Waits for exactly one outcome per call, and lets each call that hangs time out.</summary>
    private protected async Task<Dictionary<string, CallOutcome>> CallAsync(params string[] group)
    {
        var (first, hangs) = (stations.Count, Hangs);
        Begin(group);
        await Waiting.UntilAsync(() =>
        {
            if (Hangs is var count && count > hangs)
            {
                hangs = count;
                PassTimeout();
            }

            return Task.FromResult(outcomes.All.Count(call => call.Call.Trigger >= first) >= group.Length);
        }, () => Task.FromResult($"all outcomes. Calls: {string.Join(", ", Log)}"));
        return outcomes.All.Where(call => call.Call.Trigger >= first).ToDictionary(call => stations[(int)call.Call.Trigger], call => call.Outcome);
    }

    // The first check of the executor reports the timeout. The next ones stop waiting for the code and free its thread.
    private void PassTimeout()
    {
        Time.Advance(TimeSpan.FromSeconds(11));
        Time.Advance(TimeSpan.FromMilliseconds(50));
        Time.Advance(TimeSpan.FromMilliseconds(50));
    }

    private void Begin(params string[] group) => Begin(group, 0);

    private void Begin(string[] group, int shard) => pool!.Begin([.. group.Select(station =>
    {
        stations.Add(station);
        var input = new ModuleInput(station, 0, [], WorkerGroupTests.Input(station).Quality) { State = Encoding.UTF8.GetBytes("""{"n":7}""") };
        return new ModuleCall(new CallId(new ShardId(shard), default, stations.Count - 1, 1), module, input);
    })]);
}
