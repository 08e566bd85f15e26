using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Threading.RateLimiting;
using Analytics.Actors.Node.Configuration;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Primitives;

namespace Analytics.Actors.Node.Http.Access;

/// <summary>The credentials that a request presents, independent of the protocol.</summary>
/// <param name="Authorization">The Authorization header.</param>
/// <param name="Certificate">The client certificate, which the TLS handshake has validated.</param>
internal readonly record struct Credentials(StringValues Authorization, X509Certificate2? Certificate, IPAddress? Address)
{
    public static Credentials Of(HttpContext context) =>
        new(context.Request.Headers.Authorization, context.Connection.ClientCertificate, context.Connection.RemoteIpAddress);
}

/// <summary>The authorization decision for a request.</summary>
/// <param name="Caller">The caller, if authenticated.</param>
/// <param name="Status">200 if the request is allowed. Otherwise 401 (unauthenticated), 403 (forbidden), 429 (rate limited) or 503 (credentials
/// cannot be verified).</param>
/// <param name="Message">The reason for a rejection.</param>
/// <param name="Challenge">The WWW-Authenticate value for status 401.</param>
/// <param name="RetryAfter">The time until the next request is allowed, for status 429.</param>
internal sealed record AccessDecision(Caller? Caller, int Status = StatusCodes.Status200OK, string Message = "",
    string Challenge = "", TimeSpan? RetryAfter = null)
{
    public static readonly AccessDecision Anonymous = new(Caller.Anonymous);
}

/// <summary>
/// Authenticates and authorizes the requests of all ports. A missing token and a wrong token produce the same short rejection in the same time. Only
/// for a JWT does the challenge say what is wrong.
/// </summary>
internal sealed class Authorizer(AccessOptions access, ILogger logger, TimeProvider time) : IDisposable
{
    private const string Bearer = "Bearer ";

    private readonly RejectionLog refusals = new(logger, time);
    private readonly JwtAuthenticator? jwt = access.Jwt is { } options ? new JwtAuthenticator(options, logger) : null;
    private readonly PartitionedRateLimiter<(string Name, IPAddress? Address)>? limiter = access.RateLimit is { } rate ? Limiter(rate) : null;

    /// <param name="needed">The access level that the request requires.</param>
    /// <param name="isLimited">Whether the request counts toward the caller's rate limit. Requests from other nodes never count.</param>
    public async ValueTask<AccessDecision> DecideAsync(Credentials credentials, Right needed, bool isLimited, CancellationToken cancellation)
    {
        var verdict = await EvaluateAsync(credentials, needed, isLimited, cancellation).ConfigureAwait(false);
        if (verdict.Status is StatusCodes.Status401Unauthorized or StatusCodes.Status403Forbidden or StatusCodes.Status429TooManyRequests)
            LogRejection(verdict.Status, credentials.Address, verdict.Caller?.Name ?? "");
        return verdict;
    }

    /// <summary>Logs a rejection, which may have been decided by another component.</summary>
    /// <param name="caller">The caller's name, if known.</param>
    public void LogRejection(int status, IPAddress? from, string caller) => refusals.Record(status, from, caller);

    public static string Requires(Right needed) => $"This request requires the \"{AccessOptions.Name(needed)}\" right.";

    public void Dispose()
    {
        jwt?.Dispose();
        limiter?.Dispose();
    }

    private async ValueTask<AccessDecision> EvaluateAsync(Credentials credentials, Right needed, bool isLimited, CancellationToken cancellation)
    {
        Caller? caller;
        var challenge = Bearer.TrimEnd();
        try
        {
            caller = access.IsOpen ? Caller.Anonymous : Identify(credentials);
            // Validate only a token that looks like a JWT, which has three dot-separated parts.
            if (caller is null && jwt is not null && credentials.Authorization is [{ } header] && header.Count(c => c == '.') == 2)
                (caller, challenge) = await jwt.IdentifyAsync(header, cancellation).ConfigureAwait(false);
        }
        catch (RequestRefusedException unverifiable)
        {
            return new AccessDecision(null, unverifiable.Status, unverifiable.Message);
        }

        if (isLimited && caller is not { IsPeer: true } && Delay(caller, credentials.Address) is { } delay)
            return new AccessDecision(caller, StatusCodes.Status429TooManyRequests,
                $"Too many requests. The limit is {access.RateLimit!.RequestsPerSecond} per second.",
                RetryAfter: delay);
        if (caller is null)
            return new AccessDecision(null, StatusCodes.Status401Unauthorized,
                "Authentication is required. Send the header \"Authorization: Bearer TOKEN\" or a client certificate.", challenge);
        return caller.Right is { } right && right >= needed
            ? new AccessDecision(caller)
            : new AccessDecision(caller, StatusCodes.Status403Forbidden, Requires(needed));
    }

    private Caller? Identify(Credentials credentials)
    {
        var header = credentials.Authorization;
        if (header.Count == 0) return access.Tls?.ClientCa is not null && credentials.Certificate is { } certificate ? Identify(certificate, access.Tls) : null;
        var text = header.Count == 1 ? header[0] ?? "" : "";
        var isBearer = text.StartsWith(Bearer, StringComparison.OrdinalIgnoreCase);
        // Always compare all tokens by their hashes, so that the timing reveals nothing about a partial match.
        var hash = AccessToken.HashOf(isBearer ? text[Bearer.Length..].Trim() : text);
        Caller? found = null;
        foreach (var token in access.Tokens)
        {
            if (CryptographicOperations.FixedTimeEquals(hash, token.Token.Span)) found = new Caller(token.Name, token.Rights, false);
        }

        if (access.ClusterToken is { } peers && CryptographicOperations.FixedTimeEquals(hash, AccessToken.HashOf(peers.Reveal())))
            found ??= new Caller("the cluster", Right.Steer, true);
        return isBearer ? found : null;
    }

    // The TLS handshake has already validated the issuer.
    private static Caller? Identify(X509Certificate2 certificate, TlsOptions tls)
    {
        var names = certificate.SubjectName.EnumerateRelativeDistinguishedNames()
            .Where(part => !part.HasMultipleElements && part.GetSingleElementType().Value == "2.5.4.3").Select(part => part.GetSingleElementValue()).ToList();
        return names is [{ Length: > 0 } name] ? new Caller(name, tls.Clients.TryGetValue(name, out var right) ? right : null, false) : null;
    }

    /// <summary>Returns how long the caller must wait, or null if the request is allowed. An anonymous caller is identified by IP address.</summary>
    private TimeSpan? Delay(Caller? caller, IPAddress? address)
    {
        if (limiter is null) return null;
        using var lease = limiter.AttemptAcquire(caller is { Name.Length: > 0 } ? (caller.Name, null) : ("", address));
        if (lease.IsAcquired) return null;
        return lease.TryGetMetadata(MetadataName.RetryAfter, out var delay) ? delay : TimeSpan.FromSeconds(1);
    }

    private static PartitionedRateLimiter<(string Name, IPAddress? Address)> Limiter(RateLimitOptions rate) =>
        PartitionedRateLimiter.Create<(string Name, IPAddress? Address), (string Name, IPAddress? Address)>(caller =>
            RateLimitPartition.GetTokenBucketLimiter(caller, _ => new TokenBucketRateLimiterOptions
        {
            TokenLimit = rate.Burst,
            TokensPerPeriod = 1,
            ReplenishmentPeriod = TimeSpan.FromSeconds(1 / rate.RequestsPerSecond),
            QueueLimit = 0,
        }));
}
