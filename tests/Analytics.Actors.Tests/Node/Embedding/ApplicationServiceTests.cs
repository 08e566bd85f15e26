using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Hosting;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Node.Embedding;
using Analytics.Actors.Node.Modules;
using Analytics.Actors.Node.Modules.Services;
using Analytics.Actors.Node.Workers;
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
        ["plain"] = services => services.AddModule<Fee>("m"),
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
        var shared = new Raw(new Unit(used));
        var services = new ServiceCollection().AddScoped<IModule>(_ => shared).AddSingleton(shared).AddTransient<IModule, Wrapper>();
        await using var root = services.BuildServiceProvider();
        await using var registered = new RegisteredModules(new ApplicationServices(root, [.. services]), NullLoggerFactory.Instance);
        registered.Resolve().Select(module => module.GetType()).ShouldBe([typeof(Raw), typeof(Wrapper)]);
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

        (await platform.ReadAsync("MODULE-OUTPUT-M", 1))[0].ToJsonString().ShouldBe("""{"total":9}""");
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

    public sealed class Unit(ConcurrentQueue<Unit> used) : IDisposable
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
