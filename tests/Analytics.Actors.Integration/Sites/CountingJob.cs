using System.Text.Json;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Integration.Support;
using Analytics.Actors.Kafka;
using Analytics.Actors.Tests;
using Confluent.Kafka;

namespace Analytics.Actors.Integration.Sites;

/// <summary>The result of one station for one round, and the batch that carried it.</summary>
/// <param name="Count">The number of records that the station's private state has counted.</param>
internal sealed record RoundResult(string BatchId, bool IsComplete, string Station, int Round, int Count);

/// <summary>
/// A pipeline with its own group on the brokers of two sites. Each gateway sends one record per round with all of its stations. A Python module counts
/// the records of a station in its private state, so the count equals the round only if every record was applied once.
/// </summary>
internal sealed class CountingJob : IDisposable
{
    private const string Module = """
        def count(station_id, i, state, settings):
            state["n"] = state.get("n", 0) + 1
            return {"round": i["round"], "n": state["n"]}
        """;

    private readonly TestFolder folder = new();
    private readonly List<SiteNode> nodes = [];
    private readonly long createdMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();

    public string Group { get; init; } = $"sites-{Guid.NewGuid():N}"[..14];
    public string Topic { get => field ?? $"{Group}-in"; init; }
    public string Output => $"{Group}-out";
    public int Partitions { get; init; } = 2;
    public int Shards { get; init; } = 4;
    public int Gateways { get; init; } = 4;
    public int StationsPerGateway { get; init; } = 10;

    /// <summary>The time between the timestamps of two rounds.</summary>
    public int StepMs { get; init; } = 1_000;

    /// <summary>The age of round 0 when the job is created.</summary>
    public TimeSpan Age { get; init; } = TimeSpan.FromMinutes(2);

    /// <summary>True to send each gateway's only station under its id, to the partition of its shard.</summary>
    public bool IsKeyed { get; init; }

    /// <summary>The number of milliseconds in one unit of the Kafka timestamps.</summary>
    public int TimestampUnitMs { get; init; } = 1;

    public string Folder => folder.Path;

    /// <summary>A SQLite path or a PostgreSQL connection string.</summary>
    public string Store { get => field ?? folder.File("store.db"); set; }

    public async Task CreateTopicsAsync(params KafkaServer[] servers)
    {
        Directory.CreateDirectory(folder.File("modules"));
        await File.WriteAllTextAsync(folder.File("modules/job.py"), Module);
        await File.WriteAllTextAsync(folder.File("pipeline.json"), $$"""
            {
              "timeZone": "+00:00",
              "topics": { "{{Topic}}": { "envelope": "list", "fields": ["round"], "start": "earliest", "keyed": {{(IsKeyed ? "true" : "false")}} } },
              "modules": {
                "count": {
                  "topics": ["{{Topic}}"], "code": "python:job:count", "output": "{{Output}}", "callTimeout": "5min", "history": "1d",
                  "batch": { "kind": "record", "deadline": "5min" }
                }
              }
            }
            """);
        foreach (var server in servers)
        {
            using var admin = new KafkaAdmin(server.Bootstrap);
            // To the broker, timestamps in seconds date from 1970, so its next retention check would delete their records.
            await admin.CreateAsync(Topic, Partitions, ("retention.ms", "-1"));
        }
    }

    /// <summary>Writes the configuration of a node that uses these brokers, and returns its path.</summary>
    /// <param name="store">Null for <see cref="Store"/>.</param>
    public string Configure(string brokers, string? store = null, string? name = null)
    {
        store ??= Store;
        var path = folder.File(name ?? $"{Guid.NewGuid():N}.json");
        File.WriteAllText(path, JsonSerializer.Serialize(new
        {
            group = Group,
            pipeline = folder.File("pipeline.json"),
            shards = Shards,
            kafka = new { bootstrapServers = brokers },
            store = store.EndsWith(".db", StringComparison.Ordinal) ? (object)new { path = store } : new { url = store },
            pools = new Dictionary<string, int> { ["default"] = 2 },
            commitIntervalSeconds = 2,
            metrics = new { port = 0 },
            grpc = new { enabled = false },
            cluster = new { host = "127.0.0.1", port = 0 },
        }));
        return path;
    }

    /// <param name="program">Another release, or null for the tested program.</param>
    public SiteNode Start(string id, string config, string? program = null, params string[] settings)
    {
        var port = FreePorts.Find(1);
        var overrides = settings.Concat([$"nodeId={id}", $"http.port={port}"]).SelectMany(setting => new[] { "--set", setting });
        nodes.Add(new SiteNode(AnalyticsProcess.Start(folder.Path, [], ["node", "--config", config, .. overrides], program: program), port));
        return nodes[^1];
    }

    /// <summary>Runs a command in a shell, so that it can have redirections. Returns its exit code and all of its output.</summary>
    public async Task<(int Code, string Text)> TryAsync(string arguments)
    {
        using var shell = AnalyticsProcess.Start(folder.Path, [], ["-c", $"{AnalyticsProcess.ShellCommand} {arguments}"], program: "bash");
        return (await shell.ExitAsync(Waiting.Timeout), shell.Output + shell.Errors);
    }

    public async Task<string> RunAsync(string arguments)
    {
        var (code, text) = await TryAsync(arguments);
        code.ShouldBe(0, text);
        return text;
    }

    public Task<string> SwitchAsync(KafkaServer to) => RunAsync($"store switch-brokers --config {Configure(to.Bootstrap)}");

    /// <summary>Sends the same records to any brokers, as a mirror would.</summary>
    /// <param name="isTransactional">True to send each round in a transaction, whose markers take offsets.</param>
    public void Send(KafkaServer server, int first, int last, bool isTransactional = false, bool isAborted = false)
    {
        var configuration = new ProducerConfig { BootstrapServers = server.Bootstrap, EnableIdempotence = true, TransactionalId = isTransactional ? Group : null };
        using var producer = new ProducerBuilder<string, string>(configuration).SetLogHandler((_, _) => { }).Build();
        if (isTransactional) producer.InitTransactions(Waiting.Timeout);
        for (var round = first; round <= last; round++)
        {
            if (isTransactional) producer.BeginTransaction();
            for (var gateway = 0; gateway < Gateways; gateway++) producer.Produce(PartitionOf(gateway), Record(gateway, round));
            producer.Flush(Waiting.Timeout).ShouldBe(0);
            if (isAborted) producer.AbortTransaction(Waiting.Timeout);
            else if (isTransactional) producer.CommitTransaction(Waiting.Timeout);
        }
    }

    /// <summary>Returns the results in the output topic, without the uploads that were sent twice.</summary>
    public async Task<List<RoundResult>> ResultsAsync(KafkaServer server) =>
    [
        .. from upload in (await UploadsAsync(server)).DistinctBy(record => record.Header("aa-origin"))
           let json = JsonElement.Parse(upload.Record.Value.Span)
           from station in json.GetProperty("stations").EnumerateArray()
           select new RoundResult(
               json.GetProperty("batch_id").GetString()!, upload.Header("aa-complete") == "true", station.GetProperty("station_id").GetString()!,
               station.GetProperty("round").GetInt32(), station.GetProperty("n").GetInt32()),
    ];

    public async Task<List<FetchedRecord>> UploadsAsync(KafkaServer server)
    {
        var kafka = new KafkaClientOptions { BootstrapServers = server.Bootstrap };
        using var lookup = new PositionLookup(kafka, "test", timeout: Waiting.Timeout);
        var partitions = Enumerable.Range(0, (await lookup.PartitionCountsAsync()).GetValueOrDefault(Output)).Select(number => new Core.TopicPartition(Output, number));
        var logs = await lookup.ReadAsync(partitions.ToDictionary(partition => partition, _ => (long?)null));
        using var reader = new RangeReader(kafka, "test", [.. logs.Select(log => new OffsetRange(log.Key, 0, log.Value.Log.High))], default);
        return [.. reader.TakeAll()];
    }

    /// <summary>Waits until the brokers together have a result of every station for these rounds, and checks all of their results.</summary>
    public async Task<List<RoundResult>> ExpectAsync(int first, int last, params KafkaServer[] servers)
    {
        List<RoundResult> results = [];
        await Wait.UntilAsync(HasAllAsync, Waiting.Timeout, () => $"rounds {first} to {last}; {string.Join('\n', nodes.Select(node => node.Process.State()))}");
        results.Where(result => result.Count != result.Round).Take(5).ShouldBeEmpty("every record counts once");
        results.Where(result => !result.IsComplete).Take(5).ShouldBeEmpty("batches end whole");
        var records = results.GroupBy(result => result.BatchId, result => (Gateway: result.Station.Split('-')[0], result.Round));
        records.Where(batch => batch.Distinct().Count() > 1).Select(batch => batch.Key).ShouldBeEmpty("a batch id names one record");
        return results;

        async Task<bool> HasAllAsync()
        {
            results.Clear();
            foreach (var server in servers) results.AddRange(await ResultsAsync(server));
            var found = results.Where(result => result.Round >= first && result.Round <= last).DistinctBy(result => (result.Station, result.Round));
            return found.Count() == (last - first + 1) * Gateways * StationsPerGateway;
        }
    }

    public DateTime TimeOf(int round) => DateTime.UnixEpoch.AddMilliseconds(createdMs - (long)Age.TotalMilliseconds + (round * StepMs));

    public void Dispose()
    {
        nodes.ForEach(node => node.Dispose());
        folder.Dispose();
    }

    private string KeyOf(int gateway) => IsKeyed ? $"S{gateway}-0" : $"G{gateway}";

    private TopicPartition PartitionOf(int gateway) => new(Topic, IsKeyed ? Murmur2.Partition(KeyOf(gateway), Partitions) : gateway % Partitions);

    private Message<string, string> Record(int gateway, int round) => new()
    {
        Key = KeyOf(gateway),
        Timestamp = new Timestamp(Timestamp.DateTimeToUnixTimestampMs(TimeOf(round)) / TimestampUnitMs, TimestampType.CreateTime),
        Value = $"[{string.Join(',', Enumerable.Range(0, StationsPerGateway).Select(number => $$"""{"stationId":"S{{gateway}}-{{number}}","round":{{round}}}"""))}]",
    };
}
