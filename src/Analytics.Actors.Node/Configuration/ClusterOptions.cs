using System.ComponentModel;
using System.ComponentModel.DataAnnotations;
using System.Net;
using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Node.Configuration.Declarations;

namespace Analytics.Actors.Node.Configuration;

/// <summary>A list in the file. An override can also be one text with commas.</summary>
internal union ListOrText(string[], string);

/// <summary>The section <c>cluster</c>. All settings are optional, because nodes discover each other through the shared database.</summary>
internal sealed record ClusterOptions
{
    public static readonly ClusterOptions Default = new();

    [Description(
        "The address on which the node listens for cluster traffic, and which it advertises. The default is loopback with SQLite, and the address of the "
        + "machine with PostgreSQL.")]
    [Text("an address of this machine that the other nodes can reach", 253)]
    public string? Host { get; init; }

    [Description("The preferred port for cluster traffic. If it is in use, the node takes any free port.")]
    [Range(0, 65_535)]
    public int Port { get; init; } = 8002;

    [Description("Additional seed nodes, each as `HOST:PORT`.")]
    [Written(typeof(ListOrText))]
    public IReadOnlyList<DnsEndPoint> Seeds { get; init; } = [];

    [Description("The PEM file of the certificate for cluster traffic. By default, each process generates its own.")]
    [Text("the PEM file of the certificate that the node presents to other nodes", TextAttribute.PathLengthMax)]
    public string? Certificate { get; init; }

    [Description("The PEM file of that certificate's private key.")]
    [Text("the PEM file of the certificate's private key", TextAttribute.PathLengthMax)]
    public string? Key { get; init; }

    [Description("A token that all nodes share for HTTP requests to each other.")]
    [Written(typeof(string)), OrFile("A file that contains the token, as an alternative to `token`.")]
    public SecretText? Token { get; init; }

    [Description("The PEM file of the CA of the other nodes' API certificates. By default, the node uses the CAs that the system trusts.")]
    [Text("the path of a PEM file", TextAttribute.PathLengthMax)]
    public string? Ca { get; init; }

    internal static ClusterOptions Read(ConfigurationObject section)
    {
        var options = section.Bind<ClusterOptions>() with
        {
            Seeds = ReadSeeds(section.ValueOf(nameof(Seeds))),
            Token = AccessToken.ReadSecret(section) is { } token ? new SecretText(token) : null,
        };
        if (options is { Certificate: not null, Key: null }) section.ReportMissing("key", "must be the PEM file of the certificate's private key");
        if (options is { Certificate: null, Key: not null })
            section.ReportMissing("certificate", "must be the PEM file of the certificate that matches \"key\"");
        section.Close();
        return options;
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
