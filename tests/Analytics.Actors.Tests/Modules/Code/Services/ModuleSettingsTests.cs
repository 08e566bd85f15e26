using System.ComponentModel.DataAnnotations;
using Analytics.Actors.Modules.Code;
using Analytics.Actors.Modules.Code.Services;
using Analytics.Actors.Modules.Workers;
using Analytics.Actors.Modules.Workers.Output;
using Analytics.Actors.Node.Modules;
using Analytics.Actors.Tests.Modules.Code.Plain;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;

namespace Analytics.Actors.Tests.Modules.Code.Services;

/// <summary>Tests that each setting of a C# module reaches its constructor or is rejected.</summary>
public sealed class ModuleSettingsTests
{
    [Fact]
    public void Every_kind_of_member_is_set_beside_the_services()
    {
        var module = Create<Configured>("{'zones':['a'],'prices':{'Peak':2},'limit':5,'factor':3,'steps':[{'kw':1}]}");
        var settings = module.Options.Value;
        (settings.Zones.Single(), settings.Prices["PEAK"], settings.Limit, settings.Factor, settings.Steps[0].Kw).ShouldBe(("a", 2, 5, 3, 1));
        module.Settings.ShouldBeSameAs(settings);
        module.Time.ShouldBe(TimeProvider.System);
        module.Clients.CreateClient("any").ShouldNotBeSameAs(module.Http);
    }

    [Theory]
    [InlineData("{'limit':-5}", "settings.limit: The field limit must be between 1 and 1000")]
    [InlineData("{'steps':[{'kw':1},{'power':11}]}", "settings.steps[1].power: ")]
    [InlineData("{'last':{'kw':11}}", "settings.last.power: ")]
    [InlineData("{'factor':2000}", "settings: the factor exceeds the limit")]
    [InlineData("{'twice':[7]}", "settings.twice: the value has no effect")]
    public void An_invalid_setting_is_rejected_with_its_path(string settings, string message) =>
        Should.Throw<ModuleLoadException>(() => Create<Configured>(settings)).Message.ShouldStartWith(message);

    [Theory]
    [InlineData("{'day':'friday','status':'idle'}", null)]
    [InlineData("{'day':5}", null)]
    [InlineData("{'day':42}", "is read as 42")]
    [InlineData("{'day':'Monday, Tuesday'}", "is read as Wednesday")]
    [InlineData("{'status':1}", "is read as Charging")]
    public void An_enum_that_may_be_misread_is_a_warning(string settings, string? warning)
    {
        var log = new WorkerLog("m", NullLogger.Instance, _ => { }, TimeProvider.System);
        using var scope = ModuleScope.Enter(log, station: null);
        Create<Tuple<Schedule>>(settings);
        if (warning is null) log.Hints.ShouldBeEmpty();
        else log.Hints.ShouldHaveSingleItem().ShouldContain(warning);
    }

    [Fact]
    public void An_unknown_service_is_named() =>
        Should.Throw<ModuleLoadException>(() => Create<Demanding>("{}")).Message.ShouldContain("\"IDisposable Database\"");

    [Fact]
    public void A_property_wins_over_a_field_of_its_name() => Create<Tuple<Twins>>("{'limit':3}").Item1.Limit.ShouldBe(3);

    private static T Create<T>(string settings) =>
        (T)new ModuleConstructor(typeof(T), new CSharpCode("m", "", "") { Settings = PlainRun.Quoted(settings) }, ModuleServices.None).Bind(null)(null);

    public sealed record Configured(
        ILogger<Configured> Log, Settings Settings, IOptions<Settings> Options, HttpClient Http, IHttpClientFactory Clients, TimeProvider Time);

    public sealed record Schedule(DayOfWeek? Day = null, InputBindingTests.Status? Status = null);

    public sealed record Demanding(IDisposable Database);

    public sealed record Step([Range(0, 10)][property: System.Text.Json.Serialization.JsonPropertyName("power")] int Kw);

    public sealed class Twins
    {
        public int limit;

        public int Limit { get; set; }
    }

    public sealed class Settings : IValidatableObject
    {
        public int Factor;

        private Step? last;

        public Step Last { get => last ?? throw new InvalidOperationException("not configured"); set => last = value; }

        public List<string> Zones { get; } = ["default"];

        public Dictionary<string, int> Prices { get; } = new(StringComparer.OrdinalIgnoreCase);

        [Range(1, 1000)]
        public int Limit { get; private set; } = 10;

        public int[] Twice => [Limit, Limit];

        public IEnumerable<int> Endless { get; } = Enumerable.InfiniteSequence(0, 1);

        public Step[] Steps { get; init; } = [];

        public IEnumerable<ValidationResult> Validate(ValidationContext validationContext) => Factor > Limit ? [new("the factor exceeds the limit")] : [];
    }
}
