using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Microsoft.IdentityModel.Tokens;

namespace Analytics.Actors.Node.Configuration;

/// <summary>
/// Parses the keys that verify JWT signatures. A public key is never treated as a shared secret, whatever its format, because anyone who has the
/// public key could then sign tokens.
/// </summary>
internal static class JwtKey
{
    public const string Form = "a public key or certificate in PEM format, or the issuer's HS256 signing secret of at least 32 bytes";

    private const int SecretBytesMin = 32;

    /// <summary>Parses a key. Returns null and the reason if the text contains no valid key.</summary>
    public static SecurityKey? Read(string text, out string problem)
    {
        // Environment files allow only one line per value.
        text = text.Replace("\\n", "\n", StringComparison.Ordinal).Trim();
        problem = "";
        if (text.Contains("-----BEGIN", StringComparison.Ordinal)) return ReadPem(text, ref problem);
        if (text.StartsWith('{'))
        {
            problem = "the value is JSON. Use \"jwks\" for a JWKS file";
            return null;
        }

        // Some admin consoles show a public key without the PEM header and footer.
        if (ReadBare(text) is { } bare) return bare;
        if (Encoding.UTF8.GetByteCount(text) >= SecretBytesMin) return new SymmetricSecurityKey(Encoding.UTF8.GetBytes(text));
        problem = "the secret is too short";
        return null;
    }

    /// <summary>Returns the public signing keys of a JWKS. Returns no keys and the reason if the text is not a JWKS.</summary>
    public static IReadOnlyList<SecurityKey> ReadSet(string text, out string problem)
    {
        problem = "no public key was found";
        try
        {
            return [.. new JsonWebKeySet(text).GetSigningKeys()
                .Where(key => key is not SymmetricSecurityKey and not JsonWebKey { Kty: JsonWebAlgorithmsKeyTypes.Octet })];
        }
        catch (Exception failure) when (failure is ArgumentException or System.Text.Json.JsonException or FormatException or CryptographicException)
        {
            problem = "the content is not a valid JWKS";
            return [];
        }
    }

    /// <summary>Returns the algorithms that are valid for a key. A signature with any other algorithm is rejected.</summary>
    /// <param name="key">The key, or null for the public keys of a JWKS.</param>
    public static IReadOnlyList<string> AlgorithmsOf(SecurityKey? key) => key is SymmetricSecurityKey
        ? [SecurityAlgorithms.HmacSha256, SecurityAlgorithms.HmacSha384, SecurityAlgorithms.HmacSha512]
        :
        [
            SecurityAlgorithms.RsaSha256, SecurityAlgorithms.RsaSha384, SecurityAlgorithms.RsaSha512,
            SecurityAlgorithms.RsaSsaPssSha256, SecurityAlgorithms.RsaSsaPssSha384, SecurityAlgorithms.RsaSsaPssSha512,
            SecurityAlgorithms.EcdsaSha256, SecurityAlgorithms.EcdsaSha384, SecurityAlgorithms.EcdsaSha512,
        ];

    private static SecurityKey? ReadPem(string text, ref string problem)
    {
        if (text.Contains("PRIVATE KEY-----", StringComparison.Ordinal))
        {
            problem = "the value is a private key, which only the issuer may have";
            return null;
        }

        try
        {
            if (!text.Contains("-----BEGIN CERTIFICATE", StringComparison.Ordinal))
                return Import(rsa => rsa.ImportFromPem(text), ecdsa => ecdsa.ImportFromPem(text));
            using var certificate = X509Certificate2.CreateFromPem(text);
            return Import(certificate.PublicKey.ExportSubjectPublicKeyInfo());
        }
        catch (Exception failure) when (failure is CryptographicException or ArgumentException)
        {
            problem = "the PEM data is invalid";
            return null;
        }
    }

    private static SecurityKey? ReadBare(string text)
    {
        try
        {
            return Import(Convert.FromBase64String(text));
        }
        catch (Exception other) when (other is FormatException or CryptographicException)
        {
            return null;
        }
    }

    private static SecurityKey Import(byte[] publicKey) =>
        Import(rsa => rsa.ImportSubjectPublicKeyInfo(publicKey, out _), ecdsa => ecdsa.ImportSubjectPublicKeyInfo(publicKey, out _));

    // The key type is unknown, so try RSA first and then ECDSA.
    private static SecurityKey Import(Action<RSA> asRsa, Action<ECDsa> asEcdsa)
    {
        var rsa = RSA.Create();
        try
        {
            asRsa(rsa);
            return new RsaSecurityKey(rsa);
        }
        catch (Exception other) when (other is CryptographicException or ArgumentException)
        {
            rsa.Dispose();
        }

        var ecdsa = ECDsa.Create();
        try
        {
            asEcdsa(ecdsa);
            return new ECDsaSecurityKey(ecdsa);
        }
        catch
        {
            ecdsa.Dispose();
            throw;
        }
    }
}
