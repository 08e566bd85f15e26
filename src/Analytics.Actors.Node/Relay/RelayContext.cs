using Analytics.Actors.Node.Membership;
using Analytics.Actors.Node.Metrics;
using Microsoft.Extensions.Logging;

namespace Analytics.Actors.Node.Relay;

/// <summary>What all relay connections of a node share.</summary>
/// <param name="Compatibility">Returns this node's current <see cref="RelayCompatibility"/>.</param>
internal sealed record RelayContext(
    IRelayTransport Transport, Func<string> Compatibility, RelayLimits Limits, RelayMetrics Metrics, ILogger Logger, TimeProvider Time);
