using System.Globalization;
using System.Net;
using Analytics.Actors.Node.Configuration;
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
/// Middleware that runs after routing and allows or rejects each HTTP request as the <see cref="Authorizer"/> decides. It also rejects cross-site
/// browser requests from origins that are not configured. If no credentials are configured, all local callers are allowed.
/// </summary>
/// <param name="isOpenOnPurpose">Whether authentication is explicitly disabled for this listener.</param>
internal sealed class AccessGate(AccessOptions access, Authorizer authorizer, bool isOpenOnPurpose)
{
    private readonly CorsPolicy? cors = access.Cors is { } origins ? PolicyOf(origins) : null;

    /// <summary>Puts the gate into an application, behind what tells browsers which pages may ask: they want to know before anybody is known.</summary>
    public void Use(IApplicationBuilder application)
    {
        if (cors is not null) application.UseMiddleware<CorsMiddleware>(cors);
        application.Use(InvokeAsync);
    }

    /// <summary>Answers a refusal, or calls what comes next with the <see cref="Caller"/> known.</summary>
    public async Task InvokeAsync(HttpContext context, RequestDelegate next)
    {
        if (RightFor(context.GetEndpoint()) is not { } needed)
        {
            await next(context).ConfigureAwait(false);
            return;
        }

        var verdict = isOpenOnPurpose
            ? AccessDecision.Anonymous
            : await authorizer.DecideAsync(Credentials.Of(context), needed, IsLimited(context), context.RequestAborted).ConfigureAwait(false);
        if (verdict.Status != StatusCodes.Status200OK)
        {
            if (IsGrpc(context.Request))
            {
                RefuseByGrpc(context.Response, verdict);
                return;
            }

            if (verdict.Challenge.Length > 0) context.Response.Headers.WWWAuthenticate = verdict.Challenge;
            // Whole seconds, and never too few.
            if (verdict.RetryAfter is { } delay)
                context.Response.Headers.RetryAfter = Math.Max(1, Math.Ceiling(delay.TotalSeconds)).ToString("0", CultureInfo.InvariantCulture);
            await JsonResponses.Error(verdict.Status, verdict.Message).ExecuteAsync(context).ConfigureAwait(false);
        }
        else if (CrossSite(context) is { } site)
        {
            authorizer.LogRejection(StatusCodes.Status403Forbidden, context.Connection.RemoteIpAddress, "");
            await JsonResponses.Error(StatusCodes.Status403Forbidden, site).ExecuteAsync(context).ConfigureAwait(false);
        }
        else if (!IsSafe(context.Request.Method) && context.GetEndpoint() is RouteEndpoint && !context.Request.HasJsonContentType() && !IsGrpc(context.Request))
        {
            // A page of another site can send a form to a loopback address, but not this without being asked first.
            await JsonResponses.Error(StatusCodes.Status415UnsupportedMediaType, "The Content-Type must be application/json.").ExecuteAsync(context)
                .ConfigureAwait(false);
        }
        else
        {
            context.Features.Set(verdict.Caller);
            await next(context).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Null: none. What is not there, and a method that is not possible, is told to those who may read; a route that says
    /// nothing of its right is a mistake, and closed.
    /// </summary>
    public static Right? RightFor(Endpoint? endpoint) =>
        endpoint?.Metadata.GetMetadata<RequiredRight>() is { } said ? said.Right : endpoint is RouteEndpoint ? Right.Admin : Right.Read;

    // An answer of headers alone, with the status that clients of gRPC show.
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

    private static bool IsGrpc(HttpRequest request) => request.ContentType?.StartsWith("application/grpc", StringComparison.OrdinalIgnoreCase) == true;

    private static bool IsSafe(string method) =>
        HttpMethods.IsGet(method) || HttpMethods.IsHead(method) || HttpMethods.IsOptions(method) || HttpMethods.IsTrace(method);

    // Nodes without a token of the cluster are known by the question alone; where nobody has to say who he is, that is enough.
    private bool IsLimited(HttpContext context) =>
        context.GetEndpoint()?.Metadata.GetMetadata<DisableRateLimitingAttribute>() is null && !(access.IsOpen && context.Request.Query["scope"] == "node");

    private static CorsPolicy PolicyOf(OriginOptions origins)
    {
        var policy = new CorsPolicyBuilder([.. origins.Origins]).WithMethods(HttpMethods.Get, HttpMethods.Post).AllowAnyHeader()
            .WithExposedHeaders(ClusterRoutes.UnreachableHeader, HeaderNames.RetryAfter, HeaderNames.WWWAuthenticate)
            .SetPreflightMaxAge(TimeSpan.FromMinutes(10));
        return (origins.AllowsCredentials ? policy.AllowCredentials() : policy).Build();
    }

    /// <summary>
    /// Why a request may be the work of another site's page in a browser; null where it is not. A name that such a page gives to
    /// this machine's address stands in Host; where it may not look, Origin names the page.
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

/// <summary>Logs rejected requests. After each line it only counts rejections for ten seconds, so that a client cannot flood the log.</summary>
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
            (before, suppressed) = (suppressed, 0);
        }

        logger.AccessRefused(status, from, caller.Length == 0 ? "" : $" ({caller})", before == 0 ? "" : $" {before} more were rejected since the last entry.");
    }
}
