using System.ComponentModel;
using System.ComponentModel.DataAnnotations;
using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Node.Configuration.Declarations;

namespace Analytics.Actors.Node.Configuration;

/// <summary>The section <c>http.cors</c>.</summary>
internal sealed record OriginOptions
{
    public const string Any = "*";

    [Description("The allowed origins as `scheme://host` or `scheme://host:port`. `\"*\"` allows all origins and requires authentication.")]
    public IReadOnlyList<string> Origins { get; init; } = [];

    [Description("Let browsers send client certificates.")]
    public bool Credentials { get; init; }

    internal static OriginOptions Read(ConfigurationObject section)
    {
        var options = section.Bind<OriginOptions>();
        var value = section.ValueOf(nameof(Origins));
        if (value is null) section.ReportMissing("origins", "must be a list of origins, such as [\"https://console.example.org\"]");
        List<string> origins = [];
        foreach (var (origin, entry) in value?.Texts("origin") ?? [])
        {
            if (origin == Any || IsOrigin(origin)) origins.Add(origin);
            else entry.Reject("must be \"*\" or an origin as browsers send it: scheme://host or scheme://host:port, without a path or trailing slash");
        }

        if (origins.Contains(Any))
        {
            if (origins.Count > 1) value!.Reject("\"*\" allows all origins and must be the only entry");
            section.Forbid("credentials", options.Credentials,
                "must not be true when \"origins\" contains \"*\", because any website could then use its visitors' credentials. List the origins explicitly");
        }

        section.Close();
        return options with { Origins = origins };
    }

    private static bool IsOrigin(string text) =>
        Uri.TryCreate(text, UriKind.Absolute, out var uri) && uri.Scheme is "http" or "https" && uri.GetLeftPart(UriPartial.Authority) == text
        && uri.UserInfo.Length == 0;
}

/// <summary>The section <c>http.rateLimit</c>.</summary>
internal sealed record RateLimitOptions
{
    [Description("The sustained rate.")]
    [Range(0.01, 100_000)]
    public required double RequestsPerSecond { get; init; }

    [Description("The number of requests that an idle caller may send at once. The default is twice the rate.")]
    [Range(1, 1_000_000)]
    public required int Burst { get; init; }

    internal static RateLimitOptions Read(ConfigurationObject section)
    {
        var options = section.Bind<RateLimitOptions>();
        if (section.ValueOf(nameof(RequestsPerSecond)) is null)
            section.ReportMissing(Settings.KeyOf(nameof(RequestsPerSecond)), "must be the number of requests per second that one client may send");
        if (options.Burst == 0) options = options with { Burst = (int)Math.Ceiling(2 * options.RequestsPerSecond) };
        section.Forbid("burst", options.Burst < options.RequestsPerSecond, "must be at least \"requestsPerSecond\"");
        section.Close();
        return options;
    }
}
