using System.Net;
using System.Net.Sockets;
using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Node.Configuration.Declarations;

namespace Analytics.Actors.Node.Configuration;

/// <summary>An entry of the setting <c>roles</c>.</summary>
internal enum Role { Shard, Api }

/// <summary>The roles of a node. A cluster needs at least one node with the shard role.</summary>
/// <param name="Shard">The node owns shards: it reads sources, keeps station state, calls modules and collects batches.</param>
/// <param name="Api">The node serves the cluster-wide API and the dashboard. Without this role it serves only health, metrics and requests from other
/// nodes.</param>
internal sealed record NodeRoles(bool Shard, bool Api)
{
    public static readonly NodeRoles All = new(true, true);

    private static readonly string[] Known = [.. Enum.GetNames<Role>().Select(Settings.KeyOf)];

    public IReadOnlyList<string> Names =>
        [.. new[] { (Shard, Known[0]), (Api, Known[1]) }.Where(role => role.Item1).Select(role => role.Item2)];

    public override string ToString() => string.Join(',', Names);

    internal static NodeRoles Read(ConfigurationValue? value)
    {
        if (value is null) return All;
        // The file has a list. An override has a list or a comma-separated string.
        List<string> names;
        if (value.IsList) names = [.. value.Texts("role").Select(entry => entry.Text)];
        else if (value.TryString(out var text)) names = [.. text.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)];
        else names = [];
        if (names.Count > 0 && names.All(Known.Contains)) return new NodeRoles(names.Contains(Known[0]), names.Contains(Known[1]));
        value.Reject($"must be a list of roles, each of which is {ConfigurationValue.Alternatives(Known)}");
        return All;
    }

    /// <summary>
    /// Reads the advertised API address in the form host, host:port or http(s)://host:port. For any other text, it reports a problem and returns null.
    /// </summary>
    internal static string? ReadAddress(ConfigurationValue? value)
    {
        const string Form = "the address at which other nodes reach this node's API: HOST, HOST:PORT or http://HOST:PORT";
        if (value?.Text(Form) is not { } text) return null;
        // Kubernetes provides a pod's IPv6 address without brackets.
        if (!text.StartsWith('[') && IPAddress.TryParse(text, out var address) && address.AddressFamily == AddressFamily.InterNetworkV6) text = $"[{text}]";
        var hasScheme = text.Contains("://", StringComparison.Ordinal);
        if (Uri.TryCreate(hasScheme ? text : $"http://{text}", UriKind.Absolute, out var uri) && uri.Scheme is "http" or "https"
            && uri!.Host.Length > 0 && uri.PathAndQuery == "/" && uri.UserInfo.Length == 0 && uri.Fragment.Length == 0) return text;
        value.Reject($"must be {Form}");
        return null;
    }

    /// <summary>Returns the host of the advertised address, or null if none is advertised.</summary>
    public static string? HostOf(string? advertised) => advertised is null ? null : new Uri(AddressOf(advertised, null)).Host;

    /// <summary>
    /// Returns the address that a node publishes to the other nodes. The listener supplies the missing parts of the advertised address. If none is
    /// advertised, the result is the listener's address, with the machine name in place of a wildcard host.
    /// </summary>
    /// <param name="listening">The address of the API listener, such as http://127.0.0.1:8000, or null if it is not listening.</param>
    public static string AddressOf(string? advertised, Uri? listening)
    {
        if (advertised is null)
        {
            if (listening is null) return "";
            var everywhere = listening.Host is "0.0.0.0" or "[::]" or "::";
            return new UriBuilder(listening.Scheme, everywhere ? Environment.MachineName : listening.Host,
                listening.Port).Uri.GetLeftPart(UriPartial.Authority);
        }

        var hasScheme = advertised.Contains("://", StringComparison.Ordinal);
        var given = new Uri(hasScheme ? advertised : $"http://{advertised}");
        var scheme = hasScheme ? given.Scheme : listening?.Scheme ?? "http";
        // Uri does not distinguish the scheme's default port from no port, so check the text.
        var hasPort = advertised.TrimEnd('/').EndsWith($":{given.Port}", StringComparison.Ordinal);
        return $"{scheme}://{given.Host}:{(hasPort || listening is null ? given.Port : listening.Port)}";
    }
}
