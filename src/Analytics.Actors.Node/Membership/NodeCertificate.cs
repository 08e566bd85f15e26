using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Analytics.Actors.Node.Membership;

/// <summary>
/// Creates and loads the certificate that a node presents to its peers. The certificate's contents do not matter. Peers trust it because its
/// fingerprint is in the node's row in the store, which only cluster nodes can write.
/// </summary>
internal static class NodeCertificate
{
    /// <summary>Generates a key for this process and a self-signed certificate for that key.</summary>
    public static X509Certificate2 Create(string node)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var name = new X500DistinguishedNameBuilder();
        name.AddCommonName(node.Length <= 64 ? node : node[..64]);
        var request = new CertificateRequest(name.Build(), key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509KeyUsageExtension(X509KeyUsageFlags.DigitalSignature, critical: true));
        // Mutual TLS requires both server and client authentication usages.
        request.CertificateExtensions.Add(new X509EnhancedKeyUsageExtension([new Oid("1.3.6.1.5.5.7.3.1"), new Oid("1.3.6.1.5.5.7.3.2")], critical: false));
        // The validity period is long, because clocks differ between machines and a node may run for years.
        using var made = request.CreateSelfSigned(DateTimeOffset.UnixEpoch.AddYears(50), DateTimeOffset.UnixEpoch.AddYears(130));
        return Usable(made);
    }

    /// <summary>Loads a user-supplied certificate from PEM files.</summary>
    /// <exception cref="CryptographicException">The files contain no certificate, or the key does not match the certificate.</exception>
    public static X509Certificate2 Load(string certificate, string key)
    {
        using var loaded = X509Certificate2.CreateFromPemFile(certificate, key);
        return Usable(loaded);
    }

    /// <summary>Returns the fingerprint in the format of a node's heartbeat row.</summary>
    public static string Fingerprint(X509Certificate2 certificate) => certificate.GetCertHashString(HashAlgorithmName.SHA256);

    // Windows cannot use an in-memory key for TLS. Linux can, so it skips the slow export and import.
    private static X509Certificate2 Usable(X509Certificate2 made) => OperatingSystem.IsLinux()
        ? new X509Certificate2(made)
        : X509CertificateLoader.LoadPkcs12(made.Export(X509ContentType.Pfx), null, X509KeyStorageFlags.Exportable);
}
