using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using Analytics.Actors.Engine.Cluster;
using Analytics.Actors.Node.Http.Contract;
using Analytics.Actors.Tool.Demo.Verification;
using Analytics.Actors.Tool.Terminal;

namespace Analytics.Actors.Tool.Demo;

/// <summary>
/// A demo cluster of several nodes, each a child process with its own configuration file. The nodes share the demo's broker and one SQLite
/// file, and the demo monitors them through their API. Their standard input is a pipe from the demo, so they stop however the demo ends. If
/// a node exits early, the demo reports it and the other nodes continue.
/// </summary>
internal sealed class DemoNodeProcesses(IReadOnlyList<string> files, int shards, IClusterStore store, TimeSpan stopLimit) : IDemoCluster
{
    // The exit code of a process that was killed with SIGKILL.
    private const int Killed = 128 + 9;

    private readonly HttpClient http = new() { Timeout = StallMonitor.Limit };
    private readonly List<NodeProcess> processes = [];
    private readonly ConcurrentQueue<NodeProcess> ended = [];
    private readonly ConcurrentDictionary<(int Shard, string Topic, int Partition), long> applied = [];
    private volatile bool hasStarted;
    private volatile bool isStopping;

    public int Nodes => files.Count - ended.Count;

    public IReadOnlyList<string> Ended => [.. ended.Select(process => process.ExitMessage)];

    // The windows of charging orders close seconds after their last record, and the API does not report open windows.
    public int IdlePolls => 40;

    public bool HasFailed => hasStarted ? Nodes == 0 : !ended.IsEmpty;

    public string Addresses => $"dashboards {string.Join("  ", processes.Select(process => process.Address))}";

    public async Task StartAsync(CancellationToken cancellation)
    {
        foreach (var file in files) processes.Add(Start(file));
        var waited = Stopwatch.StartNew();
        while (!await IsReadyAsync().ConfigureAwait(false))
        {
            ThrowIfFailed();
            if (waited.Elapsed > DemoRunner.StartLimit)
                throw new TimeoutException(
                    $"The nodes did not start all shards within {DemoRunner.StartLimit.TotalSeconds:0} s. Check their logs for the cause.");
            await Task.Delay(200, cancellation).ConfigureAwait(false);
        }

        hasStarted = true;
    }

    public async Task<string> PendingWorkAsync()
    {
        var own = await ReadAllAsync(ApiRoutes.Cluster.Shards).ConfigureAwait(false);
        var running = own.Count(shard => shard.IsRunning);
        if (running < shards) return $"only {running} of {shards} shards are running";
        var calls = own.Sum(shard => shard.RunningCalls ?? 0);
        var batches = own.Sum(shard => shard.Batches ?? 0);
        var outputs = own.Sum(shard => shard.Outbox ?? 0);
        if (calls + batches + outputs > 0)
            return string.Create(CultureInfo.InvariantCulture, $"{calls} running calls, {batches} open batches, {outputs} unsent outputs");
        var sources = await ReadAllAsync(ApiRoutes.Sources.List).ConfigureAwait(false);
        var lag = own.Sum(shard => shard.Lag ?? 0) + sources.Sum(source => source.Lag ?? 0);
        return lag == 0 ? "" : $"lag of {lag} records";
    }

    // Uses the shards' own counts, which move with them to another node. A shard that is being handed over keeps its last known count.
    public async Task<long> AppliedEventsAsync(IReadOnlySet<string> sources)
    {
        foreach (var checksum in await ChecksumsAsync().ConfigureAwait(false))
            applied[(checksum.Shard, checksum.Topic, checksum.Partition)] = checksum.Count;
        return applied.Where(checksum => sources.Contains(checksum.Key.Topic)).Sum(checksum => checksum.Value);
    }

    public async Task<IReadOnlyList<AppliedChecksum>> ChecksumsAsync() =>
    [
        .. (await ReadAllAsync(ApiRoutes.Sources.Marks.With("limit", ListLimit.Largest)).ConfigureAwait(false)).Where(checksum => checksum.AppliedCount > 0)
        .Select(AppliedChecksum.Of),
    ];

    public async Task<DemoActivity> ReadAsync()
    {
        var nodes = await Task.WhenAll(processes.ToList().Select(ReadAsync)).ConfigureAwait(false);
        ThrowIfFailed();
        return DemoActivity.Sum(nodes);
    }

    public async Task<IReadOnlyList<string>> StopAsync()
    {
        isStopping = true;
        // A node stops gracefully when its standard input closes.
        foreach (var process in processes) process.CloseInput();
        List<string> unfinished = [.. ended.Where(process => process.ExitCode is not (0 or Killed)).Select(process => process.ExitMessage)];
        foreach (var process in processes.Except(ended))
        {
            if (!await process.EndedWithinAsync(stopLimit).ConfigureAwait(false))
                unfinished.Add($"{process.Name} did not exit within {stopLimit.TotalSeconds:0} s");
            else if (process.ExitCode != 0) unfinished.Add($"{process.Name} exited with code {process.ExitCode}: {process.LastError}");
            unfinished.AddRange(process.Unfinished.Select(line => $"{process.Name}: {line}"));
        }

        return unfinished;
    }

    public async ValueTask DisposeAsync()
    {
        isStopping = true;
        foreach (var process in processes) process.CloseInput();
        foreach (var process in processes) await process.DisposeAsync().ConfigureAwait(false);
        http.Dispose();
    }

    private NodeProcess Start(string file)
    {
        var process = new NodeProcess(
            Path.GetFileNameWithoutExtension(file), SelfLauncher.With("node", "--config", file, SelfLauncher.UntilInputEnds));
        process.Ended.ContinueWith(_ =>
        {
            if (!isStopping) ended.Enqueue(process);
        }, TaskScheduler.Default);
        return process;
    }

    // Returns true if all nodes run, every shard has an owner, and each node owns its share.
    private async Task<bool> IsReadyAsync()
    {
        try
        {
            var rows = await store.ReadNodesAsync(CancellationToken.None).ConfigureAwait(false);
            if (rows.Count(row => row.Entry is { State: NodeState.Running, Address.Length: > 0 }) < Nodes) return false;
            foreach (var process in processes)
            {
                process.Address = new Uri(rows.Single(row => row.Entry.Node == process.Name).Entry.Address);
                using var ready = await http.GetAsync(new Uri(process.Address, "/health/ready")).ConfigureAwait(false);
                if (!ready.IsSuccessStatusCode) return false;
            }

            var owned = await Task.WhenAll(processes.Select(process => ReadAsync(process, ApiRoutes.Cluster.Shards))).ConfigureAwait(false);
            return owned.Sum(node => node?.Count) == shards && owned.All(node => node?.Count >= shards / Nodes);
        }
        catch (HttpRequestException)
        {
            return false;
        }
    }

    private async Task<DemoActivity> ReadAsync(NodeProcess process)
    {
        // Other nodes take over the pending work of a node that has exited.
        if (ended.Contains(process))
            return process.Counted with { Stations = 0, LagByTopic = new Dictionary<string, long>(), OpenBatchesByModule = new Dictionary<string, long>() };
        if (process.Address is null) return process.Counted;
        try
        {
            var counters = await ReadAsync(process, ApiRoutes.Modules.Counters).ConfigureAwait(false);
            if (counters is null) return process.Counted;
            var modules = await ReadAsync(process, ApiRoutes.Modules.List).ConfigureAwait(false) ?? [];
            var sources = await ReadAsync(process, ApiRoutes.Sources.List).ConfigureAwait(false) ?? [];
            var own = await ReadAsync(process, ApiRoutes.Cluster.Shards).ConfigureAwait(false) ?? [];
            return process.Counted = new DemoActivity
            {
                Stations = (int)own.Sum(shard => shard.Stations ?? 0),
                FetchedByTopic = counters.RecordsFetched,
                UploadsByTopic = counters.Uploads,
                BatchesWhole = counters.BatchesWhole,
                BatchesCompleted = counters.BatchesCompleted,
                BatchesTimedOut = counters.BatchesTimedOut,
                Missing = counters.MissingRecords,
                Calls = CallsOf(modules),
                OpenBatchesByModule = modules.ToDictionary(module => module.Module, module => module.BatchesOpen),
                LagByTopic = sources.GroupBy(source => source.Topic).ToDictionary(topic => topic.Key, topic => topic.Sum(source => source.Lag ?? 0)),
            };
        }
        catch (Exception failure) when (failure is HttpRequestException or OperationCanceledException)
        {
            return process.Counted;
        }
    }

    private async Task<List<T>> ReadAllAsync<T>(GetRoute<List<T>> route)
    {
        var nodes = await Task.WhenAll(processes.Except(ended).Select(process => ReadAsync(process, route))).ConfigureAwait(false);
        ThrowIfFailed();
        return [.. nodes.SelectMany(node => node ?? [])];
    }

    private void ThrowIfFailed()
    {
        if (HasFailed) throw new InvalidOperationException(string.Join('\n', Ended));
    }

    // Null if the node has just exited. An overloaded node responds with 503, so that request is repeated.
    private async Task<T?> ReadAsync<T>(NodeProcess process, GetRoute<T> route, int attemptsLeft = 10)
        where T : class
    {
        try
        {
            return await http.ReadAsync(route.ForNode(), CancellationToken.None, process.Address).ConfigureAwait(false);
        }
        catch (HttpRequestException failure)
        {
            if (await process.EndedWithinAsync(TimeSpan.FromSeconds(1)).ConfigureAwait(false)) return null;
            if (failure.StatusCode == System.Net.HttpStatusCode.ServiceUnavailable && attemptsLeft > 1)
                return await ReadAsync(process, route, attemptsLeft - 1).ConfigureAwait(false);
            throw new HttpRequestException(
                $"Cannot read {route.Path} from the demo's node at {process.Address}: {failure.Message}", failure);
        }
    }

    /// <summary>
    /// Counts the calls in a node's module list. As in the node's own counters, a batch handler has the name MODULE.handler.
    /// </summary>
    internal static Dictionary<(string Module, string Outcome), long> CallsOf(IEnumerable<ModuleView> modules)
    {
        var calls = new Dictionary<(string, string), long>();
        foreach (var module in modules)
        {
            var name = module.Module;
            foreach (var (outcome, count) in module.Calls) calls[(name, outcome)] = count;
            foreach (var (outcome, count) in module.Handler?.Calls.AsEnumerable() ?? []) calls[($"{name}.handler", outcome)] = count;
        }

        return calls;
    }

    /// <summary>The process of one demo node, with its last error line and the work that it reported as unfinished.</summary>
    private sealed class NodeProcess : IAsyncDisposable
    {
        private readonly Process process;
        private readonly Lock gate = new();
        private readonly List<string> unfinished = [];
        private string lastError = "";

        public NodeProcess(string name, ProcessStartInfo start)
        {
            Name = name;
            process = Process.Start(start) ?? throw new InvalidOperationException($"Cannot start {start.FileName}.");
            process.OutputDataReceived += (_, line) => OnOutput(line.Data, isError: false);
            process.ErrorDataReceived += (_, line) => OnOutput(line.Data, isError: true);
            process.BeginOutputReadLine();
            process.BeginErrorReadLine();
            Ended = process.WaitForExitAsync();
        }

        public string Name { get; }

        public Task Ended { get; }

        /// <summary>The address of the node's API, or null until the node has registered it.</summary>
        public Uri? Address { get; set; }

        /// <summary>The node's counters from the last query.</summary>
        public DemoActivity Counted { get; set; } = DemoActivity.Empty;

        public int ExitCode => process.ExitCode;

        /// <summary>Describes how the process exited.</summary>
        public string ExitMessage => $"{Name} exited unexpectedly with code {ExitCode}{(LastError.Length > 0 ? ": " : "")}{LastError}";

        public string LastError
        {
            get
            {
                lock (gate) return lastError;
            }
        }

        public IReadOnlyList<string> Unfinished
        {
            get
            {
                lock (gate) return [.. unfinished];
            }
        }

        public void CloseInput()
        {
            try
            {
                process.StandardInput.Close();
            }
            catch (IOException)
            {
                // It has ended already.
            }
        }

        public async Task<bool> EndedWithinAsync(TimeSpan limit) =>
            await Task.WhenAny(Ended, Task.Delay(limit)).ConfigureAwait(false) == Ended;

        public async ValueTask DisposeAsync()
        {
            if (!await EndedWithinAsync(TimeSpan.FromSeconds(15)).ConfigureAwait(false)) process.Kill(entireProcessTree: true);
            process.Dispose();
        }

        private void OnOutput(string? line, bool isError)
        {
            if (string.IsNullOrWhiteSpace(line)) return;
            lock (gate)
            {
                if (isError) lastError = line;
                else if (line.StartsWith(SelfLauncher.NotFinished, StringComparison.Ordinal))
                    unfinished.Add(line[SelfLauncher.NotFinished.Length..]);
            }
        }
    }
}
