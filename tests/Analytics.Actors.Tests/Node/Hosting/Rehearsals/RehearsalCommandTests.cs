using System.Text.Json.Nodes;
using Analytics.Actors.Tests.Node.Hosting.Deployments;
using Analytics.Actors.Tests.Node.Http;
using Analytics.Actors.Tests.Tool.Cli;
using Analytics.Actors.Tests.Tool.Recompute;
using static Analytics.Actors.Tests.Node.Hosting.Rehearsals.ForecastProject;

namespace Analytics.Actors.Tests.Node.Hosting.Rehearsals;

[Trait("Tier", "Gate")]
public sealed class RehearsalCommandTests
{
    [Fact]
    public async Task Bad_versions_are_rejected_for_passivated_stations_and_leave_no_trace()
    {
        await using var project = new ForecastProject();
        await project.StartAsync(deploys: false, options => options with { Limits = options.Limits with { Entities = 1 } });
        await project.Node.WaitUntilAsync("a passivation", async () => $"{await project.Node.ReadAsync("/api/v1/stations")}".Contains("\"in_memory\": false"));
        foreach (var (line, expected) in new[]
        {
            (NeedsCelsius, @"failed +0 +2 +NEW FAILURE: TypeError(?s:.*)plan +results +10 +8 (?s:.*)modules try forecast --station S[05]"),
            (Renames, @"kw +24.5 +- +SUSPICIOUS: missing(?s:.*)plan .*\n +failed +0 +10 +NEW FAILURE: KeyError"),
            ("result['kw'] *= 1000", "kw +24.5 +24,500 +SUSPICIOUS"),
            ("result['kw'] = float('nan')", "kw +24.5 +null +SUSPICIOUS"),
            ("state['last'] *= 1000", "SUSPICIOUS: at least 10 times"),
            ("state['last'] = 'text'", "NEW FAILURE: TypeError"),
        })
        {
            project.WriteForecast(line);
            (await project.DeployAsync(2)).ShouldMatch($"Rehearsed on 10 of 10 stations(?s:.*){expected}");
        }

        (await project.Cluster.RunAsync("recompute", "--module", "plan", "--since", "1h", "--deployed", "--out", "-")).Error.ShouldContain("from their own files");
        project.WriteForecast("pass");
        project.Write("pipeline.json", Pipeline.Replace("\"factor\": 1", "\"factor\": 0"));
        var response = JsonNode.Parse(await project.DeployAsync(2, "--strict", "--json"))!.AsObject();
        $"{response["rehearsal"]!["modules"]![0]!["differences"]![0]!["kind"]}".ShouldBe("blank");
        response.Remove("observations");
        new OpenApiValidator().Validate("post", "/api/v1/modules/rehearse", 200, response).ShouldBeEmpty();

        await project.SendAsync();
        var uploads = await project.UploadsAsync("plan", 2);
        (await project.VersionAsync(), $"{uploads[1]["stations"]}").ShouldBe((1, $"{uploads[0]["stations"]}"));
        project.Node.Host.Context.Observer.Metrics.Calls.Values.Sum().ShouldBe(4 * Stations);
        project.Node.Log.Of("ModuleRaised").ShouldBeEmpty();
    }

    [Fact]
    [Trait("Suite", "scenarios")]
    public async Task Only_a_new_lossy_conversion_needs_consent_and_hidden_files_are_named()
    {
        await using var project = new ForecastProject();
        project.WriteForecast("result['ratio'] = float('inf')");
        await project.StartAsync();
        project.WriteForecast("result['ratio'] = result['share'] = float('inf')");
        (await project.DeployAsync(2)).Split("Warning: Lossy conversion in module forecast: result['share']").Length.ShouldBe(2);
        project.WriteForecast("result['ratio'] = float('-inf')");
        foreach (var name in (string[])[".env", ".gitignore"]) project.Write($"modules/{name}", "");
        var run = await CommandRun.AtAsync(project.Node, "modules", "deploy", project.Cluster.PathOf("pipeline.json"), "--strict", "--dry-run");
        run.Output.ShouldContain("Warning (also in the current version): Lossy conversion in module forecast: result['ratio']");
        run.Error.ShouldContain("Hidden files are not deployed: .env. ");
        run.Code.ShouldBe(0);
    }

    [Fact]
    public async Task A_module_that_skips_data_that_it_has_seen_is_compared_without_its_state()
    {
        const string Skips = "if state.get('seen'): return None\n    state['seen'] = True";
        await using var project = new ForecastProject();
        project.WriteForecast(Skips);
        await project.StartAsync();
        project.WriteForecast($"{Skips}; {NeedsCelsius}");
        (await project.DeployAsync(2)).ShouldContain("NEW FAILURE");
    }

    [Fact]
    [Trait("Suite", "scenarios")]
    public async Task A_vectorized_module_gets_groups_also_in_the_repetitions()
    {
        await using var project = new ForecastProject();
        await project.StartAsync();
        project.Write("pipeline.json", Pipeline.Replace("\"dependsOn\"", "\"vectorized\": true, \"dependsOn\""));
        project.Write("modules/plan.py", "def f(inputs): return {station: {'limit': data['kw'] / 2} for station, data in list(inputs.items())[:1]}");
        (await project.DeployAsync(2)).ShouldMatch(@"SUSPICIOUS: \d stations without their result");
    }

    [Fact]
    [Trait("Suite", "scenarios")]
    public async Task A_suspicious_difference_or_a_destructive_change_asks_in_a_terminal_and_is_rejected_in_a_script()
    {
        await using var project = new ForecastProject();
        await project.StartAsync();
        var file = project.Cluster.PathOf("pipeline.json");
        project.WriteForecast("result['kw'] *= 1000");
        (await project.DeployAsync(2, "--dry-run")).ShouldContain("Not deployed, because of suspicious differences. To deploy anyway, add --yes.");
        (await project.DeployAsync(0, "--dry-run", "--yes")).ShouldContain("Nothing was changed (--dry-run).");
        (await CommandRun.ReplyingAsync("n", project.Node, "modules", "deploy", file)).Output.ShouldMatch(@"SUSPICIOUS(?s:.*)Continue\?");
        (await project.DeployAsync(2)).ShouldContain("Not deployed");
        (await project.DeployAsync(0, "--yes")).ShouldContain("Version 3: ");

        project.Write("pipeline.json", Pipeline.Replace("\"dependsOn\"", "\"enabled\": false, \"dependsOn\""));
        (await project.DeployAsync(2, "--no-rehearsal")).ShouldMatch(@"module plan: disabled: .*\(destructive\)");
        (await CommandRun.ReplyingAsync("n", project.Node, "config", "apply", file)).Output.ShouldMatch(@"\(destructive\). Continue\?");
        (await CommandRun.ReplyingAsync("y", project.Node, "modules", "deploy", file, "--wait", "0")).Output.ShouldMatch(@"Continue\?.*Version 4");
        (await CommandRun.ReplyingAsync("n", project.Node, "modules", "rollback")).Code.ShouldBe(0);
        (await CommandRun.ReplyingAsync("n", project.Node, "modules", "rollback", "4")).Output.ShouldMatch(@"\(destructive\). Continue\?");
        (await project.VersionAsync()).ShouldBe(5);
    }

    [Fact]
    [Trait("Suite", "scenarios")]
    public async Task The_command_says_what_it_has_not_compared_and_calls_no_excluded_code()
    {
        await using var project = new ForecastProject();
        await project.StartAsync();
        var mark = $"open(r'{project.Cluster.PathOf("called")}', 'w')";
        project.Write("modules/send.py", $"def f(batch_id, results): {mark}");
        foreach (var (line, pipeline, expected) in new[]
        {
            (mark, Pipeline.Replace("\"settings\"", "\"rehearse\": false, \"settings\""), "forecast has \"rehearse\": false.\nNot compared: plan depends on forecast"),
            ($"is_rehearsal() or {mark}", Pipeline.Replace("\"dependsOn\"", "\"batch\": { \"handler\": \"python:send:f\" }, \"dependsOn\""), "The batch handler of plan"),
            ("data['wind']", Pipeline.Replace("\"celsius\"", "\"celsius\", \"wind\""), "forecast reads topic LOAD, whose stored windows lack"),
            ("data['sun']", Pipeline.Replace("[\"LOAD\"]", "[\"LOAD\", \"SUN\"]").Replace("{ \"LOAD\"", "{ \"SUN\": {}, \"LOAD\""), "forecast reads the new topic SUN"),
            ("pass", Pipeline.Replace("\"plan\":", """ "copy": { "dependsOn": ["forecast"], "code": "python:plan:f" }, "plan": """), "copy is new."),
        })
        {
            project.WriteForecast(line);
            project.Write("pipeline.json", pipeline);
            (await project.DeployAsync(0, "--strict", "--dry-run")).ShouldContain($"Not compared: {expected}");
        }

        File.Exists(project.Cluster.PathOf("called")).ShouldBeFalse();
    }

    [NumPyFact]
    public async Task Inputs_have_the_grids_global_topics_and_event_time_windows_of_each_version()
    {
        const string Text = """
            {
              "timeZone": "Z",
              "topics": {
                "LOAD": { "envelope": "list", "start": "earliest", "mode": "merge", "period": "1h", "window": 4, "fill": "zero",
                          "shape": { "kind": "grid", "times": "time", "rowSeries": ["load"] } },
                "PRICE": { "scope": "global", "fields": ["price"], "start": "earliest", "triggers": false },
                "EVENTS": { "fields": ["kind"], "start": "earliest" }
              },
              "modules": {
                "plan": { "topics": ["LOAD", "PRICE"], "code": "python:plan:f" },
                "daily": { "topics": ["EVENTS"], "code": "python:plan:daily", "trigger": { "window": "1d", "lateness": "1d" } }
              }
            }
            """;
        await using var project = new ForecastProject(Text);
        project.Write("modules/plan.py", """
            def f(station_id, data): return {"cost": sum(data["load"]) * data["price"], "rows": len(data["load"])}
            def daily(station_id, data): return {"n": data["_window"]["revision"]}
            """);
        await project.Cluster.SendAsync("PRICE", 0, """{"price": 2}""", RecomputeCluster.NowMs);
        await project.Cluster.SendAsync("EVENTS", 0, """{"stationId": "S1", "kind": "a"}""", RecomputeCluster.NowMs);
        await project.StartAsync();
        project.Write("pipeline.json", Text.Replace("plan:f\"", "plan:f\", \"vectorized\": true, \"arrays\": \"numpy\"").Replace("\"window\": 4", "\"window\": 6"));
        project.Write("modules/plan.py", """
            def f(inputs): return {s: ValueError() if s == "S0" else {"cost": d["load"].sum() * d["price"] * 2, "rows": d["load"].size} for s, d in inputs.items()}
            def daily(station_id, data): return {"n": 100 * data["_window"]["revision"]}
            """);
        (await project.DeployAsync(2)).ShouldMatch(@"failed +0 +1 .*\n +cost +50 +100 +mean\n +rows +4 +6 (?s:.*)daily +results +1 +1\n +n +1 +100 (?s:.*)open windows");
    }

    [Fact]
    [Trait("Suite", "scenarios")]
    public async Task CSharp_code_with_other_settings_and_a_timeout_are_compared()
    {
        await using var cluster = new DeploymentCluster();
        await cluster.BeginAsync();
        File.Copy(typeof(DeployedCounter).Assembly.Location, cluster.PathOf("modules/Counter.dll"));
        static string Text(string tag) => DeploymentCluster.Text($$""", "settings": { "tag": "{{tag}}" }""")
            .Replace("python:meter:f", $"csharp:Counter.dll#{typeof(DeployedCounter).FullName}");
        await cluster.DeployAsync("unused", pipeline: Text("C#"));
        cluster.Write("unused", pipeline: Text(""));
        (await cluster.TryDeployAsync("--strict")).Output.ShouldMatch("tag .*SUSPICIOUS: null, zero or empty for 8 stations");
        cluster.Write("slow", "time.sleep(0.2)", pipeline: DeploymentCluster.Text().Replace("\"callTimeout\": \"10min\"", "\"callTimeout\": \"100ms\""));
        (await cluster.TryDeployAsync()).Output.ShouldContain("NEW FAILURE: timed out after 100 ms");
        await cluster.SendAsync("C#");
    }

    [Fact, System.Runtime.Versioning.UnsupportedOSPlatform("windows")]
    [Trait("Suite", "scenarios")]
    public async Task Different_versions_of_a_library_need_consent_even_if_it_is_imported_in_the_call()
    {
        await using var cluster = new DeploymentCluster();
        List<LiveNode> nodes = [];
        foreach (var version in (string[])["2.3", "3.0"])
        {
            var folder = Directory.CreateDirectory(cluster.PathOf($"{version}/late-{version}.dist-info")).Parent!.FullName;
            await File.WriteAllTextAsync($"{folder}/early.py", $"__version__ = '{version}'");
            await File.WriteAllTextAsync($"{folder}/late-{version}.dist-info/METADATA", $"Name: late\nVersion: {version}\n");
            await File.WriteAllTextAsync($"{folder}/python", $"#!/bin/sh\nPYTHONPATH='{folder}' exec python3 \"$@\"\n");
            File.SetUnixFileMode($"{folder}/python", UnixFileMode.UserRead | UnixFileMode.UserExecute);
            nodes.Add(await cluster.StartAsync(options => options with { Code = options.Code with { Pythons = [$"{folder}/python"] } }));
        }

        await LiveNode.WaitBalancedAsync([.. nodes]);
        cluster.Write("first", "import late", atImport: "import early");
        var run = await cluster.TryDeployAsync("--strict");
        run.Code.ShouldBe(2);
        foreach (var name in (string[])["early", "late"]) run.Output.ShouldContain($"different versions of {name}: 2.3 on node-1; 3.0 on node-2.");
    }
}
