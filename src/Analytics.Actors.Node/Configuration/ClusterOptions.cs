using System.Net;
using Analytics.Actors.Core.Configuration;

namespace Analytics.Actors.Node.Configuration;

/// <summary>The cluster membership settings of a node. All of them are optional, because nodes discover each other through the shared database.</summary>
/// <param name="Host">The address that the node listens on and advertises to other nodes. If null, it is loopback with SQLite and the machine's own
/// address otherwise.</param>
/// <param name="Port">The preferred port. If it is in use, the node takes any free port.</param>
/// <param name="Seeds">Additional seed nodes to contact when joining.</param>
/// <param name="Certificate">The PEM file of the certificate that the node presents. If null, each process generates its own.</param>
/// <param name="Key">The PEM file of the certificate's private key.</param>
internal sealed record ClusterOptions(string? Host, int Port, IReadOnlyList<DnsEndPoint> Seeds, string? Certificate, string? Key)
{
    private const int DefaultPort = 8002;

    public static readonly ClusterOptions Default = new(null, DefaultPort, [], null, null);

    internal static ClusterOptions Read(ConfigurationObject section)
    {
        var certificate = section.Find("certificate")?.Text("the PEM file of the certificate that the node presents to other nodes", lengthMax: 4096);
        var key = section.Find("key")?.Text("the PEM file of the certificate's private key", lengthMax: 4096);
        if (certificate is not null && key is null) section.ReportMissing("key", "must be the PEM file of the certificate's private key");
        if (certificate is null && key is not null) section.ReportMissing("certificate", "must be the PEM file of the certificate that matches \"key\"");
        return new ClusterOptions(
            section.Find("host")?.Text("an address of this machine that the other nodes can reach", lengthMax: 253),
            (int)(section.Find("port")?.Integer(0, 65_535) ?? DefaultPort), ReadSeeds(section.Find("seeds")), certificate, key);
    }

    internal IEnumerable<(string Path, string Value)> Describe()
    {
        if (Host is not null) yield return ("cluster.host", Host);
        yield return ("cluster.port", NodeOptions.Text(Port));
        if (Seeds.Count > 0) yield return ("cluster.seeds", string.Join(',', Seeds.Select(seed => $"{seed.Host}:{seed.Port}")));
        if (Certificate is not null) yield return ("cluster.certificate", Certificate);
        if (Key is not null) yield return ("cluster.key", Key);
    }

    private static IReadOnlyList<DnsEndPoint> ReadSeeds(ConfigurationValue? value)
    {
        if (value is null) return [];
        // The file has a list. An override has a list or a comma-separated string.
        List<string> given = value.IsList ? [.. value.Texts("node").Select(entry => entry.Text)]
            : value.TryString(out var text) ? [.. text.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)] : [];
        var seeds = given.Select(Parse).OfType<DnsEndPoint>().ToList();
        if (seeds.Count > 0 && seeds.Count == given.Count) return seeds;
        value.Reject("must be a list of node addresses in the form HOST:PORT");
        return [];
    }

    private static DnsEndPoint? Parse(string seed) =>
        Uri.TryCreate($"akka://{seed}", UriKind.Absolute, out var uri) && uri.Host.Length > 0 && uri.Port > 0 && uri.PathAndQuery is "/" or ""
        && uri.UserInfo.Length == 0
            ? new DnsEndPoint(uri.Host, uri.Port) : null;
}
