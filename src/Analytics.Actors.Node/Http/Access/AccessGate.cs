using System.Globalization;
using System.Net;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Http.Contract;
using Analytics.Actors.Node.Http.Peers;
using Analytics.Actors.Node.LogEvents;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Cors.Infrastructure;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.RateLimiting;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.Logging;
using Microsoft.Net.Http.Headers;

namespace Analytics.Actors.Node.Http.Access;

/// <summary>
/// Middleware that runs after routing and allows or rejects each HTTP request as the <see cref="Authorizer"/> decides. It also rejects
/// cross-site browser requests from origins that are not configured. If no credentials are configured, it allows the node's user and root.
/// </summary>
/// <param name="isOpenOnPurpose">Whether authentication is explicitly disabled for this listener.</param>
internal sealed class AccessGate(AccessOptions access, Authorizer authorizer, bool isOpenOnPurpose)
{
    private readonly CorsPolicy? cors = access.Cors is { } origins ? PolicyOf(origins) : null;

    /// <summary>
    /// Adds the gate to an application after the CORS middleware, because browsers send preflight requests without credentials.
    /// </summary>
    public void Use(IApplicationBuilder application)
    {
        if (cors is not null) application.UseMiddleware<CorsMiddleware>(cors);
        application.Use(InvokeAsync);
    }

    /// <summary>Writes a rejection, or sets the <see cref="Caller"/> and calls the next middleware.</summary>
    public async Task InvokeAsync(HttpContext context, RequestDelegate next)
    {
        if (RightFor(context.GetEndpoint()) is not { } needed)
        {
            await next(context).ConfigureAwait(false);
            return;
        }

        var verdict = isOpenOnPurpose ? AccessDecision.Anonymous
            : IsStranger(context) ? RefuseStranger(context)
            : await authorizer.DecideAsync(Credentials.Of(context), needed, IsLimited(context), context.RequestAborted)
                .ConfigureAwait(false);
        if (verdict.Status != StatusCodes.Status200OK)
        {
            if (IsGrpc(context.Request))
            {
                RefuseByGrpc(context.Response, verdict);
                return;
            }

            if (verdict.Challenge.Length > 0) context.Response.Headers.WWWAuthenticate = verdict.Challenge;
            // Retry-After is in whole seconds, rounded up.
            if (verdict.RetryAfter is { } delay)
                context.Response.Headers.RetryAfter = Math.Max(1, Math.Ceiling(delay.TotalSeconds))
                    .ToString("0", CultureInfo.InvariantCulture);
            await JsonResponses.Error(verdict.Status, verdict.Message).ExecuteAsync(context).ConfigureAwait(false);
        }
        else if (CrossSite(context) is { } site)
        {
            authorizer.LogRejection(StatusCodes.Status403Forbidden, context.Connection.RemoteIpAddress, "");
            await JsonResponses.Error(StatusCodes.Status403Forbidden, site).ExecuteAsync(context).ConfigureAwait(false);
        }
        else if (!IsSafe(context.Request.Method) && context.GetEndpoint() is RouteEndpoint && MissingContentType(context) is { } type)
        {
            // A cross-site page can post a form to a loopback address, but it cannot send other content without a preflight request.
            await JsonResponses.Error(StatusCodes.Status415UnsupportedMediaType, $"The Content-Type must be {type}.")
                .ExecuteAsync(context)
                .ConfigureAwait(false);
        }
        else
        {
            context.Features.Set(verdict.Caller);
            await next(context).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Returns the required access level, or null if none is required. Responses 404 and 405 require read access. A route that declares no
    /// level is a mistake and requires administrative access.
    /// </summary>
    public static Right? RightFor(Endpoint? endpoint) =>
        endpoint?.Metadata.GetMetadata<RequiredRight>() is { } required ? required.Right : endpoint is RouteEndpoint
            ? Right.Steer : Right.Read;

    private bool IsStranger(HttpContext context) =>
        access.IsOpen && context.GetEndpoint()?.Metadata.GetMetadata<OpenToLocalUsers>() is null && !LocalUsers.IsOwner(context);

    private AccessDecision RefuseStranger(HttpContext context)
    {
        authorizer.LogRejection(StatusCodes.Status403Forbidden, context.Connection.RemoteIpAddress, "");
        return new AccessDecision(
            null, StatusCodes.Status403Forbidden, OperatingSystem.IsLinux()
                ? "Only the node's user and root have access. Use one of these users, or configure http.tokens."
                : "On this operating system, the API needs tokens. Configure http.tokens.");
    }

    // Writes a headers-only response with the status that gRPC clients display.
    private static void RefuseByGrpc(HttpResponse response, AccessDecision verdict)
    {
        response.ContentType = "application/grpc";
        response.Headers["grpc-status"] = verdict.Status switch
        {
            StatusCodes.Status401Unauthorized => "16",
            StatusCodes.Status403Forbidden => "7",
            StatusCodes.Status429TooManyRequests => "8",
            _ => "14",
        };
        response.Headers["grpc-message"] = Uri.EscapeDataString(verdict.Message);
    }

    private static string? MissingContentType(HttpContext context) =>
        context.GetEndpoint()!.Metadata.GetMetadata<ApiRoute>()?.FileType is { } type
            ? string.Equals(context.Request.ContentType, type, StringComparison.OrdinalIgnoreCase) ? null : type
            : context.Request.HasJsonContentType() || IsGrpc(context.Request) ? null : "application/json";

    private static bool IsGrpc(HttpRequest request) =>
        request.ContentType?.StartsWith("application/grpc", StringComparison.OrdinalIgnoreCase) == true;

    private static bool IsSafe(string method) =>
        HttpMethods.IsGet(method) || HttpMethods.IsHead(method) || HttpMethods.IsOptions(method) || HttpMethods.IsTrace(method);

    // Without a cluster token, only the query identifies a request from another node. That is sufficient when authentication is disabled.
    private bool IsLimited(HttpContext context) =>
        context.GetEndpoint()?.Metadata.GetMetadata<DisableRateLimitingAttribute>() is null
            && !(access.IsOpen && context.Request.Query["scope"] == "node");

    private static CorsPolicy PolicyOf(OriginOptions origins)
    {
        var policy = new CorsPolicyBuilder([.. origins.Origins]).WithMethods(HttpMethods.Get, HttpMethods.Post).AllowAnyHeader()
            .WithExposedHeaders(ClusterRoutes.UnreachableHeader, HeaderNames.RetryAfter, HeaderNames.WWWAuthenticate)
            .SetPreflightMaxAge(TimeSpan.FromMinutes(10));
        return (origins.Credentials ? policy.AllowCredentials() : policy).Build();
    }

    /// <summary>
    /// Returns the reason why a request may come from another site's page in a browser, or null if it does not. The Host header reveals DNS
    /// rebinding, and the Origin header reveals a cross-origin request.
    /// </summary>
    private string? CrossSite(HttpContext context)
    {
        var host = context.Request.Host;
        if (access.IsOpen && !isOpenOnPurpose && host.HasValue && !AccessOptions.IsLoopback(host.Host.Trim('[', ']')))
            return "Without authentication, the node accepts only requests to 127.0.0.1 or localhost. To use another host name, configure http.tokens.";
        if (IsSafe(context.Request.Method) || context.Request.Headers.Origin.Count == 0) return null;
        var isOwn = Uri.TryCreate(context.Request.Headers.Origin.ToString(), UriKind.Absolute, out var origin)
            && Uri.TryCreate($"{origin.Scheme}://{host.Value}", UriKind.Absolute, out var own)
            && string.Equals(origin.Authority, own.Authority, StringComparison.OrdinalIgnoreCase);
        var isNamed = cors is not null && (cors.AllowAnyOrigin || cors.IsOriginAllowed(context.Request.Headers.Origin.ToString()));
        return isOwn || isNamed ? null : "Cross-origin requests from this origin are not allowed to run commands.";
    }
}

/// <summary>
/// Logs rejected requests. After each line it only counts rejections for ten seconds, so that a client cannot flood the log.
/// </summary>
internal sealed class RejectionLog(ILogger logger, TimeProvider time)
{
    public static readonly TimeSpan Pause = TimeSpan.FromSeconds(10);

    private readonly Lock gate = new();
    private long? loggedAt;
    private long suppressed;

    /// <param name="caller">The caller's name, if known.</param>
    public void Record(int status, IPAddress? from, string caller)
    {
        long before;
        lock (gate)
        {
            if (loggedAt is { } last && time.GetElapsedTime(last) < Pause)
            {
                suppressed++;
                return;
            }

            loggedAt = time.GetTimestamp();
            before = suppressed;
            suppressed = 0;
        }

        logger.AccessRefused(status, from, caller.Length == 0 ? "" : $" ({caller})",
            before == 0 ? "" : $" {before} more were rejected since the last entry.");
    }
}
