using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Kafka;
using Analytics.Actors.Kafka.Embedded;
using Analytics.Actors.Node.Hosting;
using Analytics.Actors.Node.Hosting.Loop;
using Analytics.Actors.Node.Membership;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tests.Engine;
using Analytics.Actors.Tests.Kafka;
using Analytics.Actors.Tests.Node.Http;
using Analytics.Actors.Tests.Support;
using TopicPartition = Analytics.Actors.Core.TopicPartition;

namespace Analytics.Actors.Tests.Node.Hosting.Loop;

/// <summary>Tests complete nodes with different numbers of shard executors.</summary>
[Trait("Tier", "Component")]
public sealed class ExecutorNodeTests : IDisposable
{
    private const int Shards = 8, Records = 40, StationsPerRecord = 5;
    private const string Meters = SmallPipelines.Meters;

    private static readonly PipelineConfiguration Pipeline = PipelineFiles.Valid(SmallPipelines.Build(
        """ "METERS": { "envelope": "list", "window": 4, "fields": [{ "from": "value", "type": "number" }] } """, """ "m": { "topics": ["METERS"] } """));

    private static readonly string OutputTopic = Pipeline.Modules["m"].OutputTopic;

    private static readonly TestModule Echo =
        new("m", (input, _) => ModuleResult.Write(writer => writer.WriteString("window", input.GetElement("value").GetRawText())));

    private readonly DirectoryInfo folder = Directory.CreateTempSubdirectory("executors-");
    private readonly Dictionary<EmbeddedBroker, string> databases = [];
    private readonly long timestampMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();

    public void Dispose() => folder.Delete(recursive: true);

    [Fact]
    [Trait("Tier", "Gate")]
    public async Task State_positions_outputs_and_responses_are_the_same_for_any_number_of_executors_and_across_restarts()
    {
        var expected = await ProcessAsync(1);
        expected.Count(line => line.StartsWith("upload ", StringComparison.Ordinal)).ShouldBe(Records);
        expected.Count(line => line.StartsWith("window ", StringComparison.Ordinal)).ShouldBe(24);
        (await ProcessAsync(3)).ShouldBe(expected);
        (await ProcessAsync(8)).ShouldBe(expected);
        (await ProcessAsync(8, 1, 3, 2)).ShouldBe(expected);
    }

    [Fact]
    public async Task Open_batches_pending_calls_and_executors_are_reported_for_the_whole_node()
    {
        using var broker = LiveNode.StartBroker(Pipeline);
        using var gate = new ManualResetEventSlim();
        var blocked = new TestModule("m", (input, cancellation) =>
        {
            gate.Wait(cancellation);
            return Echo.Call(input, cancellation);
        });
        await using var node = await StartAsync(broker, 3, parts => parts, blocked);
        try
        {
            await SendAsync(broker, 0, Records);
            await node.WaitAppliedAsync(Meters, Records * StationsPerRecord);
            await node.WaitUntilAsync("all batches are open", async () => (int)(await node.ReadAsync("/api/v1/modules"))[0]!["batches_open"]! == Records);
            var batches = (await node.ReadAsync("/api/v1/batches?scope=node")).AsArray();
            batches.Count.ShouldBe(Records);
            batches.Select(batch => (long)batch!["opened"]!).ShouldBeInOrder();
            (await node.ReadAsync("/api/v1/batches?scope=node&limit=7")).AsArray().Select(batch => (string?)batch!["batch_id"])
                .ShouldBe(batches.Take(7).Select(batch => (string?)batch!["batch_id"]));

            var status = (await node.ReadAsync("/api/v1/status"))[0]!;
            ((int)status["owed"]!["calls"]!).ShouldBe(Records * StationsPerRecord);
            status["executors"]!.AsArray().Select(executor => (int)executor!["shards"]!).ShouldBe([3, 3, 2]);
            var metrics = await node.ScrapeAsync();
            metrics.Value("data_analysis_station_count").ShouldBe(24);
            metrics.Value("data_analysis_executor_shards", "executor", "2").ShouldBe(2);
            metrics.Value("data_analysis_executor_busy_seconds_total", "executor", "2").ShouldBeGreaterThan(0);
            (await node.Host.Running!.Shards.AskAll(_ => Thread.CurrentThread.Name)).ShouldBe(["shards-0", "shards-1", "shards-2"]);
        }
        finally
        {
            gate.Set();
        }
    }

    [Fact]
    public async Task Shards_move_to_idle_executors_after_other_shards_have_left()
    {
        using var broker = LiveNode.StartBroker(Pipeline);
        await using var platform = new Platform(broker, Pipeline);
        await using var node = await StartAsync(broker, 4, parts => parts with { RebalanceDelay = TimeSpan.FromMilliseconds(50) }, Echo);
        var (router, owner) = (node.Host.Running!.Shards, (IShardOwner)node.Host.Running.Executors);
        await SendAsync(broker, 0, Records / 2);
        var leaving = Enumerable.Range(0, Shards).Select(shard => new ShardId(shard)).Where(shard => router.ExecutorOf(shard) >= 2).ToList();
        await Task.WhenAll(leaving.Select(owner.ReleaseAsync));
        await SendAsync(broker, Records / 2, Records);
        await node.WaitUntilAsync("each executor runs one shard", async () => (await router.AskAll(core => core.Running.Count())).All(count => count == 1));

        leaving.ForEach(owner.Assigned);
        var uploads = await platform.ReadAsync(OutputTopic, Records);
        uploads.ShouldAllBe(upload => (int)upload["station_count"]! == StationsPerRecord);
        (await router.AppliedByTopicAsync())[Meters].ShouldBe(Records * StationsPerRecord);
        router.ShardCounts().ShouldBe([2, 2, 2, 2]);
    }

    [Fact]
    public Task A_blocked_executor_stops_the_node_and_its_shard_and_record_are_named() => CheckHangAsync(hold => hold.Wait());

    [Fact]
    [Trait("Tier", "Gate")]
    public Task An_endless_loop_stops_the_node_and_its_shard_and_record_are_named() => CheckHangAsync(hold =>
    {
        while (!hold.IsSet) Thread.SpinWait(100);
    });

    [Fact]
    public async Task A_run_that_takes_longer_than_the_watchdog_allows_is_committed_in_parts_and_does_not_stop_the_node()
    {
        using var broker = LiveNode.StartBroker(Pipeline);
        var watchdog = new FakeTimeProvider();
        var applied = 0;
        using var committed = new ManualResetEventSlim();
        await using var node = await StartAsync(broker, 1, parts => parts with { WatchdogTime = watchdog, Pipeline = Tripwire.In(Pipeline, ApplySlowly) }, Echo);
        await using var platform = new Platform(broker, Pipeline);
        for (var record = 0; record < Records; record++) await platform.SendAsync(Meters, SmallPipelines.Values(record, "S1"));

        // An upload follows a commit. Until then, each record takes longer than a turn.
        await platform.ReadAsync(OutputTopic, 1);
        var appliedAtCommit = Volatile.Read(ref applied);
        committed.Set();
        await node.WaitAppliedAsync(Meters, Records);
        appliedAtCommit.ShouldBeLessThan(Records);
        node.Host.FailureReason.ShouldBeNull();

        void ApplySlowly()
        {
            Interlocked.Increment(ref applied);
            watchdog.Advance(TimeSpan.FromSeconds(1));
            committed.Wait(TimeSpan.FromMilliseconds(110 * applied));
        }
    }

    private async Task CheckHangAsync(Action<ManualResetEventSlim> hang)
    {
        using var broker = LiveNode.StartBroker(Pipeline);
        using var hold = new ManualResetEventSlim();
        var hanging = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var watchdog = new FakeTimeProvider();
        await using var node = await StartAsync(broker, 3, parts => parts with { WatchdogTime = watchdog, Pipeline = Tripwire.In(Pipeline, Hang) }, Echo);
        try
        {
            var router = node.Host.Running!.Shards;
            var station = Enumerable.Range(0, 100).Select(number => $"S{number}").First(id => router.ExecutorOf(node.Host.Options.ShardOf(id)) == 2);
            var shard = node.Host.Options.ShardOf(station);
            await using var platform = new Platform(broker, Pipeline);
            await platform.SendAsync(Meters, SmallPipelines.Values(1, station));
            await hanging.Task.EventuallyAsync();
            // On a busy machine, an endless loop needs more than one timeout to use its CPU time.
            var loop = node.Host.Running.Executors.Loops[2];
            var startTime = loop.Observe()!.Value.CpuTime;
            for (var seconds = 1; seconds <= 30; seconds++)
            {
                await Waiting.UntilAsync(
                    async () =>
                    {
                        if (node.Host.Ending.IsCompleted) return true;
                        // The other executors respond, and so make progress between the checks.
                        foreach (var other in (int[])[0, 1]) await LoopQuery<NodeCore>.Post(router.MailboxOf(other), _ => 0);
                        watchdog.Advance(TimeSpan.FromSeconds(1));
                        return node.Host.FailureReason is null && loop.Observe()?.CpuTime - startTime > TimeSpan.FromSeconds(seconds);
                    },
                    () => Task.FromResult("the watchdog ends the node"));
            }

            node.Host.Ending.IsCompleted.ShouldBeTrue();
            (await node.Host.Ending).ShouldBe(new ShutdownReason(true, $"The shard loop has made no progress for 10 s in shard {shard}."));
            node.Host.RecordFailure.ShouldNotBeNull().ShouldEndWith($"analytics store skip {Meters} 0 0");
            (await node.GetAsync("/health/live")).Status.ShouldBe(HttpStatusCode.ServiceUnavailable);
        }
        finally
        {
            hold.Set();
        }

        void Hang()
        {
            hanging.TrySetResult();
            hang(hold);
        }
    }

    [Fact]
    public async Task A_broken_shard_restarts_while_the_node_and_its_other_shards_keep_running()
    {
        using var broker = LiveNode.StartBroker(Pipeline);
        await using var node = await StartAsync(broker, 1, parts => parts, Echo);
        var router = node.Host.Running!.Shards;
        var before = await router.PhasesAsync();

        router.Post(new DeadLettersRequested(before[0].Shard, before[0].Epoch!.Value, null!, DeadLetterState.Discarded, "test"));

        (await router.PhasesAsync())[0].Failure.ShouldNotBeNull().Message.ShouldStartWith($"Shard {before[0].Shard} failed: ");
        await Waiting.UntilAsync(node.Host.IsReadyAsync, () => Task.FromResult("the shard to restart"));
        var after = await router.PhasesAsync();
        after[0].Epoch.ShouldNotBe(before[0].Epoch);
        after.Skip(1).ShouldBe(before.Skip(1));
        node.Host.FailureReason.ShouldBeNull();
    }

    [Fact]
    public async Task A_failed_executor_stops_the_node_and_the_others_release_their_shards()
    {
        using var broker = LiveNode.StartBroker(Pipeline);
        await using var node = await StartAsync(broker, 3, parts => parts, Echo);
        var router = node.Host.Running!.Shards;
        var phases = await router.PhasesAsync();

        router.MailboxOf(1).Post(new ShardsRevoked(null!));

        await Should.ThrowAsync<NullReferenceException>(() => node.Host.Failure.EventuallyAsync());
        node.Host.Context.Observer.Failure.ShouldNotBeNull().ShouldContain("Object reference not set");
        (await node.Host.IsReadyAsync()).ShouldBeFalse();
        (await node.Host.StopAsync()).ShouldHaveSingleItem().ShouldStartWith("the shards of executor 1 were not released");
        var owners = await node.Host.Connections!.Registrar.Store.ReadOwnersAsync(CancellationToken.None);
        owners.Where(owner => owner.IsReleased).Select(owner => owner.Shard)
            .ShouldBe(phases.Select(slot => slot.Shard).Where(shard => router.ExecutorOf(shard) != 1), ignoreOrder: true);
    }

    // Divides the records among consecutive starts of a node, and describes everything that must not depend on the number of executors.
    private async Task<List<string>> ProcessAsync(params int[] executors)
    {
        using var broker = LiveNode.StartBroker(Pipeline);
        await using var platform = new Platform(broker, Pipeline);
        List<string> lines = [];
        for (var start = 0; start < executors.Length; start++)
        {
            await using var node = await StartAsync(broker, executors[start], parts => parts, Echo);
            var (from, to) = (start * Records / executors.Length, (start + 1) * Records / executors.Length);
            await SendAsync(broker, from, to);
            await platform.ReadAsync(OutputTopic, to);
            await node.WaitUntilAsync("all shards have read all records", async () => (await node.Host.Running!.Shards.SelectAsync(shard =>
                shard.PositionOf(new TopicPartition(Meters, 0)) + shard.PositionOf(new TopicPartition(Meters, 1)))).All(read => read == to));
            lines = await ReadResponsesAsync(node);
            (await node.Host.StopAsync()).ShouldBeEmpty();
            lines.AddRange(await ReadStoreAsync(node.Host.Context.Dependencies.Store));
        }

        var uploads = await platform.ReadAsync(OutputTopic, Records);
        return [.. lines, .. uploads.Select(upload => $"upload {Select(upload, "batch_id", "stations", "expected_count")}").Order(StringComparer.Ordinal)];
    }

    private static async Task<List<string>> ReadResponsesAsync(LiveNode node)
    {
        var health = await node.ReadAsync("/health?scope=node");
        List<string> lines = [Select(health, "status", "station_count", "configuration_version")];
        lines.AddRange(health["nodes"]![0]!["shards"]!.AsArray().Select(shard => Select(shard!, "shard", "phase")));
        lines.AddRange((await node.ReadAsync("/api/v1/shards?scope=node")).AsArray().Select(shard => Select(shard!, "shard", "phase", "stations")));
        lines.Add((await node.ReadAsync("/api/v1/marks?scope=node")).ToJsonString());
        lines.Add((await node.ReadAsync("/api/v1/marks?scope=node&limit=5")).ToJsonString());
        var page = await node.ReadAsync("/api/v1/stations?scope=node&limit=10");
        lines.Add(Select(page, "station_count", "next"));
        lines.AddRange(page["stations"]!.AsArray().Select(station => Select(station!, "station", "shard", "topics", "newest")));
        foreach (var station in (string[])["S0", "S1", "S2", "S3"])
            lines.Add(Select(await node.ReadAsync($"/api/v1/stations/{station}"), "station", "shard"));
        return lines;
    }

    private static async Task<List<string>> ReadStoreAsync(ICheckpointStore store)
    {
        var lines = (await store.ReadPositionsAsync(CancellationToken.None)).Where(stored => stored.Position.Partition.Topic == Meters)
            .Select(stored => $"position {stored.Shard} {stored.Position.Partition} {stored.Position.Next}").Order(StringComparer.Ordinal).ToList();
        for (var shard = 0; shard < Shards; shard++)
        {
            var rows = await store.ReadPageAsync(new ShardId(shard), EntityKind.Window, null, 1_000, CancellationToken.None);
            lines.AddRange(rows.Select(row => $"window {shard} {row.Key} {Convert.ToHexString(row.State!)}"));
        }

        return lines;
    }

    private static string Select(JsonNode json, params string[] fields) =>
        string.Join(' ', fields.Select(field => json.AsObject().ContainsKey(field) ? json[field]?.ToJsonString() : throw new KeyNotFoundException(field)));

    // Each of the 24 stations uses one partition, so that the order of its records is defined.
    private async Task SendAsync(EmbeddedBroker broker, int from, int to)
    {
        using var producer = new PartitionProducer(KafkaClientOptions.ForEmbeddedBroker(broker.BootstrapServers));
        for (var record = from; record < to; record++)
        {
            var partition = record % 2;
            var stations = Enumerable.Range(record / 2, StationsPerRecord).Select(number => $"S{(number % 12 * 2) + partition}").ToArray();
            var value = Encoding.UTF8.GetBytes(SmallPipelines.Values(record, stations));
            (await producer.SendAsync(new TopicPartition(Meters, partition), value, null, timestampMs: timestampMs + record)).Result.ShouldBe(SendResult.Sent);
        }
    }

    // Nodes on the same broker use the same database.
    private async Task<LiveNode> StartAsync(EmbeddedBroker broker, int executors, Func<NodeDependencies, NodeDependencies> configure, IModule module)
    {
        if (!databases.TryGetValue(broker, out var database)) databases[broker] = database = folder.CreateSubdirectory($"store-{databases.Count}").FullName;
        var options = LiveNode.Options(broker.BootstrapServers, database) with { Shards = Shards, Executors = executors };
        var node = new LiveNode(options, Pipeline, configure, module);
        await node.StartAsync();
        await node.WaitUntilAsync("all shards run", async () =>
            await node.Host.IsReadyAsync() && (await node.Host.Running!.Shards.SelectAsync(shard => shard.Id)).Count == Shards);
        return node;
    }
}
