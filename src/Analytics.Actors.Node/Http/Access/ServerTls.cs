using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Analytics.Actors.Node.Configuration;
using Microsoft.AspNetCore.Server.Kestrel.Https;

namespace Analytics.Actors.Node.Http.Access;

/// <summary>Holds the server certificate and the trusted client CAs. They are read once at startup, so a new certificate requires a restart.</summary>
internal sealed class ServerTls : IDisposable
{
    private readonly X509Certificate2 certificate;
    private readonly X509Certificate2Collection chain = [];
    private readonly X509Certificate2Collection? clientCas;

    /// <exception cref="EndpointUnavailableException">A file is unreadable or has the wrong content. The message names the configuration key.</exception>
    public ServerTls(TlsOptions options)
    {
        certificate = Read("http.tls.certificate", $"{options.Certificate} with {options.Key}",
            () => X509Certificate2.CreateFromPemFile(options.Certificate, options.Key));
        chain = Read("http.tls.certificate", options.Certificate, () => Import(options.Certificate));
        if (options.ClientCa is { } ca) clientCas = Authorities("http.tls.clientCa", ca);
    }

    public void Configure(HttpsConnectionAdapterOptions https)
    {
        https.ServerCertificate = certificate;
        https.ServerCertificateChain = chain;
        if (clientCas is null) return;
        // A client certificate is optional, because a token is also accepted. An invalid certificate fails the handshake.
        https.ClientCertificateMode = ClientCertificateMode.AllowCertificate;
        https.OnAuthenticate = (_, handshake) => handshake.CertificateChainPolicy = TrustOnly(clientCas);
    }

    /// <summary>Creates a chain policy that trusts only the given CAs and downloads nothing during the handshake.</summary>
    public static X509ChainPolicy TrustOnly(X509Certificate2Collection authorities)
    {
        var policy = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
            DisableCertificateDownloads = true,
        };
        policy.CustomTrustStore.AddRange(authorities);
        return policy;
    }

    /// <exception cref="EndpointUnavailableException">The file cannot be used.</exception>
    public static X509Certificate2Collection Authorities(string key, string pem) => Read(key, pem, () => Import(pem));

    private static X509Certificate2Collection Import(string pem)
    {
        var certificates = new X509Certificate2Collection();
        certificates.ImportFromPemFile(pem);
        return certificates.Count > 0 ? certificates : throw new CryptographicException("The file contains no certificate.");
    }

    public void Dispose()
    {
        certificate.Dispose();
        foreach (var other in chain) other.Dispose();
        foreach (var ca in clientCas ?? []) ca.Dispose();
    }

    private static T Read<T>(string key, string value, Func<T> read)
    {
        try
        {
            return read();
        }
        catch (Exception failure) when (failure is CryptographicException or IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw new EndpointUnavailableException($"{key}: value \"{value}\": cannot be loaded as PEM: {failure.Message}", failure);
        }
    }
}
