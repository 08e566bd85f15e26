using System.Net;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Analytics.Actors.Node.Configuration;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.IdentityModel.Tokens;

namespace Analytics.Actors.Tests.Node.Http.Access;

/// <summary>
/// An identity provider for tests. It builds tokens by hand, so it can also build invalid tokens, and it does not depend on the library that
/// validates them.
/// </summary>
internal sealed class TestIssuer : IDisposable
{
    public const string Name = "https://login.example.org/";
    public const string Audience = "analytics";

    private readonly string folder;
    private RSA key = RSA.Create(2048);
    private string keyId = "first";

    public TestIssuer(string folder) => this.folder = folder;

    public string PublicPem => key.ExportSubjectPublicKeyInfoPem();

    public byte[] PublicBytes => key.ExportSubjectPublicKeyInfo();

    /// <summary>The issuer's published key set.</summary>
    public string Jwks => new JsonObject { ["keys"] = new JsonArray(PublicKey()) }.ToJsonString();

    /// <summary>The node options that accept this issuer's tokens by its public key.</summary>
    public JwtOptions Options =>
        new() { Issuer = Name, Audience = Audience, Key = new SecretText(PublicPem) };

    /// <summary>Returns node options that accept this issuer's tokens by a JWKS file.</summary>
    public JwtOptions WithFile()
    {
        var file = Path.Combine(folder, "jwks.json");
        File.WriteAllText(file, Jwks);
        return Options with { Key = null, Jwks = file };
    }

    /// <summary>Switches to a new signing key.</summary>
    public void RotateKey()
    {
        key.Dispose();
        (key, keyId) = (RSA.Create(2048), "second");
    }

    /// <summary>Creates a token that is valid for an hour. The given claims override the defaults, and a null value removes a claim.</summary>
    public string Token(string subject, string scope, params (string Name, JsonNode? Value)[] overrides)
    {
        var now = DateTimeOffset.UtcNow.ToUnixTimeSeconds();
        var claims = new JsonObject { ["iss"] = Name, ["aud"] = Audience, ["sub"] = subject, ["scope"] = scope, ["iat"] = now, ["exp"] = now + 3_600 };
        foreach (var (name, value) in overrides)
        {
            if (value is null) claims.Remove(name);
            else claims[name] = value;
        }

        return Sign("RS256", claims, text => key.SignData(text, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1));
    }

    /// <summary>Creates a token with valid claims and a different signature.</summary>
    public string Forged(string algorithm, Func<byte[], byte[]> sign) =>
        Sign(algorithm, JsonNode.Parse(Base64UrlEncoder.Decode(Token("eva", "analytics:steer").Split('.')[1]))!.AsObject(), sign);

    /// <summary>Serves the keys, or any other content, on a free port.</summary>
    public static async Task<(WebApplication Server, string Address)> PublishAsync(Func<string?> jwks)
    {
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, 0));
        var server = builder.Build();
        server.Run(context =>
        {
            if (jwks() is { } text) return context.Response.WriteAsync(text);
            context.Response.StatusCode = StatusCodes.Status500InternalServerError;
            return Task.CompletedTask;
        });
        await server.StartAsync();
        return (server, $"{server.Urls.Single()}/jwks");
    }

    public void Dispose() => key.Dispose();

    private JsonObject PublicKey()
    {
        var numbers = key.ExportParameters(false);
        return new JsonObject { ["kty"] = "RSA", ["use"] = "sig", ["kid"] = keyId, ["n"] = Base64UrlEncoder.Encode(numbers.Modulus),
            ["e"] = Base64UrlEncoder.Encode(numbers.Exponent) };
    }

    private string Sign(string algorithm, JsonObject claims, Func<byte[], byte[]> sign)
    {
        var header = JsonSerializer.Serialize(new { alg = algorithm, typ = "JWT", kid = keyId });
        var text = $"{Base64UrlEncoder.Encode(header)}.{Base64UrlEncoder.Encode(claims.ToJsonString())}";
        return $"{text}.{Base64UrlEncoder.Encode(sign(Encoding.ASCII.GetBytes(text)))}";
    }
}
