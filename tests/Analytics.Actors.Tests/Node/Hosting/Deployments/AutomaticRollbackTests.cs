using Analytics.Actors.Tests.Node.Http;

namespace Analytics.Actors.Tests.Node.Hosting.Deployments;

[Trait("Tier", "Component")]
public sealed class AutomaticRollbackTests : IAsyncLifetime
{
    private const string Raises = "raise ValueError('bad <model>')";

    private readonly DeploymentCluster cluster = new();

    // The call fails while a service is down, which a file stands for.
    private string NeedsService => $"assert not os.path.exists(r'{cluster.PathOf("down")}'), 'service is down'";

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await cluster.DisposeAsync();

    [Fact]
    public async Task A_module_that_raises_returns_to_its_previous_code_and_settings_while_the_other_keeps_its_new_code()
    {
        await cluster.BeginAsync(2);
        await File.AppendAllTextAsync(cluster.PathOf("modules/other.py"), "\n# changed");
        cluster.Write("bad", Raises, pipeline: DeploymentCluster.Text(""", "settings": { "suffix": "!" }"""));
        var deploying = cluster.TryDeployAsync("--no-rehearsal");
        await cluster.Node.WaitUntilAsync("version 3", async () => await cluster.VersionAsync() == 3);
        await cluster.SwitchedAsync();
        var other = cluster.Node.Host.Context.Modules.All["other"];
        await cluster.SendAsync("first");

        const string Notice = "Module m was rolled back to the code of version 2, because the code of version 3 makes m fail where the previous code succeeds";
        var run = await deploying;
        run.Code.ShouldBe(1, run.Output + run.Error);
        run.Output.ShouldMatch($@"{Notice}, for example for station S\d: ValueError: bad <model>.*\n\d+ calls were repeated, and none was lost.");
        cluster.Node.Host.Context.Modules.All["other"].ShouldBeSameAs(other);
        foreach (var command in (string[])["config show", "cluster tail --once", "cluster status", "modules list"])
            (await cluster.RunAsync(command.Split(' '))).Output.ShouldContain(Notice, customMessage: command);
        cluster.Node.Host.Pipeline.Text.ShouldContain("The comment survives.");
        cluster.Node.Host.Context.Observer.Metrics.Text.Render().ShouldContain("""data_analysis_module_rolled_back{module="m"} 1""");
        foreach (var path in (string[])["/api/v1/deployment", "/api/v1/config", "/api/v1/events"])
            new OpenApiValidator().Validate("get", path, 200, await cluster.Node.ReadAsync(path)).ShouldBeEmpty();
        (await cluster.VersionAsync()).ShouldBe(4);
        (await cluster.RecomputeAsync("m", "--out", "-")).Error.ShouldMatch(@"Warning: The local code of m has version \w+, but the cluster runs the deployed version");
        (await cluster.RecomputeAsync("other", "--out", "-")).Error.ShouldNotContain("Warning");

        await cluster.DeployAsync("fixed");
        await cluster.SendAsync("fixed");
        cluster.Node.Host.Context.Observer.Metrics.Text.Render().ShouldContain("""data_analysis_module_rolled_back{module="m"} 0""");
    }

    [Fact, Trait("Tier", "Gate")]
    public async Task The_trial_needs_no_command_and_outlasts_a_restart_and_ten_minutes_without_a_call()
    {
        await cluster.BeginAsync();
        await cluster.DeployAsync("bad", Raises);
        await cluster.ApplyAsync(DeploymentCluster.Text(otherRetries: "7"));
        await cluster.StopAsync(cluster.Node);
        cluster.Sql("UPDATE code_trial SET started_ms = 0");
        await cluster.StartAsync();
        await cluster.SendAsync("first");
        cluster.Node.Host.Pipeline.Modules["other"].Retries.ShouldBe(7);
    }

    [Fact, Trait("Suite", "scenarios")]
    public async Task The_first_success_after_an_hour_does_not_end_the_trial_within_its_batch()
    {
        await cluster.BeginAsync();
        await cluster.DeployAsync("bad", $"while station_id == 'S8': assert not os.path.exists(r'{cluster.PathOf("late")}'); time.sleep(0.01)");
        cluster.Sql("UPDATE code_trial SET started_ms = 0");
        await cluster.SendAsync();
        await WorkedAsync("m");
        cluster.Node.Host.Running!.Admin.Deployments.Rollback.IsInFirstBatch("m").ShouldBeTrue();
        await File.WriteAllTextAsync(cluster.PathOf("late"), "");
        await cluster.Node.Log.WaitFor("ModuleRolledBack");
    }

    [Fact, Trait("Tier", "Gate")]
    public async Task A_failing_batch_handler_rolls_its_module_back()
    {
        var text = DeploymentCluster.Text().Replace("""{ "deadline": "10min" } , "code": "python:other""", """{ "handler": "python:send:f" }, "code": "python:other""");
        await cluster.BeginAsync();
        foreach (var (code, isBad) in new[] { ("return {}", false), (Raises, true) })
        {
            await File.WriteAllTextAsync(cluster.PathOf("modules/send.py"), $"def f(batch_id, results): {code}");
            await cluster.DeployAsync("first", pipeline: text);
            for (var count = 0; count < 20; count++) await cluster.SendAsync();
            await cluster.RequireUploadsAsync("first");
            if (!isBad) await WorkedAsync("other");
        }

        await cluster.Node.Log.WaitFor("ModuleRolledBack");
        (await cluster.StateAsync())["rolled_back"]!.AsArray().Select(one => (string?)one!["module"]).ShouldBe(["other"]);
        await cluster.SwitchedAsync();
        await cluster.Node.Host.Context.Modules.LoadedAsync();
        (await cluster.RecomputeAsync("other", "--publish", "--with-handler", "--yes")).Error.ShouldContain("Warning: The local code of other.handler");
    }

    [Fact, Trait("Tier", "Gate")]
    public async Task A_service_that_is_down_rolls_nothing_back()
    {
        await cluster.BeginAsync();
        await cluster.DeployAsync("second", NeedsService);
        await cluster.DeployAsync("third", NeedsService);
        await File.WriteAllTextAsync(cluster.PathOf("down"), "");
        await cluster.SendAsync();
        await RequireNoRollbackAsync(4, "third");
        cluster.Node.Host.Running!.Admin.Deployments.Rollback.Comparisons.ShouldBePositive();
    }

    [Theory, Trait("Suite", "scenarios")]
    [InlineData("the trial is over")]
    [InlineData("the module has not changed")]
    [InlineData("an operator has edited the module")]
    [InlineData("an operator has edited a code table")]
    [InlineData("an operator has rolled back")]
    public async Task An_outage_rolls_nothing_back_if(string situation)
    {
        await cluster.BeginAsync();
        await cluster.DeployAsync("second", NeedsService);
        await cluster.SendAsync("second");
        await WorkedAsync("m");
        if (situation.StartsWith("the ", StringComparison.Ordinal)) cluster.Sql("UPDATE code_trial SET started_ms = started_ms - 600000");
        switch (situation)
        {
            case "the module has not changed":
                await File.AppendAllTextAsync(cluster.PathOf("modules/other.py"), "\n# changed");
                await cluster.DeployAsync("second", NeedsService);
                break;
            case "an operator has edited the module":
                await cluster.ApplyAsync(DeploymentCluster.Text(""", "retries": 1"""));
                break;
            case "an operator has edited a code table":
                await cluster.ApplyAsync(DeploymentCluster.Text().Replace("\"modules\":", """ "codeTables": { "kind": { "1": "fast" } }, "modules":"""));
                break;
            case "an operator has rolled back":
                await cluster.DeployAsync("third");
                (await cluster.RunAsync("modules", "rollback")).Code.ShouldBe(0);
                break;
        }

        var version = await cluster.VersionAsync();
        await File.WriteAllTextAsync(cluster.PathOf("down"), "");
        await cluster.SendAsync();
        await RequireNoRollbackAsync(version, "second");
    }

    [Fact, Trait("Suite", "scenarios")]
    public async Task A_changed_file_outside_the_module_version_puts_the_module_on_trial()
    {
        const string Reads = "assert open(os.path.dirname(__file__) + '/undeclared').read() == 'good'";
        await cluster.BeginAsync();
        foreach (var content in (string[])["good", "bad"])
        {
            await File.WriteAllTextAsync(cluster.PathOf("modules/undeclared"), content);
            await cluster.DeployAsync("second", Reads);
            await cluster.SendAsync("second");
            if (content == "good") await WorkedAsync("m");
        }

        (await cluster.VersionAsync()).ShouldBe(5);
    }

    [Fact, Trait("Suite", "scenarios")]
    public async Task Only_the_code_returns_if_the_previous_declaration_names_a_topic_that_is_gone()
    {
        await cluster.BeginAsync();
        await cluster.DeployAsync("second", pipeline: DeploymentCluster.Text(""", "requires": "any", "dependsOn": [{ "module": "other", "wait": false }]"""));
        await cluster.DeployAsync("bad", Raises, DeploymentCluster.Text().Replace("\"other\":", "\"renamed\":").Replace("\"retries\": 2", "\"output\": \"MODULE-OUTPUT-OTHER\""));
        await cluster.SendAsync("second");
    }

    [Fact, Trait("Tier", "Gate")]
    public async Task Another_interpreter_puts_the_module_on_trial()
    {
        await cluster.BeginAsync();
        await cluster.DeployAsync("first", pipeline: DeploymentCluster.Text(""", "python": "python3" """));
        (await cluster.StateAsync())["trials"]!.AsArray().Where(trial => (int)trial!["version"]! == 3).Select(trial => (string?)trial!["module"]).ShouldBe(["m"]);
    }

    [Fact, Trait("Tier", "Gate")]
    public async Task A_bad_first_deployment_returns_the_cluster_to_its_folders()
    {
        var own = Directory.CreateDirectory(cluster.PathOf("own")).FullName;
        foreach (var file in Directory.GetFiles(cluster.PathOf("modules"))) File.Copy(file, Path.Combine(own, Path.GetFileName(file)));
        await (await cluster.StartAsync(options => options with { Code = options.Code with { Folders = [own] } })).WaitReadyAsync();
        await cluster.ApplyAsync(DeploymentCluster.Text());
        await cluster.SendAsync("first");
        await cluster.DeployAsync("bad", Raises);
        await cluster.SendAsync("first");
        (await cluster.RunAsync("config", "show")).Output.ShouldContain("Module m was rolled back to the files in the folders of the nodes");
        (await cluster.RunAsync("modules", "reload", "m")).Code.ShouldBe(0);
    }

    [Fact, Trait("Suite", "scenarios")]
    public async Task A_bad_fix_for_code_that_hangs_returns_to_the_last_code_that_worked()
    {
        await cluster.BeginAsync();
        await cluster.DeployAsync("hangs", "time.sleep(3600)");
        await cluster.SendAsync();
        await cluster.Node.WaitUntilAsync("a call", () => Task.FromResult(cluster.Node.Host.Running!.Calls!.StatusOf("m").WasCalled));
        await cluster.DeployAsync("bad", Raises);
        await cluster.RequireUploadsAsync("first");
        (await cluster.RunAsync("modules", "rollback")).Output.ShouldContain("restores version 2");
    }

    [Fact, Trait("Suite", "scenarios")]
    public async Task A_manual_rollback_skips_no_edit_that_followed_code_that_never_worked()
    {
        await cluster.BeginAsync();
        await cluster.DeployAsync("bad", Raises, DeploymentCluster.Text(""", "maxPause": 0, "rehearse": false"""));
        await cluster.SendAsync();
        await cluster.Node.WaitUntilAsync("the failures", () =>
            Task.FromResult(cluster.Node.Host.Running!.Calls!.StatusOf("m").Failures == DeploymentCluster.Stations));
        var edited = DeploymentCluster.Text(""", "maxPause": 0""", otherRetries: "7");
        await cluster.ApplyAsync(edited);
        await cluster.DeployAsync("fixed", pipeline: edited);
        (await cluster.StateAsync())["nodes"]![0]!["modules"]![0]!["last_error"].ShouldBeNull("the error is that of the replaced code");
        (await cluster.RunAsync("modules", "rollback")).Output.ShouldContain("restores version 4");
    }

    [Fact, Trait("Suite", "scenarios")]
    public async Task The_command_fails_if_the_code_fails_for_many_stations_without_a_rollback()
    {
        await cluster.BeginAsync();
        cluster.Write("partial", "assert station_id not in ('S1', 'S2')", pipeline: DeploymentCluster.Text(""", "retries": 0, "rehearse": false"""));
        var deploying = cluster.TryDeployAsync("--no-rehearsal");
        await cluster.Node.WaitUntilAsync("version 3", async () => await cluster.VersionAsync() == 3);
        await cluster.SwitchedAsync();
        await cluster.SendAsync();
        var run = await deploying;
        run.Code.ShouldBe(1);
        // If the failures come last, a successful call is repeated to verify them.
        run.Lines[^1].ShouldMatch(@"^m has failed 2 of (8|9|10) calls\. It has not been rolled back\. Run: analytics cluster status$");
    }

    [Fact, Trait("Tier", "Gate")]
    public async Task Only_the_second_crash_in_a_row_rolls_back_CSharp_code_that_has_not_worked()
    {
        await cluster.BeginAsync();
        File.Copy(typeof(DeployedCounter).Assembly.Location, cluster.PathOf("modules/Counter.dll"));
        await cluster.DeployAsync("unused", pipeline: DeploymentCluster.Text(""", "settings": { "tag": "C#" }""")
            .Replace("python:meter:f", $"csharp:Counter.dll#{typeof(DeployedCounter).FullName}"));
        foreach (var (isCrash, version) in new[] { (true, 3), (false, 3), (true, 3), (true, 4) })
        {
            await cluster.StopAsync(cluster.Node);
            if (isCrash) cluster.Sql($"UPDATE cluster_node SET state = {(int)Actors.Engine.Cluster.NodeState.Running}, seen_ms = seen_ms - 10000");
            await (await cluster.StartAsync()).WaitReadyAsync();
            (await cluster.VersionAsync()).ShouldBe(version);
        }

        await cluster.SendAsync("first");
    }

    [Fact, Trait("Suite", "scenarios")]
    public async Task A_module_and_its_dependent_that_were_deployed_together_return_together()
    {
        await cluster.BeginAsync();
        await cluster.DeployAsync("first", pipeline: Dependent(""));
        await cluster.SendAsync("first");
        await WorkedAsync("other");
        await File.WriteAllTextAsync(cluster.PathOf("modules/other.py"), $"def f(station_id, module_input): {Raises}");
        await cluster.DeployAsync("bad", Raises, Dependent(""", "settings": { "suffix": "!" }"""));
        await cluster.SendAsync("first");
        await cluster.Node.WaitUntilAsync("both rollbacks", async () => (await cluster.StateAsync())["rolled_back"]!.AsArray().Count == 2);
        (await cluster.VersionAsync()).ShouldBe(5);

        static string Dependent(string m) => DeploymentCluster.Text(m, otherRetries: """2, "dependsOn": ["m"]""");
    }

    private Task WorkedAsync(string module) => cluster.Node.WaitUntilAsync($"the store knows that {module} works", async () =>
        (await cluster.StateAsync())["trials"]!.AsArray().Any(trial => (string?)trial!["module"] == module && (bool)trial["has_worked"]!));

    private async Task RequireNoRollbackAsync(long version, string tag)
    {
        var host = cluster.Node.Host;
        await cluster.Node.WaitUntilAsync("the suspension", () => Task.FromResult(host.Running!.Calls!.Outages.Any(outage => outage.ForMs > 2_000)));
        // Version checks and reviews alternate, so the node has reviewed the failure once it runs two further versions.
        foreach (var retries in (string[])["8", "9"])
            await cluster.ApplyAsync(host.Pipeline.Text.Replace($"\"retries\": {host.Pipeline.Modules["other"].Retries}", $"\"retries\": {retries}"));
        await cluster.Node.WaitUntilAsync("the comparison", () => Task.FromResult(!host.Running!.Admin.Deployments.Rollback.IsComparing));
        (await cluster.VersionAsync()).ShouldBe(version + 2);
        File.Delete(cluster.PathOf("down"));
        await cluster.RequireUploadsAsync(tag);
    }
}
