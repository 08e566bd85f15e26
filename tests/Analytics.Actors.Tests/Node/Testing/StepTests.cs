using Analytics.Actors.Core.Modules;
using Analytics.Actors.Node.Modules;
using Analytics.Actors.Node.Testing;
using Analytics.Actors.Node.Tracing;
using Analytics.Actors.Tests.Modules.Workers;

namespace Analytics.Actors.Tests.Node.Testing;

/// <summary>Tests the timers and items of C# modules, through the test kit with steps.</summary>
public sealed class StepTests : IAsyncLifetime
{
    private const string Pipeline = """
        { "topics": { "EVENTS": { "fields": ["type"] }, "NOTES": { "from": ["m"], "window": 5, "fields": [{ "from": "n", "type": "number" }] },
                      "DEMAND": { "from": ["m"], "mode": "device", "device": "id", "shape": { "kind": "devices", "member": "chargers" } } },
          "modules": { "m": { "topics": ["EVENTS"], "retries": 1, VECTORIZED "batch": "none" },
                       "notes": { "topics": ["NOTES"] }, "site": { "topics": ["DEMAND"] } } }
        """;

    private readonly ModuleFolder folder = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => folder.DisposeAsync().AsTask();

    [Fact]
    public async Task A_timer_fires_once_at_its_time_and_the_kit_adds_no_time()
    {
        await using var run = await StartAsync((input, _, call) =>
        {
            if (input.Type == "full" && call.Timer is null) call.SetTimer("idle", call.Time.AddMinutes(30));
            if (input.Type == "left") call.CancelTimer("idle");
            return call.Timer is null ? null : new { at = call.Time, topic = call.Topic };
        });
        var start = run.Now;
        foreach (var station in (string[])["S1", "S2", "S3"]) await SendAsync(run, station, "full");
        await run.AdvanceAsync(TimeSpan.FromMinutes(10));
        await SendAsync(run, "S2", "left");
        await SendAsync(run, "S3", "full");
        await run.AdvanceAsync(TimeSpan.FromMinutes(20) - TimeSpan.FromMilliseconds(1));
        run.ResultsOf("m").ShouldBeEmpty();
        run.TimersOf("m", "S1")["idle"].ShouldBe(start.AddMinutes(30));

        await run.AdvanceAsync(TimeSpan.FromMilliseconds(1));
        run.ResultsOf("m").ShouldHaveSingleItem().GetProperty("at").GetDateTimeOffset().ShouldBe(start.AddMinutes(30));
        await run.AdvanceAsync(TimeSpan.FromDays(400));
        run.UploadsOf("m").Select(upload => $"{upload.GetProperty("station_id")}").ShouldBe(["S1", "S3"]);
        run.TimersOf("m", "S1").ShouldBeEmpty();
    }

    [Fact]
    public async Task Only_the_successful_attempt_has_effects()
    {
        var attempts = 0;
        await using var run = await StartAsync((_, _, call) =>
        {
            call.Send("NOTES", "X", new { n = ++attempts });
            call.SetTimer($"t{attempts}", call.Time.AddHours(1));
            return attempts == 1 ? throw new InvalidOperationException("once") : null;
        });
        await SendAsync(run, "S1", "a");
        run.ItemsOf("m").Select(sent => $"{sent.Topic} {sent.Key} {sent.Item}").ShouldBe(["""NOTES X {"n":2}"""]);
        run.TimersOf("m", "S1").Keys.ShouldBe(["t2"]);
        run.InputsOf("notes").ShouldHaveSingleItem().Station.ShouldBe("X");
    }

    [Theory]
    [InlineData("unknown", "unknown topic \"NOTE\"")]
    [InlineData("foreign", "does not list \"m\" in \"from\"")]
    [InlineData("key", "cannot send to the key \"\"")]
    [InlineData("item", "the item for the key \"X\" of NOTES is invalid")]
    [InlineData("items", "10,002 items, and the limit is 10,000")]
    [InlineData("timers", "102 timers for this key, and the limit is 100")]
    [InlineData("duration", "before the year 2000")]
    public async Task An_invalid_effect_fails_the_call_and_nothing_of_it_applies(string fault, string reason)
    {
        await using var run = await StartAsync((_, state, call) =>
        {
            state.Count++;
            call.Send("NOTES", "Y", new { n = 1 });
            call.SetTimer("valid", call.Time.AddHours(1));
            for (var count = fault == "items" ? 10_001 : 1; count > 0; count--)
                call.Send(fault switch { "unknown" => "NOTE", "foreign" => "EVENTS", _ => "NOTES" }, fault == "key" ? "" : "X", Note(fault));
            for (var count = fault == "timers" ? 101 : 0; count > 0; count--) call.SetTimer($"t{count}", call.Time.AddHours(1));
            if (fault == "duration") call.SetTimer("t", DateTimeOffset.UnixEpoch.AddMinutes(30));
            return new { ok = true };
        });
        await SendAsync(run, "S1", "a");
        run.FailuresOf("m").ShouldHaveSingleItem().Reason.ShouldContain(reason);
        (run.ResultsOf("m").Count, run.InputsOf("notes").Count, run.TimersOf("m", "S1").Count, run.StateOf("m", "S1")).ShouldBe((0, 0, 0, null));

        static object Note(string fault) => fault == "item" ? new { n = "many" } : new { n = 1 };
    }

    [Fact]
    public async Task Forget_deletes_the_state_and_the_timers()
    {
        await using var run = await StartAsync((input, state, call) =>
        {
            call.SetTimer($"t{++state.Count}", call.Time.AddHours(1));
            if (input.Type == "end") call.Forget();
            return new { state.Count };
        });
        foreach (var type in (string[])["a", "a", "end"]) await SendAsync(run, "S1", type);
        run.StateOf("m", "S1").ShouldBeNull();
        await run.AdvanceAsync(TimeSpan.FromHours(2));
        await SendAsync(run, "S1", "a");
        run.ResultsOf("m").Select(result => result.GetProperty("count").GetInt32()).ShouldBe([1, 2, 3, 1]);
    }

    [Fact]
    public async Task A_sender_that_names_another_site_leaves_the_old_list_at_once()
    {
        await using var run = await StartAsync((input, _, call) =>
        {
            call.Send("DEMAND", input.Type, new { id = input.StationId });
            return null;
        });
        await SendAsync(run, "C1", "north");
        await SendAsync(run, "C2", "north");
        await SendAsync(run, "C1", "south");
        run.InputsOf("site").Select(input => $"{input.Station} {input.GetElement("chargers").GetArrayLength()}").Order()
            .ShouldBe(["north 1", "north 1", "north 2", "south 1"]);
    }

    [Fact]
    public async Task A_vectorized_module_has_one_context_for_each_station()
    {
        await using var run = await PipelineRun.StartAsync(Write("\"vectorized\": true,"), [PlainModule.From("m", new Many()), .. Receivers]);
        await SendAsync(run, "S1", "a");
        await SendAsync(run, "S2", "a");
        await run.AdvanceAsync(TimeSpan.FromMinutes(1));
        run.InputsOf("notes").Select(input => input.Station).ShouldBe(["of-S1", "of-S2"]);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_test_can_answer_a_waiting_module(bool hasSteps)
    {
        var module = new Asking();
        IModule[] modules = [PlainModule.From("m", module), .. Receivers];
        var running = hasSteps ? StepAsync() : PipelineRun.OfAsync(Write(), """{"topic": "EVENTS", "value": {"stationId": "S1", "type": "a"}}""", modules);
        await module.Asked.Task.EventuallyAsync();
        running.IsCompleted.ShouldBeFalse();
        module.Answer.SetResult(7);
        (await running.EventuallyAsync()).ResultsOf("m").ShouldHaveSingleItem().GetProperty("answer").GetInt32().ShouldBe(7);

        async Task<PipelineRun> StepAsync()
        {
            await using var run = await PipelineRun.StartAsync(Write(), modules);
            await SendAsync(run, "S1", "a");
            return run;
        }
    }

    [Fact]
    public async Task A_step_names_the_topics_if_it_has_another_one()
    {
        await using var run = await StartAsync((_, _, _) => null);
        (await Should.ThrowAsync<TraceInputException>(() => run.SendAsync("NOTES", "{}"))).Message.ShouldContain("It reads EVENTS.");
        var time = new DateTimeOffset(2020, 5, 1, 0, 0, 0, TimeSpan.Zero);
        await run.SendAsync("EVENTS", """{"stationId": "S1", "type": "a"}""", timestamp: time);
        (run.Now, run.InputsOf("m").Count).ShouldBe((time, 1));
    }

    private static IModule[] Receivers => [PlainModule.From("notes", new Receiver()), PlainModule.From("site", new Receiver())];

    private static Task SendAsync(PipelineSteps run, string station, string type) =>
        run.SendAsync("EVENTS", $$"""{"stationId": "{{station}}", "type": "{{type}}"}""");

    private string Write(string keys = "") =>
        $"{folder.Write("pipeline.json", Pipeline.Replace("VECTORIZED", keys, StringComparison.Ordinal)).Root}/pipeline.json";

    private Task<PipelineSteps> StartAsync(Func<Happening, Counter, CallContext, object?> code) =>
        PipelineRun.StartAsync(Write(), [PlainModule.From("m", new Sender(code)), .. Receivers]);

    public sealed record Happening(string StationId, string Type);

    public sealed class Counter
    {
        public int Count { get; set; }
    }

    public sealed class Sender(Func<Happening, Counter, CallContext, object?> code)
    {
        public object? Call(Happening input, Counter state, CallContext call) => code(input, state, call);
    }

    public sealed class Receiver
    {
        public object Call(ModuleInput input) => new { seen = input.Station };
    }

    public sealed class Many
    {
        public Dictionary<string, object?> Call(IReadOnlyDictionary<string, Happening> inputs, IReadOnlyDictionary<string, CallContext> calls)
        {
            foreach (var (station, call) in calls)
            {
                if (call.Timer is null) call.SetTimer("later", call.Time.AddSeconds(inputs[station].Type.Length));
                else call.Send("NOTES", $"of-{station}", new { n = 1 });
            }
            return [];
        }
    }

    public sealed class Asking
    {
        public TaskCompletionSource Asked { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public TaskCompletionSource<int> Answer { get; } = new();

        public async Task<object> CallAsync(Happening input)
        {
            Asked.SetResult();
            return new { input.Type, answer = await Answer.Task };
        }
    }
}
