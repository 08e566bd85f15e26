using System.Text.Json.Nodes;
using Analytics.Actors.Kafka;
using Analytics.Actors.Modules.Code;
using Analytics.Actors.Modules.Workers;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Tests.Node.Http;
using Analytics.Actors.Tests.Tool.Cli;
using Analytics.Actors.Tests.Tool.Recompute;
using Microsoft.Data.Sqlite;

namespace Analytics.Actors.Tests.Node.Hosting.Deployments;

/// <summary>A project folder, and nodes without any code in their own folders. Module m counts its calls, and module other is independent.</summary>
internal sealed class DeploymentCluster : IAsyncDisposable
{
    public const int Stations = 8;

    private const string Topics = """ "topics": { "METERS": { "envelope": "list", "fields": ["kw"], "start": "earliest" } } """;
    private const string Common = """ "topics": ["METERS"], "retryDelay": "10ms", "callTimeout": "10min", "batch": { "deadline": "10min" } """;

    private readonly RecomputeCluster project = new(Text());
    private readonly List<LiveNode> nodes = [];
    private int sent;

    public DeploymentCluster()
    {
        File.Delete(PathOf("modules/sample.py"));
        File.WriteAllText(PathOf("modules/other.py"), "def f(station_id, module_input): return {'kw': module_input['kw']}");
        Write("first");
    }

    public LiveNode Node => nodes[0];

    public NodeOptions Options => LiveNode.Options(project.Broker.BootstrapServers, PathOf("")) with
    {
        Code = new CodeOptions { Deploy = true },
        // Every version of every module starts its own processes.
        Workers = new Dictionary<string, WorkerLimits> { ["default"] = new(Processes: 1, Threads: 4) },
    };

    /// <param name="m">Further keys of module m.</param>
    public static string Text(string m = "", string otherRetries = "2") => $$"""
        {
          // The comment survives.
          {{Topics}},
          "modules": {
            "m": { {{Common}}, "code": "python:meter:f"{{m}} },
            "other": { {{Common}}, "code": "python:other:f", "retries": {{otherRetries}} }
          }
        }
        """;

    public string PathOf(string name) => project.PathOf(name);

    /// <summary>Writes the project's version of module m, whose results have the tag.</summary>
    public void Write(string tag, string inCall = "pass", string atImport = "", string? pipeline = null)
    {
        File.WriteAllText(PathOf("pipeline.json"), pipeline ?? Text());
        File.WriteAllText(PathOf("modules/meter.py"), $$"""
            import os, time
            {{atImport}}
            def f(station_id, module_input, state, settings):
                {{inCall}}
                state["n"] = state.get("n", 0) + 1
                return {"n": state["n"], "tag": "{{tag}}" + settings.get("suffix", "")}
            """);
    }

    public async Task<LiveNode> StartAsync(Func<NodeOptions, NodeOptions>? configure = null, string? name = null)
    {
        var options = Options with { NodeId = name ?? $"node-{nodes.Count + 1}" };
        var node = new LiveNode(configure?.Invoke(options) ?? options, Core.Pipeline.PipelineFiles.Valid($$"""{ {{Topics}}, "modules": {} }"""));
        nodes.Add(node);
        await node.StartAsync();
        return node;
    }

    /// <summary>Starts nodes, deploys the first code, and processes one record with it.</summary>
    public async Task BeginAsync(int count = 1)
    {
        for (var index = 0; index < count; index++) await StartAsync();
        await LiveNode.WaitBalancedAsync([.. nodes]);
        await DeployAsync("first");
        await SendAsync("first");
    }

    public async Task StopAsync(LiveNode node)
    {
        nodes.Remove(node);
        await node.DisposeAsync();
    }

    public Task<CommandRun> RunAsync(params string[] words) => CommandRun.AtAsync(Node, words);

    public Task<CommandRun> RecomputeAsync(string module, params string[] options) => RunAsync(
        ["recompute", "--module", module, "--since", "1h", "--config", PathOf("node.json"), "--bootstrap", project.Broker.BootstrapServers, .. options]);

    public Task<CommandRun> TryDeployAsync(params string[] options) => RunAsync(["modules", "deploy", PathOf("pipeline.json"), .. options]);

    /// <summary>Deploys module m without a rehearsal or a watch, and waits until all nodes run the version.</summary>
    public async Task DeployAsync(string tag, string inCall = "pass", string? pipeline = null)
    {
        Write(tag, inCall, pipeline: pipeline);
        var run = await TryDeployAsync("--no-rehearsal", "--yes", "--wait", "0", "--by", "anna");
        run.Output.ShouldContain("Loaded on", customMessage: run.Output + run.Error);
        await SwitchedAsync();
    }

    public async Task ApplyAsync(string text)
    {
        await File.WriteAllTextAsync(PathOf("applied.json"), text);
        var run = await RunAsync("config", "apply", PathOf("applied.json"));
        run.Code.ShouldBe(0, run.Output + run.Error);
    }

    public async Task<JsonNode> StateAsync() => await Node.ReadAsync("/api/v1/deployment");

    public async Task<long> VersionAsync() => await Node.Host.Context.Dependencies.Store.ReadConfigurationNumberAsync(default);

    public Task SwitchedAsync() => Node.WaitUntilAsync("all nodes run the current version", async () =>
        await VersionAsync() is var version && nodes.TrueForAll(node => node.Host.Running!.ConfigurationWatcher.RunningVersion == version));

    /// <summary>Sends a record. With a tag, it waits for the uploads of all records, and requires that they are whole and that the last has the tag.</summary>
    public async Task SendAsync(string? tag = null)
    {
        var items = Enumerable.Range(1, Stations).Select(number => $$"""{"stationId":"S{{number}}","kw":{{sent}}}""");
        await project.SendAsync("METERS", 0, $"[{string.Join(',', items)}]", RecomputeCluster.NowMs);
        sent++;
        if (tag is not null) await RequireUploadsAsync(tag);
    }

    public async Task RequireUploadsAsync(string tag)
    {
        List<JsonArray> uploads = [];
        await Node.WaitUntilAsync($"{sent} uploads", async () => (uploads =
            [.. (await project.OutputsAsync("m")).Select(output => JsonNode.Parse(output.Record.Value.Span)!).DistinctBy(upload => upload.ToJsonString())
                .Select(upload => upload["stations"]!.AsArray())]).Count >= sent);
        uploads.Select(stations => string.Join(' ', stations.Select(station => station!["n"]))).ShouldBe(
            Enumerable.Range(1, sent).Select(count => string.Join(' ', Enumerable.Repeat(count, Stations))), ignoreOrder: true);
        uploads.MaxBy(stations => (int)stations[0]!["n"]!)!.Select(station => (string?)station!["tag"]).ShouldAllBe(found => found == tag);
    }

    public Task<List<FetchedRecord>> OutputsAsync(string module) => project.OutputsAsync(module);

    /// <summary>Runs a statement in the store, and returns its first value.</summary>
    public object? Sql(string statement)
    {
        using var connection = new SqliteConnection($"Data Source={Options.Store.Path};Pooling=false");
        connection.Open();
        using var command = connection.CreateCommand();
        command.CommandText = statement;
        return command.ExecuteScalar();
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var node in Enumerable.Reverse(nodes)) await node.DisposeAsync();
        await project.DisposeAsync();
    }
}
