using System.Security.Claims;
using System.Text.Json;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.LogEvents;
using Microsoft.AspNetCore.Authentication;
using Microsoft.AspNetCore.Authentication.JwtBearer;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.IdentityModel.Protocols;
using Microsoft.IdentityModel.Protocols.OpenIdConnect;
using Microsoft.IdentityModel.Tokens;

namespace Analytics.Actors.Node.Http.Access;

/// <summary>
/// Authenticates callers by the JWTs of an identity provider. It runs ASP.NET Core's JWT bearer handler on a synthetic request, so it needs no real
/// HTTP request and behaves like any other web backend.
/// </summary>
internal sealed class JwtAuthenticator : IDisposable
{
    private const int MaxDescription = 200;

    // A request waits this long for the keys if none have been loaded yet.
    private static readonly TimeSpan KeysLimit = TimeSpan.FromSeconds(5);

    private readonly JwtOptions options;
    private readonly JwksReader? keys;
    private readonly HttpClient http = new() { Timeout = KeysLimit, MaxResponseContentBufferSize = 1024 * 1024 };
    private readonly ServiceProvider services;

    public JwtAuthenticator(JwtOptions options, ILogger logger)
    {
        this.options = options;
        var key = options.Key is { } secret ? JwtKey.Read(secret.Reveal(), out _) : null;
        keys = key is null ? new JwksReader(options.Issuer, logger) : null;
        var collection = new ServiceCollection();
        // The handler logs every invalid token, which would let anyone flood the log. It gets no log provider, and the caller logs rejections.
        collection.AddLogging();
        collection.AddAuthentication().AddJwtBearer(bearer =>
        {
            bearer.MapInboundClaims = false;
            bearer.TokenValidationParameters.ValidIssuer = options.Issuer;
            bearer.TokenValidationParameters.ValidAudience = options.Audience;
            bearer.TokenValidationParameters.IssuerSigningKey = key;
            // A token names its own algorithm. It must not be able to choose one that treats a public key as a shared secret.
            bearer.TokenValidationParameters.ValidAlgorithms = JwtKey.AlgorithmsOf(key);
            if (keys is not null)
                bearer.ConfigurationManager = new ConfigurationManager<OpenIdConnectConfiguration>(options.Jwks!, keys, Retriever(options.Jwks!));
            bearer.Events = new JwtBearerEvents { OnTokenValidated = CheckSubject, OnChallenge = Describe };
        });
        services = collection.BuildServiceProvider();
    }

    /// <summary>Returns the caller that the header identifies. If authentication fails, it returns the WWW-Authenticate challenge instead.</summary>
    /// <exception cref="RequestRefusedException">The issuer's keys have never been loaded, so the token cannot be verified.</exception>
    public async Task<(Caller? Caller, string Challenge)> IdentifyAsync(string authorization, CancellationToken cancellation)
    {
        await using var scope = services.CreateAsyncScope();
        var context = new DefaultHttpContext { RequestServices = scope.ServiceProvider, RequestAborted = cancellation };
        context.Request.Headers.Authorization = authorization;
        var result = await context.AuthenticateAsync(JwtBearerDefaults.AuthenticationScheme).ConfigureAwait(false);
        if (result.Principal is { } principal && result.Succeeded) return (new Caller(SubjectOf(principal), RightOf(principal), false), "");
        if (keys is { HasAny: false } && result.Failure is SecurityTokenSignatureKeyNotFoundException)
            throw new RequestRefusedException(StatusCodes.Status503ServiceUnavailable,
                "Cannot fetch the signing keys of the token issuer. See the node's log for the cause.");
        await context.ChallengeAsync(JwtBearerDefaults.AuthenticationScheme).ConfigureAwait(false);
        return (null, context.Response.Headers.WWWAuthenticate.ToString());
    }

    public void Dispose()
    {
        services.Dispose();
        http.Dispose();
    }

    private IDocumentRetriever Retriever(string jwks) => JwtOptions.IsAddress(jwks)
        ? new HttpDocumentRetriever(http) { RequireHttps = !AccessOptions.IsLoopback(new Uri(jwks).Host.Trim('[', ']')) }
        : new FileDocumentRetriever();

    private static string SubjectOf(ClaimsPrincipal principal) => principal.FindFirst("sub")?.Value ?? "";

    // The audit log records commands under the subject.
    private static Task CheckSubject(TokenValidatedContext context)
    {
        var subject = SubjectOf(context.Principal!);
        if (string.IsNullOrWhiteSpace(subject) || subject.Length > Caller.MaxNameLength || subject.Any(c => char.IsControl(c) || char.IsSurrogate(c)))
            context.Fail("The token has no valid subject for the audit log.");
        return Task.CompletedTask;
    }

    // The description contains arbitrary text from the token. RFC 6750 restricts the allowed characters.
    private static Task Describe(JwtBearerChallengeContext context)
    {
        if (context.ErrorDescription is { } description)
            context.ErrorDescription = new string([.. description.Take(MaxDescription).Select(c => c is >= ' ' and <= '~' and not ('"' or '\\') ? c : '?')]);
        return Task.CompletedTask;
    }

    private Right? RightOf(ClaimsPrincipal principal)
    {
        var values = options.Claims.SelectMany(name => ValuesOf(principal, name)).SelectMany(value => value.Split(' ')).ToHashSet(StringComparer.Ordinal);
        return options.Deploy is { } deploy && values.Contains(deploy) ? Right.Deploy
            : values.Contains(options.Steer) ? Right.Steer : values.Contains(options.Read) ? Right.Read : null;
    }

    /// <summary>Returns the values of a claim, or of a field in an object claim, such as <c>realm_access.roles</c>.</summary>
    private static IEnumerable<string> ValuesOf(ClaimsPrincipal principal, string name)
    {
        // A claim name may be a URL that contains dots.
        var whole = principal.FindAll(name).Select(claim => claim.Value).ToList();
        var dot = name.IndexOf('.', StringComparison.Ordinal);
        return whole.Count > 0 || dot < 0 ? whole : principal.FindAll(name[..dot]).SelectMany(claim => Inside(claim.Value, name[(dot + 1)..].Split('.')));
    }

    private static IEnumerable<string> Inside(string json, IReadOnlyList<string> path)
    {
        try
        {
            using var document = JsonDocument.Parse(json);
            var element = document.RootElement;
            foreach (var field in path)
            {
                if (element.ValueKind != JsonValueKind.Object || !element.TryGetProperty(field, out element)) return [];
            }

            var values = element.ValueKind == JsonValueKind.Array ? [.. element.EnumerateArray()] : new[] { element };
            return [.. values.Where(value => value.ValueKind == JsonValueKind.String).Select(value => value.GetString()!)];
        }
        catch (JsonException)
        {
            return [];
        }
    }

    /// <summary>
    /// Converts an issuer's JWKS to the configuration that the JWT bearer handler expects. The handler caches the keys and reloads them when it sees
    /// an unknown key.
    /// </summary>
    private sealed class JwksReader(string issuer, ILogger logger) : IConfigurationRetriever<OpenIdConnectConfiguration>
    {
        private int isLogged;

        /// <summary>Whether keys have been loaded at least once.</summary>
        public bool HasAny { get; private set; }

        public async Task<OpenIdConnectConfiguration> GetConfigurationAsync(string address, IDocumentRetriever retriever, CancellationToken cancel)
        {
            try
            {
                var found = JwtKey.ReadSet(await retriever.GetDocumentAsync(address, cancel).ConfigureAwait(false), out var wrong);
                if (found.Count == 0) throw new InvalidDataException($"Expected a JWKS, {{\"keys\": [...]}}, with at least one public key: {wrong}");
                var configuration = new OpenIdConnectConfiguration { Issuer = issuer };
                foreach (var key in found) configuration.SigningKeys.Add(key);
                HasAny = true;
                Interlocked.Exchange(ref isLogged, 0);
                return configuration;
            }
            catch (Exception failure) when (!cancel.IsCancellationRequested)
            {
                // Every request may retry, so log only once until the keys can be read again.
                if (Interlocked.Exchange(ref isLogged, 1) == 0)
                    logger.JwtKeysUnavailable(address, failure.GetBaseException().Message);
                throw;
            }
        }
    }
}
