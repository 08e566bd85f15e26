using System.Data.Common;
using System.Globalization;
using System.Text.Json;
using Analytics.Actors.Tests;

namespace Analytics.Actors.Integration.Support;

/// <summary>One node of any release and its embedded broker, as two processes. It uses only the released configuration keys and routes.</summary>
internal sealed class ProgramNode : IDisposable
{
    public const int Shards = 16, Partitions = 8;

    private const string Group = "load", BootstrapLine = "bootstrap: ";

    private readonly TestFolder folder = new();
    private readonly string? program;
    private readonly string[] settings;
    private AnalyticsProcess? broker, process;
    private HttpClient? http;
    private Uri? metrics;

    private ProgramNode(string? program, string? postgreSql, string[] settings)
    {
        this.program = program;
        this.settings = settings;
        PostgreSql = postgreSql;
    }

    /// <summary>The connection string of the store, or null if the store is <see cref="SqliteFile"/>.</summary>
    public string? PostgreSql { get; }

    public string SqliteFile => folder.File("node.db");
    public string PipelineFile => folder.File("pipeline.json");
    public string Bootstrap { get; private set; } = "";
    public AnalyticsProcess Process => process!;
    public Uri Address => http!.BaseAddress!;

    /// <param name="program">The program of the node, or null for the tested program.</param>
    public static async Task<ProgramNode> StartAsync(string? program, string pipeline, bool isPostgreSql = false, params string[] settings)
    {
        var node = new ProgramNode(program, isPostgreSql ? await SharedPostgreSql.CreateDatabaseAsync() : null, settings);
        try
        {
            await File.WriteAllTextAsync(node.PipelineFile, pipeline);
            await node.StartBrokerAsync();
            await node.StartAsync();
            return node;
        }
        catch
        {
            node.Dispose();
            throw;
        }
    }

    public async Task StartAsync()
    {
        var config = folder.File("node.json");
        await File.WriteAllTextAsync(config, JsonSerializer.Serialize(new
        {
            group = Group,
            nodeId = "load-1",
            pipeline = PipelineFile,
            shards = Shards,
            kafka = new
            {
                bootstrapServers = Bootstrap,
                consumer = new Dictionary<string, string> { ["session.timeout.ms"] = "4000", ["heartbeat.interval.ms"] = "500", ["fetch.wait.max.ms"] = "5" },
            },
            store = PostgreSql is null ? (object)new { path = SqliteFile } : new { url = PostgreSql },
            pools = new Dictionary<string, int> { ["default"] = 4 },
            http = new { host = "127.0.0.1", port = 0 },
            metrics = new { host = "127.0.0.1", port = 0 },
            log = new { level = "INFO", format = "json" },
        }));
        process?.Dispose();
        http?.Dispose();
        var overrides = settings.SelectMany(setting => new[] { "--set", setting });
        process = AnalyticsProcess.Start(folder.Path, [], ["node", "--config", config, .. overrides], program: program);
        var started = await process.LineAsync(line => line.Contains("HttpStarted", StringComparison.Ordinal), Waiting.Timeout);
        Uri[] addresses = [.. started.Split("http://")[1..3].Select(text => new Uri($"http://{text.Split('/')[0]}"))];
        http = new HttpClient { BaseAddress = addresses[0] };
        metrics = new Uri(addresses[1], "/metrics");
        await UntilAsync(IsReadyAsync).AsSetupAsync();
    }

    public async Task StopAsync()
    {
        Process.Send(Signal.Terminate);
        (await Process.ExitAsync(Waiting.Timeout)).ShouldBe(0, Process.State());
    }

    public DbConnection OpenStore() => PostgreSql is null ? StoreConnection.ToSqlite(SqliteFile) : StoreConnection.ToPostgreSql(PostgreSql);

    public Task UntilAsync(Func<Task<bool>> condition) => Wait.UntilAsync(condition, Waiting.Timeout, Process.State);

    public Task<string> MetricsAsync() => http!.GetStringAsync(metrics);

    public async Task<JsonElement> GetAsync(string route, CancellationToken cancellation = default) =>
        JsonElement.Parse(await http!.GetStringAsync(new Uri(route, UriKind.Relative), cancellation));

    /// <summary>Returns the number of records that the node has not read.</summary>
    public async Task<long> LagAsync(CancellationToken cancellation = default) => (await GetAsync("/api/v1/sources", cancellation)).EnumerateArray()
        .Sum(source => source.GetProperty("lag") is { ValueKind: JsonValueKind.Number } value ? value.GetInt64() : 0);

    /// <summary>Returns the number of station events that the shards have applied.</summary>
    public async Task<long> AppliedAsync() =>
        (await GetAsync("/api/v1/marks?limit=10000")).EnumerateArray().Sum(mark => mark.GetProperty("applied_count").GetInt64());

    public double ResidentMegabytes()
    {
        var line = File.ReadLines($"/proc/{Process.Id}/status").First(text => text.StartsWith("VmRSS:", StringComparison.Ordinal));
        return long.Parse(line.Split(' ', StringSplitOptions.RemoveEmptyEntries)[1], CultureInfo.InvariantCulture) / 1024.0;
    }

    public void Dispose()
    {
        http?.Dispose();
        process?.Dispose();
        broker?.Dispose();
        folder.Dispose();
    }

    private async Task StartBrokerAsync()
    {
        broker = AnalyticsProcess.Start(
            folder.Path, "broker", "--port", "0", "--brokers", "1", "--pipeline", PipelineFile, "--group", Group, "--shards", $"{Shards}",
            "--partitions", $"{Partitions}");
        var line = await broker.LineAsync(line => line.StartsWith(BootstrapLine, StringComparison.Ordinal), Waiting.Timeout);
        Bootstrap = line[BootstrapLine.Length..];
    }

    private async Task<bool> IsReadyAsync()
    {
        try
        {
            return (await http!.GetAsync(new Uri("/health/ready", UriKind.Relative))).IsSuccessStatusCode;
        }
        catch (HttpRequestException)
        {
            return false;
        }
    }
}
