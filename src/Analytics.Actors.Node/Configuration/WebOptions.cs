using Analytics.Actors.Core.Configuration;

namespace Analytics.Actors.Node.Configuration;

/// <summary>The <c>http.cors</c> section: the web origins that may call the API from a browser.</summary>
/// <param name="Origins">Entries of the form scheme://host or scheme://host:port, or a single "*" for all origins.</param>
/// <param name="AllowsCredentials">Whether the browser may present its client certificate to the node.</param>
internal sealed record OriginOptions(IReadOnlyList<string> Origins, bool AllowsCredentials)
{
    public const string Any = "*";

    private static readonly string[] Keys = ["origins", "credentials"];

    /// <param name="isOpen">Whether authentication is disabled.</param>
    internal static OriginOptions? Read(ConfigurationObject http, bool isOpen)
    {
        var section = http.Section("cors");
        if (!http.Has("cors") && !Keys.Any(section.Has)) return null;
        var value = section.Find("origins");
        if (value is null) section.ReportMissing("origins", "must be a list of origins, such as [\"https://console.example.org\"]");
        List<string> origins = [];
        foreach (var (origin, entry) in value?.Texts("origin") ?? [])
        {
            if (origin == Any || IsOrigin(origin)) origins.Add(origin);
            else entry.Reject("must be \"*\" or an origin as browsers send it: scheme://host or scheme://host:port, without a path or trailing slash");
        }

        var credentials = section.Find("credentials")?.Flag() ?? false;
        if (origins.Contains(Any))
        {
            if (origins.Count > 1) value!.Reject("\"*\" allows all origins and must be the only entry");
            section.Forbid("credentials", credentials,
                "must not be true when \"origins\" contains \"*\", because any website could then use its visitors' credentials. List the origins explicitly");
            // Without authentication, any website in a browser on this machine could administer the node.
            if (isOpen) value!.Reject("must not be \"*\" when authentication is disabled. List the origins, or set \"http.tokens\" or \"http.jwt\"");
        }

        section.Close();
        return new OriginOptions(origins, credentials);
    }

    internal IEnumerable<(string Path, string Value)> Describe() =>
        [("http.cors.origins", string.Join(',', Origins)), ("http.cors.credentials", AllowsCredentials ? "true" : "false")];

    private static bool IsOrigin(string text) =>
        Uri.TryCreate(text, UriKind.Absolute, out var uri) && uri.Scheme is "http" or "https" && uri.GetLeftPart(UriPartial.Authority) == text
        && uri.UserInfo.Length == 0;
}

/// <summary>The <c>http.rateLimit</c> section: the request rate limit per caller.</summary>
/// <param name="RequestsPerSecond">The sustained rate.</param>
/// <param name="Burst">The number of requests that a caller may send at once after being idle.</param>
internal sealed record RateLimitOptions(double RequestsPerSecond, int Burst)
{
    private static readonly string[] Keys = ["requestsPerSecond", "burst"];

    internal static RateLimitOptions? Read(ConfigurationObject http)
    {
        var section = http.Section("rateLimit");
        if (!http.Has("rateLimit") && !Keys.Any(section.Has)) return null;
        var given = section.Find("requestsPerSecond");
        if (given is null) section.ReportMissing("requestsPerSecond", "must be the number of requests per second that one client may send");
        var requests = given?.Number(0.01, 100_000) ?? 1;
        var burst = (int)(section.Find("burst")?.Integer(1, 1_000_000) ?? (long)Math.Ceiling(2 * requests));
        section.Forbid("burst", burst < requests, "must be at least \"requestsPerSecond\"");
        section.Close();
        return new RateLimitOptions(requests, burst);
    }

    internal IEnumerable<(string Path, string Value)> Describe() =>
        [("http.rateLimit.requestsPerSecond", NodeOptions.Text(RequestsPerSecond)), ("http.rateLimit.burst", NodeOptions.Text(Burst))];
}
