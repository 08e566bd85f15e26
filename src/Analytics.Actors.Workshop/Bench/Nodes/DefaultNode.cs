using System.Diagnostics;
using System.Globalization;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Analytics.Actors.Tool.Terminal;

namespace Analytics.Actors.Workshop.Bench.Nodes;

/// <summary>A node with default settings that runs in its own process. Disposing it stops the node gracefully.</summary>
internal sealed partial class DefaultNode : IAsyncDisposable
{
    private static readonly TimeSpan StartLimit = TimeSpan.FromSeconds(120), PollInterval = TimeSpan.FromMilliseconds(200);

    private readonly DirectoryInfo folder = Directory.CreateTempSubdirectory("analytics-bench-");
    private readonly HttpClient http = new();
    private BenchProcess? process;
    private Uri? metrics;

    public BenchProcess Process => process!;

    public Uri Address => http.BaseAddress!;

    /// <summary>Starts the node, and waits until it reads its topics.</summary>
    /// <param name="program">See <see cref="BenchOptions.Program"/>.</param>
    public async Task StartAsync(NodeFiles files, JsonObject store, string? program, CancellationToken cancellation)
    {
        var settings = new JsonObject { ["store"] = store, ["cluster"] = new JsonObject { ["host"] = "127.0.0.1", ["port"] = 0 } };
        var file = await files.WriteAsync(folder.FullName, settings, cancellation).ConfigureAwait(false);
        process = BenchProcess.StartOf(program, "node", "--config", file, SelfLauncher.UntilInputEnds);
        var started = await process.RequestAsync(
            null, line => line.Contains("\"HttpStarted\"", StringComparison.Ordinal), StartLimit, cancellation).ConfigureAwait(false);
        var addresses = LoggedAddress().Matches(started);
        http.BaseAddress = new Uri(addresses[0].Value);
        metrics = new Uri($"{addresses[1].Value}metrics");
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
        process!.ThrowIfExited();
        var text = await http.GetStringAsync(new Uri("api/v1/counters?scope=node", UriKind.Relative), cancellation).ConfigureAwait(false);
        var counters = JsonNode.Parse(text)!;
        long Sum(string name) => counters[name]!.AsObject().Sum(count => (long)count.Value!);
        return (Sum("records_fetched"), Sum("uploads"), (long)counters["checkpoints"]!, process.ProcessorSeconds());
    }

    /// <summary>Sends a request to the node's API: a POST if there is a body, and otherwise a GET.</summary>
    public async Task<JsonNode> RequestAsync(string path, JsonObject? body, CancellationToken cancellation)
    {
        process!.ThrowIfExited();
        using var request = new HttpRequestMessage(body is null ? HttpMethod.Get : HttpMethod.Post, new Uri(path, UriKind.Relative));
        if (body is not null) request.Content = new StringContent(body.ToJsonString(), System.Text.Encoding.UTF8, "application/json");
        using var response = await http.SendAsync(request, cancellation).ConfigureAwait(false);
        return JsonNode.Parse(await response.EnsureSuccessStatusCode().Content.ReadAsStringAsync(cancellation).ConfigureAwait(false))!;
    }

    public Task<string> MetricsAsync(CancellationToken cancellation)
    {
        process!.ThrowIfExited();
        return http.GetStringAsync(metrics, cancellation);
    }

    /// <summary>Returns the total duration of all commits in seconds, and the cumulative buckets of their histogram.</summary>
    public async Task<(double Seconds, List<(double Limit, double Count)> Buckets)> CommitDurationsAsync(CancellationToken cancellation)
    {
        static double Number(Group group) =>
            group.Value == "+Inf" ? double.PositiveInfinity : double.Parse(group.Value, CultureInfo.InvariantCulture);
        var samples = CommitSample().Matches(await MetricsAsync(cancellation).ConfigureAwait(false))
            .ToLookup(sample => sample.Groups[1].Success, sample => sample.Groups);
        return (samples[false].Sum(sum => Number(sum[2])), [.. samples[true].Select(bucket => (Number(bucket[1]), Number(bucket[2])))]);
    }

    public async ValueTask DisposeAsync()
    {
        if (process is not null) await process.DisposeAsync().ConfigureAwait(false);
        http.Dispose();
        folder.Delete(recursive: true);
    }

    [GeneratedRegex(@"http://[0-9.]+:[0-9]+/")]
    private static partial Regex LoggedAddress();

    [GeneratedRegex("""^data_analysis_checkpoint_seconds_(?:sum|bucket\{.*le="([^"]+)")\S* (\S+)""", RegexOptions.Multiline)]
    private static partial Regex CommitSample();
}
