using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Hosting;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Modules.Code;
using Analytics.Actors.Modules.Code.Services;
using Analytics.Actors.Modules.Workers;
using Analytics.Actors.Modules.Workers.Output;
using Analytics.Actors.Node.Embedding;
using Analytics.Actors.Node.Modules;
using Analytics.Actors.Tests.Core.Modules;
using Analytics.Actors.Tests.Node.Http;
using Analytics.Actors.Tests.Tool.Recompute;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;

namespace Analytics.Actors.Tests.Node.Embedding;

/// <summary>Tests that modules, handlers and actors get the services of an application, with their lifetimes.</summary>
[Trait("Tier", "Component")]
public sealed class ApplicationServiceTests
{
    private static readonly Dictionary<string, Action<IServiceCollection>> Registrations = new()
    {
        ["scoped"] = services => services.AddScoped<IModule, Raw>(),
        ["transient"] = services => services.AddTransient<IModule, Raw>(),
        ["factory"] = services => services.AddScoped<IModule>(scope => new Raw(scope.GetRequiredService<Unit>())),
        ["transient factory"] = services => services.AddTransient<IModule>(scope => new Wrapper(new Raw(scope.GetRequiredService<Unit>()))),
        ["interface"] = services => services.AddTransient(scope => PlainModule.From("m", new Borrower(scope.GetRequiredService<Unit>()))),
        ["plain"] = services => services.AddModule<Fee>("m"),
        ["service provider"] = services => services.AddModule<Locator>("m"),
        ["plain service"] = services => services.AddScoped<Fee>().AddModule<Fee>("m"),
        ["vectorized"] = services => services.AddModule<Fees>("m"),
    };

    private readonly ConcurrentQueue<Unit> used = new();

    public static TheoryData<string> Kinds => [.. Registrations.Keys];

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task Each_call_has_its_own_scope(string kind)
    {
        var services = new ServiceCollection().AddLogging().AddSingleton(used).AddScoped<Unit>();
        Registrations[kind](services);
        await using var root = services.BuildServiceProvider(validateScopes: true);
        await using var registered = new RegisteredModules(new ApplicationServices(root, [.. services]), NullLoggerFactory.Instance);
        var module = registered.Resolve().ShouldHaveSingleItem();
        VectorizedCode.Mismatch(kind == "vectorized", module).ShouldBeNull();
        for (var call = 0; call < 3; call++) await module.CallAsync(JsonInput.Of("""{"kw":1}"""), default);
        used.Distinct().Count(unit => unit.IsDisposed).ShouldBe(3);
    }

    [Fact]
    public async Task A_shared_instance_stays_shared_whatever_its_registration_says()
    {
        var shared = new Model();
        var services = new ServiceCollection().AddScoped<IModule>(_ => PlainModule.From("m", shared));
        await using var root = services.BuildServiceProvider();
        await using var registered = new RegisteredModules(new ApplicationServices(root, [.. services]), NullLoggerFactory.Instance);
        await registered.Resolve().Single().CallAsync(JsonInput.Of("{}"), default);
        shared.IsDisposed.ShouldBeFalse();
    }

    [Fact]
    public async Task A_transient_module_without_scoped_services_is_created_once()
    {
        var created = 0;
        var services = new ServiceCollection().AddSingleton(used).AddSingleton<Unit>().AddTransient<IModule>(provider =>
        {
            created++;
            return new Wrapper(new Raw(provider.GetRequiredService<Unit>()));
        });
        await using var root = services.BuildServiceProvider();
        await using var registered = new RegisteredModules(new ApplicationServices(root, [.. services]), NullLoggerFactory.Instance);
        await registered.Resolve().Single().CallAsync(JsonInput.Of("{}"), default);
        created.ShouldBe(1);
    }

    [Fact]
    public void The_first_scope_is_used_on_the_thread_that_may_hold_the_lock_of_the_container()
    {
        using var root = new ServiceCollection().BuildServiceProvider();
        var thread = 0;
        ScopedModule.Create(root, _ =>
        {
            thread = Environment.CurrentManagedThreadId;
            return PlainModule.From("m", new Model());
        });
        thread.ShouldBe(Environment.CurrentManagedThreadId);
    }

    [Theory]
    [InlineData(false, 7)]
    [InlineData(true, 3)]
    public void Options_come_from_the_application_only_if_it_configures_them(bool isConfigured, double expected)
    {
        var services = new ServiceCollection().AddOptions();
        if (isConfigured) services.Configure<Price>(price => price.PerKw = 3);
        using var root = services.BuildServiceProvider();
        var available = ModuleServices.None with { Application = new ApplicationServices(root, [.. services]) };
        var code = new CSharpCode("m", "", "") { Settings = """{"perKw":7}""", SharesSettings = true };
        var module = (Tuple<IOptions<Price>>)new ModuleConstructor(typeof(Tuple<IOptions<Price>>), code, available).Bind([])(null);
        module.Item1.Value.PerKw.ShouldBe(expected);
    }

    [Theory]
    [InlineData(null, 1)]
    [InlineData("{}", 0)]
    public void A_service_that_no_application_supplies_is_a_warning(string? settings, int warnings)
    {
        var log = new WorkerLog("m", NullLogger.Instance, _ => { }, TimeProvider.System);
        using var scope = ModuleScope.Enter(log, station: null);
        new ModuleConstructor(typeof(Tuple<Price>), new CSharpCode("m", "", "") { Settings = settings }, ModuleServices.None).Bind(null);
        log.Hints.Count(hint => hint.Contains("a new Price with default values", StringComparison.Ordinal)).ShouldBe(warnings);
    }

    [Fact]
    public async Task Loaded_code_gets_a_service_although_it_brings_its_own_copy_of_the_library()
    {
        var scopes = 0;
        var services = new ServiceCollection().AddScoped(_ => new FakeTimeProvider(DateTimeOffset.UnixEpoch.AddYears(scopes++)));
        await using var root = services.BuildServiceProvider(validateScopes: true);
        var available = ModuleServices.None with { Application = new ApplicationServices(root, [.. services]) };
        var code = new CSharpCode("m", typeof(Loaded).Assembly.Location, typeof(Loaded).FullName!);
        var module = ModuleAssembly.Create(code, available);
        ModuleAssembly.NeedsApplication(code, available).ShouldBeTrue();
        foreach (var year in (int[])[1971, 1972])
            (await module.CallAsync(JsonInput.Of("{}"), default)).Element()!.Value.GetProperty("year").GetInt32().ShouldBe(year);
        await RetiredCode.UnloadAsync([module]);
    }

    [Fact]
    public async Task An_embedded_node_runs_plain_classes_and_actors_with_the_services()
    {
        const string Pipeline = """
            { "topics": { "METERS": { "envelope": "list", "start": "earliest" } }, "modules": { "m": { "topics": ["METERS"], "batch": { "handler": true } } } }
            """;
        await using var cluster = new RecomputeCluster(Pipeline);
        await File.WriteAllTextAsync(cluster.PathOf("pipeline.json"), Pipeline);
        var log = new LogLines();
        var builder = Host.CreateEmptyApplicationBuilder(new HostApplicationBuilderSettings { ContentRootPath = cluster.PathOf("") });
        builder.Logging.AddProvider(log);
        builder.Services.AddSingleton(used).AddScoped<Unit>().Configure<Price>(price => price.PerKw = 3).AddModule<Fee>("m").AddBatchHandler<Total>("m");
        builder.Services.AddAnalytics(node =>
        {
            node.File = "node.json";
            node.Akka = (akka, _) => akka.WithTestTimeouts().WithActors((system, _, resolver) => system.ActorOf(resolver.Props<Pricing>()));
            node.Settings["cluster.port"] = "0";
            node.Settings["shards"] = "4";
        });
        using var host = builder.Build();
        await host.StartAsync();
        await using var platform = new Platform(cluster.Broker, cluster.Pipeline);

        await cluster.SendAsync("METERS", 0, """[{"stationId":"S1","kw":1},{"stationId":"S2","kw":2}]""", RecomputeCluster.NowMs);

        (await platform.ReadAsync("MODULE-OUTPUT-M", 1))[0].ToJsonString().ShouldBe("""{"total":9.0}""");
        used.Distinct().Count().ShouldBe(3);
        await log.WaitFor("An actor of analytics has the price 3");
        var node = host.Services.GetRequiredService<AnalyticsService>().Node!.Context;
        node.Log.Take(null, 100, LogLevel.Information, "S2").Select(line => line.Message).ShouldContain("Module m (station S2): Got 2 kW");
        node.Modules.IsRegistered(node.Pipeline.Modules["m"]).ShouldBeTrue();
        await host.StopAsync();
    }

    public sealed record Reading(double Kw);

    public sealed class Price
    {
        public double PerKw { get; set; }
    }

    public interface IUnit
    {
        T Use<T>(T value);
    }

    public sealed class Borrower(IUnit unit)
    {
        public Reading Call(Reading input) => unit.Use(input);
    }

    public sealed class Unit(ConcurrentQueue<Unit> used) : IUnit, IDisposable
    {
        public bool IsDisposed { get; private set; }

        public T Use<T>(T value)
        {
            ObjectDisposedException.ThrowIf(IsDisposed, this);
            used.Enqueue(this);
            return value;
        }

        public void Dispose() => IsDisposed = true;
    }

    public sealed class Raw(Unit unit) : SynchronousModule
    {
        public override string Name => "m";

        public override ModuleResult Call(ModuleInput input, CancellationToken cancellation) => unit.Use(ModuleResult.Nothing);
    }

    public sealed class Wrapper(Raw inner) : SynchronousModule
    {
        public override string Name => "m";

        public override ModuleResult Call(ModuleInput input, CancellationToken cancellation) => inner.Call(input, cancellation);
    }

    public sealed class Fee(Unit unit, ILogger<Fee> log)
    {
        public async Task<Reading> CallAsync(Reading input)
        {
            await Task.Yield();
            log.LogInformation("Got {Kw} kW", input.Kw);
            return unit.Use(input);
        }
    }

    public sealed class Locator(IServiceProvider services)
    {
        public Reading Call(Reading input) => services.GetRequiredService<Unit>().Use(input);
    }

    public sealed class Model : IDisposable
    {
        public bool IsDisposed { get; private set; }

        public object Call(ModuleInput input) => new { IsDisposed };

        public void Dispose() => IsDisposed = true;
    }

    public sealed class Fees(Unit unit)
    {
        public Dictionary<string, Reading> Call(Dictionary<string, Reading> inputs) => unit.Use(inputs);
    }

    public sealed class Total(Unit unit, IOptions<Price> price)
    {
        public object Call(string batchId, Reading[] results) => unit.Use(new { Total = results.Sum(result => result.Kw) * price.Value.PerKw });
    }

    public sealed class Loaded(FakeTimeProvider clock)
    {
        public object Call(ModuleInput input) => new { clock.GetUtcNow().Year };
    }

    public sealed class Pricing : ReceiveActor
    {
        public Pricing(IOptions<Price> price, ActorSystem system, ILogger<Pricing> log) =>
            log.LogInformation("An actor of {System} has the price {Price}", system.Name, price.Value.PerKw);
    }
}
