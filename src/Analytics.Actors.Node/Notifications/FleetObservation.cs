namespace Analytics.Actors.Node.Notifications;

/// <summary>Identifies a connector in all sources.</summary>
internal readonly record struct ConnectorId(string Station, string Charger, string Name);

/// <summary>The current state of a connector.</summary>
/// <param name="State">The state's name in the API, such as faulted.</param>
/// <param name="DownSinceMs">The start of the outage that has not ended, or null. An outage stays open while its source is silent.</param>
internal sealed record ConnectorState(ConnectorId Id, string State, long? DownSinceMs, IReadOnlyList<string> ErrorCodes)
{
    /// <summary>True while the source is silent, or before the connector's first status.</summary>
    public bool IsUnknown => State == "unknown";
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
        : FleetObservation
    {
        /// <summary>The sources whose silence may concern only some partitions.</summary>
        public IReadOnlyList<string> KeyedSources { get; init; } = [];
    }
}
