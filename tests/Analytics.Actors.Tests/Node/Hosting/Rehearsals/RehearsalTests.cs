using System.Text.Json;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Node.Hosting.Rehearsals;
using Analytics.Actors.Node.Hosting.Rehearsals.Comparing;
using Analytics.Actors.Node.Http.Contract;
using Analytics.Actors.Tool.Cli.Administration.Deploying;

namespace Analytics.Actors.Tests.Node.Hosting.Rehearsals;

/// <summary>Tests the comparison with functions for versions. A function returns JSON text, an object, null for no result, or an outcome.</summary>
public sealed class RehearsalTests
{
    private static readonly CallOutcome Error = new(CallOutcomeKind.Error, default, "HTTP 503");

    private readonly FakeTimeProvider time = new();

    [Theory]
    [InlineData("""{"kw": 40}""", """{"kw": 52.5, "model": "v2"}""", "")]
    [InlineData("""{"kw": 0, "ok": true}""", """{"kw": 3, "ok": false}""", "")]
    [InlineData("""{"kw": null, "error": 1e-17}""", """{"kw": 3, "error": 1e-14}""", "")]
    [InlineData("""{"kw": [5, -5.001]}""", """{"kw": [5, -6]}""", "")]
    [InlineData("""{"at": {"2025-01-01": 1}}""", """{"at": {"2025-01-02": 1}}""", "")]
    [InlineData("""{"kw": 1e999}""", """{"kw": 1e308}""", "")]
    [InlineData("""{"kw": 40}""", """{"power": 40}""", "missing kw")]
    [InlineData("""{"q": {"p10": 1, "p90": 2}}""", """{"q": {"p90": 2}}""", "missing q.p10")]
    [InlineData("""{"q": {"p10": 1}}""", "{}", "missing q")]
    [InlineData("""{"kw": 40}""", """{"kw": "40"}""", "type kw")]
    [InlineData("""{"kw": 40}""", """{"kw": [40]}""", "type kw")]
    [InlineData("""{"kw": [40, 41]}""", """{"kw": [[40, 41]]}""", "type kw")]
    [InlineData("""{"kw": 40}""", """{"kw": 0}""", "blank kw")]
    [InlineData("""{"kw": 0}""", """{"kw": null}""", "blank kw")]
    [InlineData("""{"kw": [0, 0]}""", """{"kw": [null, null]}""", "blank kw")]
    [InlineData("""{"kw": [1, 2, 3, 4, 5]}""", """{"kw": [1, null, null, null, null]}""", "blank kw")]
    [InlineData("""{"guns": [{"kw": 1}]}""", """{"guns": []}""", "blank guns")]
    [InlineData("""{"guns": [{"kw": 0.7}]}""", """{"guns": [{"kw": 7}]}""", "larger guns.kw")]
    [InlineData("""{"kw": [-40, 40]}""", """{"kw": [-0.04, 0.04]}""", "smaller kw")]
    [InlineData("""{"kw": 40}""", """{"kw": -38}""", "sign kw")]
    [InlineData("""{"plan": [40, 0, -40, null]}""", """{"plan": [-40, 0, 40, null]}""", "sign plan")]
    [InlineData("""{"plan": [{"kw": 9}, {"kw": -5}]}""", """{"plan": [{"kw": -8}, {"kw": 6}, {"kw": 1}]}""", "sign plan.kw")]
    [InlineData("""{"plan": [40, 1, -40]}""", """{"plan": [38, -1, -41]}""", "")]
    [InlineData("""{"kw": 40}""", null, "no-result")]
    public async Task Changed_results_are_judged_alike_for_few_and_many_stations(string current, string? next, string findings)
    {
        foreach (var stations in (int[])[1, 3, 100]) FindingsOf(await RehearseAsync(stations, _ => current, _ => next)).ShouldBe(findings);
    }

    [Fact]
    public async Task Items_and_timers_are_compared_like_the_fields_of_a_result()
    {
        static CallOutcome Sending(string item, params TimerChange[] timers) => CallOutcome.Of(ModuleResult.Nothing) with
        {
            Effects = new CallEffects(timers, [new OutgoingItem("LIMITS", "C1", System.Text.Encoding.UTF8.GetBytes(item))], false),
        };
        FindingsOf(await RehearseAsync(10, _ => Sending("""{"kw": 11}""", new TimerChange("idle", 1)), _ => Sending("""{"kw": 11000}""")))
            .Split(", ").ShouldBe(["larger send(LIMITS).kw", "missing timer(idle)"], ignoreOrder: true);
    }

    [Fact]
    public async Task One_new_failure_rejects_and_stations_that_failed_before_do_not()
    {
        static object Current(int station) => station % 5 == 0 ? Error : "{}";
        (await RehearseAsync(1_000, Current, Current)).HasFailures.ShouldBeFalse();
        var report = await RehearseAsync(1_000, Current, station => station == 777 ? Error : Current(station));
        (report.HasFailures, report.Modules[0].Errors.Single().Example).ShouldBe((true, "777"));
    }

    [Fact]
    public async Task A_change_for_some_stations_counts_if_it_moves_the_mean_or_covers_an_optional_field()
    {
        FindingsOf(await RehearseAsync(100, _ => new { kw = 5 }, station => new { kw = station < 20 ? 5_000 : 5 })).ShouldBe("larger kw");
        FindingsOf(await RehearseAsync(100, station => station < 10 ? new { soc = 1 } : "{}", _ => "{}")).ShouldBe("missing soc");
        FindingsOf(await RehearseAsync(100, _ => new { kw = 5 }, station => new { kw = station < 20 ? null : (int?)5 })).ShouldBe("blank kw");
        FindingsOf(await RehearseAsync(100, station => new { kw = station < 20 ? 0.01 : 5 }, station => new { kw = station < 10 ? 0 : 5 })).ShouldBe("");
        FindingsOf(await RehearseAsync(100, _ => new { bias = 1 }, station => new { bias = station < 30 ? -1 : 1 })).ShouldBe("");
        FindingsOf(await RehearseAsync(100, station => new { kw = station < 10 ? 5 : 0 }, station => new { kw = station < 10 ? -5 : 0 })).ShouldBe("sign kw");
        FindingsOf(await RehearseAsync(100, station => new { alerts = station < 10 ? 1 : 0 }, station => new { alerts = station / 90 })).ShouldBe("");
    }

    [Theory]
    [InlineData(1, 19, "")]
    [InlineData(10, 45, "")]
    [InlineData(5, 30, "slower")]
    public async Task Calls_are_slower_at_five_times_the_duration_and_20_ms(int currentMs, int newMs, string findings) =>
        FindingsOf(await RehearseAsync(10, _ => Lasting(currentMs), _ => Lasting(newMs))).ShouldBe(findings);

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    [InlineData(40)]
    [InlineData(300)]
    public async Task Random_results_and_flaky_services_raise_no_alarm(int stations)
    {
        for (var seed = 0; seed < 60; seed++)
        {
            var (random, failing) = (new Random(seed), seed % 6 * 0.15);
            object? Call(int station) => random.NextDouble() < failing ? Error : random.Next(4) == 0 ? null
                : new { uniform = random.NextDouble(), heavy = 1 / random.NextDouble(), coin = random.Next(2), gap = random.Next(2) == 0 ? null : "x" };
            FindingsOf(await RehearseAsync(stations, Call, Call)).ShouldBe("", $"seed {seed}");
        }
    }

    [Fact]
    public async Task A_real_fault_is_found_behind_a_flaky_service()
    {
        var random = new Random(1);
        object Call(double kw) => random.Next(20) == 0 ? Error : new { kw = kw * (1 + random.NextDouble()) };
        FindingsOf(await RehearseAsync(200, _ => Call(1), station => station == 150 ? Error : Call(1))).ShouldBe("failure");
        FindingsOf(await RehearseAsync(10, _ => Call(1), _ => Call(1_000))).ShouldBe("larger kw");
    }

    [Fact]
    public async Task A_slow_model_is_compared_for_a_minute()
    {
        var report = await RehearseAsync(1_000, _ => Lasting(0), _ => Lasting(1_000), nodes: 1);
        (report.Stations, FindingsOf(report)).ShouldBe((30, "slower"));
    }

    [Fact]
    public async Task Code_that_hangs_is_rejected_after_three_timeouts()
    {
        var begunAt = time.GetTimestamp();
        var report = await RehearseAsync(1_000, _ => "{}", _ => Lasting(30_000) with { Kind = CallOutcomeKind.Timeout }, nodes: 1);
        (report.HasFailures, time.GetElapsedTime(begunAt).TotalSeconds).ShouldBe((true, 90));
    }

    [Fact]
    public async Task A_long_timeout_of_a_later_station_rejects() =>
        (await RehearseAsync(100, _ => "{}", station => station == 40 ? Lasting(150_000) with { Kind = CallOutcomeKind.Timeout } : "{}", nodes: 1))
            .HasFailures.ShouldBeTrue();

    [Fact]
    public async Task Intermittent_new_failures_count_across_nodes()
    {
        var calls = 0;
        (await RehearseAsync(222, _ => "{}", _ => ++calls % 10 == 0 ? Error : "{}", nodes: 3)).HasFailures.ShouldBeTrue();
    }

    [Fact]
    public async Task An_outage_during_the_repetition_does_not_clear_code_that_has_never_worked()
    {
        var calls = 0;
        var report = await RehearseAsync(3, _ => ++calls > 6 ? Error : "{}", _ => Error, nodes: 1);
        (report.HasFailures, report.IsSuspicious).ShouldBe((false, true));
    }

    [Fact]
    public async Task Calls_beyond_the_time_limit_need_consent() =>
        (await RehearseAsync(5, _ => "{}", _ => Lasting(600_000), nodes: 1)).Warnings.ShouldHaveSingleItem().ShouldContain("did not end within 4 minutes");

    [Fact]
    public async Task No_call_starts_while_live_calls_wait()
    {
        var (isBusy, version) = (true, new Version(_ => "{}", time));
        var rehearsal = new Rehearsal(version, version, [], time) { MustYield = () => isBusy };
        var running = rehearsal.RunAsync(["1"], ReadAsync, default);
        rehearsal.Stations.ShouldBe(0);
        isBusy = false;
        time.Advance(TimeSpan.FromMilliseconds(50));
        (await running).Stations.ShouldBe(1);
    }

    [Fact]
    public async Task The_table_stays_short_and_prints_no_control_character()
    {
        static object Wide(int value) => Enumerable.Range(0, 3_000).ToDictionary(index => $"f\u001b{index}", _ => value);
        var text = string.Join('\n', RehearsalText.Describe(await RehearseAsync(2, _ => Wide(1), _ => Wide(100)), TimeSpan.Zero));
        (text.Split('\n').Length, text.Contains('\u001b')).ShouldBe((10, false), text);
    }

    private static CallOutcome Lasting(int ms) => new(CallOutcomeKind.Result, "{}"u8.ToArray(), "") { DurationMs = ms };

    private static string FindingsOf(RehearsalReport report) =>
        string.Join(", ", report.Modules[0].Differences.Where(one => one.Severity != Findings.Minor).Select(one => $"{one.Kind} {one.Field}".Trim()));

    private static Task<List<StoredStation>> ReadAsync(IEnumerable<string> ids, CancellationToken cancellation) =>
        Task.FromResult(ids.Select(id => new StoredStation(id, [], [])).ToList());

    private async Task<RehearsalReport> RehearseAsync(int stations, Func<int, object?> current, Func<int, object?> next, int nodes = 2)
    {
        List<RehearsalReport> reports = [];
        foreach (var own in Enumerable.Range(0, stations).GroupBy(station => station % nodes, station => $"{station}"))
        {
            var report = await new Rehearsal(new Version(current, time), new Version(next, time), ["m"], time).RunAsync([.. own], ReadAsync, default);
            reports.Add(ApiJson.Read<RehearsalReport>(ApiJson.Write(report)));
        }

        return RehearsalReport.Merge(reports);
    }

    private sealed class Version(Func<int, object?> call, FakeTimeProvider time) : IRehearsedVersion
    {
        public IReadOnlyList<string> Modules => ["m"];

        public bool HasGroups => false;

        public Task<Dictionary<string, ModuleRun>> RunAsync(StoredStation station, int rounds, bool delaysRetries, CancellationToken cancellation)
        {
            var run = new ModuleRun();
            while (run.Results.Count < rounds && run.Failure is null)
            {
                var outcome = call(int.Parse(station.Id)) switch
                {
                    null => CallOutcome.Of(ModuleResult.Nothing),
                    CallOutcome given => given,
                    var value => Lasting(0) with { Json = System.Text.Encoding.UTF8.GetBytes(value as string ?? JsonSerializer.Serialize(value)) },
                };
                time.Advance(TimeSpan.FromMilliseconds(outcome.DurationMs));
                cancellation.ThrowIfCancellationRequested();
                run.Add(outcome);
            }

            return Task.FromResult(new Dictionary<string, ModuleRun> { ["m"] = run });
        }
    }
}
