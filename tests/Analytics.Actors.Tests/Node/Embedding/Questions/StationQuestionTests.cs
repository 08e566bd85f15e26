using System.Text.Json;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Node.Embedding;
using Analytics.Actors.Node.Embedding.Questions;
using Analytics.Actors.Node.Hosting.Loop;
using Microsoft.Extensions.DependencyInjection;
using static Analytics.Actors.Tests.Node.Embedding.ClientFixture;

namespace Analytics.Actors.Tests.Node.Embedding.Questions;

/// <summary>Asks the stations of one embedded node.</summary>
[Trait("Tier", "Component")]
public sealed class StationQuestionTests
{
    [Fact]
    public async Task A_snapshot_has_the_windows_the_states_and_the_last_outcomes()
    {
        await using var test = await StartAsync();
        await test.SendAsync(("S1", 10), ("S2", 7), ("S3", 7));
        await test.SendAsync(("S1", 5), ("S2", -1), ("S3", 0));

        var station = await test.SettledAsync(" s1 ");
        station.Id.ShouldBe("S1");
        station.Node.ShouldBe(test.Node.Options.NodeId);
        station.Windows.Keys.ShouldBe(["METERS"]);
        station.Windows["METERS"].Fields.GetProperty("kw").GetDouble().ShouldBe(5);
        station.GetState<Running>("total")!.Kw.ShouldBe(15);
        station.GetResult<Sum>("total").ShouldBe(new Sum("S1", 15));
        Should.Throw<InvalidOperationException>(() => station.GetState<Sum>("total")).Message.ShouldContain("'Kw'");
        Should.Throw<InvalidOperationException>(() => station.GetResult<Power>("total")).Message.ShouldContain("Power.Kw matches no field");

        // An earlier result must not pass for the result of the last call.
        var failed = (await test.SettledAsync("S2")).Outcomes["total"];
        (failed.Kind, failed.Result).ShouldBe((OutcomeKind.Error, null));
        failed.Reason.ShouldNotBeNull().ShouldContain("negative power");
        var empty = (await test.SettledAsync("S3")).Outcomes["total"];
        (empty.Kind, empty.Result).ShouldBe((OutcomeKind.NoResult, null));
    }

    [Fact]
    public async Task A_snapshot_reports_a_misspelled_module_or_property()
    {
        await using var test = await StartAsync();
        await test.SendAsync(("S1", 10), ("S2", 10), ("S3", -1));

        var failed = await test.SettledAsync("S3");
        failed.GetState<Running>("total").ShouldBeNull();
        failed.GetResult<Sum>("total").ShouldBeNull();
        Should.Throw<ArgumentException>(() => failed.GetState<Running>("totl")).Message.ShouldContain("\"total\"");
        Should.Throw<ArgumentException>(() => failed.GetResult<Sum>("totl")).Message.ShouldContain("\"total\"");

        (await test.SettledAsync("S1")).GetResult<Misspelled>("total").ShouldBe(new Misspelled());
        (await test.SettledAsync("S2")).GetResult<Misspelled>("total").ShouldBe(new Misspelled());
        test.Log.Of("ClientWarning").ShouldHaveSingleItem().ShouldContain("optional property TotlKw");
    }

    [Fact]
    public async Task A_question_creates_no_station_whatever_its_id()
    {
        await using var test = await StartAsync();
        await test.SendAsync(("S1", 10));
        await test.SettledAsync("S1");
        string[] ids = ["S9", "4403001", "0", "-1", "", " ", "S1\u001fMETERS", "S\u00001", "\ud800", "' OR 1=1 --", "../S1", new('x', 20_000_000)];
        foreach (var id in ids)
        {
            (await test.Client.GetStationAsync(id, test.Timeout)).ShouldBeNull();
            (await test.Client.GetInputAsync<Power>(id, "total", test.Timeout)).ShouldBeNull();
        }

        (await test.Node.Running!.Shards.SelectManyAsync(shard => shard.Residents.Select(station => station.Id))).ShouldBe(["S1"]);
    }

    [Fact]
    public async Task A_passivated_station_answers_and_stays_passivated()
    {
        await using var test = await StartAsync(configure: services => services.AddAnalytics(node => node.Settings["limits.entities"] = "1"));
        await test.SendAsync(("S1", 10));
        await test.SettledAsync("S1");
        await PassivateAsync(test, "S1");

        var station = await test.Client.GetStationAsync("S1", test.Timeout);
        station!.GetState<Running>("total")!.Kw.ShouldBe(10);
        station.Outcomes["total"].Kind.ShouldBe(OutcomeKind.Result);
        (await test.Client.GetInputAsync<Power>("S1", "total", test.Timeout)).ShouldBe(new Power(10));
        (await IsResidentAsync(test, "S1")).ShouldBeFalse();
    }

    [Fact]
    public async Task An_input_has_the_values_that_the_module_has_received()
    {
        const string Pipeline = """
            {
              "timeZone": "UTC",
              "topics": {
                "METERS": { "envelope": "list", "window": 3, "pad": true, "fields": [{ "from": "kw", "type": "number" }] },
                "SITES": { "envelope": "list", "fields": [{ "from": "zone", "type": "text" }] }
              },
              "modules": {
                "plan": { "topics": ["METERS", "SITES"] },
                "hourly": { "topics": ["METERS"], "trigger": { "window": "1h" } }
              }
            }
            """;
        var planner = new Planner();
        await using var test = await StartAsync(Pipeline, services => services.AddSingleton(planner).AddModule<Planner>("plan"));
        await test.Host.SendAsync("SITES", """[{"stationId": "S1", "zone": "north"}, {"stationId": "S2", "zone": "south"}]""");
        await test.SendAsync(("S1", 1));
        await test.SendAsync(("S1", 2));
        (await test.SettledAsync("S1")).Windows.Keys.ShouldBe(["METERS", "SITES"], ignoreOrder: true);

        var input = await test.Client.GetInputAsync<PlanInput>("S1", "plan", test.Timeout);
        input!.Kw.ShouldBe([double.NaN, 1, 2]);
        input.Kw.ShouldBe(planner.Last!.Kw);
        (input.StationId, input.Zone).ShouldBe(("S1", "north"));
        input.Quality.FilledPeriods.ShouldBe(planner.Last.Quality.FilledPeriods);
        (await test.Client.GetInputAsync<ModuleInput>("S2", "plan", test.Timeout))!.Quality.MissingTopics.ShouldBe(["METERS"]);

        (await FailureOf<InvalidOperationException, PlanInput>("S2", "plan")).ShouldContain("PlanInput.Kw is missing");
        (await FailureOf<InvalidOperationException, Sum>("S1", "plan")).ShouldContain("Sum.TotalKw is no field");
        (await FailureOf<InvalidOperationException, string>("S1", "plan")).ShouldContain("must be a record");
        (await FailureOf<ArgumentException, PlanInput>("S1", "plam")).ShouldContain("\"plan\"");
        (await FailureOf<ArgumentException, PlanInput>("S1", "hourly")).ShouldContain("event-time window");

        async Task<string> FailureOf<TException, T>(string station, string module) where TException : Exception where T : class =>
            (await Should.ThrowAsync<TException>(() => test.Client.GetInputAsync<T>(station, module, test.Timeout))).Message;
    }

    [Fact]
    public async Task A_tariff_takes_effect_and_data_expires_without_a_call()
    {
        const string Pipeline = """
            {
              "timeZone": "+08:00",
              "topics": {
                "METERS": { "envelope": "list" },
                "TARIFF": { "scope": "global", "triggers": false, "mode": "merge", "shape": { "kind": "tariff", "from": "start" }, "fields": ["price"] },
                "WEATHER": { "scope": "global", "triggers": false, "ttl": "1s", "fields": ["celsius"] }
              },
              "modules": { "total": { "topics": ["METERS", "TARIFF", "WEATHER"], "requires": ["METERS"] } }
            }
            """;
        await using var test = await StartAsync(Pipeline);
        await test.SendAsync(("S1", 1));
        await test.SettledAsync("S1");
        await test.Host.SendAsync("WEATHER", """{"celsius": 7}""");
        await test.Host.SendAsync("TARIFF", JsonSerializer.Serialize(new { price = 1, start = DateTimeOffset.UtcNow.AddDays(-1) }));
        await test.Host.SendAsync("TARIFF", JsonSerializer.Serialize(new { price = 2, start = DateTimeOffset.UtcNow.AddSeconds(1) }));

        Conditions? input = null;
        await Waiting.UntilAsync(
            async () => (input = await test.Client.GetInputAsync<Conditions>("S1", "total", test.Timeout)) == new Conditions(Price: 2, Celsius: null),
            () => Task.FromResult($"the next tariff without weather, but the input is {input}"));
    }

    [Fact]
    public async Task A_passivated_station_has_the_input_and_the_outcomes_that_it_had_in_memory()
    {
        const string Pipeline = """
            {
              "timeZone": "UTC", "stationTimeZone": { "topic": "SITES", "member": "zone" },
              "topics": {
                "SITES": { "envelope": "list" },
                "METERS": { "envelope": "list" },
                "SAMPLES": {
                  "envelope": "list", "time": "at", "mode": "merge", "window": 2, "period": "1h", "openPeriod": true,
                  "shape": { "kind": "grid", "times": "times", "rowSeries": [{ "from": "volts", "kind": "gauge" }] }
                }
              },
              "modules": { "total": { "topics": ["METERS"] }, "follower": { "dependsOn": ["total"] }, "grid": { "topics": ["SAMPLES"] } }
            }
            """;
        await using var test = await StartAsync(Pipeline, services => services
            .AddModule<Follower>("follower").AddModule<Follower>("grid").AddAnalytics(node => node.Settings["limits.entities"] = "1"));
        await test.Host.SendAsync("SITES", """[{"stationId": "S1", "zone": "+09:00"}]""");
        await test.Host.SendAsync("SAMPLES", JsonSerializer.Serialize(new[] { new { stationId = "S1", at = DateTimeOffset.UtcNow, volts = 400 } }));
        await test.SendAsync(("S1", 1));
        await test.SendAsync(("S1", 0));
        (await test.SettledAsync("S1")).Outcomes["follower"].Kind.ShouldBe(OutcomeKind.NoResult);
        (await test.Client.GetInputAsync<ModuleInput>("S1", "follower", test.Timeout))!.Quality.StaleTopics.ShouldBe(["MODULE-OUTPUT-TOTAL"]);
        var resident = await test.Client.GetInputAsync<Grid>("S1", "grid", test.Timeout);

        await PassivateAsync(test, "S1");
        (await test.Client.GetInputAsync<Grid>("S1", "grid", test.Timeout))!.Times.ShouldBe(resident!.Times);
        (await test.Client.GetInputAsync<ModuleInput>("S1", "follower", test.Timeout))!.Quality.StaleTopics.ShouldBe(["MODULE-OUTPUT-TOTAL"]);
        (await test.SettledAsync("S1")).Outcomes["total"].Kind.ShouldBe(OutcomeKind.NoResult);
    }

    [Fact]
    public async Task A_skipped_record_is_no_outcome_of_a_passivated_station()
    {
        await using var test = await StartAsync(configure: services => services.AddAnalytics(node => node.Settings["limits.entities"] = "1"));
        await test.SendAsync(("S1", -1));
        await test.SettledAsync("S1");
        await test.Host.SendAsync("METERS", """[{"stationId": "S1", "kw": "high"}]""");
        (await test.SettledAsync("S1")).Outcomes["total"].Kind.ShouldBe(OutcomeKind.Error);

        await PassivateAsync(test, "S1");
        (await test.SettledAsync("S1")).Outcomes.ShouldBeEmpty();
    }

    [Fact]
    public async Task A_forgotten_station_is_unknown_and_returns_without_its_results()
    {
        var pipeline = Meters.Replace("\"METERS\": {", "\"NOTES\": { \"envelope\": \"list\" }, \"METERS\": {");
        await using var test = await StartAsync(pipeline, services => services.AddAnalytics(node => node.Settings["limits.entities"] = "1"));
        await test.SendAsync(("S1", 10));
        await test.SettledAsync("S1");
        await test.Node.Running!.Admin.Stations.ExecuteAsync("S1", StationCommand.Forget, "a test");
        (await test.Client.GetStationAsync("S1", test.Timeout)).ShouldBeNull();

        await test.Host.SendAsync("NOTES", """[{"stationId": "S1", "note": "new"}]""");
        (await test.SettledAsync("S1")).Outcomes.ShouldBeEmpty();
        await PassivateAsync(test, "S1");
        (await test.SettledAsync("S1")).Outcomes.ShouldBeEmpty();
    }

    [Fact]
    public async Task A_flood_is_refused_and_the_open_questions_are_answered()
    {
        await using var test = await StartAsync();
        await test.SendAsync(("S1", 10));
        using var released = new ManualResetEventSlim();
        var blocked = test.Node.Running!.Shards.AskShard(new ShardId(0), _ => released.Wait(Waiting.Timeout));
        var open = Enumerable.Range(0, QuestionAsker.OpenMax).Select(_ => test.Client.GetStationAsync("S1", test.Timeout)).ToList();

        var refused = await Should.ThrowAsync<StationUnavailableException>(() => test.Client.GetStationAsync("S1", test.Timeout));
        refused.IsOverloaded.ShouldBeTrue();
        released.Set();
        await blocked;
        (await Task.WhenAll(open)).ShouldAllBe(station => station!.Id == "S1");
        (await test.Client.GetStationAsync("S1", test.Timeout)).ShouldNotBeNull();
    }

    [Fact]
    public async Task An_answer_above_the_record_limit_is_refused_with_its_size()
    {
        var pipeline = Meters.Replace("\"fields\": [{ \"from\": \"kw\", \"type\": \"number\" }]", "\"window\": 20, \"fields\": [\"kw\", \"note\"]");
        await using var test = await StartAsync(pipeline, services => services.AddAnalytics(node => node.Settings["maxRecordBytes"] = "262144"));
        for (var count = 0; count < 3; count++)
            await test.Host.SendAsync("METERS", JsonSerializer.Serialize(new[] { new { stationId = "S1", kw = 1, note = new string('x', 100_000) } }));

        var refused = await Should.ThrowAsync<StationUnavailableException>(() => test.Client.GetStationAsync("S1", test.Timeout));
        refused.Message.ShouldContain("maxRecordBytes is 262144");
        refused.IsOverloaded.ShouldBeFalse();
    }

    [Fact]
    public async Task Questions_and_readers_end_with_their_host()
    {
        var test = await StartAsync();
        var client = test.Client;
        var reading = client.ReadUploadsAsync<Sum>("total", "billing").ToListAsync().AsTask();
        await test.DisposeAsync();
        await Should.ThrowAsync<OperationCanceledException>(() => reading.EventuallyAsync());
        (await Should.ThrowAsync<StationUnavailableException>(() => client.GetStationAsync("S1"))).Message.ShouldContain("has stopped");
    }

    private static Task<bool> IsResidentAsync(ClientFixture test, string station) =>
        test.Node.Running!.Shards.AskShard(new ShardId(0), shard => shard!.FindResident(station) is not null);

    // The shard keeps only one station in memory.
    private static Task PassivateAsync(ClientFixture test, string station) => Waiting.UntilAsync(async () =>
    {
        await test.SendAsync(("OTHER", 1));
        return !await IsResidentAsync(test, station);
    }, () => Task.FromResult($"{station} is passivated"));

    private sealed record Conditions(double? Price, double? Celsius);

    private sealed record Grid(DateTime[] Times);

    private sealed class Follower
    {
        public object Call(ModuleInput input) => new { input.Station };
    }

    private sealed record PlanInput(string StationId, double[] Kw, string Zone, DataQuality Quality);

    private sealed class Planner
    {
        public PlanInput? Last { get; private set; }

        public object? Call(PlanInput input)
        {
            Last = input;
            return null;
        }
    }
}
