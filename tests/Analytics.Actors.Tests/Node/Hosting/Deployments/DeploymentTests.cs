using System.Net;
using System.Net.Sockets;
using Analytics.Actors.Modules.Code;
using Analytics.Actors.Modules.Workers;
using Analytics.Actors.Tests.Node.Http;

namespace Analytics.Actors.Tests.Node.Hosting.Deployments;

/// <summary>Tests that deployments and manual rollbacks reach all nodes or none.</summary>
[Trait("Tier", "Gate")]
public sealed class DeploymentTests : IAsyncLifetime
{
    private readonly DeploymentCluster cluster = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await cluster.DisposeAsync();

    [Fact]
    public async Task Code_with_files_and_a_handler_runs_on_all_nodes_and_survives_an_apply_and_a_restart()
    {
        await cluster.BeginAsync(2);
        await File.WriteAllTextAsync(cluster.PathOf("modules/model.txt"), "trained");
        await File.WriteAllTextAsync(cluster.PathOf("modules/send.py"), "def handle(batch_id, results): return {'count': len(results)}");
        var text = DeploymentCluster.Text(""", "files": ["model.txt"]""")
            .Replace("""{ "deadline": "10min" } , "code": "python:other""", """{ "handler": "python:send:handle" }, "code": "python:other""");
        cluster.Write("\" + MODEL + \"", atImport: "MODEL = open(os.path.dirname(__file__) + '/model.txt').read()", pipeline: text);

        var deploying = cluster.TryDeployAsync("--comment", "New model", "--by", "anna");
        await cluster.Node.WaitUntilAsync("version 3", async () => await cluster.VersionAsync() == 3);
        await cluster.SwitchedAsync();
        await cluster.SendAsync("trained");
        var run = await deploying;
        run.Code.ShouldBe(0, run.Output + run.Error);
        run.Output.ShouldMatch(@"Version 3: m \w{12} -> \w{12}, other \w{12} -> \w{12}\+\w{12} \(4 files, 1 KB\). Loaded on 2 of 2 nodes.\nm works.\nother works.");
        (await cluster.RunAsync("cluster", "tail", "--once")).Output.ShouldMatch(@"deployed.*version 3 \(New model\): archive \w{12}: m .*by anna");
        (await cluster.TryDeployAsync()).Output.ShouldStartWith("No changes. Version 3");

        int WorkerOf() => ((PythonModule)cluster.Node.Host.Context.Modules.All["m"]).Workers.Status.Processes[0];
        var worker = WorkerOf();
        var reload = await cluster.RunAsync("modules", "reload", "m");
        (reload.Code, reload.Output.Contains("analytics modules deploy", StringComparison.Ordinal)).ShouldBe((0, true));
        WorkerOf().ShouldNotBe(worker);
        await cluster.ApplyAsync(text.Replace("\"files\"", "\"settings\": { \"suffix\": \"!\" }, \"files\""));
        Directory.Delete(cluster.PathOf("modules"), recursive: true);
        await cluster.StopAsync(cluster.Node);
        await cluster.StopAsync(cluster.Node);
        await cluster.StartAsync();
        await cluster.SendAsync("trained!");
    }

    [Theory]
    [InlineData("python", "Python was not found")]
    [InlineData("option", "deployed code is disabled")]
    [InlineData("pool", "must be a pool that the node configuration defines")]
    [InlineData("address", "did not respond")]
    public async Task Nothing_changes_if_one_running_node_does_not_load_the_code(string fault, string reason)
    {
        using var closed = new Socket(SocketType.Stream, ProtocolType.Tcp);
        closed.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        var one = await cluster.StartAsync(options => options with { Pools = new Dictionary<string, int> { ["default"] = 4, ["gpu"] = 1 } });
        if (fault == "pool") cluster.Write("first", pipeline: DeploymentCluster.Text(""", "pool": "gpu" """));
        var two = await cluster.StartAsync(options => fault switch
        {
            "python" => options with { Code = options.Code with { Pythons = ["/no/python"] } },
            "option" => options with { Code = new CodeOptions() },
            "pool" => options,
            _ => options with { Advertise = $"http://127.0.0.1:{((IPEndPoint)closed.LocalEndPoint!).Port}" },
        });
        await LiveNode.WaitBalancedAsync(one, two);

        var run = await cluster.TryDeployAsync();
        run.Code.ShouldBe(2, run.Output + run.Error);
        run.Output.ShouldMatch($"on node-2: .*{reason}(?s:.*)Nothing was changed. Version 1 remains active.");
        (await cluster.VersionAsync(), cluster.Sql("SELECT count(*) FROM code_chunk")).ShouldBe((1, 0L));
    }

    [Fact]
    public async Task A_node_that_starts_later_gets_the_code_unless_it_disallows_deployed_code()
    {
        await cluster.BeginAsync();
        await cluster.Node.WaitUntilAsync("the shards are registered", () =>
            Task.FromResult(cluster.Node.Host.Connections!.Registrar.Rows.Any(row => row.Entry.Shards > 0)));
        var refusing = await cluster.StartAsync(options => options with { Code = new CodeOptions() });
        await refusing.WaitUntilAsync("the reason", async () =>
            $"{(await refusing.GetAsync("/health")).Body["problems"]}".Contains("cannot load module m: deployed code is disabled", StringComparison.Ordinal));
        await cluster.StopAsync(refusing);

        await cluster.DeployAsync("second");
        await LiveNode.WaitBalancedAsync(cluster.Node, await cluster.StartAsync());
        await cluster.SendAsync("second");
    }

    [Fact]
    public async Task Of_two_deployments_at_once_exactly_one_takes_effect()
    {
        await cluster.BeginAsync();
        var other = await cluster.StartAsync();
        await LiveNode.WaitBalancedAsync(cluster.Node, other);
        string[] tags = ["left", "right"];
        foreach (var tag in tags)
        {
            // Each import waits for the other one, so both deployments have read the same current version.
            cluster.Write(tag, atImport: $"""
                open(r'{cluster.PathOf(tag)}.loading', 'w').close()
                while not all(os.path.exists(r'{cluster.PathOf("")}/' + tag + '.loading') for tag in ('left', 'right')): time.sleep(0.01)
                """);
            Directory.CreateDirectory(cluster.PathOf($"{tag}/modules"));
            foreach (var file in (string[])["pipeline.json", "modules/meter.py", "modules/other.py"]) File.Copy(cluster.PathOf(file), cluster.PathOf($"{tag}/{file}"));
        }

        var runs = await Task.WhenAll(tags.Zip([cluster.Node, other], (tag, node) =>
            Tool.Cli.CommandRun.AtAsync(node, "modules", "deploy", cluster.PathOf($"{tag}/pipeline.json"), "--wait", "0")));
        var loser = runs.Single(run => run.Code == 2);
        loser.Lines[^1].ShouldStartWith("Nothing was changed, because the current version is 3.");
        await cluster.SwitchedAsync();
        await cluster.SendAsync(tags[1 - Array.IndexOf(runs, loser)]);
    }

    [Fact]
    public async Task A_rollback_undoes_one_deployment_after_the_other_and_keeps_later_edits()
    {
        await cluster.BeginAsync();
        await cluster.DeployAsync("second");
        await cluster.DeployAsync("third", pipeline: DeploymentCluster.Text(""", "settings": { "suffix": "!" }"""));
        await cluster.ApplyAsync(DeploymentCluster.Text(""", "settings": { "suffix": "!" }""", otherRetries: "7"));
        Directory.Delete(cluster.PathOf("modules"), recursive: true);

        foreach (var (arguments, restored, tag, retries) in new (string[], int, string, int)[] { ([], 3, "second", 7), ([], 2, "first", 7), (["4"], 4, "third!", 2) })
        {
            var run = await cluster.RunAsync(["modules", "rollback", .. arguments]);
            run.Code.ShouldBe(0, run.Output + run.Error);
            run.Output.ShouldContain($"restores version {restored}: m ");
            await cluster.SendAsync(tag);
            cluster.Node.Host.Pipeline.Modules["other"].Retries.ShouldBe(retries);
        }

        (await cluster.RunAsync("modules", "rollback", "99")).Error.ShouldContain("version 99 was not found");
        (await cluster.RunAsync("modules", "rollback", "1")).Code.ShouldBe(0);
        (await cluster.RunAsync("modules", "rollback")).Error.ShouldContain("There is no deployment to undo");
    }

    [Fact]
    [Trait("Suite", "scenarios")]
    public async Task A_deployment_that_is_undone_while_it_is_watched_fails()
    {
        await cluster.BeginAsync();
        cluster.Write("second");
        var deploying = cluster.TryDeployAsync("--wait", "600");
        await cluster.Node.WaitUntilAsync("version 3", async () => await cluster.VersionAsync() == 3);
        (await cluster.RunAsync("modules", "rollback")).Code.ShouldBe(0);
        var run = await deploying;
        (run.Code, run.Lines[^1]).ShouldBe((1, "Another deployment or rollback has replaced version 3. Run: analytics config show"));
    }

    [Fact]
    public async Task A_downloaded_version_is_the_deployed_one_and_overwrites_nothing()
    {
        await cluster.BeginAsync();
        var folder = cluster.PathOf("copy");
        (await cluster.RunAsync("modules", "download", "1", "--out", folder)).Error.ShouldContain("Version 1 has no deployed code");
        (await cluster.RunAsync("modules", "download", "9", "--out", folder)).Error.ShouldContain("version 9 was not found");
        (await cluster.RunAsync("modules", "download", "--out", folder)).Output.ShouldBe($"Wrote version 2 to {folder}.\n");
        (await cluster.RunAsync("modules", "download", "--out", folder)).Error.ShouldContain("neither a new nor an empty folder");
        (await cluster.RunAsync("modules", "deploy", $"{folder}/pipeline.json")).Output.ShouldStartWith("No changes.");
        new OpenApiValidator().Validate("get", "/api/v1/modules/code", 200, await cluster.Node.ReadAsync("/api/v1/modules/code")).ShouldBeEmpty();
        cluster.Sql("UPDATE code_chunk SET bytes = x'00'");
        (await cluster.RecomputeAsync("m", "--deployed", "--out", "-")).Error.ShouldContain("is damaged in the store");
    }

    [Fact]
    public async Task A_reset_deletes_the_state_on_all_nodes_and_releases_the_calls_that_failed_with_it()
    {
        for (var count = 0; count < 2; count++) await cluster.StartAsync(options => options with { Limits = options.Limits with { Entities = 1 } });
        await cluster.BeginAsync(0);
        Task<Tool.Cli.CommandRun> ResetAsync(params string[] words) => cluster.RunAsync(["modules", "reset-state", .. words]);
        long States() => (long)cluster.Sql("SELECT count(*) FROM entity WHERE CAST(key AS TEXT) LIKE '%#state:m'")!;
        (await ResetAsync("m")).Error.ShouldContain("for all stations. Add --yes");
        foreach (var wrong in (string[][])[["typo"], ["m", "--station", "S99"], ["m", "--station", ""]]) (await ResetAsync([.. wrong, "--yes"])).Code.ShouldNotBe(0);
        ((await ResetAsync("other", "--yes")).Code, States()).ShouldBe((0, 8));
        ((await ResetAsync("m", "--station", "S3", "--yes")).Code, States()).ShouldBe((0, 7));
        ((await ResetAsync("m", "--yes")).Lines[0], States()).ShouldBe(("Reset the private state of m for 7 stations.", 0));

        await cluster.DeployAsync("bad", "state['n'] = 'text'; return {}");
        await cluster.SendAsync();
        await cluster.Node.WaitUntilAsync("the wrong states", () => Task.FromResult(States() == 8));
        (await cluster.RunAsync("modules", "rollback")).Code.ShouldBe(0);
        await cluster.SendAsync();
        await cluster.Node.Log.WaitFor("ModuleSuspended");
        (await ResetAsync("m", "--yes")).Code.ShouldBe(0);
        await cluster.Node.WaitUntilAsync("the held calls", async () => (await cluster.OutputsAsync("m")).Count == 3 && States() == 8);
    }

    [Fact]
    public async Task Shipped_modules_are_not_uploaded()
    {
        await (await cluster.StartAsync()).WaitReadyAsync();
        cluster.Write("first", pipeline: DeploymentCluster.Text().Replace("python:other:f\"", "python:gun_states:outages\", \"enabled\": false"));
        (await cluster.TryDeployAsync("--wait", "0")).Output.ShouldContain("(2 files, 1 KB)");
    }

    [Fact]
    [Trait("Suite", "scenarios")]
    public async Task Old_archives_and_their_copies_are_removed()
    {
        await cluster.BeginAsync();
        for (var count = 0; count < 11; count++) await cluster.DeployAsync($"code {count}");
        cluster.Sql("SELECT count(DISTINCT hash) FROM code_chunk").ShouldBe(10L);
        var copies = Path.GetDirectoryName(cluster.Node.Host.Context.Archives.FolderOf("any"))!;
        await cluster.Node.WaitUntilAsync("two copies", () => Task.FromResult(Directory.GetDirectories(copies).Length == 2));
        (await cluster.RunAsync("modules", "rollback", "2")).Output.ShouldContain("It keeps the code of the last 10 deployments");

        // A cleaner of temporary files must not cost more than a reload.
        Directory.Delete(copies, recursive: true);
        await cluster.Node.WaitUntilAsync("a new copy", () =>
            Task.FromResult(Directory.Exists(cluster.Node.Host.Context.Archives.FolderOf(cluster.Node.Host.Pipeline.Deployment.Archive!))));
        await cluster.SendAsync("code 10");
        copies = Path.GetDirectoryName(cluster.Node.Host.Context.Archives.FolderOf("any"))!;
        await cluster.StopAsync(cluster.Node);
        Directory.Exists(copies).ShouldBeFalse();
    }

    [Fact]
    [Trait("Suite", "scenarios")]
    public async Task A_damaged_archive_in_the_store_is_reported_and_a_rollback_still_works()
    {
        await cluster.BeginAsync();
        await cluster.DeployAsync("second");
        await cluster.StopAsync(cluster.Node);
        cluster.Sql("UPDATE code_chunk SET bytes = x'00' WHERE hash = (SELECT archive FROM deployment WHERE version = 3)");
        cluster.Sql("DELETE FROM code_trial");
        await (await cluster.StartAsync()).WaitReadyAsync();
        (await cluster.RunAsync("modules", "list")).Output.ShouldContain("is damaged in the store");
        (await cluster.RunAsync("modules", "rollback")).Code.ShouldBe(0);
        await cluster.SendAsync("first");
    }
}
