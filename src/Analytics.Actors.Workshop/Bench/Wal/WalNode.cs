using System.Diagnostics;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Analytics.Actors.Tool.Demo;
using Analytics.Actors.Tool.Terminal;

namespace Analytics.Actors.Workshop.Bench.Wal;

/// <summary>A node with default settings that runs the pipeline of a demo broker in its own process. Disposing it stops the node gracefully.</summary>
internal sealed partial class WalNode : IAsyncDisposable
{
    private static readonly TimeSpan StartLimit = TimeSpan.FromSeconds(120), PollInterval = TimeSpan.FromMilliseconds(200);

    private readonly DirectoryInfo folder = Directory.CreateTempSubdirectory("analytics-bench-");
    private readonly HttpClient http = new();
    private BenchProcess? process;

    /// <summary>Starts the node, and waits until it reads its topics.</summary>
    /// <param name="program">See <see cref="BenchOptions.Program"/>.</param>
    public async Task StartAsync(DemoBroker broker, JsonObject store, string? program, CancellationToken cancellation)
    {
        var (pipeline, file) = (Path.Combine(folder.FullName, "pipeline.json"), Path.Combine(folder.FullName, "node.json"));
        await File.WriteAllTextAsync(pipeline, broker.Pipeline.Text, cancellation).ConfigureAwait(false);
        var configuration = new JsonObject
        {
            ["group"] = broker.Group,
            ["nodeId"] = "bench",
            ["pipeline"] = pipeline,
            ["kafka"] = new JsonObject
            {
                ["bootstrapServers"] = broker.Kafka.BootstrapServers,
                ["consumer"] = new JsonObject(broker.Kafka.Consumer.Select(option => KeyValuePair.Create(option.Key, (JsonNode?)option.Value))),
            },
            ["shards"] = broker.Shards,
            ["store"] = store,
            ["cluster"] = new JsonObject { ["host"] = "127.0.0.1", ["port"] = 0 },
            ["http"] = new JsonObject { ["port"] = 0 },
            ["metrics"] = new JsonObject { ["port"] = 0 },
            ["log"] = new JsonObject { ["format"] = "json" },
        };
        await File.WriteAllTextAsync(file, configuration.ToJsonString(), cancellation).ConfigureAwait(false);
        process = BenchProcess.StartOf(program, "node", "--config", file, SelfLauncher.UntilInputEnds);
        var started = await process.RequestAsync(
            null, line => line.Contains("\"HttpStarted\"", StringComparison.Ordinal), StartLimit, cancellation).ConfigureAwait(false);
        http.BaseAddress = new Uri(ApiAddress().Match(started).Value);
        for (var waited = Stopwatch.StartNew(); ; await Task.Delay(PollInterval, cancellation).ConfigureAwait(false))
        {
            if (process.HasExited || waited.Elapsed > StartLimit)
                throw new BenchFailedException($"The node did not become ready. Last output: {process.LastLine}");
            using var response = await http.GetAsync(new Uri("health/ready", UriKind.Relative), cancellation).ConfigureAwait(false);
            if (response.IsSuccessStatusCode) return;
        }
    }

    /// <summary>Returns the node's counters, and its CPU time without that of its Python workers.</summary>
    public async Task<(long Records, long Uploads, long Commits, double ProcessorSeconds)> CountAsync(CancellationToken cancellation)
    {
        var text = await http.GetStringAsync(new Uri("api/v1/counters?scope=node", UriKind.Relative), cancellation).ConfigureAwait(false);
        var counters = JsonNode.Parse(text)!;
        long Sum(string name) => counters[name]!.AsObject().Sum(count => (long)count.Value!);
        return (Sum("records_fetched"), Sum("uploads"), (long)counters["checkpoints"]!, process!.ProcessorSeconds());
    }

    public async ValueTask DisposeAsync()
    {
        if (process is not null) await process.DisposeAsync().ConfigureAwait(false);
        http.Dispose();
        folder.Delete(recursive: true);
    }

    [GeneratedRegex(@"http://[0-9.]+:[0-9]+/")]
    private static partial Regex ApiAddress();
}
