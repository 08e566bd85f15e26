using System.Text;
using Analytics.Actors.Integration.Support;
using Analytics.Actors.Kafka;
using Analytics.Actors.Node.Embedding;
using Analytics.Actors.Tests;
using Confluent.Kafka;
using Confluent.Kafka.Admin;

namespace Analytics.Actors.Integration.Kafka;

/// <summary>Tests the consumer group of an upload reader. The tests write the uploads themselves.</summary>
[Collection(RealKafkaTests.Name)]
[Trait(Tier.Trait, Tier.Gate)]
public sealed class UploadGroupTests(SharedKafka kafka) : IDisposable
{
    private const string Output = SampleApplication.Output, Module = "grid_load";

    private readonly TestFolder folder = new();
    private readonly CancellationTokenSource timeout = new(Waiting.Timeout);
    private int sequence;

    public void Dispose()
    {
        timeout.Dispose();
        folder.Dispose();
    }

    [RealKafkaFact]
    public async Task A_group_resumes_after_the_uploads_that_are_done()
    {
        using var admin = new KafkaAdmin(kafka.Server.Bootstrap);
        await using var application = await StartAsync(admin);
        var client = application.Client;
        await WriteAsync(["1", "2"]);
        await WriteAsync(["99"], isAborted: true);
        await WriteAsync(["3", "\"four\"", "5", "6", "7"]);

        // A reader that leaves its loop has not asked for the next upload.
        (await TakeAsync<int>(2)).ShouldBe([1, 2]);
        (await TakeAsync<int>(1)).ShouldBe([2]);

        // A reader that finishes an upload during its shutdown does not get it again.
        using var stopping = new CancellationTokenSource();
        await Should.ThrowAsync<OperationCanceledException>(async () =>
        {
            await foreach (var _ in client.ReadUploadsAsync<Value<int>>(Module, "resume", stopping.Token)) await stopping.CancelAsync();
        });
        (await TakeAsync<int>(1)).ShouldBe([3]);

        var wrong = await Should.ThrowAsync<UploadFormatException>(() => TakeAsync<int>(2));
        (await Should.ThrowAsync<UploadFormatException>(() => TakeAsync<int>(1))).Offset.ShouldBe(wrong.Offset);
        (await TakeAsync<string>(2)).ShouldBe(["four", "5"]);

        await admin.TrimAsync(Output, 0, wrong.Offset + 3);
        (await TakeAsync<int>(1)).ShouldBe([7]);
        application.Log.Lines.ShouldContain(line => line.Contains("offset reset", StringComparison.Ordinal));

        async Task<List<T>> TakeAsync<T>(int count) => await client.ReadUploadsAsync<Value<T>>(Module, "resume", timeout.Token).Take(count)
            .Select(upload => upload.Stations.Single().Result.Load).ToListAsync();
    }

    [RealKafkaFact]
    public async Task A_re_created_topic_is_read_from_its_start_also_if_an_old_offset_was_committed_to_it()
    {
        using var admin = new KafkaAdmin(kafka.Server.Bootstrap);
        await using var application = await StartAsync(admin);
        using var lookup = new PositionLookup(new KafkaClientOptions { BootstrapServers = kafka.Server.Bootstrap }, "stale", timeout: Waiting.Timeout);
        var oldId = (await lookup.TopicIdsAsync([Output]))[Output].TrimEnd('=');
        await WriteAsync(["1", "2"]);
        List<int> loads = [];
        await foreach (var load in Read("running").Take(7))
        {
            loads.Add(load);
            if (load != 2) continue;
            await admin.DeleteAsync(Output);
            await admin.CreateAsync(Output, 1);
            await WriteAsync(["3", "4", "5", "6", "7"]);
        }
        loads.ShouldBe([1, 2, 3, 4, 5, 6, 7]);
        (await Read("running").FirstAsync()).ShouldBe(7);

        await lookup.CommitAsync([new PartitionOffset(new Core.TopicPartition(Output, 0), 2)], $"topic id {oldId}");
        (await Read("stale").FirstAsync()).ShouldBe(3);

        IAsyncEnumerable<int> Read(string group) =>
            application.Client.ReadUploadsAsync<Value<int>>(Module, group, timeout.Token).Select(upload => upload.Stations.Single().Result.Load);
    }

    [RealKafkaFact]
    [Trait(Suite.Trait, Suite.Faults)]
    public async Task A_caller_that_is_slower_than_the_poll_interval_misses_and_repeats_nothing()
    {
        using var admin = new KafkaAdmin(kafka.Server.Bootstrap);
        await using var application = await StartAsync(admin, "kafka.consumer.session.timeout.ms=6000", "kafka.consumer.max.poll.interval.ms=6000");
        await WriteAsync(["1", "2", "3"]);
        List<int> loads = [];
        await foreach (var upload in application.Client.ReadUploadsAsync<Value<int>>(Module, "slow", timeout.Token).Take(3))
        {
            loads.Add(upload.Stations.Single().Result.Load);
            await Wait.UntilAsync(
                () => application.Log.Lines.Any(line => line.Contains("MAXPOLL", StringComparison.Ordinal)), Waiting.Timeout, () => "the group removes the reader");
        }

        loads.ShouldBe([1, 2, 3]);
    }

    [RealKafkaFact]
    [Trait(Suite.Trait, Suite.Scenarios)]
    public async Task A_missing_ACL_fails_the_reader_with_its_remedy()
    {
        using var admin = new KafkaAdmin(kafka.Server.Bootstrap);
        await SharedKafka.GrantOnlyGroupAsync(admin);
        await admin.GrantAsync(SharedKafka.User, ResourceType.Topic, SampleApplication.Readings, AclOperation.Read);
        await admin.GrantAsync(SharedKafka.User, ResourceType.Topic, Output, AclOperation.Write);
        await using var application = await StartAsync(admin, [.. kafka.UserSettings, $"group={Cluster.Group}"]);
        await WriteAsync(["1"]);

        foreach (var group in new[] { "forbidden", $"{Cluster.Group}.allowed" })
        {
            var refused = await Should.ThrowAsync<InvalidOperationException>(
                async () => await application.Client.ReadUploadsAsync<Value<int>>(Module, group, timeout.Token).FirstAsync());
            refused.Message.ShouldContain("Read ACL");
        }
    }

    private async Task<EmbeddedApplication> StartAsync(KafkaAdmin admin, params string[] settings)
    {
        await admin.DeleteAllAsync();
        await admin.CreateAsync(SampleApplication.Readings, 1);
        await admin.CreateAsync(Output, 1);
        return await EmbeddedApplication.StartAsync(
            [$"kafka.bootstrapServers={kafka.Server.Bootstrap}", $"store.path={folder.File("node.db")}", $"pipeline={SampleApplication.Pipeline}", .. settings]);
    }

    private async Task WriteAsync(string[] loads, bool isAborted = false)
    {
        var options = new ProducerConfig { BootstrapServers = kafka.Server.Bootstrap, TransactionalId = "upload-group-tests" };
        using var producer = new ProducerBuilder<Null, string>(options).SetLogHandler((_, _) => { }).Build();
        producer.InitTransactions(Waiting.Timeout);
        producer.BeginTransaction();
        foreach (var load in loads)
        {
            var value = $$$"""{"station_id": "S1", "module": "{{{Module}}}", "output": {"load": {{{load}}}}}""";
            var origin = new Headers { { "aa-origin", Encoding.UTF8.GetBytes($"store.0.0.{++sequence}") } };
            await producer.ProduceAsync(Output, new Message<Null, string> { Value = value, Headers = origin });
        }

        if (isAborted) producer.AbortTransaction();
        else producer.CommitTransaction();
    }

    private sealed record Value<T>(T Load);
}
