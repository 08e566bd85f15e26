using System.Collections.Concurrent;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Tests.Node.Http;
using Analytics.Actors.Tests.Tidy;
using Analytics.Actors.Tests.Tool.Cli;
using Analytics.Actors.Tests.Tool.Recompute;

namespace Analytics.Actors.Tests.Modules.Code;

/// <summary>Tests failed calls on a real node, through Kafka and the commands.</summary>
[Trait("Tier", "Component")]
public sealed class FailedCallNodeTests : IAsyncLifetime
{
    private const string Chain = """
        "m": { "topics": ["METERS"], "code": "python:model:f", "retries": 0, "maxPause": 0, "history": "1d" },
        "after": { "dependsOn": ["m"], "code": "python:model:after", "vectorized": true, "batch": { "handler": "python:model:handle" } }
        """;

    private const string FailsForTwo = "assert station_id not in ('S1', 'S2'), 'no tariff for ' + station_id";

    private RecomputeCluster cluster = null!;
    private long droppedMs;

    private LiveNode Node => cluster.Node!;

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await cluster.DisposeAsync();

    [Fact]
    public async Task Failed_calls_are_listed_tried_locally_and_restored_by_the_command_in_the_status()
    {
        await StartAsync(Chain, FailsForTwo);
        await SendAsync(1, 2);
        await UploadsAsync("after", 2);
        (await RunAsync("list")).Output.ShouldMatch(@"m +4 +2 .*no tariff for S\d");
        var id = $"{(await Node.ReadAsync("/api/v1/dead-letters?station=S1"))[0]!["id"]}";
        (await RunAsync("show", id)).Output.ShouldMatch(@"version +\w{12}\s+batch +METERS:0:1(?s:.*)kw: 2");
        foreach (var (route, path) in new[] { ("", ""), ("/groups", "/groups"), ("/{id}", $"/{id}") })
            new OpenApiValidator().Validate("get", $"/api/v1/dead-letters{route}", 200, await Node.ReadAsync($"/api/v1/dead-letters{path}")).ShouldBeEmpty();

        var again = await RunAsync("replay", "--all");
        (again.Code, await OpenCallsAsync()).ShouldBe((1, 8));
        again.Error.ShouldContain("has failed again");

        await WriteAsync("pass");
        await File.WriteAllTextAsync(cluster.PathOf("pipeline.json"), cluster.Pipeline.Text);
        var tried = await CommandRun.AtAsync(
            Node, "modules", "try", "--dead-letter", id, "--json", "--pipeline", cluster.PathOf("pipeline.json"), "--save-input", cluster.PathOf("input.json"));
        tried.Code.ShouldBe(0, tried.Error);
        ((int)JsonNode.Parse(tried.Output)!["result"]!["kw"]!).ShouldBe(2);
        (await File.ReadAllTextAsync(cluster.PathOf("input.json"))).ShouldContain("\"kw\":2");

        await CommandRun.AtAsync(Node, "modules", "reload", "m");
        var command = Regex.Match((await CommandRun.AtAsync(Node, "cluster", "status")).Output, "m: 4 calls failed, .* run: analytics dead-letters (.*)");
        (await RunAsync("replay", "--module", "m")).Error.ShouldMatch("--with-handler(?s:.*)keeps state");
        (await RunAsync(command.Groups[1].Value.Split(' '))).Output.ShouldStartWith("4 replayed");
        (await UploadsAsync("after", 4)).Select(upload => (int)upload["sum"]!).ShouldBe([8, 16, 4, 8], ignoreOrder: true);
        (await cluster.OutputsAsync("after")).Count(output => output.Header("aa-recomputed") == "true").ShouldBe(2);
        (await CommandRun.AtAsync(Node, "cluster", "status")).Output.ShouldNotContain("dead-letters replay");
        await Node.WaitUntilAsync("the history", async () => Regex.Count((await CommandRun.AtAsync(Node, "history", "S1", "--json")).Output, "METERS:0:") == 2);
        Node.Host.Context.Observer.Metrics.Text.Render().ShouldContain("""data_analysis_calls_total{module="m",outcome="error"} 4""");

        await SendAsync(3);
        (await UploadsAsync("m", 5)).Single(upload => $"{upload["batch_id"]}" == "METERS:0:2")["stations"]!.AsArray().Select(one => (int)one!["n"]!)
            .ShouldBe([1, 1, 3, 3, 3, 3]);
    }

    [BrowserFact]
    [Trait("Tier", "Gate")]
    public async Task The_dashboard_groups_the_calls_by_error_and_shows_an_input()
    {
        await StartAsync(Chain, FailsForTwo.Replace("no tariff", "<b>no</b> tariff"));
        await SendAsync(7, 7);
        await UploadsAsync("after", 2);
        var browser = new Browser();
        await browser.InitializeAsync();
        try
        {
            await using var shown = await browser.OpenAsync(Node.Server.Address!, "dead-letters?module=m");
            await shown.WaitForTextAsync("by module and error");
            (await shown.TextAsync()).ShouldMatch(@"m\s+4\s+2\s.*<b>no</b> tariff");
            await shown.Page.ClickAsync("main td a[href*='dead-letters/']");
            await shown.WaitForTextAsync("\"kw\": 7");
            shown.Errors.ShouldBeEmpty();
        }
        finally
        {
            await browser.DisposeAsync();
        }
    }

    [Fact]
    public async Task A_limit_an_id_and_a_discard_include_the_skipped_dependents()
    {
        await StartAsync(Chain, FailsForTwo);
        await SendAsync(1, 2, 3);
        await UploadsAsync("after", 3);
        (await RunAsync("discard", "--reason", "call-failed", "--limit", "3")).Output.ShouldMatch("^6 discarded(?s:.*)More dead letters");
        var id = $"{(await Node.ReadAsync("/api/v1/dead-letters"))[0]!["id"]}";
        (await RunAsync("discard", id)).Output.ShouldStartWith("2 discarded");
        (await RunAsync("discard", "--module", "M")).Code.ShouldBe(2);
        (await RunAsync("replay", id)).Error.ShouldContain("already discarded");
        (await OpenCallsAsync()).ShouldBe(4);
        (await RunAsync("replay", "--module", "m", "--limit", "1", "--json")).Output.Split("failed again").Length.ShouldBe(2);

        await WriteAsync("pass", "1 / 0");
        await CommandRun.AtAsync(Node, "modules", "reload", "after");
        await CommandRun.AtAsync(Node, "modules", "reload", "m");
        await RunAsync("replay", "--module", "m");
        (await RunAsync("discard", "--module", "m")).Output.ShouldStartWith("0 discarded", customMessage: "the dependents of replayed calls can be restored");
        var handled = await RunAsync("replay", "--module", "m", "--with-handler");
        (handled.Code, handled.Error.Contains("--reason handler-failed", StringComparison.Ordinal)).ShouldBe((1, true));
    }

    [Fact]
    public async Task A_limit_that_is_not_reached_splits_no_batch_of_a_dependent()
    {
        await StartAsync(Chain, FailsForTwo);
        await SendAsync(1);
        await UploadsAsync("after", 1);
        await WriteAsync("pass");
        await CommandRun.AtAsync(Node, "modules", "reload", "m");
        (await RunAsync("replay", "--module", "m", "--with-handler", "--limit", "3")).Output.ShouldStartWith("4 replayed");
        ((int)(await UploadsAsync("after", 2))[1]["sum"]!).ShouldBe(4);
    }

    [Fact]
    public async Task A_replay_warns_of_the_dependents_that_have_run_without_the_result()
    {
        await StartAsync(Chain + """
            , "skipped": { "topics": ["METERS"], "dependsOn": ["m"], "code": "python:model:plain" },
            "both": { "topics": ["METERS"], "dependsOn": [{ "module": "m", "wait": false }], "requires": ["METERS"], "code": "python:model:plain" }
            """, "assert data['kw'] == 1");
        await SendAsync(1, 2);
        await UploadsAsync("both", 2);
        await Node.WaitUntilAsync("the failed call", async () => (await Node.ReadAsync("/api/v1/dead-letters")).AsArray().Count > 0);
        await WriteAsync("pass");
        await CommandRun.AtAsync(Node, "modules", "reload", "m");
        var warnings = (await RunAsync("replay", "--module", "m", "--with-handler")).Error;
        Regex.Matches(warnings, @"recompute --module (\w+)").Select(match => match.Groups[1].Value).ShouldBe(["both"]);
    }

    [Fact]
    public async Task A_replay_does_not_report_the_failed_handler_of_another_module()
    {
        await StartAsync(Chain + """
            , "other": { "topics": ["METERS"], "code": "python:model:plain", "retries": 0, "maxPause": 0, "batch": { "handler": "python:model:handle" } }
            """, FailsForTwo);
        await SendAsync(1);
        await UploadsAsync("after", 1);
        var barrier = cluster.PathOf("barrier");
        await WriteAsync($"import os; open('{barrier}.reached', 'a').close()\n    while not os.path.exists('{barrier}'): time.sleep(0.01)");
        await CommandRun.AtAsync(Node, "modules", "reload", "m");
        var replay = RunAsync("replay", "--module", "m", "--with-handler");
        await Node.WaitUntilAsync("the replayed call", () => Task.FromResult(File.Exists($"{barrier}.reached")));
        await SendAsync(2);
        await Node.WaitUntilAsync("the handler", async () => (await Node.ReadAsync("/api/v1/dead-letters?reason=handler-failed")).AsArray().Count == 2);
        await File.WriteAllTextAsync(barrier, "");
        (await replay).Code.ShouldBe(0);
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public async Task A_replay_stops_before_its_hanging_calls_block_the_live_ones()
    {
        await StartAsync($$"""
            "m": { "topics": ["METERS"], "code": "csharp:Connected.dll#{{typeof(HangsOnReplayModule)}}", "retries": 0, "maxPause": 0, "callTimeout": "1s" }
            """, "pass", options => options with { Pools = new Dictionary<string, int> { ["default"] = 32 } });
        await SendAsync([.. Enumerable.Range(1, 12)]);
        await Node.WaitUntilAsync("the failed calls", async () => await OpenCallsAsync() == 72);
        (await RunAsync("replay", "--all")).Error.ShouldContain("analytics modules reload m");
        await SendAsync(0);
        await Node.WaitUntilAsync("the live results", async () => (await UploadsAsync("m", 1)).Exists(upload => (int)upload["station_count"]! == 6));
    }

    [Fact]
    public async Task Beyond_the_budget_the_event_has_the_exact_number_and_names_recompute()
    {
        await StartAsync(Chain, FailsForTwo, options => options with { DeadLetters = new DeadLetterOptions { BytesPerModule = 0 } });
        await SendAsync(1, 2, 3);
        await UploadsAsync("after", 3);
        await Node.WaitUntilAsync("the event", async () => Regex.IsMatch(
            $"{await Node.ReadAsync("/api/v1/events")}", "Module m: 6 calls failed.*inputs were dropped. To restore the results, run: analytics recompute --module m"));
        (await RunAsync("replay", "--all")).Error.ShouldContain("recompute");
        ((await RunAsync("discard", "--reason", "calls-dropped")).Code, await OpenCallsAsync()).ShouldBe((0, 0));
    }

    [Theory]
    [InlineData("python:model:f")]
    [InlineData("csharp:Connected.dll#Analytics.Actors.Tests.Modules.Code.ConnectedModule")]
    [Trait("Tier", "Gate")]
    public async Task A_connection_that_is_dropped_once_costs_no_result(string code)
    {
        await StartAsync($$""" "m": { "topics": ["METERS"], "code": "{{code}}", "retryDelay": "10ms" } """, "assert loaded > data['dropped']");
        await SendAsync(1);
        await UploadsAsync("m", 1);
        droppedMs = RecomputeCluster.NowMs;
        await SendAsync(2, 3);
        (await UploadsAsync("m", 3)).ShouldAllBe(upload => (int)upload["station_count"]! == 6);
    }

    [Theory]
    [InlineData("raise OSError()")]
    [InlineData("time.sleep(3600)")]
    [Trait("Tier", "Gate")]
    public async Task The_shadow_of_the_recipe_does_not_stop_production(string fault)
    {
        var recipe = await File.ReadAllTextAsync(Path.Combine(Repository.Root, "docs", "recipes.md"));
        var shadow = Regex.Match(recipe, "\"power_limit_shadow\": {[^}]*}").Value.Replace("limit_v2:limit", "model:f");
        await StartAsync(
            $$""" "m": { "topics": ["METERS"], "code": "python:model:plain" }, {{shadow}} """, $"if data['kw'] > 1: {fault}",
            options => options with { Limits = options.Limits with { CallsInFlight = 40 } });
        await SendAsync(1);
        await UploadsAsync("power_limit_shadow", 1);
        await SendAsync([.. Enumerable.Range(2, 199)]);
        (await UploadsAsync("m", 200)).ShouldAllBe(upload => (int)upload["station_count"]! == 6);
    }

    private async Task StartAsync(string modules, string line, Func<NodeOptions, NodeOptions>? adjust = null)
    {
        cluster = new($$"""{ "topics": { "METERS": { "envelope": "list", "fields": ["kw", "dropped"], "start": "earliest" } }, "modules": { {{modules}} } }""");
        if (modules.Contains("csharp:", StringComparison.Ordinal)) File.Copy(typeof(ConnectedModule).Assembly.Location, cluster.PathOf("modules/Connected.dll"));
        await WriteAsync(line);
        await cluster.StartNodeAsync(adjust);
    }

    private Task WriteAsync(string line, string inHandler = "pass") => File.WriteAllTextAsync(cluster.PathOf("modules/model.py"), $$"""
        import time
        loaded = time.time() * 1000
        def f(station_id, data, state):
            {{line}}
            state["n"] = state.get("n", 0) + 1
            return {"n": state["n"], "kw": data["kw"]}
        def plain(station_id, data): return {"kw": data["kw"]}
        def after(inputs): return {station: {"twice": 2 * one["kw"]} for station, one in inputs.items()}
        def handle(batch_id, results): {{inHandler}}; return {"sum": sum(one["twice"] for one in results)}
        """);

    private async Task SendAsync(params int[] values)
    {
        foreach (var kw in values)
        {
            var items = Enumerable.Range(1, 6).Select(number => $$"""{"stationId":"S{{number}}","kw":{{kw}},"dropped":{{droppedMs}}}""");
            await cluster.SendAsync("METERS", 0, $"[{string.Join(',', items)}]", RecomputeCluster.NowMs);
        }
    }

    private Task<CommandRun> RunAsync(params string[] words) => CommandRun.AtAsync(Node, ["dead-letters", .. words]);

    private async Task<int> OpenCallsAsync() => (await Node.ReadAsync("/api/v1/dead-letters/groups")).AsArray().Sum(group => (int)group!["calls"]!);

    private async Task<List<JsonNode>> UploadsAsync(string module, int count)
    {
        await Node.WaitUntilAsync($"{count} uploads of {module}", async () => (await cluster.OutputsAsync(module)).Count >= count);
        return (await cluster.OutputsAsync(module)).ConvertAll(output => JsonNode.Parse(output.Record.Value.Span)!);
    }
}

/// <summary>Fails for a new input, and never returns for a repeated one. It succeeds only for 0 kW.</summary>
public sealed class HangsOnReplayModule : IModule
{
    private readonly ConcurrentDictionary<(string, int), bool> seen = [];

    public string Name => "m";

    public ValueTask<ModuleResult> CallAsync(ModuleInput input, CancellationToken cancellation)
    {
        var kw = input.GetElement("kw").GetInt32();
        if (kw == 0) return new(ModuleResult.FromJson("{}"u8.ToArray()));
        return seen.TryAdd((input.Station, kw), true) ? throw new IOException("The service is down.") : new(new TaskCompletionSource<ModuleResult>().Task);
    }
}

/// <summary>Fails if its instance is older than the time in the input.</summary>
public sealed class ConnectedModule : SynchronousModule
{
    private readonly long connectedMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();

    public override string Name => "m";

    public override ModuleResult Call(ModuleInput input, CancellationToken cancellation) =>
        connectedMs > input.GetElement("dropped").GetInt64() ? ModuleResult.FromJson("{}"u8.ToArray()) : throw new IOException("The connection is closed.");
}
