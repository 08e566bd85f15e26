using Analytics.Actors.Core.Configuration;

namespace Analytics.Actors.Node.Configuration;

/// <summary>The <c>http.jwt</c> section: which JWTs of an identity provider the API accepts, and which claims grant access.</summary>
/// <param name="Issuer">The required value of <c>iss</c>.</param>
/// <param name="Audience">A value that <c>aud</c> must contain.</param>
/// <param name="Key">The verification key in a format that <see cref="JwtKey"/> reads. If null, the keys come from <paramref name="Jwks"/>.</param>
/// <param name="Jwks">The URL or file of the issuer's key set.</param>
/// <param name="Claims">The claims that are searched for access rights.</param>
/// <param name="ReadValue">The claim value that grants read access.</param>
/// <param name="AdminValue">The claim value that grants administrative access, which includes read access.</param>
internal sealed record JwtOptions(
    string Issuer, string Audience, SecretText? Key, string? Jwks, IReadOnlyList<string> Claims, string ReadValue, string AdminValue)
{
    /// <summary>The usual claim names for rights: that of RFC 8693, that of Entra ID, and that of role-based providers.</summary>
    public static readonly IReadOnlyList<string> DefaultClaims = ["scope", "scp", "roles"];

    public const string DefaultRead = "analytics:read";
    public const string DefaultAdmin = "analytics:steer";
    public const string DefaultDeploy = "analytics:deploy";

    private static readonly string[] Keys = ["issuer", "audience", "key", "keyFile", "jwks", "claim", "read", "steer", "deploy"];

    /// <summary>The claim value that grants the right to deploy code, or null if no value does.</summary>
    public string? DeployValue { get; init; }

    /// <summary>Returns whether the JWKS location is a URL instead of a file path.</summary>
    public static bool IsAddress(string jwks) =>
        jwks.StartsWith("https://", StringComparison.OrdinalIgnoreCase) || jwks.StartsWith("http://", StringComparison.OrdinalIgnoreCase);

    internal static JwtOptions? Read(ConfigurationObject http)
    {
        var section = http.Section("jwt");
        var isConfigured = http.Has("jwt") || Keys.Any(section.Has);
        if (!isConfigured) return null;
        var issuer = Required(section, "issuer", "the issuer of the tokens (the \"iss\" claim)");
        var audience = Required(section, "audience", "the audience of the tokens (the \"aud\" claim)");
        var key = ReadKey(section);
        var jwks = ReadJwks(section.Find("jwks"));
        if (!section.Has("key") && !section.Has("keyFile") && !section.Has("jwks"))
            section.ReportMissing("jwks", "must be the URL or file path of the issuer's JWKS, or set \"keyFile\" to a file that contains one key");
        var claim = section.Find("claim")?.Text("the name of the claim that grants rights");
        var read = Value(section, "read") ?? DefaultRead;
        var admin = Value(section, "steer") ?? DefaultAdmin;
        section.Forbid("steer", read == admin, "must differ from \"read\"");
        var deploy = Value(section, "deploy") ?? DefaultDeploy;
        // An existing configuration may use the default value for a lower right, which must not gain this one.
        var isTaken = deploy == read || deploy == admin;
        section.Forbid("deploy", isTaken, "must differ from \"read\" and \"steer\"");
        section.Close();
        return issuer is null || audience is null || (key is null && jwks is null)
            ? null
            : new JwtOptions(issuer, audience, key, jwks, claim is null ? DefaultClaims : [claim], read, admin) { DeployValue = isTaken ? null : deploy };
    }

    internal IEnumerable<(string Path, string Value)> Describe() =>
    [
        ("http.jwt.issuer", Issuer), ("http.jwt.audience", Audience),
        Key is null ? ("http.jwt.jwks", Jwks ?? "") : ("http.jwt.key", Secrets.Masked),
        ("http.jwt.claim", string.Join(" or ", Claims)), ("http.jwt.read", ReadValue), ("http.jwt.steer", AdminValue),
        ("http.jwt.deploy", DeployValue ?? ""),
    ];

    private static string? Required(ConfigurationObject section, string key, string what)
    {
        if (section.Find(key) is { } value) return value.Text(what, lengthMax: 1024);
        section.ReportMissing(key, $"must be {what}");
        return null;
    }

    // A claim may contain several space-separated values.
    private static string? Value(ConfigurationObject section, string key)
    {
        var value = section.Find(key);
        if (value?.Text("a claim value") is not { } text) return null;
        if (!text.Any(char.IsWhiteSpace)) return text;
        value.Reject("must be a single value without whitespace");
        return null;
    }

    private static SecretText? ReadKey(ConfigurationObject section)
    {
        foreach (var name in (string[])["key", "keyFile"]) section.Forbid("jwks", section.Has(name), $"cannot be combined with \"{name}\". Remove one of them");
        return Secrets.Read(section, "key", JwtKey.Form, text => JwtKey.Read(text, out var wrong) is null ? wrong : null) is { } key
            ? new SecretText(key) : null;
    }

    private static string? ReadJwks(ConfigurationValue? value)
    {
        if (value?.Text("the URL or file path of a JWKS", lengthMax: 4096) is not { } jwks) return null;
        if (IsAddress(jwks))
        {
            // An attacker who can modify the keys in transit gains administrative access.
            if (Uri.TryCreate(jwks, UriKind.Absolute, out var address)
                && (address.Scheme == Uri.UriSchemeHttps || AccessOptions.IsLoopback(address.Host.Trim('[', ']'))))
                return jwks;
            value.Reject("must be an https URL or a file path (http is allowed only for loopback addresses)");
            return null;
        }

        if (Secrets.ReadFile(value, jwks) is not { } text) return null;
        if (JwtKey.ReadSet(text, out var wrong).Count > 0) return Path.GetFullPath(jwks);
        value.Reject($"the file {jwks} must contain a JWKS, {{\"keys\": [...]}}, with a public key: {wrong}");
        return null;
    }
}
