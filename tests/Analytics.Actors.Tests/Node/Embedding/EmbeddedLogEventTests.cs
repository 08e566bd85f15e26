using Akka.Event;
using Akka.Hosting;
using Analytics.Actors.Kafka.Embedded;
using Analytics.Actors.Tests.Kafka;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using LogLevel = Microsoft.Extensions.Logging.LogLevel;

namespace Analytics.Actors.Tests.Node.Embedding;

/// <summary>The logger of an application receives the event name with every entry of an embedded node.</summary>
[Trait("Tier", "Component")]
public sealed class EmbeddedLogEventTests : IDisposable
{
    private readonly string folder = Directory.CreateTempSubdirectory("analytics-log-events-").FullName;

    public void Dispose() => Directory.Delete(folder, recursive: true);

    [Fact]
    public async Task Entries_of_the_node_and_of_Akka_have_event_names()
    {
        using var broker = EmbeddedBroker.Start(topics: new Dictionary<string, int> { ["METERS"] = 2, ["logs.dead-letters"] = 2, ["logs.replays"] = 2 });
        File.WriteAllText(Path.Combine(folder, "pipeline.json"), """{ "topics": { "METERS": { "envelope": "list" } }, "modules": { } }""");
        var entries = new EventLog<Entry>();
        var builder = Host.CreateEmptyApplicationBuilder(new HostApplicationBuilderSettings { ContentRootPath = folder });
        builder.Logging.SetMinimumLevel(LogLevel.Debug).AddProvider(new Recorder(entries, ""));
        builder.Services.AddAnalytics(node =>
        {
            node.Settings["group"] = "logs";
            node.Settings["kafka.bootstrapServers"] = broker.BootstrapServers;
            node.Settings["store.path"] = Path.Combine(folder, "node.db");
            node.Settings["shards"] = "2";
            node.Settings["cluster.port"] = "0";
            node.Akka = (akka, _) => akka.WithActors((system, _) => system.Log.Warning("A warning from the actor system"));
        });
        using var host = builder.Build();
        await host.StartAsync();
        var forwarded = await entries.WaitFor(entry => entry.Message.Contains("A warning from the actor system", StringComparison.Ordinal));
        await host.StopAsync();

        (forwarded.Event, forwarded.Level).ShouldBe(("AkkaMessage", LogLevel.Warning));
        var ofNode = entries.All.Where(entry => !entry.Category.StartsWith("Microsoft.", StringComparison.Ordinal)).ToList();
        ofNode.Where(entry => entry.Event is null).ShouldBeEmpty();
        ((string?[])["EffectiveConfiguration", "NodeStarted", "NodeStopped"]).ShouldBeSubsetOf(ofNode.Select(entry => entry.Event));
    }

    private sealed record Entry(string Category, LogLevel Level, string? Event, string Message);

    private sealed class Recorder(EventLog<Entry> entries, string category) : ILoggerProvider, ILogger
    {
        public ILogger CreateLogger(string categoryName) => new Recorder(entries, categoryName);

        public IDisposable? BeginScope<TState>(TState state) where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
            entries.Add(new Entry(category, logLevel, eventId.Name, formatter(state, exception)));

        public void Dispose()
        {
        }
    }
}
