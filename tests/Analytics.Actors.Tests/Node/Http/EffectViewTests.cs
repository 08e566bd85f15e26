using Analytics.Actors.Core.Modules;
using Analytics.Actors.Node.Modules;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tests.Modules.Workers;
using Analytics.Actors.Tests.Tool.Cli;

namespace Analytics.Actors.Tests.Node.Http;

/// <summary>Tests what an operator sees of the timers and items of a module that an application has installed in its node.</summary>
[Trait("Tier", "Component")]
public sealed class EffectViewTests
{
    [Fact]
    public async Task The_station_its_diagnosis_and_the_metrics_show_timers_and_items()
    {
        var pipeline = PipelineFiles.Valid("""
            { "topics": { "METERS": { "fields": ["kw"], "start": "earliest" }, "NOTES": { "from": ["m"], "fields": ["kw"] } },
              "modules": { "m": { "topics": ["METERS"] }, "notes": { "topics": ["NOTES"] } } }
            """);
        await using var folder = new ModuleFolder();
        using var broker = LiveNode.StartBroker(pipeline);
        await using var node = new LiveNode(broker, folder.Root, pipeline, PlainModule.From("m", new Waiter()), PlainModule.From("notes", new Reader()));
        await node.StartAsync();
        await using var platform = new Platform(broker, pipeline);
        await platform.SendAsync("METERS", """{"stationId":"S1","kw":1}""");
        await platform.ReadAsync("MODULE-OUTPUT-NOTES", 1);

        (await node.ReadAsync("/api/v1/station?id=S1"))["timers"]!.AsArray().Select(timer => $"{timer!["module"]} {timer["name"]}").ShouldBe(["m idle"]);
        (await CommandRun.AtAsync(node, "station", "S1")).Output.ShouldMatch(@"timers\n +module +name.*\n +m +idle ");
        var why = (await CommandRun.AtAsync(node, "station", "S1", "why")).Output;
        why.ShouldContain("Module m has the timer \"idle\" for ");
        why.ShouldContain("NOTES receives the items of m.");
        var metrics = await node.ScrapeAsync();
        metrics.Value("data_analysis_module_timers_total", "module", "m", "event", "set").ShouldBe(1);
        metrics.Value("data_analysis_module_items_total", "module", "m", "topic", "NOTES").ShouldBe(1);

        (await CommandRun.AtAsync(node, "modules", "reset-state", "m", "--yes")).Code.ShouldBe(0);
        (await node.ReadAsync("/api/v1/station?id=S1"))["timers"]!.AsArray().ShouldBeEmpty();
    }

    [Fact]
    public async Task A_refused_item_counts_as_an_error_of_its_module()
    {
        var pipeline = PipelineFiles.Valid("""
            { "topics": { "METERS": { "fields": ["kw"], "start": "earliest" } }, "modules": { "m": { "topics": ["METERS"], "retries": 0 } } }
            """);
        await using var folder = new ModuleFolder();
        using var broker = LiveNode.StartBroker(pipeline);
        await using var node = new LiveNode(broker, folder.Root, pipeline, PlainModule.From("m", new Waiter()));
        await node.StartAsync();
        await using var platform = new Platform(broker, pipeline);
        await platform.SendAsync("METERS", """{"stationId":"S1","kw":1}""");
        await node.WaitUntilAsync("the call has ended", async () => (await OutcomesAsync()).Count > 0);
        (await OutcomesAsync()).ShouldBe(["error"]);

        async Task<List<string>> OutcomesAsync() =>
        [
            .. (await node.ScrapeAsync()).Families.Values.SelectMany(family => family.Samples)
                .Where(sample => sample is { Name: "data_analysis_call_seconds_count", Value: > 0 }).Select(sample => sample.Labels["outcome"]),
        ];
    }

    public sealed record Reading(double Kw);

    public sealed class Reader
    {
        public Reading Call(Reading input) => input;
    }

    public sealed class Waiter
    {
        public Reading Call(Reading input, CallContext call)
        {
            call.SetTimer("idle", call.Time.AddHours(1));
            call.Send("NOTES", "X", input);
            return input;
        }
    }
}
