using System.Net;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;

namespace Analytics.Actors.Node.LogEvents;

/// <summary>Log events of the HTTP and gRPC servers and of access control.</summary>
internal static partial class HttpLogEvents
{
    [LoggerMessage(600, LogLevel.Information,
        "HttpStarted: Serving the API and dashboard on {Address}, metrics on {MetricsAddress}{Grpc}. Access: {Access}.",
        EventName = "HttpStarted")]
    public static partial void HttpStarted(this ILogger logger, string address, string metricsAddress, string grpc, string access);

    [LoggerMessage(601, LogLevel.Warning,
        "GrpcNotStarted: The node runs without its gRPC server, which failed to start: {Reason}",
        EventName = "GrpcNotStarted")]
    public static partial void GrpcNotStarted(this ILogger logger, string reason);

    [LoggerMessage(602, LogLevel.Warning,
        "Tokens are sent over the network unencrypted. Set http.tls, or put a TLS proxy in front of {Address}.",
        EventName = "TokensWithoutTls")]
    public static partial void TokensWithoutTls(this ILogger logger, Uri address);

    [LoggerMessage(603, LogLevel.Warning, "AccessRefused: Returned HTTP {Status} for a request from {From}{Caller}.{Before}", EventName = "AccessRefused")]
    public static partial void AccessRefused(this ILogger logger, int status, IPAddress? from, string caller, string before);

    [LoggerMessage(604, LogLevel.Warning,
        "JwtKeysUnavailable: Cannot fetch the JWT signing keys from {Address} (http.jwt.jwks): {Reason}",
        EventName = "JwtKeysUnavailable")]
    public static partial void JwtKeysUnavailable(this ILogger logger, string address, string reason);

    [LoggerMessage(605, LogLevel.Warning,
        "PeerRefused: Node {Node} at {Address} rejected this node's credentials. Set the same cluster.token on all nodes.",
        EventName = "PeerRefused")]
    public static partial void PeerRefused(this ILogger logger, string node, string address);

    [LoggerMessage(606, LogLevel.Information, "Steered: {Who} requested the administrative command {Order}{Passed}", EventName = "Steered")]
    public static partial void CommandRequested(this ILogger logger, string who, string order, string passed);

    [LoggerMessage(607, LogLevel.Error, "The HTTP request {Method} {Path} failed with an internal error.", EventName = "RequestFailed")]
    public static partial void RequestFailed(this ILogger logger, Exception exception, string method, PathString path);
}
