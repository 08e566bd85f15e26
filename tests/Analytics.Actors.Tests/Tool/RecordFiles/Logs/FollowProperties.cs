using System.Net;
using System.Net.Sockets;
using Analytics.Actors.Core;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Kafka;
using Analytics.Actors.Kafka.Embedded;
using Analytics.Actors.Node.Hosting.Consuming;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tests.Node.Http;
using Analytics.Actors.Tests.Tool.Cli;
using Analytics.Actors.Tool.Cli;
using Analytics.Actors.Tool.RecordFiles.Logs.Following;

namespace Analytics.Actors.Tests.Tool.RecordFiles.Logs;

/// <summary>Runs <c>send --follow</c>, an in-memory broker and a node. Each line names a new charger, so the fleet shows every lost line.</summary>
[Trait("Suite", "tools")]
public sealed class FollowProperties : IAsyncLifetime, IDisposable
{
    private const string GuessedLayout = "{0} >";

    private const string Pipeline = """
        { "timeZone": "Z", "topics": { "UP": { "source": "frames", "ocpp": "availability", "start": "earliest" } }, "modules": {} }
        """;

    private readonly LogFiles files = new();
    private readonly StringWriter output = new();
    private readonly TextWriter shared;
    private readonly List<string> steps = [];
    private readonly HashSet<string> clusterIds = [];
    private EmbeddedBroker? broker;
    private BootstrapProxy? proxy;
    private LiveNode? node;
    private (CancellationTokenSource Stop, Task<int> Run)? sender;
    private DateTime clock = DateTime.UtcNow;
    private int written, calls;
    private string layout = "recv {0}:";

    public FollowProperties() => shared = TextWriter.Synchronized(output);

    public static TheoryData<int> Runs => [.. Enumerable.Range(0, TestSeed.Scaled(2))];

    private string Log => files.PathOf("ocpp.log");
    private SenderState? State => SenderState.Load(files.PathOf("position.json"));

    private string Output
    {
        get
        {
            lock (shared) return output.ToString();
        }
    }

    public async Task InitializeAsync()
    {
        await RestartBrokerAsync();
        files.Write("pipeline.json", [Pipeline]);
        files.Write("node.json",
        [
            $$"""{ "group": "{{LiveNode.Group}}", "pipeline": "pipeline.json", "store": { "path": "node.db" },""",
            $$""" "kafka": { "bootstrapServers": "{{proxy!.Address}}" } }""",
        ]);
        await ToggleNodeAsync();
    }

    [Theory, MemberData(nameof(Runs))]
    public async Task Every_line_on_disk_is_applied_after_any_writes_rotations_and_restarts(int run)
    {
        await BeginAsync(isGuessed: run % 2 == 1);
        var random = TestSeed.Random(run);
        string[] kinds = ["rename", "copy", "gzip", "sender", "sender", "node", "node", "broker", "outage", "wait", "wait"];
        random.Shuffle(kinds);
        foreach (var kind in kinds)
        {
            steps.Add(kind);
            if (kind == "sender") await ToggleSenderAsync();
            else if (kind == "node") await ToggleNodeAsync();
            else if (kind is "broker" or "outage") await RestartBrokerAsync(linesWhileDown: kind == "outage" ? 5 : 0);
            else if (kind == "wait") await AwaitSentAsync();
            else Rotate(kind);
            Write(random.Next(4));
        }

        await AwaitAppliedAsync();
    }

    [Fact]
    public async Task A_reboot_repeats_only_the_lines_that_the_node_has_not_stored()
    {
        await BeginAsync();
        await UntilAsync(() => State?.Applied is { IsHistory: false } applied && applied.Line == written + 1);
        await ToggleNodeAsync();
        Write(2);
        await AwaitSentAsync();
        await ToggleSenderAsync();
        Rotate("gzip");
        await RestartBrokerAsync();
        await ToggleSenderAsync();
        await ToggleNodeAsync();
        await AwaitSentAsync();

        await AwaitAppliedAsync();
        State!.TopicEnd.ShouldBe(written - 4);
        Output.ShouldContain($"from line 5 of {Log}-{clock:yyyyMMdd}.gz.");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Offsets_that_a_node_commits_for_the_previous_broker_confirm_no_line(bool namesCluster)
    {
        await ToggleNodeAsync();
        var claim = new GroupClaim("store", "node", 0, 0) { Cluster = namesCluster ? clusterIds.Single() : null };
        await RestartBrokerAsync();
        await BeginAsync();
        using var lookup = NewLookup();
        // Without a cluster id, only an offset beyond the end of the log shows that it belongs to another log.
        var ends = await lookup.EndsAsync(await PartitionsAsync(lookup));
        await lookup.CommitAsync([.. ends.Select(end => new PartitionOffset(end.Key, namesCluster ? end.Value : 1_000))], claim.ToString());

        await UntilAsync(() => State!.HasReader);
        State!.Applied!.Offset.ShouldBe(0);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_node_recognizes_a_restarted_broker_by_its_cluster_id_and_names_it_in_its_commits(bool isRunning)
    {
        await BeginAsync();
        await AwaitAppliedAsync();
        await ToggleSenderAsync();
        var before = await node!.Host.Context.Dependencies.Store.UpdateSourcesAsync([], default);
        if (!isRunning) await ToggleNodeAsync();
        await RestartBrokerAsync();
        if (!isRunning) await ToggleNodeAsync();

        using var lookup = NewLookup();
        var (partitions, id) = (await PartitionsAsync(lookup), await lookup.ClusterIdAsync());
        await Waiting.UntilAsync(
            async () => (await lookup.OffsetMetadataAsync(partitions)).Count(commit => GroupClaim.Parse(commit.Note)?.Cluster == id) == partitions.Count,
            () => Task.FromResult("The node has not committed offsets for the new broker."));
        var after = await node!.Host.Context.Dependencies.Store.UpdateSourcesAsync([], default);
        after.ShouldAllBe(row => row.TopicId == id);
        after.Select(row => row.Partition).ShouldBe(before.Select(row => row.Partition));
        // Only the partitions that had records start again.
        after.Select(row => row.Incarnation).Distinct().Order().ToList().ShouldBe([0, 1]);
    }

    [Fact]
    public async Task A_new_store_gives_a_warning_if_the_topic_has_kept_its_records()
    {
        await BeginAsync();
        await ToggleSenderAsync();
        (State! with { StoreId = "previous" }).Save(files.PathOf("position.json"));
        await ToggleSenderAsync("--address", node!.Address);
        await AwaitSentAsync();

        Output.ShouldContain("Warning: The nodes have a new store.");
        State!.TopicEnd.ShouldBe(written);
    }

    [Fact]
    public async Task Held_frames_are_not_reported_as_sent_and_stay_history()
    {
        layout = GuessedLayout;
        Write(6);
        await ToggleSenderAsync();
        await UntilAsync(() => Output.Contains("are held", StringComparison.Ordinal));
        (await RecordsAsync()).ShouldNotContain(record => record.Contains("CP1", StringComparison.Ordinal));
        Output.ShouldNotContain("All lines");

        WriteCall(1);
        await UntilAsync(() => Output.Contains("All lines", StringComparison.Ordinal));
        (await RecordsAsync()).Single(record => record.Contains("\"CP6\"", StringComparison.Ordinal)).ShouldContain("aa-warm");
    }

    [Fact]
    public async Task A_warm_start_marks_only_the_existing_lines()
    {
        await BeginAsync();
        await UntilAsync(() => State is { Sent.IsHistory: false });
        await AwaitSentAsync();
        var records = await RecordsAsync();
        records.Single(record => record.Contains("\"CP1\"", StringComparison.Ordinal)).ShouldContain("aa-warm");
        records.Single(record => record.Contains($"\"CP{written}\"", StringComparison.Ordinal)).ShouldNotContain("aa-warm");
    }

    public async Task DisposeAsync()
    {
        if (node is not null) await ToggleNodeAsync();
        if (sender is not null) await ToggleSenderAsync();
    }

    public void Dispose()
    {
        proxy?.Dispose();
        broker?.Dispose();
        shared.Dispose();
        output.Dispose();
        files.Dispose();
    }

    private async Task BeginAsync(bool isGuessed = false)
    {
        if (isGuessed) layout = GuessedLayout;
        Write(3);
        // Only the first file shows that the ids repeat.
        for (var charger = 1; isGuessed && charger <= written; charger++) WriteCall(charger);
        await ToggleSenderAsync();
        await AwaitSentAsync();
    }

    private async Task<IReadOnlyList<string>> RecordsAsync() =>
        (await CommandRun.RunAsync("records", "frames", "--config", files.PathOf("node.json"))).Lines;

    private void Write(int count)
    {
        for (var line = 0; line < count; line++) WriteCall(++written);
    }

    private void WriteCall(int charger) => File.AppendAllText(
        Log, $"{DateTime.UtcNow:O} {layout.Replace("{0}", $"CP{charger}", StringComparison.Ordinal)} [2,\"m{++calls}\",\"Heartbeat\",{{}}]\n");

    private void Rotate(string kind)
    {
        // The names sort the files that the file system gives the same time.
        var rotated = $"{Log}-{clock = clock.AddDays(1):yyyyMMdd}";
        if (kind == "copy") File.Copy(Log, rotated);
        else File.Move(Log, rotated);
        File.WriteAllText(Log, "");
        if (kind != "gzip") return;
        File.WriteAllBytes($"{rotated}.gz", SeveralLogsTests.Gzip([File.ReadAllText(rotated)]));
        File.Delete(rotated);
    }

    private static async Task<List<TopicPartition>> PartitionsAsync(PositionLookup lookup) =>
        [.. Enumerable.Range(0, (await lookup.PartitionCountsAsync())["frames"]).Select(number => new TopicPartition("frames", number))];

    private PositionLookup NewLookup() =>
        new(KafkaClientOptions.ForEmbeddedBroker(proxy!.Address), ShardSettings.PositionsGroupOf(LiveNode.Group), timeout: Waiting.Timeout);

    private async Task RestartBrokerAsync(int linesWhileDown = 0)
    {
        var port = proxy is null ? 0 : IPEndPoint.Parse(proxy.Address).Port;
        var started = await StartBrokerWithNewIdAsync();
        proxy?.Dispose();
        broker?.Dispose();
        broker = started;
        if (linesWhileDown > 0) await WriteWhileDownAsync(port, linesWhileDown);
        proxy = BootstrapProxy.Open(port, started.BootstrapServers).ShouldNotBeNull();
    }

    // Two mock clusters of one process have different ids only if they exist at the same time. If a broker had the id of any earlier one, a sender
    // that missed the brokers between them could not detect the restart.
    private async Task<EmbeddedBroker> StartBrokerWithNewIdAsync()
    {
        var started = LiveNode.StartBroker(PipelineFiles.Valid(Pipeline));
        using var lookup = new PositionLookup(KafkaClientOptions.ForEmbeddedBroker(started.BootstrapServers), "none", timeout: Waiting.Timeout);
        if (clusterIds.Add((await lookup.ClusterIdAsync()).ShouldNotBeNull())) return started;
        using (started) return await StartBrokerWithNewIdAsync();
    }

    // After each line, the outage lasts until a client has failed to connect again.
    private async Task WriteWhileDownAsync(int port, int count)
    {
        using var listener = new TcpListener(IPAddress.Loopback, port);
        listener.Start();
        for (var line = 0; line < count; line++)
        {
            Write(1);
            if (sender is not null) await UntilAsync(listener.Pending);
            while (listener.Pending()) (await listener.AcceptSocketAsync()).Dispose();
        }
    }

    private async Task ToggleNodeAsync()
    {
        if (node is not null)
        {
            await node.DisposeAsync();
            node = null;
            return;
        }

        node = new LiveNode(LiveNode.Options(proxy!.Address, files.PathOf("")), PipelineFiles.Valid(Pipeline));
        await node.StartAsync();
        await node.WaitReadyAsync();
    }

    private async Task ToggleSenderAsync(params string[] options)
    {
        if (sender is var (running, run))
        {
            var hasExited = run.IsCompleted;
            await running.CancelAsync();
            await run;
            running.Dispose();
            sender = null;
            hasExited.ShouldBeFalse(Output);
            return;
        }

        var stop = new CancellationTokenSource();
        string[] arguments =
            ["send", "frames", Log, "--follow", "--warm-start", "--position", files.PathOf("position.json"), "--config", files.PathOf("node.json")];
        var known = Output.Length;
        sender = (stop, CommandRoot.RunAsync([.. arguments, .. options], CommandRun.Context(), shared, shared, stop.Token));
        // A sender that cannot reach a broker at its start exits, so the next step must wait.
        await UntilAsync(() => Output[known..].Contains("Following", StringComparison.Ordinal));
    }

    private async Task AwaitSentAsync()
    {
        Write(1);
        var hash = FollowPosition.HashOf(await File.ReadAllBytesAsync(Log));
        if (sender is not null) await UntilAsync(() => State?.Sent.Hash == hash);
    }

    private Task AwaitAppliedAsync() => UntilAsync(async () => (int)(await node!.ReadAsync("/api/v1/fleet"))["matching"]! == written);

    private Task UntilAsync(Func<bool> condition) => UntilAsync(() => Task.FromResult(condition()));

    private Task UntilAsync(Func<Task<bool>> condition) => Waiting.UntilAsync(
        () =>
        {
            (sender is { Run.IsCompleted: true }).ShouldBeFalse($"The sender has exited after {string.Join(' ', steps)}: {Output}");
            return condition();
        },
        () => Task.FromResult($"{written} lines after {string.Join(' ', steps)}: {Output} {string.Join('\n', node?.Log.All.TakeLast(10) ?? [])}"));
}
