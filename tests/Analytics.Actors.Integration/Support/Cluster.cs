using System.Globalization;
using System.Net;
using System.Net.Http.Headers;
using System.Text.Json;
using System.Text.RegularExpressions;
using Analytics.Actors.Kafka;
using Analytics.Actors.Node.Membership;
using Analytics.Actors.Storage;
using Analytics.Actors.Tests;

namespace Analytics.Actors.Integration.Support;

/// <summary>
/// Runs a broker and nodes as processes, with the smallest pipeline that can detect every kind of error. FEED keeps a station's latest eight numbers,
/// evaluation_model returns their sum, and station_guidance runs after each of its uploads. Batches wait for all of their stations, however long a
/// node is down.
/// </summary>
internal sealed partial class Cluster : IAsyncDisposable
{
    public const string Group = "faults";
    public const int Shards = 8;
    public const int Partitions = 4;
    public const int Window = 8;
    public const string Feed = "FEED";
    public const string Evaluation = "MODULE-OUTPUT-EVALUATION_MODEL";
    public const string Guidance = "MODULE-OUTPUT-STATION_GUIDANCE";
    public const string DeadLetters = Group + ".dead-letters";

    /// <summary>The host names of the broker and of the operator in a simulated network. A node's host has the node's name.</summary>
    public const string BrokerHost = "broker", OperatorHost = "operator";

    private const int ApiPort = 8000;

    // Nodes require authentication for requests from other hosts.
    private const string Token = "integration-tests-of-several-hosts";

    private static readonly TimeSpan StartLimit = TimeSpan.FromSeconds(90);

    // A frozen node must not hold up a poll of all nodes.
    private static readonly TimeSpan PollLimit = TimeSpan.FromSeconds(5);

    private const string PipelineText = """
        {
          "topics": {
            "FEED": {
              "envelope": "list", "window": 8, "fill": "zero", "pad": true, "start": "earliest",
              "fields": [{ "from": "n", "as": "outputPowerPerStationAvg", "type": "number" }]
            },
            "MODULE-OUTPUT-EVALUATION_MODEL": { "start": "earliest" }
          },
          "modules": {
            "evaluation_model": { "topics": ["FEED"], "retries": 20, "batch": { "kind": "record", "deadline": "2h" } },
            "station_guidance": { "topics": [], "dependsOn": ["evaluation_model"], "retries": 20, "batch": { "kind": "record", "deadline": "2h" } }
          }
        }
        """;

    private static readonly int[] ExecutorCounts = [3, 2, 1, 4];

    private readonly TestFolder folder = new();
    private readonly AnalyticsProcess? broker;
    private readonly KafkaServer? kafka;
    private readonly Func<string, string> store;
    private readonly HostNetwork? network;
    private readonly int shards;
    private readonly IReadOnlyList<string> settings =
    [
        // The embedded broker responds to an empty fetch only after this wait, and detects a dead member only by its session timeout.
        "kafka.consumer.fetch.wait.max.ms=5", "kafka.consumer.session.timeout.ms=4000", "kafka.consumer.heartbeat.interval.ms=500",
    ];
    private readonly List<ClusterNode> nodes = [];
    private readonly List<(string Host, Forwarder Forwarder)> forwarders = [];
    private int starts;

    private Cluster(KafkaServer kafka, string pipeline, IReadOnlyList<string> settings, HostNetwork? network = null)
    {
        this.network = network;
        var url = settings.FirstOrDefault(setting => setting.StartsWith("store.url=", StringComparison.Ordinal));
        (this.kafka, this.settings, shards) = (kafka, [.. settings.Where(setting => setting != url)], Shards);
        store = name => url is null ? $"store.path={Database}" : $"{url};Application Name={name}";
        File.WriteAllText(Pipeline, pipeline);
        Bootstrap = kafka.Bootstrap;
    }

    /// <param name="store">Returns the store setting for a node name.</param>
    private Cluster(Func<TestFolder, string, string> store, HostNetwork? network, int shards)
    {
        this.store = name => store(folder, name);
        this.network = network;
        this.shards = shards;
        File.WriteAllText(Pipeline, PipelineText);
        broker = AnalyticsProcess.Start(
            folder.Path, [],
            ["broker", "--port", "0", "--brokers", "1", "--pipeline", Pipeline, "--group", Group, "--shards", Text(shards), "--partitions",
                Text(Partitions)],
            network?.Namespace(BrokerHost));
    }

    public string Bootstrap { get; private set; } = "";
    public TopicReader Reader { get; private set; } = null!;
    public IReadOnlyList<ClusterNode> Nodes => nodes;
    public string Pipeline => folder.File("pipeline.json");
    public int ShardCount => shards;

    /// <summary>True to lengthen the failure detector of the nodes that start from now on. Set it unless the test needs a failover.</summary>
    public bool ToleratesPauses { get; set; }

    /// <summary>Returns further environment variables for a node name.</summary>
    public Func<string, IEnumerable<(string Name, string Value)>> VariablesOf { get; set; } = _ => [];

    /// <summary>The nodes' SQLite file, which is used with a real Kafka.</summary>
    public string Database => folder.File("cluster.db");

    /// <param name="network">The hosts for the broker and for every node, or null to run everything on the local host.</param>
    public static async Task<Cluster> StartAsync(Func<TestFolder, string, string> store, HostNetwork? network = null, int shards = Shards)
    {
        var cluster = new Cluster(store, network, shards);
        try
        {
            const string announced = "bootstrap: ";
            var line = await cluster.broker!.LineAsync(text => text.StartsWith(announced, StringComparison.Ordinal), StartLimit);
            cluster.Bootstrap = line[announced.Length..];
            if (network is not null) cluster.Forward(null, network);
            cluster.Reader = await TopicReader.StartAsync(
                cluster.Bootstrap, new[] { Feed, Evaluation, Guidance, DeadLetters }.Select(topic => KeyValuePair.Create(topic, Partitions)));
            return cluster;
        }
        catch
        {
            await cluster.DisposeAsync();
            throw;
        }
    }

    /// <summary>Starts a cluster on a real Kafka, and replaces all its topics with those of the pipeline.</summary>
    /// <param name="readsFeed">True if the test's reader also consumes the feed topic, which must then not be trimmed.</param>
    /// <param name="settings">Additional node settings, which override the common ones. Without store.url, the nodes share a SQLite file.</param>
    public static Task<Cluster> StartOnAsync(KafkaServer kafka, string pipeline = PipelineText, bool readsFeed = true, params string[] settings) =>
        PrepareTopicsAsync(new Cluster(kafka, pipeline, ["kafka.consumer.session.timeout.ms=6000", .. settings]), kafka, readsFeed);

    /// <summary>Starts a cluster whose nodes run on their own hosts, and keep a history. The settings must name the brokers and the store.</summary>
    public static Task<Cluster> StartOnHostsAsync(KafkaServer kafka, HostNetwork network, params string[] settings)
    {
        var pipeline = PipelineText.Replace("""["FEED"],""", """["FEED"], "history": "1h",""", StringComparison.Ordinal);
        return PrepareTopicsAsync(new Cluster(kafka, pipeline, settings, network), kafka, readsFeed: true);
    }

    private static async Task<Cluster> PrepareTopicsAsync(Cluster cluster, KafkaServer kafka, bool readsFeed)
    {
        try
        {
            var topics = new[] { Feed, Evaluation, Guidance, DeadLetters }.Select(topic => KeyValuePair.Create(topic, Partitions)).ToList();
            using var admin = new KafkaAdmin(kafka.Bootstrap);
            await admin.DeleteAllAsync();
            foreach (var (topic, partitions) in topics) await admin.CreateAsync(topic, partitions);
            cluster.Reader = await TopicReader.StartAsync(new KafkaClientOptions { BootstrapServers = cluster.Bootstrap },
                topics.Where(topic => readsFeed || topic.Key != Feed));
            return cluster;
        }
        catch
        {
            await cluster.DisposeAsync();
            throw;
        }
    }

    /// <summary>Starts a new node or restarts a node that has exited. Does not wait for the node.</summary>
    /// <param name="crashAt">See <see cref="CrashPoint.Variable"/>.</param>
    /// <param name="store">The store setting, if this node uses a different store than the other nodes.</param>
    /// <param name="program">See
    /// <see cref="AnalyticsProcess.Start(string, IReadOnlyList{ValueTuple{string, string}}, IReadOnlyList{string}, string?, string?)"/>.</param>
    /// <param name="more">Settings for this node only.</param>
    public ClusterNode StartNode(string name, string? crashAt = null, string? store = null, string? program = null, params IReadOnlyList<string> more)
    {
        var found = nodes.Find(node => node.Name == name);
        if (found is null)
        {
            if (network is not null && broker is not null) Forward(name, network);
            var http = network?.NewHttpClient(OperatorHost, Waiting.Timeout) ?? new HttpClient { Timeout = Waiting.Timeout };
            if (network is not null) http.DefaultRequestHeaders.Authorization = new AuthenticationHeaderValue("Bearer", Token);
            nodes.Add(found = new ClusterNode(name, http));
        }

        // The number differs between nodes and restarts. Another program is an earlier release, which has no such setting.
        if (program is null) more = [$"executors={Text(ExecutorCounts[starts++ % ExecutorCounts.Length])}", .. more];
        List<(string, string)> environment = crashAt is null ? [] : [(CrashPoint.Variable, crashAt)];
        environment.AddRange(VariablesOf(name));
        if (ToleratesPauses) environment.Add((AkkaSettings.HeartbeatPauseVariable, "60"));
        var process = AnalyticsProcess.Start(folder.Path, environment, ["node", .. SettingsOf(name, store, more)], network?.Namespace(name), program);
        found.Attach(process);
        return found;
    }

    /// <summary>Starts a node, and waits until it has died at the crash point.</summary>
    public async Task CrashAsync(string name, string point, params IReadOnlyList<string> more)
    {
        var node = StartNode(name, point, more: more);
        (await node.Process.ExitAsync(Waiting.Timeout)).ShouldBe(128 + (int)Signal.Kill, State());
    }

    /// <summary>Changes the number of shards while no node runs. Returns the command's output.</summary>
    public async Task<string> ReshardAsync(int count)
    {
        using var command = AnalyticsProcess.Start(folder.Path, ["store", "reshard", Text(count), .. SettingsOf("reshard", null, [])]);
        (await command.ExitAsync(StartLimit)).ShouldBe(0, command.State());
        return command.Output;
    }

    /// <summary>Runs a command with a node's settings, on that node's host.</summary>
    public async Task<(int ExitCode, string Output)> RunAsync(string node, IReadOnlyList<string> command, params IReadOnlyList<string> more)
    {
        using var process = AnalyticsProcess.Start(folder.Path, [], [.. command, .. SettingsOf(node, null, more)], network?.Namespace(node));
        return (await process.ExitAsync(StartLimit), process.Output + process.Errors);
    }

    /// <summary>Returns the output of <c>cluster status</c> on the operator's host.</summary>
    public async Task<string> StatusAsync(ClusterNode asked)
    {
        using var process = AnalyticsProcess.Start(
            folder.Path, [("ANALYTICS_TOKEN", Token)], ["cluster", "status", "--address", (await asked.ApiAsync())!.Authority], network?.Namespace(OperatorHost));
        await process.ExitAsync(StartLimit);
        return process.Output + process.Errors;
    }

    /// <summary>Waits until a node has started.</summary>
    public Task StartedAsync(ClusterNode node) => Wait.UntilAsync(
        () =>
        {
            CheckRunning([node]);
            return node.Logged("NodeStarted: ") > 0;
        },
        StartLimit, () => $"{node.Name} has started, which {node.Process.State()}").AsSetupAsync();

    /// <summary>Waits until every shard runs on one of these nodes, and each of them has some.</summary>
    public async Task SettledAsync(TimeSpan limit, params IReadOnlyList<ClusterNode> on)
    {
        try
        {
            await Wait.UntilAsync(
                async () =>
                {
                    CheckRunning(on);
                    var owned = await Task.WhenAll(on.Select(node => node.RunningShardsAsync()));
                    return owned.All(shards => shards.Count > 0) && owned.SelectMany(running => running).Order().SequenceEqual(Enumerable.Range(0, shards));
                },
                limit, () => $"all shards run on {string.Join(", ", on.Select(node => node.Name))}, of which\n{StateOf(on)}").AsSetupAsync();
        }
        catch (TimeoutException)
        {
            await Task.WhenAll(on.Select(node => node.LogStatusAsync()));
            throw;
        }
    }

    /// <summary>Waits until the last module has produced this many uploads, which shows that records are processed end to end.</summary>
    public Task UploadedAsync(int uploads, TimeSpan limit) => Wait.UntilAsync(
        () => Reader.CountOf(Guidance) >= uploads, limit, () => $"{uploads} uploads to {Guidance}; {State()}");

    /// <summary>Waits for this many further uploads of the last module.</summary>
    public Task FlowsAsync(int uploads) => UploadedAsync(Reader.CountOf(Guidance) + uploads, Waiting.Timeout);

    public Task CreateTopicAsync(string name, int partitions) =>
        broker!.AskAsync($"topic {name} {Text(partitions)}", line => line == $"topic {name} has {Text(partitions)} partitions", StartLimit);

    /// <summary>The forwarders through which a host reaches the brokers.</summary>
    public IEnumerable<Forwarder> ForwardersOf(string host) => forwarders.Where(one => one.Host == host).Select(one => one.Forwarder);

    public string BrokerState() => broker is null ? kafka!.State() : $"broker {broker.State()}";

    public string State() => StateOf(nodes);

    public async ValueTask DisposeAsync()
    {
        foreach (var node in nodes) node.Dispose();
        foreach (var (_, forwarder) in forwarders) forwarder.Dispose();
        if (Reader is not null) await Reader.DisposeAsync();
        broker?.Dispose();
        folder.Dispose();
    }

    private static string StateOf(IEnumerable<ClusterNode> shown) => string.Join('\n', shown.Select(node => $"{node.Name} {node.Process.State()}"));

    // A node that has crashed must fail the test at once. Otherwise the wait would time out, and the test would be repeated.
    private static void CheckRunning(IEnumerable<ClusterNode> awaited)
    {
        foreach (var node in awaited.Where(node => node.Process.HasEnded)) Assert.Fail($"{node.Name} {node.Process.State()}");
    }

    private IEnumerable<string> SettingsOf(string name, string? ownStore, IReadOnlyList<string> more)
    {
        string[] all =
        [
            $"group={Group}", $"nodeId={name}", $"pipeline={Pipeline}", $"shards={Text(shards)}", ownStore ?? store(name),
            $"kafka.bootstrapServers={Bootstrap}",
            .. network is null ? ["http.port=0"] : new[] { $"http.host={network.Address(name)}", $"http.port={Text(ApiPort)}", $"cluster.token={Token}" },
            "metrics.port=0", "log.format=json", "log.level=INFO", "stopDeadlineSeconds=40", "commitIntervalSeconds=1",
            .. settings, .. more,
        ];
        return all.SelectMany(setting => new[] { "--set", setting });
    }

    // The brokers advertise 127.0.0.1, so every host forwards those ports. Between hosts, the ports are on the address of the broker's host.
    private void Forward(string? host, HostNetwork hosts)
    {
        foreach (var port in Bootstrap.Split(',').Select(broker => int.Parse(broker.Split(':')[1], CultureInfo.InvariantCulture)))
        {
            var own = new IPEndPoint(IPAddress.Loopback, port);
            var between = new IPEndPoint(hosts.Address(BrokerHost), port);
            if (host is null)
            {
                forwarders.Add((BrokerHost, new Forwarder(hosts, BrokerHost, between, BrokerHost, own)));
                forwarders.Add(("", new Forwarder(hosts, null, own, BrokerHost, own)));
            }
            else
            {
                forwarders.Add((host, new Forwarder(hosts, host, own, host, between)));
            }
        }
    }

    private static string Text(int number) => number.ToString(CultureInfo.InvariantCulture);

    /// <summary>One node of the cluster, across all restarts of its process.</summary>
    internal sealed partial class ClusterNode(string name, HttpClient http) : IDisposable
    {
        // The output lines of the node's earlier processes.
        private readonly List<string> earlier = [];
        private AnalyticsProcess? process;
        private Uri? api;

        public string Name => name;
        public AnalyticsProcess Process => process ?? throw new InvalidOperationException($"{name} was not started");

        /// <summary>Returns the number of log lines of the current process that contain the text.</summary>
        public int Logged(string text) => Process.Output.Split('\n').Count(line => line.Contains(text, StringComparison.Ordinal));

        /// <summary>The output lines of all the node's processes, in order.</summary>
        public IEnumerable<string> AllLines => earlier.Concat(Process.Output.Split('\n'));

        public void Attach(AnalyticsProcess started)
        {
            if (process is not null) earlier.AddRange(process.Output.Split('\n'));
            process?.Dispose();
            process = started;
            api = null;
        }

        /// <summary>Returns the shards that the node reports as running, or an empty list if the node does not respond.</summary>
        public async Task<IReadOnlyList<int>> RunningShardsAsync()
        {
            if (await GetAsync("api/v1/shards?scope=node") is not { ValueKind: JsonValueKind.Array } shards) return [];
            return [.. shards.EnumerateArray().Where(shard => shard.GetProperty("phase").GetString() == "running")
                .Select(shard => shard.GetProperty("shard").GetInt32())];
        }

        /// <summary>Saves the node's view of the cluster with the logs. A log does not show whether a node without shards is a member.</summary>
        public async Task LogStatusAsync()
        {
            var log = new TestLog($"{name}-status");
            foreach (var path in new[] { "health?scope=node", "api/v1/status", "api/v1/nodes", "api/v1/shards" }) log.Write($"{path}: {await GetAsync(path)}");
        }

        /// <summary>Returns a station's results from the history, or an empty list if the node reports an error or does not respond.</summary>
        public async Task<List<JsonElement>> HistoryAsync(string station) =>
            await GetAsync($"api/v1/stations/{station}/history?limit=10000") is { } page && page.TryGetProperty("results", out var results)
                ? [.. results.EnumerateArray()]
                : [];

        /// <summary>Returns a document from the node's API regardless of the status code, or null if the node does not respond.</summary>
        public async Task<JsonElement?> GetAsync(string path)
        {
            try
            {
                if (await ApiAsync() is not { } root) return null;
                using var limit = new CancellationTokenSource(PollLimit);
                using var response = await http.GetAsync(new Uri(root, path), limit.Token);
                return JsonDocument.Parse(await response.Content.ReadAsStringAsync()).RootElement;
            }
            catch (Exception silent) when (silent is HttpRequestException or OperationCanceledException or IOException or JsonException)
            {
                return null;
            }
        }

        /// <summary>Returns the values of all series of a metric.</summary>
        public async Task<IReadOnlyList<double>> MetricAsync(string name)
        {
            var started = await Process.LineAsync(text => text.Contains("\"event\":\"HttpStarted\"", StringComparison.Ordinal), StartLimit);
            var text = await http.GetStringAsync(new Uri(new Uri(ApiAddress().Matches(started)[1].Value), "metrics"));
            return [.. text.Split('\n').Where(line => line.Split('{', ' ')[0] == name)
                .Select(line => double.Parse(line[(line.LastIndexOf('}') + 1)..].Split(' ')[1], CultureInfo.InvariantCulture))];
        }

        /// <summary>Sends a command to the node's API, asserts that it is accepted, and returns the response.</summary>
        public async Task<JsonElement> PostAsync(string path, string json)
        {
            using var content = new StringContent(json, System.Text.Encoding.UTF8, "application/json");
            using var response = await http.PostAsync(new Uri((await ApiAsync()).ShouldNotBeNull(), path), content);
            var body = await response.Content.ReadAsStringAsync();
            response.IsSuccessStatusCode.ShouldBeTrue(body);
            return JsonDocument.Parse(body).RootElement;
        }

        public async Task<int> EndAsync(Signal signal)
        {
            Process.Send(signal);
            return await Process.ExitAsync(StartLimit);
        }

        /// <summary>Stops the node with SIGTERM, and asserts a clean exit.</summary>
        public async Task StopAsync() => (await EndAsync(Signal.Terminate)).ShouldBe(0, Process.State());

        public void Dispose()
        {
            process?.Dispose();
            http.Dispose();
        }

        public async Task<Uri?> ApiAsync()
        {
            if (api is not null || Process.HasExited) return api;
            var line = await Process.LineAsync(text => text.Contains("\"event\":\"HttpStarted\"", StringComparison.Ordinal), StartLimit);
            return api = new Uri(ApiAddress().Match(line).Value);
        }

        [GeneratedRegex(@"http://[0-9.]+:[0-9]+/")]
        private static partial Regex ApiAddress();
    }
}
