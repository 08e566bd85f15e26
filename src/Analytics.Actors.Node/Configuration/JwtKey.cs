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

    /// <summary>The key; null, and why, where the text holds none.</summary>
    public static SecurityKey? Read(string text, out string wrong)
    {
        // Environment files have one line for a value.
        text = text.Replace("\\n", "\n", StringComparison.Ordinal).Trim();
        wrong = "";
        if (text.Contains("-----BEGIN", StringComparison.Ordinal)) return ReadPem(text, ref wrong);
        if (text.StartsWith('{'))
        {
            wrong = "the value is JSON. Use \"jwks\" for a JWKS file";
            return null;
        }

        // Some consoles show a public key without the lines around it.
        if (ReadBare(text) is { } bare) return bare;
        if (Encoding.UTF8.GetByteCount(text) >= SecretBytesMin) return new SymmetricSecurityKey(Encoding.UTF8.GetBytes(text));
        wrong = "the secret is too short";
        return null;
    }

    /// <summary>The public keys of a JWKS that signatures are checked with; none, and why, where the text is no JWKS.</summary>
    public static IReadOnlyList<SecurityKey> ReadSet(string text, out string wrong)
    {
        wrong = "no public key was found";
        try
        {
            return [.. new JsonWebKeySet(text).GetSigningKeys()
                .Where(key => key is not SymmetricSecurityKey and not JsonWebKey { Kty: JsonWebAlgorithmsKeyTypes.Octet })];
        }
        catch (Exception failure) when (failure is ArgumentException or System.Text.Json.JsonException or FormatException or CryptographicException)
        {
            wrong = "the content is not a valid JWKS";
            return [];
        }
    }

    /// <summary>What a key may be used for: with any other algorithm a signature counts as none.</summary>
    /// <param name="key">Null: public keys of a JWKS.</param>
    public static IReadOnlyList<string> AlgorithmsOf(SecurityKey? key) => key is SymmetricSecurityKey
        ? [SecurityAlgorithms.HmacSha256, SecurityAlgorithms.HmacSha384, SecurityAlgorithms.HmacSha512]
        :
        [
            SecurityAlgorithms.RsaSha256, SecurityAlgorithms.RsaSha384, SecurityAlgorithms.RsaSha512,
            SecurityAlgorithms.RsaSsaPssSha256, SecurityAlgorithms.RsaSsaPssSha384, SecurityAlgorithms.RsaSsaPssSha512,
            SecurityAlgorithms.EcdsaSha256, SecurityAlgorithms.EcdsaSha384, SecurityAlgorithms.EcdsaSha512,
        ];

    private static SecurityKey? ReadPem(string text, ref string wrong)
    {
        if (text.Contains("PRIVATE KEY-----", StringComparison.Ordinal))
        {
            wrong = "the value is a private key, which only the issuer may have";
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
            wrong = "the PEM data is invalid";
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

    // What it is shows when it is read as one of both.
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
