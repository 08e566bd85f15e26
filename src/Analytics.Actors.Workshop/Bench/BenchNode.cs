using System.Diagnostics;
using System.Globalization;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Analytics.Actors.Node.Http.Contract;
using Analytics.Actors.Tool.Demo.Verification;
using Analytics.Actors.Tool.Terminal;
using Analytics.Actors.Workshop.Bench.Nodes;
using Analytics.Actors.Workshop.Bench.ScaleOut;

namespace Analytics.Actors.Workshop.Bench;

/// <summary>
/// Measurements of one node run, from the last poll before any record was fetched to the poll that saw the last record applied.
/// </summary>
/// <param name="ProcessorSeconds">CPU time of the node process during the measurement.</param>
/// <param name="Events">The number of station events applied.</param>
/// <param name="StartSeconds">Time from the node's start to the start of the measurement, spent joining groups and taking over
/// shards.</param>
/// <param name="Checkpoints">The number of group commits during the measurement.</param>
/// <param name="Uploads">The number of uploads during the measurement.</param>
/// <param name="ProcessorSecondsBefore">CPU time that the process used before the measurement.</param>
internal sealed record NodeOutcome(
    long Events, double Seconds, double ProcessorSeconds, double StartSeconds, long Checkpoints, long Uploads, long ResidentBytes,
    double ProcessorSecondsBefore);

/// <summary>
/// Runs the node under test in a separate process with default settings, a new SQLite file in a temporary folder and a new consumer group.
/// The node consumes its topics from the beginning. For an embedded broker, only the fetch wait and the session timeout are shortened.
/// </summary>
/// <param name="launch">Starts the node's process. Null starts this program.</param>
internal sealed partial class BenchNode(NodeLaunch? launch = null) : IAsyncDisposable
{
    private static readonly TimeSpan StartLimit = TimeSpan.FromSeconds(90), StopLimit = TimeSpan.FromSeconds(
        60), StallTimeout = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(20);

    private readonly HttpClient http = new() { Timeout = TimeSpan.FromSeconds(30) };
    private readonly string folder = Directory.CreateTempSubdirectory("analytics-bench-").FullName;
    private BenchProcess process = (launch ?? new NodeLaunch()).Start();
    private string file = "";
    private Uri address = new("http://127.0.0.1/");
    private int groups;
    private bool hasNode;

    public BenchProcess Process => process;

    /// <summary>The shard count of the most recent node.</summary>
    public int Shards { get; private set; }

    /// <summary>The node's gRPC address.</summary>
    public Uri GrpcAddress { get; private set; } = new("http://127.0.0.1/");

    /// <summary>Starts a node of a new group with an empty store. Does not wait for its shards.</summary>
    /// <param name="settings">Additional fields of the node's configuration.</param>
    public async Task StartAsync(BenchBroker broker, string pipeline, CancellationToken cancellation, JsonObject? settings = null)
    {
        var group = string.Create(CultureInfo.InvariantCulture, $"{broker.GroupPrefix}-{++groups}");
        await broker.AddGroupAsync(group, EndAsync, cancellation).ConfigureAwait(false);
        await JoinAsync(broker, group, pipeline, settings, cancellation).ConfigureAwait(false);
    }

    /// <summary>Starts a node of a group whose internal topics exist.</summary>
    /// <param name="settings">Sections that replace those of the default configuration.</param>
    public async Task JoinAsync(BenchBroker broker, string group, string pipeline, JsonObject? settings, CancellationToken cancellation)
    {
        var own = Directory.CreateDirectory(Path.Combine(folder, group)).FullName;
        Shards = (int?)settings?["shards"] ?? broker.Partitions;
        var files = new NodeFiles(broker.Kafka, group, Shards, broker.Translate(pipeline)) { IsExactlyOnce = broker.IsExactlyOnce };
        file = await files.WriteAsync(own, settings, cancellation).ConfigureAwait(false);
        await (launch?.Program is { } program ? StartProcessAsync(program, cancellation) : RestartAsync(cancellation)).ConfigureAwait(false);
    }

    /// <summary>Restarts the last node with its existing store, after <see cref="StopAsync"/> or <see cref="KillAsync"/>.</summary>
    public Task RestartAsync(CancellationToken cancellation) => AwaitListeningAsync(BenchNodeCommand.Run + file, cancellation);

    /// <summary>
    /// Restarts the last node after <see cref="KillAsync"/> as users would, in a dedicated process. That process cannot run further nodes.
    /// </summary>
    /// <param name="program">See <see cref="BenchOptions.Program"/>.</param>
    /// <returns>A stopwatch that started with the process.</returns>
    public async Task<Stopwatch> StartProcessAsync(string? program, CancellationToken cancellation)
    {
        await process.KillAsync().ConfigureAwait(false);
        var time = Stopwatch.StartNew();
        var killed = process;
        process = BenchProcess.StartOf(program, "node", "--config", file, SelfLauncher.UntilInputEnds);
        await killed.DisposeAsync().ConfigureAwait(false);
        await AwaitListeningAsync(null, cancellation).ConfigureAwait(false);
        return time;
    }

    private async Task AwaitListeningAsync(string? command, CancellationToken cancellation)
    {
        hasNode = true;
        var started = await process.RequestAsync(
            command, line => line.Contains("\"HttpStarted\"", StringComparison.Ordinal), StartLimit, cancellation).ConfigureAwait(false);
        http.CancelPendingRequests();
        address = new Uri(ApiAddress().Match(started).Value);
        GrpcAddress = new Uri($"http://{EngineAddress().Match(started).Groups[1].Value}");
    }

    /// <summary>Waits until the node has applied every record, then checks that it applied each record exactly once.</summary>
    /// <param name="uncounted">The number of initial station events to exclude from the measurement.</param>
    public async Task<NodeOutcome> ConsumeAllAsync(BenchLog log, CancellationToken cancellation, long uncounted = 0)
    {
        var begun = Stopwatch.StartNew();
        var quiet = Stopwatch.StartNew();
        var startSeconds = 0.0;
        NodeProgress first = default, last = default;
        while (last.Applied < log.Events)
        {
            await Task.Delay(PollInterval, cancellation).ConfigureAwait(false);
            var progress = await PollAsync(cancellation).ConfigureAwait(false) ?? last;
            if (progress.Applied > last.Applied) quiet.Restart();
            if (quiet.Elapsed > StallTimeout)
                throw new BenchFailedException(
                    $"The node stalled for {StallTimeout.TotalSeconds:0} s after {last.Applied} of {log.Events} station events. "
                        + $"Last output: {process.LastLine}");
            last = progress;
            if (first.At != 0 && last.Fetched > 0 && last.Applied >= uncounted) continue;
            first = last;
            startSeconds = begun.Elapsed.TotalSeconds;
        }

        await CheckAsync(log, cancellation).ConfigureAwait(false);
        return new NodeOutcome(
            last.Applied - first.Applied, Stopwatch.GetElapsedTime(first.At, last.At).TotalSeconds,
            last.ProcessorSeconds - first.ProcessorSeconds,
            startSeconds,
            last.Checkpoints - first.Checkpoints, last.Uploads - first.Uploads, process.ResidentBytes(), first.ProcessorSeconds);
    }

    /// <summary>Returns the shards that the node runs, or none while the node does not respond.</summary>
    public async Task<List<ShardView>> RunningShardsAsync(CancellationToken cancellation) =>
        (await GetAsync(ApiRoutes.Cluster.Shards, cancellation).ConfigureAwait(false) ?? []).FindAll(shard => shard.IsRunning);

    /// <summary>Waits until the node runs every shard.</summary>
    public async Task AwaitShardsAsync(CancellationToken cancellation)
    {
        var waited = Stopwatch.StartNew();
        while ((await RunningShardsAsync(cancellation).ConfigureAwait(false)).Count != Shards)
        {
            if (waited.Elapsed > StallTimeout)
                throw new BenchFailedException(
                    $"The node did not start all shards within {StallTimeout.TotalSeconds:0} s. Last output: {process.LastLine}");
            await Task.Delay(PollInterval, cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>Checks that each record of the log was applied exactly once and that none was rejected.</summary>
    public async Task CheckAsync(BenchLog log, CancellationToken cancellation)
    {
        var checksums = (await GetAsync(ApiRoutes.Sources.Marks.With("limit", ListLimit.Largest), cancellation).ConfigureAwait(false))!
            .Select(AppliedChecksum.Of);
        if (log.Difference(checksums) is { Length: > 0 } difference) throw new BenchFailedException(difference);
        await CheckCountersAsync(cancellation).ConfigureAwait(false);
    }

    /// <summary>Checks that the node has written no dead letter and has lost no record.</summary>
    public async Task CheckCountersAsync(CancellationToken cancellation)
    {
        var counters = await GetAsync(ApiRoutes.Modules.Counters, cancellation).ConfigureAwait(false);
        if (counters!.DeadLetters.Count > 0)
            throw new BenchFailedException($"The node wrote dead letters: {ApiJson.Write(counters.DeadLetters)}");
        if (counters.MissingRecords > 0)
            throw new BenchFailedException($"{counters.MissingRecords} records were lost before reaching their shard.");
    }

    /// <summary>Waits until the node has sent exactly this many uploads. Fails if it sends more.</summary>
    public async Task AwaitUploadsAsync(long uploads, CancellationToken cancellation)
    {
        var waited = Stopwatch.StartNew();
        for (var made = -1L; made != uploads;)
        {
            made = (await PollAsync(cancellation).ConfigureAwait(false))?.Uploads ?? made;
            if (made > uploads || waited.Elapsed > StallTimeout)
                throw new BenchFailedException($"Expected {uploads} uploads, but the node produced {made}.");
            await Task.Delay(PollInterval, cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>Returns settings that keep all stations in memory when a shard has more than 10,000.</summary>
    public static JsonObject HighStationLimit() => new() { ["limits"] = new JsonObject { ["entities"] = 50_000 } };

    /// <summary>Queries the node's API. Returns null while the node does not respond.</summary>
    /// <exception cref="BenchFailedException">The node's process has exited.</exception>
    public async Task<T?> GetAsync<T>(GetRoute<T> route, CancellationToken cancellation)
        where T : class
    {
        process.ThrowIfExited();
        try
        {
            return await http.ReadAsync(route.ForNode(), cancellation, address).ConfigureAwait(false);
        }
        catch (HttpRequestException)
        {
            return null;
        }
    }

    /// <summary>Stops the node gracefully. The process remains for the next node.</summary>
    public async Task StopAsync(CancellationToken cancellation)
    {
        await process.RequestAsync(
            BenchNodeCommand.Stop, line => line.StartsWith(BenchNodeCommand.Stopped, StringComparison.Ordinal), StopLimit, cancellation)
            .ConfigureAwait(false);
        hasNode = false;
    }

    /// <summary>Kills the process to simulate a crash. The next node runs in a new process.</summary>
    public async Task KillAsync()
    {
        await process.KillAsync().ConfigureAwait(false);
        await process.DisposeAsync().ConfigureAwait(false);
        process = (launch ?? new NodeLaunch()).Start();
        hasNode = false;
    }

    public async ValueTask DisposeAsync()
    {
        await process.DisposeAsync().ConfigureAwait(false);
        hasNode = false;
        http.Dispose();
        Directory.Delete(folder, true);
    }

    /// <summary>
    /// Kills the node if it is still running. A node must not outlive its topics, because the brokers would create them again.
    /// </summary>
    public Task EndAsync() => hasNode ? KillAsync() : Task.CompletedTask;

    /// <summary>Returns the node's progress counters, or null if the node does not respond.</summary>
    public async Task<NodeProgress?> PollAsync(CancellationToken cancellation)
    {
        if (await GetAsync(ApiRoutes.Modules.Counters, cancellation).ConfigureAwait(false) is not { } counters) return null;
        var at = Stopwatch.GetTimestamp();
        return new NodeProgress(
            at, counters.RecordsFetched.Values.Sum(), counters.PartsApplied.Values.Sum(), counters.Uploads.Values.Sum(), process.ProcessorSeconds(),
            counters.Checkpoints);
    }

    [GeneratedRegex(@"http://[0-9.]+:[0-9]+/")]
    private static partial Regex ApiAddress();

    [GeneratedRegex("gRPC on ([0-9.]+:[0-9]+)")]
    private static partial Regex EngineAddress();

    /// <summary>A snapshot of the node's progress counters.</summary>
    /// <param name="At">A timestamp from <see cref="Stopwatch.GetTimestamp"/>.</param>
    internal readonly record struct NodeProgress(
        long At, long Fetched, long Applied, long Uploads, double ProcessorSeconds, long Checkpoints);
}
