using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Modules.Workers;
using Analytics.Actors.Node.Modules;
using Analytics.Actors.Tests.Core.Modules;
using static Analytics.Actors.Tests.Modules.Code.Plain.PlainRun;

namespace Analytics.Actors.Tests.Modules.Code.Plain;

/// <summary>Tests that a value reaches a plain class unchanged, or that a message names its property.</summary>
public sealed class InputBindingTests
{
    private const string Grid =
        "'time': 't', 'period': '1h', 'window': 2, 'shape': { 'kind': 'grid', 'times': 'sendTime', 'keys': 'gunNo', 'series': ['kw'], 'rowSeries': ['total']";

    [Theory]
    [InlineData(typeof(int), "3.0", "3")]
    [InlineData(typeof(long), "9007199254740993")]
    [InlineData(typeof(decimal), "0.1000000000000000000000000001")]
    [InlineData(typeof(double), "0.30000000000000004")]
    [InlineData(typeof(double?), "null")]
    [InlineData(typeof(string), "1", "'1'")]
    [InlineData(typeof(DayOfWeek), "'FRI_DAY'", "'friday'")]
    [InlineData(typeof(DateTime), "'2025-11-04 03:00:00'", "'2025-11-04T03:00:00'")]
    [InlineData(typeof(DateTime), "'2025-11-04T11:00:00.0000001+08:00'", "'2025-11-04T03:00:00.0000001Z'")]
    [InlineData(typeof(DateTimeOffset), "'2025-11-04T11:00:00+08:00'")]
    [InlineData(typeof(DateTimeOffset), "1762225200", "'2025-11-04T03:00:00+00:00'")]
    [InlineData(typeof(DateOnly), "'2025-11-04'")]
    [InlineData(typeof(DateOnly), "'2025-11-04T00:00:00+08:00'", "'2025-11-04'")]
    [InlineData(typeof(Status), "2")]
    [InlineData(typeof(Converted), "{'all':[1,2]}", "{'all':[1.0,2.0],'day':'Monday'}")]
    [InlineData(typeof(Converted), "{'all':1,'day':'Friday'}", "{'all':[1.0],'day':'Friday'}")]
    [InlineData(typeof(TimeSpan), "'P-1DT23H0M0S'", "'-01:00:00'")]
    [InlineData(typeof(float[]), "[1.5,null]")]
    [InlineData(typeof(ReadOnlyMemory<double>), "[1.5,null]")]
    [InlineData(typeof(ImmutableArray<int?>), "[1,null]")]
    [InlineData(typeof(IReadOnlyList<List<double>>), "[[1],[null,2]]", "[[1.0],[null,2.0]]")]
    [InlineData(typeof(double[][]), "[1,2]", "[[1.0,2.0]]")]
    [InlineData(typeof(Dictionary<int, double>), "{'1':2,'2':null}", "{'1':2.0,'2':null}")]
    [InlineData(typeof(double[,]), "[[1,2],[null,4]]", "[[1.0,2.0],[null,4.0]]")]
    [InlineData(typeof(JsonElement), "{'a':[1]}")]
    [InlineData(typeof(Members), "{'peak_kw':1,'LIMIT':2,'seen':[3],'x-y':4}", "{'limit':2,'seen':[3],'x-y':4,'cap':5,'peakKw':1.0}")]
    [InlineData(typeof(Defaults), "{'factor':null}", "{'factor':1.5,'day':'monday','note':null}")]
    public async Task A_value_arrives_in_its_natural_type(Type type, string value, string? expected = null) =>
        (await EchoAsync(type, value)).GetRawText().ShouldBe(Quoted(expected ?? value));

    [Theory]
    [InlineData(typeof(double), "null", ".Kw is missing (null). To accept a missing value, declare it as double?")]
    [InlineData(typeof(int), "3.5", ".Kw is 3.5, which does not fit int")]
    [InlineData(typeof(int), "3000000000", "does not fit int")]
    [InlineData(typeof(DayOfWeek), "77", "does not fit DayOfWeek")]
    [InlineData(typeof(DayOfWeek), "'Monday, Tuesday'", "does not fit DayOfWeek")]
    [InlineData(typeof(Dictionary<DayOfWeek, int>), "{'Monday, Tuesday':1}", "no distinct DayOfWeek")]
    [InlineData(typeof(Converted), "{'all':'x'}", ".Kw.All is \"x\", which does not fit List<double>")]
    [InlineData(typeof(DateOnly), "'2025-11-03T19:00:00-05:00'", "does not fit DateOnly")]
    [InlineData(typeof(float), "1e39", "does not fit float")]
    [InlineData(typeof(double), "1e999", "does not fit double")]
    [InlineData(typeof(double), "'3,5'", "does not fit double")]
    [InlineData(typeof(double[]), "[[1]]", ".Kw[] is a list")]
    [InlineData(typeof(double[,]), "[[1],[2,3]]", "rows of different lengths")]
    [InlineData(typeof(decimal[]), "[1,null]", ".Kw[] is missing")]
    [InlineData(typeof(DateTimeOffset), "'2025-11-04T03:00:00'", "without a UTC offset")]
    [InlineData(typeof(DateOnly), "'2025-11-04 03:00:00'", "does not fit DateOnly")]
    [InlineData(typeof(TimeSpan), "'5'", "does not fit TimeSpan")]
    [InlineData(typeof(Dictionary<int, int>), "{'1':1,'01':2}", "no distinct int")]
    [InlineData(typeof(Members[]), "[{'limt':1}]", ".Kw[].Limit matches no field (did you mean \"limt\"?). Check the name")]
    [InlineData(typeof(Holder<int>), "{'kW':1,'KW':2}", "Select one with [JsonPropertyName]")]
    [InlineData(typeof(Names), "{'all':['a',null]}", ".Kw.All[] is missing")]
    public async Task A_value_that_does_not_fit_fails_the_call(Type type, string value, string message) =>
        (await Should.ThrowAsync<ModuleCallException>(EchoAsync(type, value))).Message.ShouldContain(message);

    [Fact, Trait("Tier", "Component"), Trait("Size", "Scaled")]
    public async Task Any_JSON_keeps_its_numbers_or_is_rejected_with_its_property()
    {
        Type[] types = [typeof(int), typeof(long?), typeof(double), typeof(decimal[]), typeof(double[]), typeof(List<double[]>), typeof(Holder<int>[])];
        string[] leaves = ["null", "0", "-7", "2.5", "1e3", "4000000000", "true", "'x'", "'12'", "{}"];
        var random = TestSeed.Random(119);
        for (var run = 0; run < TestSeed.Scaled(600); run++)
        {
            var value = Value(3);
            try
            {
                var echoed = await EchoAsync(types[run % types.Length], value);
                NumbersIn(JsonNode.Parse(echoed.GetRawText())).ShouldBe(NumbersIn(JsonNode.Parse(Quoted(value))), value);
            }
            catch (ModuleCallException rejected)
            {
                rejected.Message.ShouldContain(">.Kw");
            }
        }

        string Value(int depth) => random.Next(depth == 0 ? 2 : 5) switch
        {
            < 2 => leaves[random.Next(leaves.Length)],
            2 => $"{{'kw':{Value(depth - 1)}}}",
            _ => $"[{string.Join(',', Enumerable.Range(0, random.Next(3)).Select(_ => Value(depth - 1)))}]",
        };

        static IEnumerable<double?> NumbersIn(JsonNode? node) => node switch
        {
            JsonArray list => list.SelectMany(NumbersIn),
            JsonObject fields => fields.SelectMany(field => NumbersIn(field.Value)),
            _ => [(double?)node],
        };
    }

    [Fact]
    public async Task A_grid_has_its_times_keys_and_series_also_under_a_member()
    {
        string[] records = ["'t': 1762225200000, 'gunNo': [1, 2], 'kw': [60, 0.1], 'total': 61"];
        var top = new Sink<Power>();
        var nested = new Sink<Nested>();
        (await OfAsync($"{Grid} }}", "", records, PlainModule.From("m", top))).EnsureSuccess();
        (await OfAsync($"{Grid}, 'member': 'power' }}", "", records, PlainModule.From("m", nested))).EnsureSuccess();
        (nested.Seen[0].StationId, nested.Seen[0].Quality.TotalTopics, nested.Seen[0].Window).ShouldBe(("S1", 1, null));
        foreach (var power in new[] { top.Seen.Single(), nested.Seen.Single().Power })
        {
            power.SendTime.ShouldBe([new DateTime(2025, 11, 4, 2, 0, 0), new DateTime(2025, 11, 4, 3, 0, 0)]);
            power.GunNo.ShouldBe(["1", "2"]);
            power.Kw.Cast<double>().ShouldBe([double.NaN, double.NaN, 60, 0.1]);
            power.Total.ShouldBe([double.NaN, 61]);
        }
    }

    [Theory]
    [InlineData("'fields': ['kw']")]
    [InlineData("'fields': [{ 'from': 'kw', 'as': 'KW', 'type': 'number' }]")]
    public async Task A_window_is_a_list_from_its_first_entry_and_the_module_owns_that_list(string fields)
    {
        var run = await OfAsync($"'window': 3, {fields}", "", ["'kw': null", "'kw': 2", "'kw': 3"], PlainModule.From("m", new Overwriter()));
        run.EnsureSuccess().ResultsOf("m").Select(result => result.GetProperty("kw").GetRawText()).ShouldBe(["[null]", "[null,2.0]", "[null,2.0,3.0]"]);
    }

    [Theory]
    [InlineData(typeof(double?), "'fields': ['kwh']", ".Kw is no field of the module's topics (did you mean \"kwh\"?)")]
    [InlineData(typeof(double), "'window': 2, 'fields': [{ 'from': 'kw', 'type': 'number' }]", "Declare it as double[]")]
    [InlineData(typeof(double), "'window': 2, 'fields': ['kw']", "Declare it as double[]")]
    [InlineData(typeof(double), "'fields': [{ 'from': 'kw', 'type': 'text' }]", "Declare it as string")]
    [InlineData(typeof(double[]), Grid + "}", "Declare it as double[][]")]
    [InlineData(typeof(Names), Grid + ", 'member': 'kw' }", ".Kw.All is no field")]
    public async Task A_property_that_the_pipeline_cannot_supply_is_reported_without_a_record(Type type, string topic, string message) =>
        (await Should.ThrowAsync<ModuleLoadException>(OfAsync(topic, "", [], EchoOf(type)))).Message.ShouldContain(message);

    [Theory]
    [InlineData("[]")]
    [InlineData("[null,null]")]
    [InlineData("[1.0,2.0]")]
    public async Task The_first_list_of_a_window_is_one_row(string first)
    {
        var run = await OfAsync("'window': 3, 'fields': ['kw']", "", [$"'kw': {first}", "'kw': [3]"], EchoOf(typeof(double[][])));
        run.EnsureSuccess().ResultsOf("m").Select(result => result.GetProperty("kw").GetRawText()).ShouldBe([$"[{first}]", $"[{first},[3.0]]"]);
    }

    [Fact]
    public async Task A_window_without_any_list_has_one_missing_row_per_entry()
    {
        var sink = new Sink<OptionalRows>();
        (await OfAsync("'window': 3, 'fields': ['kw']", "", ["'kw': null", "'kw': null", "'kw': [3]"], PlainModule.From("m", sink))).EnsureSuccess();
        sink.Seen.Select(input => JsonSerializer.Serialize(input.Kw)).ShouldBe(["[null]", "[null,null]", "[null,null,[3]]"]);
    }

    [Fact]
    public void A_polymorphic_input_is_rejected_because_it_would_lose_the_derived_members() =>
        Should.Throw<ModuleLoadException>(() => EchoOf(typeof(PlainClassTests.Command))).Message.ShouldContain("Replace [JsonDerivedType]");

    private static IModule EchoOf(Type type) => PlainModule.From("m", Activator.CreateInstance(typeof(Echo<>).MakeGenericType(type))!);

    private static async Task<JsonElement> EchoAsync(Type type, string value) =>
        (await EchoOf(type).CallAsync(JsonInput.Of(Quoted($"{{'kw':{value}}}")), default)).Element()!.Value.GetProperty("kw");

    public sealed record Holder<T>(T Kw);

    [JsonConverter(typeof(StatusCodes))]
    public enum Status { Idle, Charging, Faulted }

    public sealed class StatusCodes : JsonConverter<Status>
    {
        public override Status Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) => (Status)(reader.GetInt32() - 1);

        public override void Write(Utf8JsonWriter writer, Status value, JsonSerializerOptions options) => writer.WriteNumberValue((int)value + 1);
    }

    public sealed class OneOrMany : JsonConverter<List<double>>
    {
        public override List<double>? Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            reader.TokenType == JsonTokenType.StartArray ? JsonSerializer.Deserialize<List<double>>(ref reader, options) : [reader.GetDouble()];

        public override void Write(Utf8JsonWriter writer, List<double> value, JsonSerializerOptions options) => JsonSerializer.Serialize(writer, value, options);
    }

    public sealed record Converted(
        [property: JsonConverter(typeof(OneOrMany))] List<double> All,
        [property: JsonConverter(typeof(JsonStringEnumConverter))] DayOfWeek? Day = DayOfWeek.Monday);

    public sealed record OptionalRows(double[]?[] Kw);

    public sealed record Names(string[] All);

    public readonly record struct Defaults(double Factor = 1.5, DayOfWeek? Day = DayOfWeek.Monday, string? Note = null);

    public sealed record Power(DateTime[] SendTime, string[] GunNo, double[,] Kw, IReadOnlyList<double> Total);

    public sealed record Nested(string StationId, Power Power, DataQuality Quality, EventSpan? Window);

    public sealed class Members
    {
        public double PeakKw;

        public int Limit { get; private set; }

        public List<int> Seen { get; } = [];

        [JsonPropertyName("x-y")]
        public required int Other { get; init; }

        public int? Cap { get; set; } = 5;
    }

    public sealed class Echo<T>
    {
        public Holder<T> Call(Holder<T> input) => input;
    }

    public sealed class Overwriter
    {
        public Holder<double[]> Call(Holder<double[]> input)
        {
            var result = new Holder<double[]>([.. input.Kw]);
            Array.Fill(input.Kw, -1);
            return result;
        }
    }

    public sealed class Sink<T>
    {
        public List<T> Seen { get; } = [];

        public object? Call(T input)
        {
            Seen.Add(input);
            return null;
        }
    }
}
