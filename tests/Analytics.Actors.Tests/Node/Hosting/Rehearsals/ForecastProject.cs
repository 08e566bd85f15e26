using System.Text.Json.Nodes;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Tests.Node.Http;
using Analytics.Actors.Tests.Tool.Cli;
using Analytics.Actors.Tests.Tool.Recompute;

namespace Analytics.Actors.Tests.Node.Hosting.Rehearsals;

/// <summary>A node that starts with the project's own folder. Module forecast has a state, plan depends on it, and two stations lack a temperature.</summary>
internal sealed class ForecastProject : IAsyncDisposable
{
    public const int Stations = 10;
    public const string NeedsCelsius = "result['kw'] += 0 * data['celsius']", Renames = "result['power'] = result.pop('kw')";

    public const string Pipeline = """
        {
          "timeZone": "Z",
          "topics": { "LOAD": { "envelope": "list", "fields": ["load", "celsius"], "start": "earliest" } },
          "modules": {
            "forecast": { "topics": ["LOAD"], "code": "python:forecast:f", "retryDelay": "10ms", "settings": { "factor": 1 } },
            "plan": { "dependsOn": ["forecast"], "code": "python:plan:f", "retryDelay": "10ms" }
          }
        }
        """;

    public ForecastProject(string pipeline = Pipeline)
    {
        Cluster = new RecomputeCluster(pipeline);
        Write("pipeline.json", pipeline);
        Write("modules/plan.py", "def f(station_id, data): return {'limit': data['kw'] / 2}");
        WriteForecast("pass");
    }

    public RecomputeCluster Cluster { get; }

    public LiveNode Node => Cluster.Node!;

    public void Write(string name, string text) => File.WriteAllText(Cluster.PathOf(name), text);

    public void WriteForecast(string line) => Write("modules/forecast.py", $$"""
        import os, random, time
        from analytics_actors import is_rehearsal
        def f(station_id, data, state, settings):
            result = {"kw": settings["factor"] * (data["load"] + state.get("last", data["load"])) / 2}
            state["last"] = data["load"]
            {{line}}
            return result
        """);

    /// <summary>Starts the node, and processes one record.</summary>
    public async Task StartAsync(bool deploys = true, Func<NodeOptions, NodeOptions>? adjust = null)
    {
        await Cluster.StartNodeAsync(options => (adjust?.Invoke(options) ?? options) with { Code = options.Code with { Deploy = true, Pythons = [NumPy.Python ?? "python3"] } });
        if (deploys) await DeployAsync(0, "--no-rehearsal");
        await SendAsync();
        await UploadsAsync("plan", 1);
    }

    public Task SendAsync(string? load = null) => Cluster.SendAsync("LOAD", 0, $"[{string.Join(',', Enumerable.Range(0, Stations).Select(number =>
        $$"""{"stationId":"S{{number}}","load":{{load ?? $"{20 + number}"}},"celsius":{{(number % 5 == 0 ? "null" : "8")}},"wind":3}"""))}]", RecomputeCluster.NowMs);

    /// <summary>Waits for this many uploads, and returns them, oldest first.</summary>
    public async Task<List<JsonNode>> UploadsAsync(string module, int count)
    {
        await Node.WaitUntilAsync($"{count} uploads of {module}", async () => (await Cluster.OutputsAsync(module)).Count >= count);
        return [.. (await Cluster.OutputsAsync(module)).OrderBy(output => output.Record.TimestampMs).Select(output => JsonNode.Parse(output.Record.Value.Span)!)];
    }

    /// <summary>Runs the command without its watch, and returns all that it prints once the node runs the newest version.</summary>
    public async Task<string> DeployAsync(int exitCode, params string[] options)
    {
        var run = await CommandRun.AtAsync(Node, ["modules", "deploy", Cluster.PathOf("pipeline.json"), "--wait", "0", .. options]);
        (run.Output.Contains("is not yet active", StringComparison.Ordinal) ? 0 : run.Code).ShouldBe(exitCode, run.Output + run.Error);
        await SwitchedAsync();
        return options.Contains("--json") ? run.Output : run.Output + run.Error;
    }

    public async Task<long> VersionAsync() => await Node.Host.Context.Dependencies.Store.ReadConfigurationNumberAsync(default);

    public Task SwitchedAsync() => Node.WaitUntilAsync("the switch", async () => await VersionAsync() == Node.Host.Running!.ConfigurationWatcher.RunningVersion);

    public ValueTask DisposeAsync() => Cluster.DisposeAsync();
}
