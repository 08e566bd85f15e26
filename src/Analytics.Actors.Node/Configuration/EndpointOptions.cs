using System.Net;
using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Node.Configuration.Declarations;

namespace Analytics.Actors.Node.Configuration;

/// <summary>The address and port of a listener. Any address other than loopback requires authentication (<see cref="AccessOptions"/>).</summary>
/// <param name="Host">An address of this machine, or 0.0.0.0 or :: for all addresses.</param>
/// <param name="Port">The port, or 0 for any free port.</param>
/// <param name="OrAnyPort">Whether to fall back to any free port if the port is in use.</param>
internal sealed record EndpointOptions(string Host, int Port, bool OrAnyPort = false)
{
    public const string Loopback = "127.0.0.1", HostForm = "an address to listen on";

    /// <summary>Rejects the host of a section unless a listener can bind to it.</summary>
    internal void CheckHost(ConfigurationObject section)
    {
        if (Host != "localhost" && !IPAddress.TryParse(Host, out _))
            section.ValueOf(nameof(Host))!.Reject("must be an IP address of this machine (127.0.0.1, 0.0.0.0 for all, ::1, ::) or \"localhost\"");
    }
}
