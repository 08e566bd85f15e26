using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Akka.Hosting;
using Analytics.Actors.Charging;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Node.Hosting;
using Analytics.Actors.Storage.Sqlite;

namespace Analytics.Actors.Tests;

/// <summary>Replaces the production timeouts of an in-process node, so that a stalled machine does not change a test's result.</summary>
internal static class TestTimeouts
{
    public static readonly SqliteStoreOptions Sqlite = new() { BusyTimeout = Waiting.Timeout };

    private static readonly string Duration = $"{(int)Waiting.Timeout.TotalSeconds}s";

    private static readonly string Hocon = $$"""
        akka.cluster.failure-detector.implementation-class = "{{typeof(TestFailureDetector).AssemblyQualifiedName}}"
        akka.remote.watch-failure-detector.implementation-class = "{{typeof(TestFailureDetector).AssemblyQualifiedName}}"
        akka.remote.transport-failure-detector.acceptable-heartbeat-pause = 1 h
        akka.remote.handshake-timeout = {{Duration}}
        akka.remote.startup-timeout = {{Duration}}
        akka.remote.command-ack-timeout = {{Duration}}
        akka.remote.nodes.tls-handshake-timeout = {{Duration}}
        akka.actor.creation-timeout = {{Duration}}
        akka.logger-startup-timeout = {{Duration}}
        # The clock of RemovalRule is paused in tests, so the resolver need not wait for it.
        akka.cluster.split-brain-resolver.stable-after = 1 s
        analytics.lease.lease-operation-timeout = {{Duration}}
        """;

    /// <summary>Installs <see cref="TestFailureDetector"/> and lengthens the timeouts of startup, handshakes and lease requests.</summary>
    public static AkkaConfigurationBuilder WithTestTimeouts(this AkkaConfigurationBuilder builder) =>
        builder.AddHocon(Hocon, HoconAddMode.Prepend).AddStartup((system, _) => TestFailureDetector.Register(system));

    /// <summary>Configures Akka for tests, pauses the clocks of membership and of the loop watchdog, and keeps shards on their executors.</summary>
    public static NodeDependencies WithTestTimeouts(this NodeDependencies parts) => parts with
    {
        Akka = builder => builder.WithTestTimeouts(),
        MembershipTime = new PausedClock(),
        WatchdogTime = new FakeTimeProvider(),
        RebalanceDelay = Timeout.InfiniteTimeSpan,
        MinQueryTimeout = Waiting.Timeout,
    };

    /// <summary>Lengthens the call timeout and the record batch deadline of each module that does not set its own.</summary>
    public static PipelineConfiguration WithTestTimeouts(this PipelineConfiguration pipeline)
    {
        var json = JsonNode.Parse(pipeline.Text, documentOptions: new() { CommentHandling = JsonCommentHandling.Skip, AllowTrailingCommas = true })!;
        foreach (var (name, module) in json["modules"]?.AsObject() ?? [])
        {
            module!["callTimeout"] ??= Duration;
            if (pipeline.Modules[name].Batch.Kind != BatchKind.Record) continue;
            if (module["batch"] is not JsonObject) module["batch"] = new JsonObject { ["kind"] = "record" };
            module["batch"]!["deadline"] ??= Duration;
        }

        var reading = ChargingPipeline.Read(Encoding.UTF8.GetBytes(json.ToJsonString()), "pipeline.json");
        return reading.Configuration ?? throw new InvalidOperationException(string.Join('\n', reading.Problems));
    }
}
