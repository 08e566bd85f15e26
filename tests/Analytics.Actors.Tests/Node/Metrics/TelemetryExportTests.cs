using System.Text;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Logging;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tests.Engine;
using Analytics.Actors.Tests.Kafka;
using Analytics.Actors.Tests.Node.Http;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.Logging;

namespace Analytics.Actors.Tests.Node.Metrics;

/// <summary>Tests the telemetry that a collector receives from a node, and the effect of an unavailable collector.</summary>
[Trait("Tier", "Component")]
public sealed class TelemetryExportTests : IDisposable
{
    private readonly string folder = Directory.CreateTempSubdirectory("analytics-telemetry-").FullName;
    private readonly LogLines log = new();

    public void Dispose() => Directory.Delete(folder, recursive: true);

    [Fact]
    public async Task A_collector_receives_traces_logs_and_all_metrics_under_their_own_names()
    {
        await using var collector = await Collector.StartAsync();
        var pipeline = PipelineFiles.Valid(SmallPipelines.OneModule());
        using var broker = LiveNode.StartBroker(pipeline);
        var options = LiveNode.Options(broker.BootstrapServers, folder) with
        {
            Telemetry = new TelemetryOptions { Endpoint = collector.Endpoint, TraceRatio = 1 },
        };
        using var logging = LoggerFactory.Create(builder => builder.AddProvider(log));
        // The export starts before the node, as in the program. It stops while the node still has metrics to report.
        using var telemetry = Begin(options, logging);
        await using var node = new LiveNode(options, pipeline, new TestModule("m", (_, _) => ModuleResult.Write(writer => writer.WriteNumber("done", 1))));
        await node.StartAsync();
        await node.WaitReadyAsync();
        await using var platform = new Platform(broker, pipeline);
        await platform.SendAsync(SmallPipelines.Meters, SmallPipelines.Values(7, "S1"));
        await platform.ReadAsync("MODULE-OUTPUT-M", 1);
        // The span of an upload ends with its acknowledgement, which can arrive after a consumer has read the upload.
        await node.WaitUntilAsync("the upload is acknowledged",
            async () => (await node.ReadAsync("/api/v1/shards")).AsArray().All(shard => (int)shard!["outbox"]! == 0));
        logging.CreateLogger("Test").LogInformation("a line for {Somebody}", "the collector");
        var families = (await node.ScrapeAsync()).Families.Where(family => family.Value.Samples.Count > 0).Select(family => family.Key).ToList();
        telemetry.Dispose();

        foreach (var name in new[] { "process METERS", "call m", "send MODULE-OUTPUT-M", "service.instance.id", "node-1" })
            collector.Has("/v1/traces", name).ShouldBeTrue(name);
        collector.Has("/v1/logs", "a line for the collector").ShouldBeTrue();
        families.Count.ShouldBeGreaterThan(10);
        families.Where(family => !collector.Has("/v1/metrics", family)).ShouldBeEmpty();
    }

    [Fact]
    public async Task A_signal_can_have_its_own_endpoint_or_be_turned_off()
    {
        await using var collector = await Collector.StartAsync();
        using var logging = LoggerFactory.Create(builder => builder.AddProvider(log));
        var options = LiveNode.Options("127.0.0.1:9", folder);
        var variables = new Dictionary<string, string> { ["OTEL_EXPORTER_OTLP_LOGS_ENDPOINT"] = new Uri(collector.Endpoint, "/v1/logs").AbsoluteUri };
        using (Begin(options, logging, variables)) logging.CreateLogger("Test").LogInformation("a line for the collector");
        collector.Has("/v1/logs", "a line for the collector").ShouldBeTrue();

        variables["OTEL_LOGS_EXPORTER"] = "none";
        TelemetryExport.Begin(options, logging, variables).ShouldBeNull();
    }

    [Fact]
    public async Task An_unavailable_collector_causes_one_log_line()
    {
        Uri gone;
        await using (var collector = await Collector.StartAsync()) gone = collector.Endpoint;
        using var logging = LoggerFactory.Create(builder => builder.AddProvider(log));
        using (Begin(LiveNode.Options("127.0.0.1:9", folder) with { Telemetry = new TelemetryOptions { Endpoint = gone } }, logging))
            logging.CreateLogger("Test").LogInformation("nobody hears this");
        log.All.Where(line => line.StartsWith("TelemetryNotSent", StringComparison.Ordinal)).ShouldHaveSingleItem().ShouldContain(gone.ToString());
    }

    // These tests read what the last flush has sent, and a busy machine needs longer for it than a node would wait.
    private static TelemetryExport Begin(NodeOptions options, ILoggerFactory logging, Dictionary<string, string>? variables = null)
    {
        var export = TelemetryExport.Begin(options, logging, variables).ShouldNotBeNull();
        export.FlushLimit = TimeSpan.FromMinutes(3);
        return export;
    }

    /// <summary>Receives OTLP over HTTP. Protobuf stores strings verbatim, so tests can search the raw bytes.</summary>
    private sealed class Collector : IAsyncDisposable
    {
        private readonly EventLog<(string Path, byte[] Body)> received = new();
        private readonly WebApplication application;

        private Collector()
        {
            var builder = WebApplication.CreateSlimBuilder();
            builder.Logging.ClearProviders();
            builder.WebHost.UseUrls("http://127.0.0.1:0");
            application = builder.Build();
            application.Run(async context =>
            {
                using var body = new MemoryStream();
                await context.Request.Body.CopyToAsync(body);
                received.Add((context.Request.Path.Value!, body.ToArray()));
                context.Response.ContentType = "application/x-protobuf";
            });
        }

        public Uri Endpoint => new(application.Urls.Single());

        public static async Task<Collector> StartAsync()
        {
            var collector = new Collector();
            await collector.application.StartAsync();
            return collector;
        }

        public bool Has(string path, string text) =>
            received.All.Any(request => request.Path == path && request.Body.AsSpan().IndexOf(Encoding.UTF8.GetBytes(text)) >= 0);

        public ValueTask DisposeAsync() => application.DisposeAsync();
    }
}
