using System.Diagnostics;
using System.Text.Json.Nodes;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Integration.Support;

namespace Analytics.Actors.Integration.Kafka;

/// <summary>Deploys code to node processes with separate folders, on a real Kafka and PostgreSQL and under traffic.</summary>
[Trait(Tier.Trait, Tier.Gate)]
public sealed class DeploymentOnKafkaTests(SharedKafka kafka) : IClassFixture<SharedKafka>, IAsyncLifetime
{
    private const int Stations = 24;

    private const string Topics = """ "topics": { "FEED": { "envelope": "list", "fields": ["n"], "start": "earliest" } } """;

    private const string Pipeline = $$"""
        {
          {{Topics}},
          "modules": {
            "evaluation_model": { "topics": ["FEED"], "code": "python:model:f", "callTimeout": "5s" },
            "station_guidance": { "dependsOn": ["evaluation_model"], "code": "python:after:f" }
          }
        }
        """;

    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(150);

    private readonly TestFolder project = new();
    private readonly CancellationTokenSource ending = new();
    private Cluster cluster = null!;
    private SourceProducer producer = null!;
    private Task feeding = Task.CompletedTask;

    public async Task InitializeAsync()
    {
        if (RealKafka.Current.SkipReason() is not null) return;
        cluster = await Cluster.StartOnAsync(
            kafka.Server, $$"""{ {{Topics}}, "modules": {} }""", false, $"store.url={await SharedPostgreSql.CreateDatabaseAsync()}", "code.deploy=true");
        producer = new SourceProducer(cluster.Bootstrap, 1);
        Directory.CreateDirectory(project.File("modules"));
        await File.WriteAllTextAsync(project.File("pipeline.json"), Pipeline);
        await File.WriteAllTextAsync(project.File("modules/after.py"), "def f(station_id, data): return {name: data[name] for name in ('calls', 'n', 'tag')}");
    }

    public async Task DisposeAsync()
    {
        await ending.CancelAsync();
        await feeding;
        producer?.Dispose();
        if (cluster is not null) await cluster.DisposeAsync();
        project.Dispose();
        ending.Dispose();
    }

    [RealKafkaFact]
    public async Task Good_unloadable_raising_and_hanging_code_cost_no_result()
    {
        cluster.ToleratesPauses = true;
        await BeginAsync();
        (await DeployAsync("good", 0)).ShouldMatch(@"Version 3: evaluation_model \w+ -> \w+ \(2 files, 1 KB\). Loaded on 2 of 2 nodes.\s+evaluation_model works.");
        (await DeployAsync("bad", 2, atImport: "import missing_library")).ShouldMatch("on node-2: .*missing_library(?s:.*)Version 3 remains active");
        (await DeployAsync("bad", 1, inCall: "raise ValueError('broken')", options: "--no-rehearsal"))
            .ShouldMatch("rolled back to the code of version 3(?s:.*)none was lost");

        // The rollback does not depend on the command.
        Write("bad", inCall: "time.sleep(3600)");
        using (var interrupted = await StartDeployAsync("--no-rehearsal"))
        {
            await interrupted.LineAsync(line => line.StartsWith("Version 6:", StringComparison.Ordinal), Limit);
            interrupted.Send(Signal.Kill);
        }

        await Wait.UntilAsync(() => cluster.Nodes.Sum(node => node.Logged("ModuleRolledBack: ")) == 2, Limit, cluster.State);
        (await RequireWholeUploadsAsync()).ShouldBe("good");
        (await cluster.Nodes[0].GetAsync("api/v1/config"))!.Value.GetProperty("current").GetInt32().ShouldBe(7);
    }

    [RealKafkaFact]
    [Trait(Suite.Trait, Suite.Scenarios)]
    public async Task Rehearsals_change_no_upload_and_no_state_and_leave_no_worker_behind()
    {
        await BeginAsync();
        (await DeployAsync("good", 0, options: "--dry-run")).ShouldContain($"Rehearsed on {Stations} of {Stations} stations");
        (await DeployAsync("bad", 2, inCall: "state['calls'] *= 1000", options: "--strict")).ShouldContain("SUSPICIOUS");
        (await DeployAsync("bad", 2, inCall: "assert int(station_id[1:]) % 5")).ShouldMatch("failed +0 +5 +NEW FAILURE");
        foreach (var node in cluster.Nodes)
        {
            (node.Logged("ModuleRaised"), node.Logged("ModuleSuspended")).ShouldBe((0, 0));
            (await node.GetAsync("api/v1/dead-letters"))!.Value.GetArrayLength().ShouldBe(0);
        }

        // First the command dies, and then the node that has received it.
        foreach (var killsNode in (bool[])[false, true])
        {
            var marks = Directory.CreateDirectory(project.File($"workers-{killsNode}"));
            Write("bad", inCall: $"open(r'{marks.FullName}/' + str(os.getpid()), 'w').close(); time.sleep(3600)");
            await File.WriteAllTextAsync(project.File("pipeline.json"), Pipeline.Replace("\"5s\"", "\"1h\""));
            using var command = await StartDeployAsync();
            await Wait.UntilAsync(() => marks.GetFiles().Length == cluster.Nodes.Count, Limit, cluster.State);
            await cluster.FlowsAsync(3);
            if (killsNode) await cluster.Nodes[0].EndAsync(Signal.Kill);
            else command.Send(Signal.Kill);
            // A zombie has no working directory.
            await Wait.UntilAsync(() => !marks.GetFiles().Any(mark => Directory.Exists($"/proc/{mark.Name}/cwd/.")), Limit, cluster.State);
        }

        (await RequireWholeUploadsAsync()).ShouldBe("first");
        UploadsOf(Cluster.Guidance).SelectMany(stations => stations).ShouldAllBe(result => $"{result!["tag"]}" == "first");
    }

    [RealKafkaFact]
    [Trait(Suite.Trait, Suite.Scenarios)]
    public async Task Nodes_that_die_during_a_deployment_or_are_down_get_the_code_later_and_resharding_keeps_it()
    {
        await BeginAsync(nodes: 3);
        var (dying, gate) = (cluster.Nodes[2], project.File("loading"));
        var deploying = DeployAsync(
            "second", 0, atImport: $"open(r'{gate}', 'w').close()\nwhile not os.path.exists(r'{gate}.done'): time.sleep(0.05)", options: "--yes");
        await Wait.UntilAsync(() => File.Exists(gate), Limit, cluster.State);
        // The node may have received the request, but it cannot have responded.
        await dying.EndAsync(Signal.Kill);
        await File.WriteAllTextAsync($"{gate}.done", "");
        (await deploying).ShouldMatch(@"node-3 has stopped during the rehearsal(?s:.*)Loaded on 2 of 3 nodes.\s+node-3 is not running");
        (await DeployAsync("third", 0)).ShouldContain("Loaded on 2 of");

        await cluster.SettledAsync(Limit, cluster.Nodes[0], cluster.Nodes[1], Start("node-3"), Start("node-4"));
        await cluster.FlowsAsync(3);
        (await RequireWholeUploadsAsync()).ShouldBe("third");

        await Task.WhenAll(cluster.Nodes.Select(node => node.StopAsync()));
        await cluster.ReshardAsync(3);
        cluster.StartNode("node-1", more: "shards=3");
        await SendAsync();
        (await RequireWholeUploadsAsync()).ShouldBe("third");
    }

    [RealKafkaFact]
    [Trait(Suite.Trait, Suite.Scenarios)]
    public async Task CSharp_code_that_ends_the_process_is_rolled_back_by_the_restarted_node()
    {
        await BeginAsync(nodes: 1);
        var assembly = typeof(FatalDeployedModule).Assembly;
        File.Copy(assembly.Location, project.File("modules/Fatal.dll"));
        foreach (var library in assembly.GetReferencedAssemblies().Select(name => Path.Combine(AppContext.BaseDirectory, $"{name.Name}.dll")).Where(File.Exists))
            File.Copy(library, project.File($"modules/{Path.GetFileName(library)}"));
        await File.WriteAllTextAsync(project.File("pipeline.json"), Pipeline.Replace("python:model:f", $"csharp:Fatal.dll#{typeof(FatalDeployedModule).FullName}"));
        (await DeployAsync("first", 1, options: "--no-rehearsal")).ShouldContain("Version 3 was stored");
        await cluster.Nodes[0].Process.ExitAsync(Limit);
        await Start("node-1").Process.ExitAsync(Limit);
        await Start("node-1").Process.LineAsync(line => line.Contains("rolled back to the code of version 2", StringComparison.Ordinal), Limit);
        (await RequireWholeUploadsAsync()).ShouldBe("first");
    }

    [RealKafkaFact]
    [Trait(Suite.Trait, Suite.Scenarios)]
    public async Task A_version_that_fails_for_a_fifth_of_the_stations_is_fixed_and_replayed_across_a_crash()
    {
        // The failures would otherwise cause an automatic rollback.
        await File.WriteAllTextAsync(project.File("pipeline.json"), Pipeline.Replace("\"callTimeout\": \"5s\"", "\"retries\": 0, \"maxPause\": 0, \"rehearse\": false"));
        await BeginAsync();
        await DeployAsync("bad", 1, inCall: "assert int(station_id[1:]) % 5");
        await cluster.FlowsAsync(6);
        await ending.CancelAsync();
        await feeding;
        var count = producer.Acknowledged.Count;
        await Wait.UntilAsync(() => UploadsOf(Cluster.Guidance).Count == count, Limit, cluster.State);

        // The replay of the last record kills its node once, after the earlier records have been committed.
        var marker = project.File("crashed");
        Write("fixed", inCall: $"if data['n'] == {count} and not os.path.exists(r'{marker}'): open(r'{marker}', 'w').close(); os.kill(os.getppid(), 9)");
        using (var deploy = await StartDeployAsync("--wait", "3")) await deploy.ExitAsync(Limit);
        await Wait.UntilAsync(
            async () => (await cluster.Nodes[0].GetAsync("api/v1/deployment"))?.GetProperty("nodes").EnumerateArray()
                .Count(node => node.GetProperty("version").GetInt32() == 4) == cluster.Nodes.Count,
            Limit, cluster.State);
        await ReplayAsync(cluster.Nodes[0], exitCode: 1);
        await Wait.UntilAsync(() => cluster.Nodes.Any(node => node.Process.HasExited), Limit, cluster.State);
        var survivor = cluster.Nodes.Single(node => !node.Process.HasExited);
        await cluster.SettledAsync(Limit, survivor);
        await ReplayAsync(survivor, exitCode: 0);
        // A repeated command must not repeat a result.
        await ReplayAsync(survivor, exitCode: 0);

        var expected = Enumerable.Range(1, count).SelectMany(number => Enumerable.Range(0, Stations).Select(station => $"S{station} {number}")).Order();
        foreach (var topic in (string[])[Cluster.Evaluation, Cluster.Guidance])
        {
            await Wait.UntilAsync(() => UploadsOf(topic).Sum(stations => stations.Count) >= count * Stations, Limit, cluster.State);
            UploadsOf(topic).SelectMany(stations => stations).Select(one => $"{one!["station_id"]} {one["n"]}").Order().ShouldBe(expected);
        }
    }

    private async Task ReplayAsync(Cluster.ClusterNode node, int exitCode)
    {
        using var command = AnalyticsProcess.Start(project.Path, ["dead-letters", "replay", "--module", "evaluation_model", "--address", $"{await node.ApiAsync()}"]);
        (await command.ExitAsync(Limit)).ShouldBe(exitCode, command.State());
    }

    private Cluster.ClusterNode Start(string name) => cluster.StartNode(name, more: $"code.folders={Directory.CreateDirectory(project.File(name)).FullName}");

    private async Task BeginAsync(int nodes = 2)
    {
        await cluster.SettledAsync(Limit, [.. Enumerable.Range(1, nodes).Select(number => Start($"node-{number}"))]);
        Write("first");
        using (var first = await StartDeployAsync("--wait", "0")) await first.LineAsync(line => line.StartsWith("Version 2:", StringComparison.Ordinal), Limit);
        await Wait.UntilAsync(
            async () => await cluster.Nodes[0].GetAsync("api/v1/deployment") is { } state
                && state.GetProperty("nodes").EnumerateArray().Count(node => node.GetProperty("version").GetInt32() == 2) == nodes,
            Limit, cluster.State);
        feeding = Task.Run(async () =>
        {
            using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(500));
            while (!ending.IsCancellationRequested && await pace.WaitForNextTickAsync()) await SendAsync();
        });
        await cluster.FlowsAsync(2);
    }

    private Task<Acknowledged> SendAsync() => producer.SendAsync(Cluster.Feed, null,
        $"[{string.Join(',', Enumerable.Range(0, Stations).Select(station => $$"""{"stationId":"S{{station}}","n":{{producer.Acknowledged.Count + 1}}}"""))}]");

    private void Write(string tag, string atImport = "", string inCall = "pass") => File.WriteAllText(project.File("modules/model.py"), $$"""
        import os, time
        {{atImport}}
        def f(station_id, data, state):
            {{inCall}}
            state["calls"] = state.get("calls", 0) + 1
            return {"calls": state["calls"], "n": data["n"], "tag": "{{tag}}"}
        """);

    private async Task<AnalyticsProcess> StartDeployAsync(params string[] options) =>
        AnalyticsProcess.Start(project.Path, ["modules", "deploy", "--address", $"{await cluster.Nodes[0].ApiAsync()}", .. options]);

    private async Task<string> DeployAsync(string tag, int exitCode, string atImport = "", string inCall = "pass", params string[] options)
    {
        Write(tag, atImport, inCall);
        using var command = await StartDeployAsync(options);
        (await command.ExitAsync(Limit)).ShouldBe(exitCode, command.State());
        return command.Output;
    }

    /// <summary>Ends the traffic, and requires one upload of each module per record, with all stations and their exact states.</summary>
    /// <returns>The tag of the last record's results.</returns>
    private async Task<string> RequireWholeUploadsAsync()
    {
        await ending.CancelAsync();
        await feeding;
        var count = producer.Acknowledged.Count;
        List<JsonArray> uploads = [];
        foreach (var topic in (string[])[Cluster.Evaluation, Cluster.Guidance])
        {
            await Wait.UntilAsync(() => (uploads = UploadsOf(topic)).Count >= count, Limit, () => $"{uploads.Count} of {count} uploads; {cluster.State()}");
            uploads.Select(stations => string.Join(' ', stations.Select(station => $"{station!["n"]}:{station["calls"]}"))).ShouldBe(
                Enumerable.Range(1, count).Select(number => string.Join(' ', Enumerable.Repeat($"{number}:{number}", Stations))), ignoreOrder: true);
        }

        return uploads.MaxBy(stations => (int)stations[0]!["n"]!)!.Select(station => $"{station!["tag"]}").Distinct().Single();
    }

    // A failover may send an upload again, with the same origin.
    private List<JsonArray> UploadsOf(string topic) =>
    [
        .. cluster.Reader.Records.Where(record => record.Topic == topic).DistinctBy(record => record.Origin)
            .Select(record => JsonNode.Parse(record.Value)!["stations"]!.AsArray()),
    ];
}

/// <summary>A module whose every call ends the process.</summary>
public sealed class FatalDeployedModule : SynchronousModule
{
    public override string Name => "evaluation_model";

    public override ModuleResult Call(ModuleInput input, CancellationToken cancellation)
    {
        Process.GetCurrentProcess().Kill();
        cancellation.WaitHandle.WaitOne();
        throw new OperationCanceledException(cancellation);
    }
}
