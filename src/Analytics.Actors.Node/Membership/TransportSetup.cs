using System.Security.Cryptography.X509Certificates;
using Akka.Actor.Setup;
using Analytics.Actors.Node.Configuration;

namespace Analytics.Actors.Node.Membership;

/// <summary>Passes the transport the values that Akka's configuration cannot hold.</summary>
/// <param name="host">The address to listen on.</param>
/// <param name="findPublicHost">Returns the address that is advertised to other nodes. Each incarnation asks again, because the address can change.</param>
/// <param name="port">The preferred port. If it is in use, any free port is taken.</param>
/// <param name="recordBytesMax">The maximum record size, which also bounds messages between shards.</param>
/// <param name="isTrustedAsync">Returns whether the certificate with a given fingerprint belongs to a node of the cluster.</param>
internal sealed class TransportSetup(
    string host, Func<string> findPublicHost, int port, X509Certificate2 certificate, int recordBytesMax,
    Func<string, CancellationToken, Task<bool>> isTrustedAsync) : Setup
{
    /// <summary>All IPv4 and IPv6 addresses of the machine.</summary>
    public const string AnyAddress = "*";

    private const string Loopback = "127.0.0.1";

    /// <summary>Applies the node's options. By default, the node advertises its address on the network that leads to the database and the brokers.</summary>
    public static TransportSetup Of(NodeOptions options, Func<string, CancellationToken, Task<bool>> isTrustedAsync)
    {
        var host = options.Cluster.Host ?? (IsAlone(options) ? Loopback : AnyAddress);
        var configured = ConfiguredHostOf(options);
        var certificate = options.Cluster is { Certificate: { } file, Key: { } key } ? NodeCertificate.Load(file, key) : NodeCertificate.Create(options.NodeId);
        return new TransportSetup(host, () => configured ?? MachineOf(options), options.Cluster.Port, certificate, options.MaxRecordBytes, isTrustedAsync);
    }

    /// <summary>Returns the advertised host if the options determine it, or null if the node advertises <see cref="MachineOf"/>.</summary>
    public static string? ConfiguredHostOf(NodeOptions options) => options.Cluster.Host ?? (IsAlone(options) ? Loopback : NodeRoles.HostOf(options.Advertise));

    /// <summary>Returns the IP address from which this machine reaches the database or the brokers.</summary>
    public static string MachineOf(NodeOptions options) => IsAlone(options) ? Loopback : LocalAddress.Toward([.. options.Store.Hosts, .. options.Kafka.Hosts]);

    public string Host => host;

    public int Port => port;

    public X509Certificate2 Certificate { get; } = certificate;

    /// <summary>The maximum size of an Akka message, including Akka's envelope.</summary>
    public int PayloadMax => recordBytesMax + (64 << 10);

    public NodeTls Tls { get; } = new(certificate, isTrustedAsync);

    public string FindPublicHost() => LocalAddress.InUrl(findPublicHost());

    /// <summary>Returns whether the machine has lost the address that it has advertised, and has another one.</summary>
    /// <param name="publicHost">The host as Akka reports it, which is in lower case.</param>
    public bool HasMovedFrom(string publicHost) =>
        !LocalAddress.IsUsable(publicHost) && !FindPublicHost().Equals(publicHost, StringComparison.OrdinalIgnoreCase);

    // All nodes that share a SQLite file run on one machine.
    private static bool IsAlone(NodeOptions options) => options.Store.Url is null;
}
