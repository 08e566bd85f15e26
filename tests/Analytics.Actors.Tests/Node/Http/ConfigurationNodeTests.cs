using System.Collections.Concurrent;
using System.Globalization;
using System.Net;
using System.Text;
using System.Text.Json;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Kafka;
using Analytics.Actors.Kafka.Embedded;
using Analytics.Actors.Modules.Code;
using Analytics.Actors.Storage.Sqlite;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tests.Tool.Cli;
using Analytics.Actors.Tool.Cli;

namespace Analytics.Actors.Tests.Node.Http;

/// <summary>Checks that two complete nodes under load apply new configuration versions without a restart, and lose or duplicate no record.</summary>
[Trait("Tier", "Component")]
public sealed class ConfigurationNodeTests : IDisposable
{
    private const string Extra = "MODULE-OUTPUT-EXTRA";

    private readonly DirectoryInfo folder = Directory.CreateTempSubdirectory("configuration-");

    public void Dispose() => folder.Delete(recursive: true);

    [Fact]
    [Trait("Tier", "Gate")]
    public async Task Each_record_is_processed_once_while_topics_modules_and_routing_change_under_load()
    {
        var whole = PipelineFiles.Valid(Text(station: "stationId", window: 5, hasExtra: true));
        using var broker = LiveNode.StartBroker(whole);
        ConcurrentBag<long> second = [];
        await using var one = NewNode(broker, "node-1", second);
        await using var two = NewNode(broker, "node-2", second);
        await one.StartAsync();
        await two.StartAsync();
        await one.WaitReadyAsync();
        await two.WaitReadyAsync();
        await using var platform = new Platform(broker, whole);
        using var ending = new CancellationTokenSource();
        var sent = 0;
        var hurryTo = 0L;
        var feeding = Task.Run(async () =>
        {
            using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(5));
            for (; !ending.IsCancellationRequested && (sent < Volatile.Read(ref hurryTo) || await pace.WaitForNextTickAsync()); Interlocked.Increment(ref sent))
                await platform.SendAsync("A",
                    string.Create(CultureInfo.InvariantCulture, $$"""{"stationId": "S{{sent % 20}}", "otherId": "T{{sent % 20}}", "n": {{sent}}}"""),
                    sent % LiveNode.Partitions);
        });
        async Task ComeToAsync(int more)
        {
            var goal = Volatile.Read(ref sent) + more;
            await one.WaitUntilAsync($"{goal} records", () => Task.FromResult(Volatile.Read(ref sent) >= goal));
        }

        await ComeToAsync(50);
        // Add a topic and a module, and lengthen the window.
        var added = await ApplyAsync(one, Text("stationId", window: 5, hasExtra: true), two);
        added.ShouldContain("topic B: added");
        added.ShouldContain("module extra: added");
        added.ShouldContain("window 2 -> 5: windows keep their data and grow");
        await platform.SendAsync("B", """{"stationId": "S1", "m": 7}""");
        await one.WaitUntilAsync("a record of the new topic is applied", async () => await AppliedAsync(one, "B") + await AppliedAsync(two, "B") == 1);
        await ComeToAsync(50);

        // Rejected changes have no effect.
        foreach (var (wrong, why) in new[] { (Text("stationId", 5, true, scope: "global"), "-> \"global\""), ("{ \"topics\": {} }", "modules"),
            (Text("stationId", 5, true, pool: "none"), "pool") })
        {
            var (code, output) = await RunAsync(one, "apply", wrong);
            code.ShouldBe(CommandRoot.BadArguments);
            output.ShouldContain(why);
        }

        (await RunAsync(one, "plan", Text("stationId", 5, true))).Text.ShouldContain("No changes. The file is equivalent to version 2.");
        (one.Host.Running!.ConfigurationWatcher.RunningVersion, two.Host.Running!.ConfigurationWatcher.RunningVersion).ShouldBe((2, 2));

        // Change the station id field through the other node. The change applies from an offset in each partition.
        var rerouted = await ApplyAsync(two, Text("otherId", 5, true), one);
        rerouted.ShouldContain("Routing rules that change at an offset: topic A");
        var froms = Enumerable.Range(0, LiveNode.Partitions).Select(partition => long.Parse(
            rerouted.Split('\n').Single(line => line.StartsWith($"A[{partition}]: Version 3 applies", StringComparison.Ordinal)).Split(' ')[^1].TrimEnd('.'),
            CultureInfo.InvariantCulture)).ToArray();
        // The switchover offsets lie several seconds of measured traffic ahead. Send at full speed, because a busy machine would take longer to reach them.
        Volatile.Write(ref hurryTo, LiveNode.Partitions * (froms.Max() + 25));
        await one.WaitUntilAsync("records beyond the change", () => Task.FromResult(Volatile.Read(ref sent) >= Volatile.Read(ref hurryTo)));

        // Remove the module.
        (await ApplyAsync(one, Text("otherId", 5, hasExtra: false), two)).ShouldContain("module extra: removed");
        await ComeToAsync(50);
        await ending.CancelAsync();
        await feeding;
        await one.WaitUntilAsync($"{sent} records are applied, by one node or the other",
            async () => await AppliedAsync(one, "A") + await AppliedAsync(two, "A") >= sent);

        var uploads = await platform.ReadAsync("MODULE-OUTPUT-COUNT", sent);
        uploads.GroupBy(upload => upload["batch_id"]!.GetValue<string>()).Where(same => same.Count() > 1)
            .Select(same => string.Join('\n', same.Select(upload => upload.ToJsonString())))
            .ShouldBeEmpty($"each record is a batch of its own, uploaded once; other rules from {string.Join(',', froms)}");
        uploads.Count.ShouldBe(sent, "each record is a batch of its own, uploaded once");
        var byBatch = uploads.ToDictionary(upload => upload["batch_id"]!.GetValue<string>(), upload => upload["stations"]!.AsArray().Single()!);
        for (var number = 0; number < sent; number++)
        {
            var (partition, offset) = (number % LiveNode.Partitions, number / LiveNode.Partitions);
            var station = byBatch[$"A:{partition}:{offset}"];
            station["station_id"]!.GetValue<string>()
                .ShouldBe($"{(offset < froms[partition] ? 'S' : 'T')}{number % 20}",
                    $"record {number}, offset {offset} of {partition}, {froms[partition]} the first by the new rules");
            station["last"]!.GetValue<long>().ShouldBe(number);
        }

        uploads.Max(upload => upload["stations"]![0]!["entries"]!.GetValue<int>()).ShouldBe(5, "the longer window is filled");
        second.ShouldNotBeEmpty();
        // Calls that run during a routing change are restarted, but their results count only once.
        second.Count.ShouldBeLessThan(second.Distinct().Count() + 40);
        (await one.ReadAsync("/health"))["status"]!.GetValue<string>().ShouldBe("healthy");
        var shown = (await RunAsync(one, "show")).Text;
        shown.ShouldContain("\"otherId\"");
        shown.ShouldContain("first start");
        (await one.ReadAsync("/api/v1/config"))["current"]!.GetValue<long>().ShouldBe(4);
    }

    [Fact]
    public async Task A_restart_applies_an_edited_file_but_keeps_a_version_that_was_applied_since()
    {
        using var broker = LiveNode.StartBroker(PipelineFiles.Valid(Text("stationId", 2, true)));
        await RestartAsync(Text("stationId", 2, true), _ => Task.CompletedTask);
        await RestartAsync(Text("otherId", 3, true), async node =>
        {
            node.Host.Pipeline.Topics["A"].StationPaths.ShouldBe(["otherId"]);
            (await RunAsync(node, "apply", Text("thirdId", 3, true), "--expect", "7")).Code.ShouldBe(CommandRoot.BadArguments);
            await ApplyAsync(node, PipelineFiles.ValidAsWritten(Text("thirdId", 3, true)).WithTestTimeouts().Text, node);
        });
        await RestartAsync(Text("otherId", 3, true), async node =>
        {
            node.Host.Pipeline.Topics["A"].StationPaths.ShouldBe(["thirdId"]);
            await ApplyAsync(node, Text("fourthId", 3, true), node);
        });
        // The file has not matched the stored pipeline, so its edit must not replace that.
        await RestartAsync(Text("otherId", 4, true), node => Task.Run(() => node.Host.Pipeline.Topics["A"].StationPaths.ShouldBe(["fourthId"])));
        await RestartAsync(Text("otherId", 4, true), node => ApplyAsync(node, PipelineFiles.ValidAsWritten(Text("otherId", 4, true)).WithTestTimeouts().Text, node));
        await RestartAsync(Text("otherId", 4, true), _ => Task.CompletedTask);
        // This file has the text of a version that was replaced later.
        await RestartAsync(Text("thirdId", 3, true), node => Task.Run(() => node.Host.Pipeline.Topics["A"].StationPaths.ShouldBe(["otherId"])));
        var refusal = await Should.ThrowAsync<Exception>(() => RestartAsync(Text("otherId", 4, false), _ => Task.CompletedTask));
        refusal.Message.ShouldContain("no change that loses data");

        async Task RestartAsync(string text, Func<LiveNode, Task> check)
        {
            await using var node = new LiveNode(LiveNode.Options(broker.BootstrapServers, folder.FullName), PipelineFiles.ValidAsWritten(text),
                Module("count"), Module("extra"));
            await node.StartAsync();
            await node.WaitReadyAsync();
            await check(node);
        }
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public async Task A_version_that_cannot_be_loaded_yet_is_reported_and_retried()
    {
        using var broker = LiveNode.StartBroker(PipelineFiles.Valid(Text("stationId", 2, false)));
        await using var node = NewNode(broker, "node-1", []);
        await node.StartAsync();
        await node.WaitReadyAsync();
        node.OnReload = _ => throw new TopicException("Topic X is missing and cannot be created");
        await ApplyAsync(node, 2);
        await node.WaitUntilAsync("the node tells why",
            () => Task.FromResult(node.Host.Running!.ConfigurationWatcher.Problem?.Contains("cannot be created", StringComparison.Ordinal) == true));
        (await node.ReadAsync("/health"))["problems"]!.ToJsonString().ShouldContain("cannot be created");
        node.Host.Running!.ConfigurationWatcher.RunningVersion.ShouldBe(1);
        node.OnReload = null;
        await node.WaitUntilAsync("it is taken up", () => Task.FromResult(node.Host.Running!.ConfigurationWatcher.RunningVersion == 2));
        node.Host.Running!.ConfigurationWatcher.Problem.ShouldBeNull();
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public async Task A_module_with_a_missing_output_topic_is_rejected_and_if_applied_anyway_blocks_only_its_own_results()
    {
        using var broker = LiveNode.StartBroker(PipelineFiles.Valid(Text("stationId", 2, hasExtra: false)));
        ConcurrentBag<long> called = [];
        await using var node = NewNode(broker, "node-1", called);
        await node.StartAsync();
        await node.WaitReadyAsync();
        broker.SetTopicError(Extra, BrokerError.UnknownTopicOrPartition);
        foreach (var command in new[] { "plan", "apply" })
        {
            var (code, output) = await RunAsync(node, command, Text("stationId", 2, hasExtra: true));
            code.ShouldBe(CommandRoot.BadArguments, output);
            output.ShouldContain(
                $"Rejected: module extra: output topic {Extra}: Topic {Extra} does not exist. "
                    + $"To create it, enter \"topic {Extra} 4\" in the embedded broker's console.");
            output.ShouldContain("Nothing was changed. Version 1 remains active.");
        }

        // Simulate another client that applied the version while the topic existed.
        await using (var store = new SqliteCheckpointStore(Path.Combine(folder.FullName, "node.db")))
        {
            await store.OpenAsync(LiveNode.Group, LiveNode.Shards, CancellationToken.None);
            (await store.ApplyConfigurationAsync(new ConfigurationChange(1, Text("stationId", 2, hasExtra: true), "another", 0, "", Reroutes: true),
                CancellationToken.None)).Applied.ShouldBeTrue();
        }

        await node.WaitUntilAsync("it is taken up", () => Task.FromResult(node.Host.Running!.ConfigurationWatcher.RunningVersion == 2));
        await node.WaitReadyAsync();
        await using var platform = new Platform(broker, PipelineFiles.Valid(Text("stationId", 2, hasExtra: false)));
        var sent = 0;
        await node.WaitUntilAsync("the new module is called, from an offset on", async () =>
        {
            await platform.SendAsync("A", $$"""{"stationId": "S1", "n": {{sent++}}}""");
            return !called.IsEmpty;
        });
        (await platform.ReadAsync("MODULE-OUTPUT-COUNT", sent)).Count.ShouldBe(sent, "the other module's results leave");
        (await node.ReadAsync("/health"))["problems"]!.AsArray().ShouldHaveSingleItem()!.GetValue<string>()
            .ShouldStartWith($"Results of module extra are on hold while other processing continues: Topic {Extra} does not exist");

        // The results resume when the topic exists, even if a later version cannot be loaded.
        node.OnReload = _ => throw new TopicException("Topic X is missing and cannot be created");
        (await node.Host.Running!.Admin.Configurations.ApplyAsync(Text("stationId", 3, hasExtra: true), null, "a test", "", CancellationToken.None)).Version.ShouldBe(3);
        await node.WaitUntilAsync("the node tells why", () => Task.FromResult(node.Host.Running!.ConfigurationWatcher.Problem is not null));
        broker.SetTopicError(Extra, BrokerError.None);
        await using var reader = new Platform(broker, PipelineFiles.Valid(Text("stationId", 2, hasExtra: true)));
        (await reader.ReadAsync(Extra, 1)).ShouldNotBeEmpty();
        node.OnReload = null;
        await node.WaitUntilAsync("all is well", async () => (await node.ReadAsync("/health"))["status"]!.GetValue<string>() == "healthy");
    }

    [Fact]
    public async Task A_new_module_can_be_applied_on_an_embedded_broker_that_has_no_topic_for_it()
    {
        using var broker = LiveNode.StartBroker(PipelineFiles.Valid(Text("stationId", 2, hasExtra: false)));
        await using var node = NewNode(broker, "node-1", []);
        await node.StartAsync();
        await node.WaitReadyAsync();
        (await RunAsync(node, "plan", Text("stationId", 2, hasExtra: true))).Text.ShouldContain(
            $"Warning: Topic {Extra} does not exist yet and will be created with 4 partitions");
        using var admin = new TopicAdmin(KafkaClientOptions.ForEmbeddedBroker(broker.BootstrapServers), timeout: Waiting.Timeout);
        (await admin.GetPartitionCountAsync(Extra)).ShouldBeNull("a plan changes nothing");
        await ApplyAsync(node, Text("stationId", 2, hasExtra: true), node);
        (await admin.GetPartitionCountAsync(Extra)).ShouldBe(4);
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public async Task Each_node_loads_a_module_once_for_an_apply_and_runs_that_process()
    {
        var code = Path.Combine(folder.FullName, "counted.py");
        await File.WriteAllTextAsync(code, """
            def load(settings):
                with open(__file__ + ".loads", "a") as loads:
                    print("loaded", file=loads)
            def f(station_id, module_input): pass
            """);
        var before = Text("stationId", window: 2, hasExtra: false);
        using var broker = LiveNode.StartBroker(PipelineFiles.Valid(before));
        var options = LiveNode.Options(broker.BootstrapServers, folder.FullName) with { Code = new CodeOptions { Folders = [folder.FullName] } };
        await using var one = new LiveNode(options with { NodeId = "node-1" }, PipelineFiles.Valid(before), Module("count"));
        await using var two = new LiveNode(options with { NodeId = "node-2" }, PipelineFiles.Valid(before), Module("count"));
        LiveNode[] nodes = [one, two];
        foreach (var node in nodes) await node.StartAsync();
        foreach (var node in nodes) await node.WaitReadyAsync();
        await one.WaitUntilAsync("both nodes respond", async () => (await one.ReadAsync("/api/v1/modules"))[0]!["nodes"]!.AsArray().Count == 2);

        var text = before.Replace("\"count\": {", "\"count\": { \"code\": \"python:counted:f\",", StringComparison.Ordinal);
        using var body = new StringContent(JsonSerializer.Serialize(new { text, by = "anna" }), Encoding.UTF8, "application/json");
        using var response = await one.Http.PostAsync(new Uri(one.Server.Address!, "/api/v1/config/apply"), body);
        response.StatusCode.ShouldBe(HttpStatusCode.OK, await response.Content.ReadAsStringAsync());
        foreach (var node in nodes)
        {
            await node.WaitUntilAsync("the new code runs", async () => (await node.ReadAsync("/api/v1/modules?scope=node"))[0] is { } module
                && (int?)module["processes"] == 1 && module["versions"]!.AsObject().Count == 1);
        }

        (await File.ReadAllLinesAsync(code + ".loads")).Length.ShouldBe(2);
    }

    private static async Task ApplyAsync(LiveNode node, int version, string pool = "default")
    {
        var applied = await node.Host.Running!.Admin.Configurations.ApplyAsync(Text("stationId", version + 1, false, pool: pool), null, "a test", "", CancellationToken.None);
        applied.Version.ShouldBe(version);
    }

    private LiveNode NewNode(EmbeddedBroker broker, string id, ConcurrentBag<long> second) => new(
        LiveNode.Options(broker.BootstrapServers, folder.FullName) with { NodeId = id }, PipelineFiles.Valid(Text("stationId", window: 2, hasExtra: false)),
        // A reload that reaches its limit sends the unacknowledged uploads again.
        dependencies => dependencies with { ReloadLimit = Waiting.Timeout }, Module("count"), Module("extra", second.Add));

    private static TestModule Module(string name, Action<long>? called = null) => new(name, (input, _) =>
    {
        // A single entry is not a list.
        var held = input.GetElement("n");
        var numbers = (held.ValueKind == JsonValueKind.Array ? held.EnumerateArray().ToList() : [held]).ConvertAll(number => number.GetInt64());
        called?.Invoke(numbers[^1]);
        return ModuleResult.Write(writer =>
        {
            writer.WriteNumber("last", numbers[^1]);
            writer.WriteNumber("entries", numbers.Count);
        });
    });

    private static string Text(string station, int window, bool hasExtra, string scope = "station", string pool = "default") => $$"""
        {
          "topics": {
            "A": { "start": "earliest", "envelope": "object", {{(scope == "global" ? "" : $"\"station\": \"{station}\", ")}}"scope": "{{scope}}", "mode": "append", "window": {{window}}, "shape": "fields", "fields": ["n"]{{(scope == "global" ? ", \"triggers\": false" : "")}} }{{(hasExtra ? """
            , "B": { "start": "earliest", "envelope": "object", "mode": "append", "window": 1, "shape": "fields", "fields": ["m"], "triggers": false }
            """ : "")}}
          },
          "modules": {
            "count": { "topics": ["A"], "pool": "{{pool}}", "callTimeout": "10min", {{(scope == "global" ? "\"trigger\": { \"interval\": \"1h\" }" : "\"batch\": { \"deadline\": \"10min\" }")}} }{{(hasExtra ? """
            , "extra": { "topics": ["A"], "batch": "none"
            """ + (scope == "global" ? ", \"trigger\": { \"interval\": \"1h\" }" : "") + " }" : "")}}
          }
        }
        """;

    private static async Task<long> AppliedAsync(LiveNode node, string topic) =>
        (await node.ReadAsync("/api/v1/counters?scope=node"))["parts_applied"]![topic]?.GetValue<long>() ?? 0;

    private async Task<string> ApplyAsync(LiveNode node, string text, LiveNode other)
    {
        var (code, output) = await RunAsync(node, "apply", text, "--by", "张", "--comment", "a test", "--wait", $"{Waiting.Timeout.TotalSeconds:0}");
        code.ShouldBe(CommandRoot.Done, output);
        output.ShouldContain("every node runs it");
        await other.WaitUntilAsync("the other node runs it too", () => Task.FromResult(other.Host.Running!.ConfigurationWatcher.RunningVersion == node.Host.Running!.ConfigurationWatcher.RunningVersion));
        return output;
    }

    private async Task<(int Code, string Text)> RunAsync(LiveNode node, string command, string? text = null, params string[] more)
    {
        List<string> arguments = ["config", command];
        if (text is not null)
        {
            var file = Path.Combine(folder.FullName, "given.json");
            await File.WriteAllTextAsync(file, text, Encoding.UTF8);
            arguments.Add(file);
        }

        using var output = new StringWriter(CultureInfo.InvariantCulture);
        var code = await CommandRoot.RunAsync([.. arguments, "--address", node.Address, .. more], CommandRun.Context(), output, output, default);
        return (code, output.ToString());
    }
}
