using Analytics.Actors.Charging.Reliability;
using Analytics.Actors.Core.Charging.Reliability;
using Analytics.Actors.Core.Protocol;

namespace Analytics.Actors.Node.Notifications;

/// <summary>Identifies a connector in all sources.</summary>
internal readonly record struct ConnectorId(string Station, string Charger, string Name)
{
    /// <summary>True for the connector that stands for its charger until a message names a real one.</summary>
    public bool IsPlaceholder => Name == ChargerIds.WholeCharger || Name == $"{Charger}/{ChargerIds.WholeCharger}";
}

/// <summary>The current state of a connector.</summary>
/// <param name="State">The state's name in the API, such as faulted.</param>
/// <param name="DownSinceMs">The start of the outage that has not ended, or null. An outage stays open while its source is silent.</param>
internal sealed record ConnectorState(ConnectorId Id, string State, long? DownSinceMs, IReadOnlyList<string> ErrorCodes)
{
    public const string Unknown = "unknown";

    public string? Site { get; init; }

    /// <summary>True if a silent source or an excluded period hides the state. Such a connector neither goes down nor recovers.</summary>
    public bool IsHidden { get; init; }

    /// <param name="isPartitionSilent">True if the charger's partition is silent while others are not. It then counts as down.</param>
    public static ConnectorState Of(ConnectorId id, GunInterval current, long? downSinceMs, bool isPartitionSilent)
    {
        ConnectorState connector = new(id, ReliabilityJson.NameOf(current.State), downSinceMs, current.ErrorCodes);
        if (!Outage.IsSourceSilent(current.State, current.IsOnline)) return connector;
        return isPartitionSilent ? connector with { DownSinceMs = downSinceMs ?? current.StartMs } : connector with { IsHidden = true };
    }
}

/// <summary>What a node knows about the fleet at the time of a comparison.</summary>
internal abstract record FleetObservation
{
    private FleetObservation()
    {
    }

    /// <summary>Another node sends the notifications.</summary>
    public sealed record NotResponsible : FleetObservation;

    /// <summary>The stored states cannot be trusted, for example because the cluster lags.</summary>
    /// <param name="Reason">Complete sentences.</param>
    public sealed record Unreliable(string Reason) : FleetObservation;

    /// <param name="SilentSources">The start of the silence, by topic.</param>
    /// <param name="NodeAddress">The address of this node's dashboard, or null if it has none.</param>
    public sealed record Current(
        long AtMs, IReadOnlyList<ConnectorState> Connectors, IReadOnlyDictionary<string, long> SilentSources, Uri? NodeAddress)
        : FleetObservation;
}
