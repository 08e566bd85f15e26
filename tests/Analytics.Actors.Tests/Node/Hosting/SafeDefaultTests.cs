using System.Diagnostics;
using Analytics.Actors.Modules.Code;
using Analytics.Actors.Modules.Workers.Output;
using Analytics.Actors.Node.Hosting.Consuming;
using Analytics.Actors.Tests.Node.Http;
using Analytics.Actors.Tests.Tool.Cli;
using Analytics.Actors.Tests.Tool.Recompute;

namespace Analytics.Actors.Tests.Node.Hosting;

/// <summary>A node with default settings starts with the data that it needs, and exposes neither secrets nor station data.</summary>
[Trait("Tier", "Component")]
public sealed class SafeDefaultTests
{
    private const string Topics = """ "topics": { "METERS": { "fields": ["kw"] }, "PRICES": { "fields": ["price"], "triggers": false } } """;

    [Fact]
    public async Task A_first_start_fills_the_windows_without_calls()
    {
        await using var cluster = await ClusterAsync("return {'cost': data['kw'] * data['price']}");
        await cluster.SendAsync("PRICES", 0, """{"stationId": "S1", "price": 0.5}""", RecomputeCluster.NowMs - 3_600_000);
        await cluster.SendAsync("METERS", 0, """{"stationId": "S1", "kw": 1}""", RecomputeCluster.NowMs - 60_000);
        await cluster.StartNodeAsync();
        await cluster.SendAsync("METERS", 0, """{"stationId": "S1", "kw": 10}""", RecomputeCluster.NowMs);
        await cluster.Node!.WaitUntilAsync("an upload", async () => (await cluster.OutputsAsync("m")).Count > 0);
        System.Text.Encoding.UTF8.GetString((await cluster.OutputsAsync("m")).ShouldHaveSingleItem().Record.Value.Span).ShouldContain("\"cost\":5");
    }

    [Fact]
    public async Task A_variable_of_the_settings_is_in_no_diagnostic_text()
    {
        const string Variable = "SAFE_DEFAULT_TESTS_KEY", Key = "k3y/0f+the=service";
        Environment.SetEnvironmentVariable(Variable, Key);
        await using var cluster = await ClusterAsync(
            "print('using', settings['key']); raise OSError('GET /forecast?key=' + urllib.parse.quote(settings['key'], safe=''))",
            $$""", "requires": ["METERS"], "retries": 0, "settings": { "key": "${{{Variable}}}" }""");
        await cluster.StartNodeAsync(options => options with { Code = options.Code with { Variables = [Variable] } });
        var node = cluster.Node!;
        await cluster.SendAsync("METERS", 0, """{"stationId": "S1", "kw": 10}""", RecomputeCluster.NowMs);
        await node.WaitUntilAsync("the dead letter", async () => (await node.ReadAsync("/api/v1/dead-letters")).AsArray().Count > 0);

        var texts = string.Join('\n', node.Log.Of("ModuleRaised").Concat(node.Log.Of("ModuleOutput")));
        foreach (var command in (string[])["dead-letters list", "cluster status", "station why S1"])
            texts += (await CommandRun.AtAsync(node, command.Split(' '))).Output;
        texts.ShouldContain("key=***");
        texts.ShouldContain("using ***");
        texts.ShouldNotContain("k3y");
    }

    [Fact]
    public void The_parts_of_a_secret_URL_are_masked_too()
    {
        SettingSecrets.Add("https://example.org/hooks/T0/B0/s3cr3tpath?units=metric&appid=s3cr3tquery4711", []);
        SettingSecrets.Mask("metric: url /hooks/T0/B0/s3cr3tpath?q=1&appid=s3cr3tquery4711").ShouldBe("metric: url ***?q=1&appid=***");
    }

    [Fact]
    public async Task The_status_counts_the_dead_letters_that_the_store_has_dropped()
    {
        await using var cluster = await ClusterAsync("return {}");
        await cluster.StartNodeAsync(options => options with { DeadLetters = options.DeadLetters with { KeptPerShard = 1 } });
        for (var record = 0; record < 3; record++) await cluster.SendAsync("METERS", 0, "no JSON", RecomputeCluster.NowMs);
        await cluster.Node!.WaitUntilAsync("the note", async () =>
            $"{(await cluster.Node.GetAsync("/health")).Body["notes"]}".Contains("2 earlier dead letters exceed", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Another_user_gets_only_the_health_and_cannot_read_the_store()
    {
        await using var cluster = await ClusterAsync("return {}");
        await cluster.StartNodeAsync();
        var store = cluster.Node!.Host.Context.Options.Store.Path!;
        foreach (var file in Directory.GetFiles(Path.GetDirectoryName(store)!, Path.GetFileName(store) + "*").Where(file => new FileInfo(file).Length > 0))
            new FileInfo(file).UnixFileMode.ShouldBe(UnixFileMode.UserRead | UnixFileMode.UserWrite, file);
        (await StatusAsync("/api/v1/stations", user: null)).ShouldBe("200");
        // Only root can act as another user.
        if (!Environment.IsPrivilegedProcess) return;
        (await StatusAsync("/api/v1/stations", "nobody")).ShouldBe("403");
        (await StatusAsync("/health", "nobody")).ShouldBe("200");
        await cluster.SendAsync("METERS", 0, "no JSON", RecomputeCluster.NowMs);
        await cluster.Node.WaitUntilAsync("a note", async () => (await CurlAsync(null, "/health")).Contains("A dead letter", StringComparison.Ordinal));
        (await CurlAsync("nobody", "/health")).ShouldNotContain("A dead letter");

        Task<string> StatusAsync(string path, string? user) => CurlAsync(user, path, "-o", "/dev/null", "-w", "%{http_code}");

        async Task<string> CurlAsync(string? user, string path, params string[] options)
        {
            string[] arguments = ["-s", "--noproxy", "*", .. options, $"http://{cluster.Node.Address}{path}"];
            using var curl = Process.Start(new ProcessStartInfo("curl", arguments) { UserName = user, WorkingDirectory = "/", RedirectStandardOutput = true })!;
            return await curl.StandardOutput.ReadToEndAsync().EventuallyAsync();
        }
    }

    [Fact]
    public async Task A_node_does_not_begin_a_second_store_for_its_group_in_another_folder()
    {
        var (first, second) = (Directory.CreateTempSubdirectory("first-"), Directory.CreateTempSubdirectory("second-"));
        using var broker = LiveNode.StartBroker(LiveNode.Meters);
        try
        {
            await RunAsync(first);
            (await Should.ThrowAsync<Exception>(() => RunAsync(second))).Message.ShouldContain($"has its state and positions in {first.FullName}");
            first.Delete(recursive: true);
            await RunAsync(second);
        }
        finally
        {
            second.Delete(recursive: true);
        }

        async Task RunAsync(DirectoryInfo folder)
        {
            await using var node = new LiveNode(broker, folder.FullName, LiveNode.Meters, TestModule.Summary("m"));
            await node.StartAsync();
            await node.WaitReadyAsync();
            await using var platform = new Platform(broker, LiveNode.Meters);
            await platform.SendAsync("METERS", """[{"stationId": "S1", "value": 1}]""");
            await node.WaitAppliedAsync("METERS", 1);
            // A poll names the store in the group's offsets.
            await node.WaitUntilAsync("the claim", async () => (await GroupClaim.ReadAsync(node.Host.Connections!.Lookup, ["METERS"], null)).Count > 0);
            await node.Host.StopAsync();
        }
    }

    [Fact]
    public async Task The_Python_test_kit_fails_on_a_failed_call_unless_the_test_expects_it()
    {
        await using var cluster = await ClusterAsync("return {'x': 1 / 0}", """, "requires": ["METERS"]""");
        await File.WriteAllTextAsync(cluster.PathOf("pipeline.json"), cluster.Pipeline.Text);
        const string Script = """
            from analytics_actors import testing
            records = [{"topic": "METERS", "value": {"stationId": "S1", "kw": 1}}]
            print([station for station, reason in testing.run(records, "pipeline.json", expect_failures=True).failures("m")])
            testing.run(records, "pipeline.json")
            """;
        var start = new ProcessStartInfo(CodeOptions.DefaultPython, ["-B", "-c", Script])
        {
            WorkingDirectory = cluster.PathOf(""), RedirectStandardOutput = true, RedirectStandardError = true,
            Environment = { ["PYTHONPATH"] = Path.Combine(AppContext.BaseDirectory, "python"), ["ANALYTICS"] = Path.Combine(AppContext.BaseDirectory, "analytics") },
        };
        using var python = Process.Start(start)!;
        var error = await python.StandardError.ReadToEndAsync().EventuallyAsync();
        (await python.StandardOutput.ReadToEndAsync()).ShouldBe("['S1']\n", error);
        error.ShouldContain("AssertionError: Module m failed for S1: ZeroDivisionError");
    }

    private static async Task<RecomputeCluster> ClusterAsync(string body, string options = "")
    {
        var cluster = new RecomputeCluster($$"""{ {{Topics}}, "modules": { "m": { "topics": ["METERS", "PRICES"], "code": "python:model:f"{{options}} } } }""");
        await File.WriteAllTextAsync(cluster.PathOf("modules/model.py"), $"import urllib.parse\ndef f(station_id, data, settings=None): {body}\n");
        return cluster;
    }
}
