using System.Diagnostics;
using System.Globalization;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Analytics.Actors.Node.Http.Contract;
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
        var counters = await GetAsync(ApiRoutes.Modules.Counters.ForNode(), cancellation).ConfigureAwait(false);
        return (counters.RecordsFetched.Values.Sum(), counters.Uploads.Values.Sum(), counters.Checkpoints, process!.ProcessorSeconds());
    }

    /// <summary>Queries the node's API.</summary>
    public Task<T> GetAsync<T>(GetRoute<T> route, CancellationToken cancellation)
    {
        process!.ThrowIfExited();
        return http.ReadAsync(route, cancellation);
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
