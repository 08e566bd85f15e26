using System.ComponentModel;
using System.ComponentModel.DataAnnotations;
using System.Security.Cryptography;
using System.Text;
using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Node.Configuration.Declarations;

namespace Analytics.Actors.Node.Configuration;

/// <summary>The access level of an API caller. Each level includes the lower ones.</summary>
internal enum Right
{
    Read = 1,
    Steer = 2,
    Deploy = 3,
}

/// <summary>An entry of <c>http.tokens</c>.</summary>
internal sealed record AccessToken
{
    internal const string Form = "16 to 500 letters, digits or -._~+/= (generate a token with \"openssl rand -hex 32\")";

    [Description("The name under which commands of this caller are logged.")]
    [Text("the name that identifies the token's user in the audit log", 100), Required]
    public required string Name { get; init; }

    /// <summary>The SHA-256 hash of the token's bytes. Only the hash is kept, so the token can never be printed.</summary>
    [Description("The token: 16 to 500 letters, digits and `-._~+/=`.")]
    [Written(typeof(string)), OrFile("A file that contains the token, as an alternative to `token`.")]
    public ReadOnlyMemory<byte> Token { get; init; }

    [Description("`read` grants read access. `steer` adds write access, and `deploy` adds the upload of code.")]
    [Required]
    public required Right Rights { get; init; }

    public static AccessToken Of(string name, Right right, string token) => new() { Name = name, Rights = right, Token = HashOf(token) };

    public static byte[] HashOf(string token) => SHA256.HashData(Encoding.UTF8.GetBytes(token));

    public static bool IsValid(string text) => text.Length <= 500 && IsBearer(text);

    /// <summary>Returns whether the text is a valid bearer token. The length limit allows a JWT as long as a server accepts.</summary>
    public static bool IsBearer(string text) =>
        text.Length is >= 16 and <= 16_384 && text.All(c => char.IsAsciiLetterOrDigit(c) || "-._~+/=".Contains(c, StringComparison.Ordinal));

    /// <summary>Reads the keys <c>token</c> and <c>tokenFile</c> of a section.</summary>
    internal static string? ReadSecret(ConfigurationObject section) =>
        Secrets.Read(section, Settings.KeyOf(nameof(Token)), Form, text => IsValid(text) ? null : "");

    internal static List<AccessToken> ReadAll(ConfigurationValue? list)
    {
        const string ListForm = "a list of tokens, [{\"name\": NAME, \"token\" or \"tokenFile\": TOKEN, \"rights\": \"read\", \"steer\" or \"deploy\"}]";
        List<AccessToken> tokens = [];
        foreach (var entry in list?.List(ListForm) ?? [])
        {
            if (entry.Section() is not { } section || Read(section) is not { } token) continue;
            var name = section.ValueOf(nameof(Name))!;
            if (token.Name.Any(c => !char.IsAsciiLetterOrDigit(c) && c is not ('.' or '-' or '_')))
                name.Reject("must contain only letters, digits, dots, hyphens and underscores");
            else if (tokens.Any(other => other.Name == token.Name))
                name.Reject("is used twice. Token names must be unique, because the audit log records them");
            else if (tokens.Any(other => other.Token.Span.SequenceEqual(token.Token.Span)))
                entry.Reject("has the same token as another entry. Generate a separate token for each name");
            else tokens.Add(token);
        }

        return tokens;
    }

    private static AccessToken? Read(ConfigurationObject section)
    {
        var token = section.Bind<AccessToken>();
        if (!section.Has("rights")) section.ReportMissing("rights", "must be \"read\", \"steer\" or \"deploy\"");
        if (!section.Has("token") && !section.Has("tokenFile"))
            section.ReportMissing("token", $"must be {Form}, or set \"tokenFile\" to a file that contains the token");
        var secret = ReadSecret(section);
        section.Close();
        return token.Name is null || secret is null ? null : token with { Token = HashOf(secret) };
    }
}
