using System.Net;
using Analytics.Actors.Core.Configuration;

namespace Analytics.Actors.Node.Configuration;

/// <summary>The address and port of a listener. The default is loopback. Any other address requires authentication (<see cref="AccessOptions"/>).</summary>
/// <param name="Host">An address of this machine, or 0.0.0.0 or :: for all addresses.</param>
/// <param name="Port">The port, or 0 for any free port.</param>
/// <param name="OrAnyPort">Whether to fall back to any free port if the port is in use.</param>
internal sealed record EndpointOptions(string Host, int Port, bool OrAnyPort = false)
{
    /// <summary>Reads the endpoint. It does not close the section, which also contains the access settings.</summary>
    internal static EndpointOptions Read(ConfigurationObject section, int defaultPort)
    {
        var host = section.Find("host");
        var address = host?.Text("an address to listen on") ?? "127.0.0.1";
        if (host is not null && address != "localhost" && !IPAddress.TryParse(address, out _))
        {
            host.Reject("must be an IP address of this machine (127.0.0.1, 0.0.0.0 for all, ::1, ::) or \"localhost\"");
        }

        var port = section.Find("port")?.Integer(0, 65_535) ?? defaultPort;
        return new EndpointOptions(address, (int)port, section.Find("orAnyPort")?.Flag() ?? false);
    }

    internal IEnumerable<(string Path, string Value)> Describe(string section) =>
        [($"{section}.host", Host), ($"{section}.port", NodeOptions.Text(Port) + (OrAnyPort ? " or any" : ""))];
}
