using System.Text;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Modules.Code;
using Analytics.Actors.Modules.Workers;
using Analytics.Actors.Node.Modules;
using Analytics.Actors.Tests.Core.Modules;
using Analytics.Actors.Tests.Modules.Workers;
using Analytics.Actors.Tests.Node.Http;
using static Analytics.Actors.Tests.Modules.Code.Plain.PlainRun;

namespace Analytics.Actors.Tests.Modules.Code.Plain;

/// <summary>Tests the signatures, results and states of plain classes, and how the test kit shows their failures.</summary>
public sealed class PlainClassTests
{
    private readonly List<string> warnings = [];
    private readonly LogLines log = new();

    [Fact]
    public async Task The_state_counts_calls_without_a_result_but_no_failed_ones()
    {
        var run = await OfAsync(
            "'fields': [{ 'from': 'kw', 'type': 'number' }]", "", ["'kw': 1", "'kw': []", "'kw': 0", "'kw': -1", "'kw': 2"], PlainModule.From("m", new Counter()));
        Should.Throw<InvalidOperationException>(() => run.ResultsOf("m")).Message.ShouldContain("cannot count S1");
        var failure = run.FailuresOf("m").ShouldHaveSingleItem();
        run.ResultsOf("m").Select(result => result.GetProperty("count").GetInt32()).ShouldBe([1, 3]);
        failure.Reason.ShouldMatch(@"^InvalidOperationException: cannot count S1 \(PlainClassTests.cs:\d+\) ---> IOException: negative$");
        run.DeadLetters.ShouldHaveSingleItem().GetProperty("reason").GetString().ShouldBe("wrong-type");
        Should.Throw<InvalidOperationException>(run.EnsureSuccess).InnerException.ShouldBeSameAs(failure.Exception.ShouldNotBeNull());
    }

    [Fact]
    public async Task The_deserialization_callback_of_an_input_runs()
    {
        var run = await OfAsync("'fields': ['kw']", "", ["'kw': 2"], PlainModule.From("m", new Doubler()));
        run.ResultsOf("m").ShouldHaveSingleItem().GetProperty("twice").GetDouble().ShouldBe(4);
    }

    public sealed class Doubler
    {
        public object Call(Reading input) => new { twice = input.Twice };

        public sealed record Reading(double Kw) : IJsonOnDeserialized
        {
            [JsonIgnore]
            public double Twice { get; private set; }

            void IJsonOnDeserialized.OnDeserialized() => Twice = 2 * Kw;
        }
    }

    [Fact]
    public async Task The_test_kit_rejects_a_misspelled_or_forgotten_module()
    {
        (await Should.ThrowAsync<ArgumentException>(OfAsync("", "", ["'kw': 1"], PlainModule.From("typo", new Counter())))).Message.ShouldContain("\"typo\"");
        var run = await OfAsync("", "", ["'kw': 1"], PlainModule.From("m", new Counter()));
        Should.Throw<ArgumentException>(() => run.ResultsOf("typo"));
        run = await OfAsync("", "", ["'kw': 1"]);
        Should.Throw<ArgumentException>(() => run.ResultsOf("m")).Message.ShouldContain("has no code");
    }

    [Fact]
    public async Task A_handler_gets_typed_results_and_its_optional_parameters()
    {
        var run = await OfAsync("", "'batch': { 'handler': true }", ["'kw': 1"], PlainModule.From("m", new Counter()), PlainModule.FromHandler("m", new Handler()));
        run.EnsureSuccess().UploadsOf("m").ShouldHaveSingleItem().GetProperty("text").GetString().ShouldBe("T:0:0 S1=1 0 1 1 m");
    }

    [Fact]
    public async Task In_a_group_each_station_has_its_own_outcome_and_state()
    {
        ModuleInput[] inputs = [Input("{'kw':1}", "{'Count':4}", "A"), Input("{'kw':null}", "", "B"), Input("{'kw':-1}", "", "C"), Input("{'kw':0}", "", "D")];
        var outcomes = await VectorizedCode.CallAsync(Logged(new Group()), inputs, default);
        outcomes.Select(outcome => $"{outcome.Kind} {ModuleFolder.Text(outcome.Json)} {ModuleFolder.Text(outcome.State)}")
            .ShouldBe([Quoted("Result {'count':5} {'Count':5}"), "Error  ", "Error  ", Quoted("Nothing  {'Count':1}")]);
        outcomes[1].Reason.ShouldContain("Reading.Kw is missing");
        log.Of("ModuleRaised")[0].ShouldContain("Reading.Kw is missing");
        log.Of("ModuleRaised")[1].ShouldContain("IOException: negative");
    }

    [Theory]
    [InlineData(typeof(Totals), "named Call or CallAsync, but has 0")]
    [InlineData(typeof(Signature<double, Totals, Reading>), "the first parameter is \"double input\"")]
    [InlineData(typeof(Signature<Reading, Totals, double>), "not double")]
    [InlineData(typeof(Signature<Reading, Totals, Task>), "not void")]
    [InlineData(typeof(Signature<Reading, Totals, (int, int)>), "must be a record")]
    [InlineData(typeof(Signature<Reading, int, Reading>), "cannot change a state of type int in place")]
    [InlineData(typeof(Signature<Reading, Reading, Reading>), "cannot change a state of type Reading in place")]
    [InlineData(typeof(Signature<Reading, List<int>, Reading>), "does not fit List<int>")]
    [InlineData(typeof(Signature<Dictionary<string, Reading>, Totals, Reading>), "\"Totals state\" must be a dictionary")]
    [InlineData(typeof(Misnamed), "cannot supply the parameter \"Totals totals\"")]
    public void An_invalid_signature_gets_an_error_that_shows_a_valid_one(Type type, string problem)
    {
        var message = Should.Throw<ModuleLoadException>(() => PlainModule.From("m", Activator.CreateInstance(type)!)).Message;
        message.ShouldContain(problem);
        message.ShouldMatch(@"A valid signature.*: public .* Call\(");
    }

    [Fact]
    public async Task A_result_fails_if_it_would_lose_data_and_warns_once_of_other_changes()
    {
        (await ResultOfAsync(new { PeakKw = double.NaN, Some = new float?[] { float.NaN }, ById = new Dictionary<double, int> { [0.5] = 1 } }))
            .ShouldBe(Quoted("{'peakKw':null,'some':[null],'byId':{'0.5':1}}"));
        (await ResultOfAsync(new { Kw = 11.0, Share = 1f, Price = 2m, Hours = new double?[] { 3, 0.5 }, Count = 2 }))
            .ShouldBe(Quoted("{'kw':11.0,'share':1.0,'price':2.0,'hours':[3.0,0.5],'count':2}"));
        (await ResultOfAsync(new Discharge(5))).ShouldBe(Quoted("{'$type':'discharge','kw':5.0}"));
        warnings.ShouldBeEmpty();
        (await ResultOfAsync(new { Ratio = double.PositiveInfinity })).ShouldBe(Quoted("{'ratio':null}"));
        await ResultOfAsync(new { Range = (Low: 1, High: 2) });
        warnings.Select(text => text.Split(' ')[5]).ShouldBe(["result.ratio", "result.range"]);
        (await RefusalOfAsync(new { Parts = new Totals[] { new(), new MoreTotals() } })).ShouldStartWith("result.parts ");
        (await RefusalOfAsync(new { Groups = Enumerable.Range(1, 2).GroupBy(gun => gun) })).ShouldStartWith("result.groups ");
        (await RefusalOfAsync(new { Series = new NamedSeries() })).ShouldStartWith("result.series ");

        async Task<string> RefusalOfAsync(object value) => (await Should.ThrowAsync<InvalidOperationException>(() => ResultOfAsync(value))).Message;

        async Task<string> ResultOfAsync(object value)
        {
            var module = Logged(new Returning(value));
            await module.CallAsync(Input("{}"), default);
            return ModuleFolder.Text((await module.CallAsync(Input("{}"), default)).Json);
        }
    }

    [Fact]
    public async Task A_state_that_would_change_in_silence_is_reported()
    {
        var counter = Logged(new Counter());
        await counter.CallAsync(Input("{'kw':1}", "{'Calls':7}"), default);
        warnings.ShouldHaveSingleItem().ShouldContain("state.Calls is stored, but Totals has no such member");
        (await FailureOfAsync(counter, "{'Count':'x'}")).ShouldContain("state.Count does not fit Totals");
        (await FailureOfAsync(Logged(new Secretive()), "")).ShouldStartWith("the state.count is not restored");

        var raw = Logged(new Returning(ModuleResult.Nothing.WithSerializedState(new { Total = (Totals)new MoreTotals() })));
        (await raw.CallAsync(Input("{}"), default)).State.IsEmpty.ShouldBeFalse();
        warnings[^1].ShouldStartWith("Lossy conversion in module m: state.Total is of type MoreTotals");

        static async Task<string> FailureOfAsync(IModule module, string state) =>
            (await Should.ThrowAsync<ModuleCallException>(module.CallAsync(Input("{'kw':1}", state), default).AsTask())).Message;
    }

    [Fact]
    public async Task A_state_keeps_NaN_and_omits_its_computed_properties()
    {
        var result = await Logged(new Averages()).CallAsync(Input("{'kw':1}", "{'Seen':['NaN'],'Mean':3,'Offset':2}"), default);
        ModuleFolder.Text(result.State).ShouldBe(Quoted("{'Seen':['NaN',1],'Offset':2}"));
        warnings.ShouldBeEmpty();
    }

    [Fact]
    public async Task A_stored_local_time_does_not_get_the_offset_of_the_machine()
    {
        const string Instants = "{'Last':'2025-11-04T05:00:00+01:00','Seen':{'2025-11-04T05:00:00+01:00':1}}";
        var module = Logged(new Signature<Reading, Times, Reading>());
        JsonNode.Parse((await module.CallAsync(Input("{'kw':1}", Instants), default)).State.Span)!.ToJsonString()
            .ShouldBe(JsonNode.Parse(Quoted(Instants))!.ToJsonString());
        var failure = await Should.ThrowAsync<ModuleCallException>(module.CallAsync(Input("{'kw':1}", "{'Last':'2025-11-04T05:00:00'}"), default).AsTask());
        failure.Message.ShouldContain("state.Last does not fit");
    }

    [Fact]
    public async Task A_state_can_have_a_private_list_and_a_property_of_the_same_name()
    {
        var result = await Logged(new Encapsulated()).CallAsync(Input("{'kw':2}", "{'Values':[1],'values':[1]}"), default);
        ModuleFolder.Text(result.State).ShouldBe(Quoted("{'values':[1,2]}"));
        warnings.ShouldBeEmpty();
    }

    [Fact]
    public async Task A_member_that_cannot_receive_its_field_is_a_warning()
    {
        await Logged(new InputBindingTests.Sink<History>()).CallAsync(Input("{'offset':1,'seen':[1]}"), default);
        warnings.ShouldHaveSingleItem().ShouldContain("History.Seen does not receive the field");
    }

    [Fact]
    public async Task An_optional_property_that_no_record_supplies_is_a_warning()
    {
        await Logged(new InputBindingTests.Echo<double?>()).CallAsync(Input("{'kwh':1}"), default);
        warnings.ShouldHaveSingleItem().ShouldContain("Kw has matched no field so far (did you mean \"kwh\"?)");
        await Logged(new InputBindingTests.Echo<InputBindingTests.Holder<int?>>()).CallAsync(Input("{'kw':{'kv':1}}"), default);
        warnings[^1].ShouldContain("did you mean \"kv\"?");
    }

    private static ModuleInput Input(string fields, string state = "", string station = "S1")
    {
        var input = JsonInput.Of(Quoted(fields));
        return new ModuleInput(station, 0, input.Fragments, input.Quality) { State = Encoding.UTF8.GetBytes(Quoted(state)) };
    }

    private VersionedModule Logged(object instance) => new(PlainModule.From("m", instance), "1", new WorkerLog("m", log, warnings.Add, TimeProvider.System));

    public sealed record Reading(double Kw);

    public sealed record Counted(string StationId, int Count);

    public class Totals
    {
        public int Count;
    }

    public sealed class MoreTotals : Totals
    {
        public int Other;
    }

    public sealed class Counter
    {
        public async ValueTask<Totals?> CallAsync(Reading input, CancellationToken cancellation, Totals state, ModuleInput raw)
        {
            await Task.Run(() => state.Count++, cancellation);
            if (input.Kw < 0) throw new InvalidOperationException($"cannot count {raw.Station}", new IOException("negative"));
            return input.Kw == 0 ? null : state;
        }
    }

    public sealed class History(double offset)
    {
        public List<double> Seen { get; } = [];

        public double Offset => offset;

        public double Mean => Seen.Average();
    }

    public sealed class Averages
    {
        public Reading Call(Reading input, History state)
        {
            state.Seen.Add(input.Kw);
            return new(state.Seen.Max(kw => kw - state.Mean));
        }
    }

    public sealed class Group
    {
        public Dictionary<string, object> Call(IReadOnlyDictionary<string, Reading> inputs, IReadOnlyDictionary<string, Totals> state)
        {
            foreach (var totals in state.Values) totals.Count++;
            return inputs.Where(one => one.Value.Kw != 0)
                .ToDictionary(one => one.Key, object (one) => one.Value.Kw < 0 ? new IOException("negative") : state[one.Key]);
        }
    }

    public sealed class Handler
    {
        public object Call(string batchId, List<Counted> results, IReadOnlyList<string> failed, int revision, int expectedCount, BatchResults raw) =>
            new { Text = $"{batchId} {results[0].StationId}={results[0].Count} {failed.Count} {revision} {expectedCount} {raw.Module}" };
    }

    public sealed class Signature<TInput, TState, TResult>
    {
        public TResult? Call(TInput input, TState state) => default;
    }

    public sealed class Misnamed
    {
        public Totals Call(Reading input, Totals totals) => totals;
    }

    public sealed class Returning(object value)
    {
        public object Call(ModuleInput input) => value;
    }

    [JsonDerivedType(typeof(Discharge), "discharge")]
    public record Command(double Kw);

    public sealed record Discharge(double Kw) : Command(Kw);

    public sealed class Times
    {
        public DateTimeOffset? Last { get; set; }

        public Dictionary<DateTimeOffset, int> Seen { get; } = [];
    }

    public sealed class NamedSeries : List<double>
    {
        public string Unit { get; set; } = "kW";
    }

    public sealed class Encapsulated
    {
        [JsonInclude]
        private List<double> values = [];

        public IReadOnlyList<double> Values => values;

        public object? Call(Reading input, Encapsulated state)
        {
            state.values = [.. state.values, input.Kw];
            return null;
        }
    }

    public sealed class Secretive
    {
        private int count;

        public Reading Call(Reading input, Secretive state) => new(++state.count);
    }
}
