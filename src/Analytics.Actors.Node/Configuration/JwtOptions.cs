using System.ComponentModel;
using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Node.Configuration.Declarations;

namespace Analytics.Actors.Node.Configuration;

/// <summary>The section <c>http.jwt</c>: which JWTs of an identity provider the API accepts, and which claims grant access.</summary>
internal sealed record JwtOptions
{
    // The usual claim names for rights: that of RFC 8693, that of Entra ID, and that of role-based providers.
    private static readonly IReadOnlyList<string> DefaultClaims = ["scope", "scp", "roles"];

    [Description("The required value of the claim `iss`.")]
    [Text("the issuer of the tokens (the \"iss\" claim)", 1024)]
    public required string Issuer { get; init; }

    [Description("A value that the claim `aud` must contain.")]
    [Text("the audience of the tokens (the \"aud\" claim)", 1024)]
    public required string Audience { get; init; }

    [Description("The URL or file of the issuer's key set. A URL must use HTTPS, except on loopback.")]
    public string? Jwks { get; init; }

    /// <summary>In a format that <see cref="JwtKey"/> reads.</summary>
    [Description("A single verification key.")]
    [Written(typeof(string)), OrFile("A file that contains the verification key.")]
    public SecretText? Key { get; init; }

    [Description("The claim that grants access. By default, `scope`, `scp` and `roles` are searched.")]
    [Text("the name of the claim that grants rights")]
    public string? Claim { get; init; }

    [Description("The claim value that grants read access.")]
    [Text("a claim value")]
    public string Read { get; init; } = "analytics:read";

    [Description("The claim value that grants write access.")]
    [Text("a claim value")]
    public string Steer { get; init; } = "analytics:steer";

    /// <summary>Null if no value grants this right.</summary>
    [Description("The claim value that also grants the upload of code.")]
    [Text("a claim value")]
    public string? Deploy { get; init; } = "analytics:deploy";

    /// <summary>The claims that are searched for access rights.</summary>
    public IReadOnlyList<string> Claims => Claim is null ? DefaultClaims : [Claim];

    /// <summary>Returns whether the JWKS location is a URL instead of a file path.</summary>
    public static bool IsAddress(string jwks) =>
        jwks.StartsWith("https://", StringComparison.OrdinalIgnoreCase) || jwks.StartsWith("http://", StringComparison.OrdinalIgnoreCase);

    internal static JwtOptions ReadFrom(ConfigurationObject section)
    {
        var options = section.Bind<JwtOptions>() with { Key = ReadKey(section), Jwks = ReadJwks(section.ValueOf(nameof(Jwks))) };
        if (!section.Has("key") && !section.Has("keyFile") && !section.Has("jwks"))
            section.ReportMissing("jwks", "must be the URL or file path of the issuer's JWKS, or set \"keyFile\" to a file that contains one key");

        // A claim may contain several space-separated values.
        foreach (var (name, text) in new[] { (nameof(Read), options.Read), (nameof(Steer), options.Steer), (nameof(Deploy), options.Deploy!) })
            section.Forbid(Settings.KeyOf(name), text.Any(char.IsWhiteSpace), "must be a single value without whitespace");
        section.Forbid("steer", options.Read == options.Steer, "must differ from \"read\"");

        // A configuration may use the default value for a lower right, which must not gain this one.
        var isTaken = options.Deploy == options.Read || options.Deploy == options.Steer;
        section.Forbid("deploy", isTaken, "must differ from \"read\" and \"steer\"");
        section.Close();
        return isTaken ? options with { Deploy = null } : options;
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
