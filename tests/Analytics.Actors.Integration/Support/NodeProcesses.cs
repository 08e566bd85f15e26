using System.Globalization;
using System.Net;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Analytics.Actors.Tests;

namespace Analytics.Actors.Integration.Support;

/// <summary>
/// Runs the broker and a node as processes. The pipeline is the shipped one with two changes: batches wait for all of their stations however long a
/// node is down, and modules are called only when their required input is present.
/// </summary>
internal sealed partial class NodeProcesses : IAsyncDisposable
{
    public const string Group = "itp";
    public const int Shards = 8;
    public const int Partitions = 4;
    public const string Load = "MODULE-OUTPUT-LOAD_PREDICTION";
    public const string Evaluation = "MODULE-OUTPUT-EVALUATION_MODEL";
    public const string Guidance = "MODULE-OUTPUT-STATION_GUIDANCE";
    public const string DeadLetters = Group + ".dead-letters";
    private const string Calendar = "SCHEDULE-ENVIRONMENT-CALENDAR";
    private static readonly TimeSpan StartLimit = TimeSpan.FromSeconds(180);
    private static readonly TimeSpan StopLimit = TimeSpan.FromSeconds(90);
    private static readonly TimeSpan ResponseLimit = TimeSpan.FromSeconds(60);

    private readonly TestFolder folder = new();
    private readonly AnalyticsProcess broker;
    private readonly HttpClient http = new() { Timeout = ResponseLimit };
    private readonly IReadOnlyList<(string Name, string Value)> environment;
    private AnalyticsProcess? node;
    private Uri? api;

    private NodeProcesses(IReadOnlyList<(string Name, string Value)> environment, bool hasHistory)
    {
        this.environment = environment;
        WritePipeline(Pipeline, hasHistory);
        broker = AnalyticsProcess.Start(
            folder.Path, "broker", "--port", "0", "--brokers", "3", "--pipeline", Pipeline, "--group", Group, "--shards", $"{Shards}", "--partitions",
            $"{Partitions}");
    }

    public string Bootstrap { get; private set; } = "";
    public SourceProducer Producer { get; private set; } = null!;
    public TopicReader Reader { get; private set; } = null!;
    public string Database => folder.File("node.db");
    public AnalyticsProcess Node => node ?? throw new InvalidOperationException("no node was started");

    private string Pipeline => folder.File("pipeline.json");

    /// <param name="environment">Additional environment variables for the node.</param>
    public static Task<NodeProcesses> StartAsync(params IReadOnlyList<(string Name, string Value)> environment) => StartAsync(true, environment);

    /// <param name="hasHistory">False removes the result history from the shipped pipeline.</param>
    /// <param name="environment">Additional environment variables for the node.</param>
    public static async Task<NodeProcesses> StartAsync(bool hasHistory, params IReadOnlyList<(string Name, string Value)> environment)
    {
        var processes = new NodeProcesses(environment, hasHistory);
        try
        {
            const string announced = "bootstrap: ";
            var line = await processes.broker.LineAsync(text => text.StartsWith(announced, StringComparison.Ordinal), StartLimit);
            processes.Bootstrap = line[announced.Length..];
            processes.Bootstrap.Split(',').Length.ShouldBe(3);
            processes.Producer = new SourceProducer(processes.Bootstrap, Partitions);
            processes.Reader = await TopicReader.StartAsync(
                processes.Bootstrap, new[] { Load, Evaluation, Guidance, DeadLetters }.Select(topic => KeyValuePair.Create(topic, Partitions)));
            await processes.StartNodeAsync();
            return processes;
        }
        catch
        {
            await processes.DisposeAsync();
            throw;
        }
    }

    /// <summary>Starts or restarts the node on the same database, and waits until it reports that it is ready and healthy.</summary>
    public async Task StartNodeAsync()
    {
        var isRestart = node is not null;
        node?.Dispose();
        string[] settings =
        [
            $"group={Group}", "nodeId=itp-1", $"pipeline={Pipeline}", $"shards={Shards}", $"store.path={Database}", $"kafka.bootstrapServers={Bootstrap}",
            "http.port=0", "metrics.port=0", "log.format=json", "stopDeadlineSeconds=60", $"executors={(isRestart ? 2 : 3)}",
            // The embedded broker responds to an empty fetch only after this wait, and detects a dead member only by its session timeout.
            "kafka.consumer.fetch.wait.max.ms=2", "kafka.consumer.session.timeout.ms=4000", "kafka.consumer.heartbeat.interval.ms=500",
        ];
        node = AnalyticsProcess.Start(folder.Path, environment, ["node", .. settings.SelectMany(setting => new[] { "--set", setting })]);
        var line = await node.LineAsync(text => text.Contains("\"event\":\"HttpStarted\"", StringComparison.Ordinal), StartLimit);
        api = new Uri(ApiAddress().Match(JsonDocument.Parse(line).RootElement.GetProperty("message").GetString()!).Value);
        await Wait.UntilAsync(async () => await StatusAsync("health/ready") == HttpStatusCode.OK, StartLimit, () => $"the node is ready, which {node.State()}")
            .AsSetupAsync();
        await Wait.UntilAsync(
            async () => (await GetAsync("health")).GetProperty("status").GetString() == "healthy", StartLimit, () => $"the node is healthy; it {node.State()}")
            .AsSetupAsync();
    }

    /// <summary>
    /// Sends the calendar and waits until every shard has applied it. Kafka does not order records of different topics, and a calendar that arrives
    /// after a station's records does not trigger the modules that were waiting for it.
    /// </summary>
    public async Task<Acknowledged> SendCalendarAsync()
    {
        var sent = await Producer.SendAsync(Calendar, null, """{"calendar":[{"date":"2023-04-01","isHoliday":0,"isWeekend":1}]}""");
        await Wait.UntilAsync(
            async () => (await GetAsync("api/v1/counters")).TryGetProperty("parts_applied", out var applied)
                && applied.TryGetProperty(Calendar, out var count) && count.GetInt64() == Shards,
            StartLimit, () => $"every shard has applied the calendar; the node {Node.State()}");
        return sent;
    }

    /// <summary>Formats the start of an hour as stations do: without an offset, in the time zone of the shipped pipeline.</summary>
    public static string LocalHour(DateTimeOffset time) => time.ToOffset(TimeSpan.FromHours(8)).ToString("yyyy-MM-dd HH:00:00", CultureInfo.InvariantCulture);

    /// <summary>The host:port of the node's API, in the form that commands accept.</summary>
    public string Address => api!.Authority;

    /// <summary>Returns the JSON body of a GET request with any status code, because an unhealthy node answers /health with 503.</summary>
    public async Task<JsonElement> GetAsync(string path)
    {
        using var response = await http.GetAsync(new Uri(api!, path));
        return JsonDocument.Parse(await response.Content.ReadAsStringAsync()).RootElement;
    }

    private async Task<HttpStatusCode> StatusAsync(string path)
    {
        using var response = await http.GetAsync(new Uri(api!, path));
        return response.StatusCode;
    }

    [GeneratedRegex(@"http://[0-9.]+:[0-9]+/")]
    private static partial Regex ApiAddress();

    /// <summary>Stops the node with SIGTERM and returns its exit code.</summary>
    public async Task<int> StopNodeAsync()
    {
        Node.Send(Signal.Terminate);
        return await Node.ExitAsync(StopLimit);
    }

    /// <summary>Kills the node with SIGKILL and waits until it has exited.</summary>
    public async Task KillNodeAsync()
    {
        Node.Send(Signal.Kill);
        await Node.ExitAsync(StopLimit);
    }

    public Task BrokerDownAsync(int number) => broker.AskAsync($"down {number}", line => line == $"broker {number} is down", ResponseLimit);

    public Task BrokerUpAsync(int number) => broker.AskAsync($"up {number}", line => line == $"broker {number} is up", ResponseLimit);

    public async ValueTask DisposeAsync()
    {
        node?.Dispose();
        if (Reader is not null) await Reader.DisposeAsync();
        Producer?.Dispose();
        broker.Dispose();
        http.Dispose();
        folder.Dispose();
    }

    /// <summary>Rewrites the pipeline file.</summary>
    public void ChangePipeline(Func<string, string> change) => File.WriteAllText(Pipeline, change(File.ReadAllText(Pipeline)));

    private static void WritePipeline(string file, bool hasHistory)
    {
        var pipeline = ShippedPipeline.Read();
        foreach (var name in new[] { "load_prediction", "evaluation_model", "station_guidance" })
        {
            var module = pipeline.Module(name);
            module["batch"] = new JsonObject { ["kind"] = "record", ["deadline"] = "10min" };
            module["callTimeout"] = "10min";
            module["onIncomplete"] = "wait";
            if (name == "station_guidance") module["requires"] = new JsonArray(Load, Evaluation);
        }

        if (!hasHistory) pipeline.Module("load_prediction").Remove("history");
        File.WriteAllText(file, pipeline.ToJsonString());
    }
}
