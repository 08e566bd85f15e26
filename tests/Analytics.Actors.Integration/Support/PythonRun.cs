using System.Diagnostics;
using System.Text;
using System.Text.Json;
using Analytics.Actors.Charging;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Kafka.Embedded;
using Analytics.Actors.Modules.Code;
using Analytics.Actors.Modules.Workers;

namespace Analytics.Actors.Integration.Support;

/// <summary>A node with two Python modules whose code the test supplies, and a reader for the uploads of the first module.</summary>
internal sealed class PythonRun : IAsyncDisposable
{
    private static readonly TimeSpan Period = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan ReadLimit = TimeSpan.FromSeconds(180);

    private const string Pipeline = """
        {
          "topics": { "MEASURED": { "envelope": "list" }, "HANGING": { "envelope": "list" } },
          "modules": {
            "patient": { "topics": ["MEASURED"], "code": "python:patient:f" },
            "hanging": { "topics": ["HANGING"], "code": "python:hanging:f", "callTimeout": "10min", "batch": { "kind": "record", "deadline": "10min" } }
          }
        }
        """;

    private readonly PipelineConfiguration pipeline = ChargingPipeline.Read(Encoding.UTF8.GetBytes(Pipeline), "python.json").Configuration!;
    private readonly EmbeddedBroker broker;
    private readonly TestFolder folder = new();
    private int flowed;

    private PythonRun()
    {
        broker = TestNode.StartBroker(pipeline);
        Producer = new SourceProducer(broker.BootstrapServers, TestNode.Partitions);
    }

    public SourceProducer Producer { get; }
    public TopicReader Reader { get; private set; } = null!;
    public TestNode Node { get; private set; } = null!;

    public static async Task<PythonRun> StartAsync(string patient, string hanging)
    {
        var run = new PythonRun();
        try
        {
            await System.IO.File.WriteAllTextAsync(run.folder.File("patient.py"), patient);
            await System.IO.File.WriteAllTextAsync(run.folder.File("hanging.py"), hanging);
            run.Reader = await TopicReader.StartAsync(run.broker.BootstrapServers, [KeyValuePair.Create("MODULE-OUTPUT-PATIENT", TestNode.Partitions)]);
            var options = TestNode.Options(run.broker.BootstrapServers, run.folder.File("node.db")) with
            {
                // A node waits half of this time for a call that hangs.
                StopDeadlineSeconds = 40,
                Workers = new Dictionary<string, WorkerLimits> { ["default"] = new(2, 4) },
                Code = new CodeOptions { Folders = [Path.GetDirectoryName(run.folder.File("patient.py"))!] },
            };
            run.Node = await TestNode.StartAsync(options, run.pipeline);
            return run;
        }
        catch
        {
            await run.DisposeAsync();
            throw;
        }
    }

    public WorkerGroup Workers(string module) => ((PythonModule)Node.Host.Context.Modules.All[module]).Workers;

    public string File(string name) => folder.File(name);

    /// <summary>Sends a record for one station and returns the value <c>n</c> of the module's result.</summary>
    public async Task<int> AskAsync()
    {
        var sent = await Producer.SendAsync("MEASURED", null, """[{"stationId":"s1"}]""");
        JsonElement? upload = null;
        await Wait.UntilAsync(
            () => (upload = Uploads().Select(found => (JsonElement?)found)
                .FirstOrDefault(found => found!.Value.GetProperty("batch_id").GetString() == sent.BatchId)) is not null, ReadLimit, () => "the upload");
        return upload!.Value.GetProperty("stations")[0].GetProperty("n").GetInt32();
    }

    /// <summary>Returns the uploads, deduplicated by origin because a producer may have written one twice.</summary>
    public IReadOnlyList<JsonElement> Uploads() => [.. Reader.Records.DistinctBy(record => record.Origin).Select(record => JsonDocument.Parse(record.Value).RootElement)];

    /// <summary>
    /// Sends a single-station record every few milliseconds. Returns the p99 latency from a record's acknowledgement until its upload is read.
    /// </summary>
    public async Task<TimeSpan> FlowAsync(TimeSpan duration, bool withHanging)
    {
        List<Task<Acknowledged>> sent = [];
        using (var timer = new PeriodicTimer(Period))
        {
            var begun = Stopwatch.StartNew();
            while (begun.Elapsed < duration && await timer.WaitForNextTickAsync())
            {
                var record = $$"""[{"stationId":"s{{flowed++ % 50}}"}]""";
                if (withHanging) _ = Producer.SendAsync("HANGING", null, record);
                sent.Add(Producer.SendAsync("MEASURED", null, record));
            }
        }

        var records = await Task.WhenAll(sent);
        Dictionary<string, long> read = [];
        await Wait.UntilAsync(
            () => (read = Reader.Records.ToDictionary(record => JsonDocument.Parse(record.Value).RootElement.GetProperty("batch_id").GetString()!,
                record => record.ReadTicks)).Count >= flowed,
            ReadLimit, () => $"{flowed} uploads, {read.Count} read");
        var latencies = records.Select(record => Stopwatch.GetElapsedTime(record.AckTicks, read[record.BatchId])).Order().ToList();
        return latencies[(int)Math.Ceiling(latencies.Count * 0.99) - 1];
    }

    public async ValueTask DisposeAsync()
    {
        if (Node is not null) await Node.DisposeAsync();
        if (Reader is not null) await Reader.DisposeAsync();
        Producer.Dispose();
        broker.Dispose();
        folder.Dispose();
    }
}
