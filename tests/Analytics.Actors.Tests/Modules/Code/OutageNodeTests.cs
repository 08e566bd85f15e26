using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Analytics.Actors.Tests.Node.Http;
using Analytics.Actors.Tests.Tool.Cli;
using Analytics.Actors.Tests.Tool.Recompute;

namespace Analytics.Actors.Tests.Modules.Code;

/// <summary>Tests outages of Python modules on a real node, through Kafka and the commands.</summary>
[Trait("Tier", "Component")]
public sealed class OutageNodeTests : IAsyncLifetime
{
    private const int Stations = 6;

    private const string Pipeline = """
        {
          "topics": { "METERS": { "envelope": "list", "fields": ["kw"], "start": "earliest" } },
          "modules": {
            "m": { "topics": ["METERS"], "code": "python:meter:f", "retryDelay": "10ms", "callTimeout": "10min", "batch": { "deadline": "10min" } },
            "after": { "dependsOn": ["m"], "code": "python:after:f", "vectorized": true, "retryDelay": "10ms", "callTimeout": "10min" }
          }
        }
        """;

    private readonly RecomputeCluster cluster = new(Pipeline);

    private LiveNode Node => cluster.Node!;

    public async Task InitializeAsync()
    {
        await WriteAsync("m", "pass");
        await WriteAsync("after", "pass");
        await cluster.StartNodeAsync();
        await SendAsync(1);
        await UploadsAsync("after", 1);
    }

    public async Task DisposeAsync() => await cluster.DisposeAsync();

    [Fact]
    public async Task A_broken_deployment_is_reported_everywhere_and_loses_nothing()
    {
        await DeployAsync("m", "import missing_library");
        await SendAsync(2, 3);
        await Node.WaitUntilAsync("both records are held", async () => (await StatusAsync()).Contains("Calls: 12 pending, 0 failed.", StringComparison.Ordinal));

        (await StatusAsync()).ShouldMatch("NOT HEALTHY(?s:.*)Module m is suspended since .* on node-1.*No module named 'missing_library'");
        var health = await Node.ReadAsync("/health");
        ((string?)health["status"], await Node.Host.IsReadyAsync()).ShouldBe(("degraded", true));
        var list = await CommandRun.AtAsync(Node, "modules", "list");
        (list.Row("m ")[1], list.Row("after")[1]).ShouldBe(("SUSPENDED", "running"));
        list.Output.ShouldMatch(@"[1-9]\d* MB");
        var why = (await CommandRun.AtAsync(Node, "station", "S1", "why")).Output;
        why.ShouldContain("Module m is suspended since");
        why.ShouldMatch("after .*because module m is suspended");
        var metrics = Node.Host.Context.Observer.Metrics.Text.Render();
        metrics.ShouldMatch("""data_analysis_module_suspended\{module="m"\} 1""");
        metrics.ShouldMatch("""data_analysis_module_memory_bytes\{module="m"\} [1-9]""");
        foreach (var path in (string[])["/health", "/api/v1/status", "/api/v1/modules"])
            new OpenApiValidator().Validate("get", path, 200, await Node.ReadAsync(path)).ShouldBeEmpty();

        await DeployAsync("m", "pass");
        await RequireWholeUploadsAsync(3);
        (await StatusAsync()).ShouldStartWith("healthy");
    }

    [Theory]
    [InlineData("m", "time.sleep(3600)")]
    [InlineData("after", "time.sleep(3600)")]
    [InlineData("after", "raise ValueError('broken')")]
    [InlineData("m", "os._exit(3)")]
    [Trait("Tier", "Gate")]
    public async Task A_rollback_repeats_the_calls_of_the_withdrawn_code(string module, string line)
    {
        await DeployAsync(module, $"open(__file__ + '.called', 'w').close(); {line}");
        await SendAsync(2, 3);
        await Node.WaitUntilAsync("the code has run", () => Task.FromResult(Directory.GetFiles(cluster.PathOf("modules"), "*.called").Length > 0));
        if (!line.Contains("sleep", StringComparison.Ordinal)) await Node.Log.WaitFor("ModuleSuspended");
        await DeployAsync(module, "pass");
        await RequireWholeUploadsAsync(3);
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public async Task After_a_skip_the_event_log_has_the_command_that_restores_the_results()
    {
        // The event log must accept a long error that is cut within a surrogate pair.
        await DeployAsync("m", "raise ValueError('x' + chr(0) + 'x' + 400 * chr(0x1F50C))");
        await SendAsync(2);
        await Node.Log.WaitFor("ModuleSuspended");
        (await CommandRun.AtAsync(Node, "modules", "skip", "m")).Output.ShouldStartWith("node-1: skipped");
        await Node.WaitUntilAsync("all calls have failed", async () => (await StatusAsync()).Contains("0 pending, 6 failed", StringComparison.Ordinal));
        (await CommandRun.AtAsync(Node, "modules", "list")).Row("m ")[1].ShouldBe("FAILING");

        await DeployAsync("m", "pass");
        await SendAsync(3);
        var account = "";
        await Node.WaitUntilAsync("the account", async () => (account = $"{(await Node.ReadAsync("/api/v1/events")).AsArray()
            .LastOrDefault(line => $"{line!["kind"]}" == "callsLost")?["detail"]}").StartsWith("Module m: 6 calls failed,", StringComparison.Ordinal));
        foreach (var command in Regex.Matches(account, "analytics (recompute [^;]+)").Select(match => match.Groups[1].Value.Split(' ')))
        {
            var run = await cluster.RunAsync([.. command, "--yes"]);
            run.Code.ShouldBe(0, run.Error);
        }

        (await UploadsAsync("after", 3)).ShouldContain(upload => upload["recomputed"] != null && (int)upload["stations"]![0]!["twice"]! == 4);
    }

    private Task WriteAsync(string module, string line) => module == "m"
        ? File.WriteAllTextAsync(cluster.PathOf("modules/meter.py"), $$"""
            import os, time
            def f(station_id, module_input, state):
                {{line}}
                state["n"] = state.get("n", 0) + 1
                return {"n": state["n"], "kw": module_input["kw"]}
            """)
        : File.WriteAllTextAsync(cluster.PathOf("modules/after.py"), $$"""
            import os, time
            def f(inputs):
                {{line}}
                return {station: {"twice": 2 * one["kw"], "n": one["n"]} for station, one in inputs.items()}
            """);

    private async Task DeployAsync(string module, string line)
    {
        await WriteAsync(module, line);
        (await CommandRun.AtAsync(Node, "modules", "reload", module)).Code.ShouldBe(0);
    }

    private async Task SendAsync(params int[] values)
    {
        foreach (var kw in values)
        {
            var items = Enumerable.Range(1, Stations).Select(number => $$"""{"stationId":"S{{number}}","kw":{{kw}}}""");
            await cluster.SendAsync("METERS", 0, $"[{string.Join(',', items)}]", RecomputeCluster.NowMs);
        }
    }

    private async Task<string> StatusAsync() => (await CommandRun.AtAsync(Node, "cluster", "status")).Output;

    private async Task<List<JsonNode>> UploadsAsync(string module, int count)
    {
        List<JsonNode> uploads = [];
        await Node.WaitUntilAsync($"{count} uploads of {module}", async () =>
            (uploads = [.. (await cluster.OutputsAsync(module)).Select(output => JsonNode.Parse(output.Record.Value.Span)!)]).Count >= count);
        return uploads;
    }

    private async Task RequireWholeUploadsAsync(int records) =>
        (await UploadsAsync("after", records)).Select(upload => string.Join(' ', upload["stations"]!.AsArray().Select(one => $"{one!["n"]}:{one["twice"]}")))
        .ShouldBe(Enumerable.Range(1, records).Select(n => string.Join(' ', Enumerable.Repeat($"{n}:{2 * n}", Stations))), ignoreOrder: true);
}
