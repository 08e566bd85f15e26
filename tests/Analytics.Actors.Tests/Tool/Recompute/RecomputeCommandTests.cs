using System.Text;
using System.Text.Json.Nodes;
using Analytics.Actors.Core;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Kafka;
using Analytics.Actors.Tests.Node.Http;
using Analytics.Actors.Tests.Tool.Cli;
using Analytics.Actors.Tool.Recompute;

namespace Analytics.Actors.Tests.Tool.Recompute;

/// <summary>Tests <c>recompute</c> and <c>modules try --at</c> on records that were written hours ago.</summary>
[Trait("Tier", "Component")]
public sealed class RecomputeCommandTests : IAsyncLifetime
{
    private const long HourMs = 3_600_000;
    private const string Pipeline = """
        {
          "timeZone": "+00:00",
          "lookups": { "sites": { "source": "SITES", "transform": "value.{id: charger, station: site}" } },
          "topics": {
            "METERS": { "envelope": "list", "fields": ["kw"] },
            "DEVICES": { "station": { "lookup": "sites", "by": "charger" }, "fields": ["kw"] }
          },
          "modules": {
            "scale": { "topics": ["METERS"], "code": "python:sample:scale" },
            "chained": { "topics": ["METERS"], "dependsOn": ["scale"], "code": "python:sample:echo" },
            "single": { "topics": ["METERS"], "code": "python:sample:scale", "batch": { "kind": "none" } },
            "total": { "topics": ["METERS"], "code": "python:sample:total" },
            "after": { "topics": ["METERS"], "dependsOn": ["total"], "code": "python:sample:echo" },
            "rare": { "topics": ["METERS"], "code": "python:sample:rare" },
            "after_rare": { "topics": ["METERS"], "dependsOn": ["rare"], "code": "python:sample:echo" },
            "span": { "topics": ["METERS"], "code": "python:sample:echo", "trigger": { "window": "1h" } },
            "gathered": { "topics": ["METERS"], "code": "python:sample:scale", "batch": { "kind": "window", "length": "1min" } },
            "revised": { "topics": ["METERS"], "code": "python:sample:scale",
              "batch": { "kind": "window", "length": "1h", "deadline": "10min", "retention": "2h" } },
            "device": { "topics": ["DEVICES"], "code": "python:sample:scale" }
          }
        }
        """;

    private readonly RecomputeCluster cluster = new(Pipeline);
    private readonly long startMs = (RecomputeCluster.NowMs / HourMs - 10) * HourMs;
    private readonly List<string> batches = [];

    public async Task InitializeAsync()
    {
        // The node starts at the latest offsets, so the output topics begin empty.
        for (var hour = 0; hour < 4; hour++)
        {
            var value = $$"""[{"stationId":"S1","kw":{{hour + 1}}},{"stationId":"S2","kw":{{10 * (hour + 1)}}}]""";
            batches.Add(await cluster.SendAsync("METERS", hour % 2, value, startMs + hour * HourMs));
        }

        await cluster.SendAsync("SITES", 0, """{"charger":"C1","site":"S1"}""", startMs - 100 * HourMs);
        await cluster.SendAsync("DEVICES", 0, """{"charger":"C1","kw":5}""", startMs);
        await cluster.StartNodeAsync();
    }

    public async Task DisposeAsync() => await cluster.DisposeAsync();

    [Theory]
    [InlineData("scale")]
    [InlineData("chained")]
    public async Task A_failed_call_of_the_module_or_a_dependency_fails_a_strict_run(string module)
    {
        string[] words = ["recompute", "--module", module, "--since", Time(0), "--out", "-"];
        (await cluster.RunAsync([.. words, "--strict"])).Code.ShouldBe(0);
        await File.AppendAllTextAsync(cluster.PathOf("modules/sample.py"), "\ndef scale(station_id, data): return {'kw': 1 / (data['kw'] - 2)}\n");

        var strict = await cluster.RunAsync([.. words, "--strict"]);

        (strict.Code, strict.Output).ShouldBe((1, ""));
        strict.Error.ShouldContain("--strict: 1 call failed. Nothing was written.");
        (await cluster.RunAsync(words)).Code.ShouldBe(0);
    }

    [Fact]
    public async Task A_window_is_not_complete_if_its_first_revision_precedes_the_range()
    {
        await cluster.SendAsync("METERS", 1, """[{"stationId":"S3","kw":1}]""", startMs + (7 * HourMs / 2));

        var run = await cluster.RunAsync("recompute", "--module", "revised", "--since", Time(3.25), "--publish", "--yes");

        run.Code.ShouldBe(0, run.Error);
        var published = (await cluster.OutputsAsync("revised")).Where(upload => upload.Header("aa-recomputed") == "true");
        published.ShouldHaveSingleItem().Header("aa-complete").ShouldBe("false");
    }

    [Fact]
    public async Task A_result_that_is_too_large_stops_a_strict_run_before_it_publishes()
    {
        const string Code = "\ndef scale(station_id, data): return {'text': 'x' * (2_000_000 if data['kw'] == 2 else 1)}\n";
        await File.AppendAllTextAsync(cluster.PathOf("modules/sample.py"), Code);
        var configuration = await File.ReadAllTextAsync(cluster.PathOf("node.json"));
        await File.WriteAllTextAsync(cluster.PathOf("node.json"), configuration.Replace("\"store\"", "\"maxRecordBytes\": 1000000, \"store\""));

        var strict = await cluster.RunAsync("recompute", "--module", "scale", "--since", Time(0), "--publish", "--yes", "--strict");

        strict.Error.ShouldContain("too low for 1 result. Nothing was written.");
        (await cluster.OutputsAsync("scale")).ShouldBeEmpty();
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public async Task Published_uploads_keep_their_batch_and_a_repeat_publishes_only_changes()
    {
        (await PublishAsync("scale", "--until", Time(2))).ShouldContain("Published 2 uploads");
        (await PublishAsync("scale")).ShouldContain("Skipping 2 uploads");
        (await PublishAsync("scale")).ShouldContain("There is nothing to publish.");
        cluster.SetFactor(100);
        (await PublishAsync("scale", "--station", "S2", "--until", Time(1))).ShouldContain("Published 1 upload to");
        cluster.SetFactor(1);
        (await PublishAsync("scale")).ShouldContain("Published 1 upload to");

        var outputs = await cluster.OutputsAsync("scale");
        var first = outputs.Where(fetched => fetched.Header("aa-batch") == batches[0]).Select(Json).ToList();
        first.Select(upload => (int)upload["revision"]!).ShouldBe([1_000_001, 1_000_003, 1_000_004]);
        outputs.Where(fetched => fetched.Header("aa-batch") == batches[0]).Select(fetched => $"{fetched.Header("aa-revision")} {fetched.Header("aa-complete")}")
            .ShouldBe(["1000001 true", "1000003 false", "1000004 true"]);
        first[1]["stations"]!.ToJsonString().ShouldBe("""[{"kw":1000,"station_id":"S2"}]""");
        (first[1]["missing"]!.AsArray().Count, (int)first[1]["expected_count"]!, (int)first[1]["station_count"]!).ShouldBe((0, 1, 1));
        first.ShouldAllBe(upload => (bool)upload["recomputed"]! && (int)upload["pipeline_version"]! == 1);
        foreach (var fetched in outputs)
        {
            var id = (string)Json(fetched)["batch_id"]!;
            (Encoding.UTF8.GetString(fetched.Record.Key!.Value.Span), fetched.Header("aa-batch"), fetched.Header("aa-recomputed")).ShouldBe((id, id, "true"));
            fetched.Record.Partition.Partition.ShouldBe(Placement.OfBatch(id, LiveNode.Partitions));
        }

        // The deduplication that the manual recommends drops none of them.
        var highest = new Dictionary<(string, ShardId, int), long>();
        foreach (var fetched in outputs)
        {
            Origin.TryParse(fetched.Record.Origin, out var origin).ShouldBeTrue();
            origin.Sequence.ShouldBeGreaterThan(highest.GetValueOrDefault((origin.Store, origin.Shard, origin.Partition), -1));
            highest[(origin.Store, origin.Shard, origin.Partition)] = origin.Sequence;
        }

        (await cluster.OutputsAsync("chained")).ShouldBeEmpty();
    }

    [Fact]
    [Trait("Suite", "scenarios")]
    public async Task Single_results_windows_and_dependent_modules_are_published_once()
    {
        foreach (var (module, count) in ((string, int)[])[("single", 8), ("span", 8), ("gathered", 4), ("chained", 4), ("device", 1)])
        {
            await PublishAsync(module);
            (await PublishAsync(module)).ShouldContain("There is nothing to publish.");
            (await cluster.OutputsAsync(module)).Count.ShouldBe(count, module);
        }

        (await cluster.OutputsAsync("scale")).ShouldBeEmpty();
        (await cluster.OutputsAsync("span")).Select(Json).ShouldAllBe(result => (int)result["window"]!["revision"]! == 1_000_001);
        (await cluster.OutputsAsync("gathered")).Select(fetched => fetched.Header("aa-batch")).ShouldContain($"METERS:{Time(1)}");
        (await cluster.OutputsAsync("device"))[0].Header("aa-batch").ShouldBe($"DEVICES:S1:recomputed-{startMs}-1");
        (await cluster.RecomputeAsync("span", "--since", Time(0), "--until", Time(1.5))).Count.ShouldBe(2, "the second window is still open");
    }

    [Fact]
    [Trait("Suite", "tools")]
    public async Task An_interrupted_run_publishes_nothing_twice()
    {
        var interrupted = await CommandRun.UntilAsync(false, text => text.Contains("will be published", StringComparison.Ordinal),
            cluster.Arguments("recompute", "--module", "scale", "--since", "1d", "--publish", "--yes"));
        interrupted.Code.ShouldBe(1);
        interrupted.Error.ShouldContain("Repeat the command to publish the rest.");

        await PublishAsync("scale");
        (await cluster.OutputsAsync("scale")).Select(fetched => fetched.Header("aa-batch")).Order().ShouldBe(batches.Order());
    }

    [Fact]
    [Trait("Suite", "tools")]
    public async Task A_repeat_publishes_the_rest_after_an_interruption_between_two_uploads()
    {
        using var uploads = SpooledUpload.NewSpool();
        foreach (var upload in await cluster.RecomputeAsync("scale", "--since", "1d"))
            uploads.Add(new SpooledUpload((string)upload["batch_id"]!, Encoding.UTF8.GetBytes(upload.ToJsonString())));
        var request = new RecomputeRequest(cluster.Pipeline, 1, "scale", startMs, RecomputeCluster.NowMs, null);
        var publisher = new RecomputePublisher(cluster.Target, request, TextWriter.Null);
        await publisher.PrepareAsync(default);
        var plan = await publisher.PlanAsync(uploads, default);

        await Assert.ThrowsAsync<OperationCanceledException>(() => publisher.PublishAsync(uploads, plan, new InterruptingClock(cluster, 2), default));

        var repeated = await PublishAsync("scale");
        repeated.ShouldContain("Skipping 2 uploads");
        repeated.ShouldContain("Published 2 uploads");
        (await cluster.OutputsAsync("scale")).Select(fetched => fetched.Header("aa-batch")).Order().ShouldBe(batches.Order());
    }

    [Theory]
    [InlineData("examples.jsonl")]
    [InlineData("examples.parquet")]
    [Trait("Suite", "tools")]
    public async Task Export_rebuilds_the_private_state_of_a_dependency(string name)
    {
        var run = await cluster.RunAsync("export", "--module", "after", "--since", Time(3), "--out", cluster.PathOf(name));

        run.Error.ShouldContain("total keeps private state. It started empty at");
        run.Error.ShouldContain("Wrote 2 examples");
        if (name.EndsWith(".jsonl", StringComparison.Ordinal))
            (await File.ReadAllLinesAsync(cluster.PathOf(name))).Select(line => (int)JsonNode.Parse(line)!["input"]!["sum"]!).Order().ShouldBe([10, 100]);
    }

    [Fact]
    [Trait("Suite", "tools")]
    public async Task Private_state_is_rebuilt_from_the_oldest_record()
    {
        var run = await cluster.RunAsync("recompute", "--module", "total", "--since", Time(3), "--station", "S1", "--out", cluster.PathOf("out.jsonl"));
        run.Error.ShouldContain("total keeps private state. It started empty at");
        ((int)JsonNode.Parse(await File.ReadAllTextAsync(cluster.PathOf("out.jsonl")))!["stations"]![0]!["sum"]!).ShouldBe(10);

        ((int)(await TryAsync("total", "S2", batches[2]))["result"]!["sum"]!).ShouldBe(60);
    }

    [Fact]
    [Trait("Suite", "tools")]
    public async Task Private_state_is_rebuilt_although_no_call_in_the_range_changes_it()
    {
        var uploads = await cluster.RecomputeAsync("rare", "--since", Time(3), "--station", "S1");
        ((int)uploads.ShouldHaveSingleItem()["stations"]![0]!["seen"]!).ShouldBe(1);

        var run = await cluster.RunAsync("export", "--module", "after_rare", "--since", Time(3), "--out", "-");
        run.Lines.Select(line => (int)JsonNode.Parse(line)!["input"]!["seen"]!).Order().ShouldBe([0, 1]);

        ((int)(await TryAsync("rare", "S1", batches[3]))["result"]!["seen"]!).ShouldBe(1);
        ((int)(await TryAsync("after_rare", "S1", batches[3]))["input"]!["seen"]!).ShouldBe(1);
    }

    [Fact]
    [Trait("Suite", "tools")]
    public async Task Try_rebuilds_the_input_for_every_kind_of_batch_id()
    {
        ((int)(await TryAsync("chained", "S2", batches[1]))["input"]!["kw"]!).ShouldBe(20);
        ((int)(await TryAsync("gathered", "S1", $"METERS:{Time(2)}"))["input"]!["kw"]!).ShouldBe(3);
        (await TryAsync("span", "S1", $"span:{Time(1)}"))["input"]!["kw"]!.ToJsonString().ShouldBe("[2]");

        await cluster.SendAsync("DEVICES", 0, """{"charger":"C1","kw":6}""", RecomputeCluster.NowMs);
        await Waiting.UntilAsync(async () => (await cluster.OutputsAsync("device")).Count > 0, () => Task.FromResult("the live upload"));
        ((int)(await TryAsync("device", "S1", (await cluster.OutputsAsync("device"))[0].Header("aa-batch")!))["input"]!["kw"]!).ShouldBe(6);
    }

    [Fact]
    [Trait("Suite", "tools")]
    public async Task Mistakes_are_refused_with_their_cause()
    {
        (string Words, string Message)[] mistakes =
        [
            ("recompute --module scale --since 1d", "Pass either --out FILE or --publish."),
            ("recompute --module scale --since 1d --publish", "Add --yes to confirm."),
            ("recompute --module scal --since 1d --out -", "scale"),
            ("recompute --module scale --since 1d --out /nonexistent/out.jsonl", "cannot write the file"),
            ("recompute --module scale --since 1d --station S9 --out -", "There are no results of scale for station S9"),
            ("modules try scale --station S1 --at yesterday", "The value must be a batch id"),
            ("modules try scale --station S1 --at METER:0:0", "does not read this topic"),
            ("modules try scale --station S1 --at METERS:9:0", "only the partitions 0 to 1"),
            ("modules try scale --station S1 --at METERS:0:99", "There is no such record"),
            ("modules try scale --station S9 --at METERS:0:0", "Station S9 is not in this batch. Its stations are S1, S2."),
        ];
        foreach (var (words, message) in mistakes)
        {
            var run = await cluster.RunAsync(words.Split(' '));
            run.Code.ShouldNotBe(0, words);
            run.Error.ShouldContain(message, customMessage: run.Error);
        }
    }

    private static JsonNode Json(FetchedRecord fetched) => JsonNode.Parse(fetched.Record.Value.Span)!;

    private string Time(double hours) => $"{DateTimeOffset.FromUnixTimeMilliseconds(startMs).AddHours(hours):yyyy-MM-ddTHH:mm:ssZ}";

    private async Task<string> PublishAsync(string module, params string[] words)
    {
        var run = await cluster.RunAsync(["recompute", "--module", module, "--since", "1d", "--publish", "--yes", .. words]);
        run.Code.ShouldBe(0, run.Error);
        return run.Output;
    }

    private async Task<JsonNode> TryAsync(string module, string station, string batch)
    {
        var run = await cluster.RunAsync("modules", "try", module, "--station", station, "--at", batch, "--json");
        run.Code.ShouldBe(0, run.Error);
        return JsonNode.Parse(run.Output)!;
    }

    /// <summary>The publisher reads the clock before it sends an upload. This clock interrupts it once the broker has the given number of uploads.</summary>
    private sealed class InterruptingClock(RecomputeCluster cluster, int uploads) : TimeProvider
    {
        private int sent;

        public override DateTimeOffset GetUtcNow()
        {
            if (sent++ < uploads) return base.GetUtcNow();
            Task.Run(() => Waiting.UntilAsync(async () => (await cluster.OutputsAsync("scale")).Count == uploads, () => Task.FromResult("the first uploads")))
                .GetAwaiter().GetResult();
            throw new OperationCanceledException();
        }
    }
}
