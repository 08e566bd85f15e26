using System.ComponentModel;
using System.ComponentModel.DataAnnotations;
using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Node.Configuration.Declarations;

namespace Analytics.Actors.Node.Configuration;

/// <summary>Where the node sends OpenTelemetry data, and which records it traces.</summary>
internal sealed record TelemetryOptions
{
    [Description("The URL of the collector. An endpoint without a scheme uses TLS, unless it is a loopback address.")]
    [Written(typeof(string))]
    public Uri? Endpoint { get; init; }

    [Description("Turn off TLS for an endpoint without a scheme.")]
    public bool Insecure { get; init; }

    [Description("The fraction of records without a `traceparent` header that start a trace.")]
    [Range(0, 1)]
    public double TraceRatio { get; init; }

    internal static TelemetryOptions Read(ConfigurationObject section)
    {
        var options = section.Bind<TelemetryOptions>();
        var endpoint = ReadEndpoint(section.ValueOf(nameof(Endpoint)), options.Insecure);
        section.Close();
        return options with { Endpoint = endpoint };
    }

    /// <summary>Parses an endpoint; null if it is not a URL. One without a scheme uses TLS, because the headers may carry API keys.</summary>
    internal static Uri? ParseEndpoint(string text, bool isInsecure)
    {
        if (!text.Contains("://", StringComparison.Ordinal))
            text = isInsecure || (Uri.TryCreate($"http://{text}", UriKind.Absolute, out var plain) && plain.IsLoopback) ? $"http://{text}" : $"https://{text}";
        return Uri.TryCreate(text, UriKind.Absolute, out var endpoint) && endpoint.Scheme is "http" or "https" && endpoint.Host.Length > 0 ? endpoint : null;
    }

    private static Uri? ReadEndpoint(ConfigurationValue? value, bool isInsecure)
    {
        if (value?.Text("the URL of a collector", lengthMax: 4096) is not { } text) return null;
        var endpoint = ParseEndpoint(text, isInsecure);
        if (endpoint is null) value.Reject("must be the URL of an OpenTelemetry collector, such as http://127.0.0.1:4317");
        return endpoint;
    }
}
