using System.Text;
using Akka.Streams;
using Akka.Streams.Dsl;
using Analytics.Actors.Node.Embedding;
using Confluent.Kafka;
using Microsoft.Extensions.DependencyInjection;
using static Analytics.Actors.Tests.Node.Embedding.ClientFixture;

namespace Analytics.Actors.Tests.Node.Embedding.Uploads;

/// <summary>Reads what a node uploads. The rules of the consumer group are in the tests with a real Kafka.</summary>
[Trait("Tier", "Component")]
public sealed class UploadReaderTests
{
    [Fact]
    public async Task A_late_result_follows_as_a_revision()
    {
        var straggler = new Straggler();
        var pipeline = Meters.Replace("\"total\"", "\"slow\"").Replace("\"deadline\": \"10min\"", "\"deadline\": \"200ms\"");
        await using var test = await StartAsync(pipeline, services => services.AddSingleton(straggler).AddModule<Straggler>("slow"));
        await test.SendAsync(("S1", 1), ("S2", -1), ("S3", 3));

        List<Upload<Power>> revisions = [];
        await foreach (var upload in test.Client.ReadUploadsAsync<Power>("slow", "test", test.Timeout))
        {
            revisions.Add(upload);
            if (upload.IsComplete) break;
            if (upload.Missing is ["S3"]) straggler.Released.TrySetResult();
        }

        revisions.Select(upload => (upload.BatchId, upload.Revision)).ShouldBe(Enumerable.Range(1, revisions.Count).Select(n => ((string?)"METERS:0:0", n)));
        revisions.SelectMany(upload => upload.Stations).Select(entry => (entry.StationId, entry.Result.Kw)).ShouldBe([("S1", 1), ("S3", 3)]);
        revisions.SelectMany(upload => upload.Failed).ShouldBe(["S2"]);
        revisions[^1].Stations.ShouldHaveSingleItem().StationId.ShouldBe("S3");
    }

    [Fact]
    public async Task Single_results_and_payloads_are_typed()
    {
        const string Pipeline = """
            {
              "topics": { "METERS": { "envelope": "list" } },
              "modules": {
                "total": { "topics": ["METERS"], "batch": "none" },
                "site": { "topics": ["METERS"], "batch": { "handler": true, "deadline": "10min" } }
              }
            }
            """;
        await using var test = await StartAsync(Pipeline, services => services.AddModule<Total>("site").AddBatchHandler<SiteHandler>("site"));
        await test.SendAsync(("S1", 1), ("S2", 2));

        var singles = await test.Client.ReadUploadsAsync<Sum>("total", "singles", test.Timeout).Take(2).ToListAsync();
        singles.Select(upload => upload.Stations.ShouldHaveSingleItem().Result).ShouldBe([new Sum("S1", 1), new Sum("S2", 2)], ignoreOrder: true);
        singles.ShouldAllBe(upload => upload.BatchId == null && upload.IsComplete);

        var system = test.Node.Connections!.Membership.Current!.Actors;
        var payload = await test.Client.PayloadSource<Power>("site", "payloads").RunWith(Sink.First<Payload<Power>>(), system.Materializer()).EventuallyAsync();
        (payload.Value.Kw, payload.BatchId, payload.Revision, payload.IsComplete).ShouldBe((3, "METERS:0:0", 1, true));
    }

    [Fact]
    public async Task A_reader_drops_repeats_and_reports_records_that_are_no_uploads()
    {
        await using var test = await StartAsync();
        using var producer = new ProducerBuilder<Null, string>(new ProducerConfig { BootstrapServers = test.Node.Options.Kafka.BootstrapServers }).Build();
        string[] origins = ["a.0.0.1", "a.0.0.2", "a.1.0.1", "a.0.0.1", "a.0.0.2", "b.0.0.1", "", "", "a.0.0.3"];
        foreach (var origin in origins)
        {
            var message = new Message<Null, string> { Value = "hello" };
            if (origin.Length > 0) message.Value = """{"station_id": "S1", "module": "total", "output": {"totalKw": 1}}""";
            if (origin.Length > 0) message.Headers = new Headers { { "aa-origin", Encoding.UTF8.GetBytes(origin) } };
            await producer.ProduceAsync("MODULE-OUTPUT-TOTAL", message);
        }

        var uploads = await test.Client.ReadUploadsAsync<Sum>("total", "test", test.Timeout).Take(5).ToListAsync();
        uploads.Select(upload => upload.Origin).ShouldBe(["a.0.0.1", "a.0.0.2", "a.1.0.1", "b.0.0.1", "a.0.0.3"]);
        test.Log.Of("ClientWarning").ShouldHaveSingleItem().ShouldContain("offset 6 of MODULE-OUTPUT-TOTAL[0]");

        (await Should.ThrowAsync<ArgumentException>(() => FirstAsync<Sum>("totl", "test"))).Message.ShouldContain("\"total\"");
        (await Should.ThrowAsync<ArgumentException>(() => FirstAsync<Sum>("total", "analytics.router"))).ParamName.ShouldBe("group");
        (await Should.ThrowAsync<InvalidOperationException>(() => FirstAsync<IDisposable>("total", "test"))).Message.ShouldContain("IDisposable");

        async Task FirstAsync<T>(string module, string group) => await test.Client.ReadUploadsAsync<T>(module, group, test.Timeout).FirstAsync();
    }

    [Fact]
    public async Task A_source_reads_no_element_ahead_and_closes_its_reader_during_a_read()
    {
        using var system = TestActorSystem.Create("source", "");
        var (processed, readAhead) = (0, 0);
        TaskCompletionSource reading = new(), returning = new(), closed = new();
        var processing = new StubClient(ReadAsync()).UploadSource<int>("total", "test").SelectAsync(1, ProcessAsync);
        var backoff = RestartSettings.Create(Waiting.Timeout, Waiting.Timeout, 0);
        RestartSource.WithBackoff(() => processing, backoff).To(Sink.Ignore<int>()).Run(system.Materializer());

        await reading.Task.EventuallyAsync();
        readAhead.ShouldBe(0);
        await system.Terminate();
        returning.SetResult();
        await closed.Task.EventuallyAsync();

        async Task<int> ProcessAsync(Upload<int> upload)
        {
            await Task.Yield();
            return Interlocked.Increment(ref processed);
        }

        async IAsyncEnumerable<Upload<int>> ReadAsync()
        {
            try
            {
                for (var number = 1; number <= 200; number++)
                {
                    yield return new Upload<int> { Stations = [] };
                    if (Volatile.Read(ref processed) < number) readAhead++;
                }

                // This element arrives just after the cancellation.
                reading.SetResult();
                await returning.Task;
                yield return new Upload<int> { Stations = [] };
            }
            finally
            {
                closed.SetResult();
            }
        }
    }

    private sealed class StubClient(IAsyncEnumerable<Upload<int>> uploads) : IAnalyticsClient
    {
        public IAsyncEnumerable<Upload<T>> ReadUploadsAsync<T>(string module, string group, CancellationToken cancellation) =>
            (IAsyncEnumerable<Upload<T>>)uploads;

        public IAsyncEnumerable<Payload<T>> ReadPayloadsAsync<T>(string module, string group, CancellationToken cancellation) =>
            throw new NotSupportedException();

        public Task<StationSnapshot?> GetStationAsync(string stationId, CancellationToken cancellation) => throw new NotSupportedException();

        public Task<T?> GetInputAsync<T>(string stationId, string module, CancellationToken cancellation) where T : class => throw new NotSupportedException();
    }

    private sealed class Straggler
    {
        public TaskCompletionSource Released { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public async Task<Power> CallAsync(Power input)
        {
            if (input.Kw == 3) await Released.Task;
            return input.Kw < 0 ? throw new InvalidOperationException("negative power") : input;
        }
    }

    private sealed class SiteHandler
    {
        public Power Call(string batchId, IReadOnlyList<Sum> results) => new(results.Sum(result => result.TotalKw));
    }
}
