using System.Diagnostics;
using System.Diagnostics.Tracing;
using Analytics.Actors.Core;
using Analytics.Actors.Modules.Diagnostics;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.LogEvents;
using Analytics.Actors.Node.Metrics;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using OpenTelemetry;
using OpenTelemetry.Exporter;
using OpenTelemetry.Logs;
using OpenTelemetry.Metrics;
using OpenTelemetry.Resources;
using OpenTelemetry.Trace;

namespace Analytics.Actors.Node.Logging;

/// <summary>
/// Exports traces, metrics and logs to an OpenTelemetry collector. If the collector is unavailable, a warning is logged and the data is
/// dropped.
/// </summary>
internal sealed class TelemetryExport : IDisposable
{
    private const int GrpcPort = 4317;
    private const string Grpc = "grpc", Http = "http/protobuf";
    private const string TraceSignal = "TRACES", MetricSignal = "METRICS", LogSignal = "LOGS";

    private readonly OpenTelemetrySdk sdk;
    private readonly FailureListener failures;

    private TelemetryExport(
        NodeOptions options, Dictionary<string, Uri> endpoints, Dictionary<string, string?> variables, ILoggerFactory logging)
    {
        var endpoint = options.Telemetry.Endpoint ?? endpoints.Values.First();
        failures = new FailureListener(logging.CreateLogger("Analytics.Actors.Node"), endpoint);
        sdk = OpenTelemetrySdk.Create(builder =>
        {
            builder.Services.AddSingleton<IConfiguration>(new ConfigurationBuilder().AddInMemoryCollection(variables).Build());
            // The node's log levels have already filtered these entries.
            builder.Services.AddLogging(log => log.SetMinimumLevel(LogLevel.Trace));
            var version = ProductVersion.Text;
            // Resource attributes from the environment take precedence over these values.
            builder
                .ConfigureResource(resource =>
                    resource.AddService("analytics", options.Group, version, false, options.NodeId).AddEnvironmentVariableDetector())
                .WithLogging(null, lines => lines.IncludeFormattedMessage = true)
                .UseOtlpExporter(
                    ProtocolOf(endpoint, variables) == Grpc ? OtlpExportProtocol.Grpc : OtlpExportProtocol.HttpProtobuf, endpoint);
            // The exporter serves all three signals. A signal is switched off by giving it no source.
            if (endpoints.ContainsKey(TraceSignal)) builder.WithTracing(tracing => tracing.AddSource(Activities.Name));
            if (endpoints.ContainsKey(MetricSignal)) builder.WithMetrics(metrics => metrics.AddMeter(NodeMetrics.MeterName));
        });
        if (endpoints.ContainsKey(LogSignal)) logging.AddProvider(new Lines(sdk.GetLoggerFactory()));
    }

    /// <summary>Starts the export. Returns null if no signal has an endpoint.</summary>
    /// <param name="logging">The logger factory whose entries are exported.</param>
    /// <param name="environment">The OpenTelemetry variables, or null to use the process environment.</param>
    public static TelemetryExport? Begin(
        NodeOptions options, ILoggerFactory logging, IReadOnlyDictionary<string, string>? environment = null)
    {
        var variables = (environment ?? NodeConfiguration.ProcessEnvironment())
            .Where(variable => variable.Key.StartsWith("OTEL_", StringComparison.Ordinal) && variable.Value.Length > 0)
            .DistinctBy(variable => variable.Key, StringComparer.OrdinalIgnoreCase)
            .ToDictionary(variable => variable.Key, string? (variable) => variable.Value);
        // The options hold this variable in its complete form.
        variables.Remove("OTEL_EXPORTER_OTLP_ENDPOINT");
        Dictionary<string, Uri> endpoints = [];
        foreach (var signal in (string[])[TraceSignal, MetricSignal, LogSignal])
        {
            if (string.Equals(variables.GetValueOrDefault($"OTEL_{signal}_EXPORTER"), "none", StringComparison.OrdinalIgnoreCase)) continue;
            if ((OwnEndpoint(signal, options.Telemetry, variables) ?? options.Telemetry.Endpoint) is { } endpoint)
                endpoints[signal] = endpoint;
        }

        return endpoints.Count == 0 ? null : new TelemetryExport(options, endpoints, variables, logging);
    }

    /// <summary>How long <see cref="Dispose"/> waits. An unresponsive collector must not delay the shutdown.</summary>
    public TimeSpan FlushLimit { get; set; } = TimeSpan.FromSeconds(3);

    /// <summary>Flushes the remaining data and stops the export.</summary>
    public void Dispose()
    {
        Task.Run(sdk.Dispose).Wait(FlushLimit);
        failures.Dispose();
    }

    // Completes the variables of a signal that has its own endpoint, because the exporter needs a scheme and a protocol.
    private static Uri? OwnEndpoint(string signal, TelemetryOptions options, Dictionary<string, string?> variables)
    {
        var prefix = $"OTEL_EXPORTER_OTLP_{signal}_";
        if (variables.GetValueOrDefault(prefix + "ENDPOINT") is not { } text) return null;
        var isInsecure = bool.TryParse(variables.GetValueOrDefault(prefix + "INSECURE"), out var own) ? own : options.Insecure;
        var endpoint = TelemetryOptions.ParseEndpoint(text, isInsecure)
            ?? throw new BadArgumentsException(
                $"{prefix}ENDPOINT must be the URL of an OpenTelemetry collector, such as http://127.0.0.1:4317.");
        variables[prefix + "ENDPOINT"] = endpoint.AbsoluteUri;
        variables.TryAdd(prefix + "PROTOCOL", ProtocolOf(endpoint, variables));
        return endpoint;
    }

    private static string ProtocolOf(Uri endpoint, Dictionary<string, string?> variables) =>
        variables.GetValueOrDefault("OTEL_EXPORTER_OTLP_PROTOCOL") is (Grpc or Http) and var named ? named : endpoint.Port == GrpcPort
            ? Grpc : Http;

    private sealed class Lines(ILoggerFactory exported) : ILoggerProvider
    {
        public ILogger CreateLogger(string categoryName) => exported.CreateLogger(categoryName);

        public void Dispose()
        {
            // The exported factory is disposed with the SDK.
        }
    }

    /// <summary>Logs export failures, which the OpenTelemetry library reports only through its event source.</summary>
    private sealed class FailureListener(ILogger logger, Uri endpoint) : EventListener
    {
        private static readonly TimeSpan LogInterval = TimeSpan.FromHours(1);

        private long loggedAt;

        protected override void OnEventSourceCreated(EventSource eventSource)
        {
            if (eventSource.Name == "OpenTelemetry-Exporter-OpenTelemetryProtocol") EnableEvents(eventSource, EventLevel.Warning);
        }

        protected override void OnEventWritten(EventWrittenEventArgs eventData)
        {
            var previous = Interlocked.Read(ref loggedAt);
            if (previous != 0 && Stopwatch.GetElapsedTime(previous) < LogInterval) return;
            if (Interlocked.CompareExchange(ref loggedAt, Stopwatch.GetTimestamp(), previous) != previous) return;
            // The last payload item is the exception or the server's response.
            var reason = eventData.Payload is [.., { } last] ? last.ToString()! : eventData.EventName ?? "";
            logger.TelemetryNotSent(endpoint.ToString(), reason.Split('\n')[0].TrimEnd());
        }
    }
}
