namespace Analytics.Actors.Engine.Brokers;

/// <summary>What a starting node does about brokers whose cluster id its store does not have.</summary>
internal enum Admission
{
    /// <summary>The brokers have the logs that the positions refer to. The store records their id.</summary>
    SameLogs,

    /// <summary>The brokers have nothing that the store has applied. The store records their id, and all sources restart at their first records.</summary>
    NewLogs,

    /// <summary>The node waits, because other nodes use the store's brokers.</summary>
    OthersRun,

    /// <summary>The node waits for an operator to switch the store, because the brokers may have copies of applied records.</summary>
    NeedsSwitch,
}

/// <summary>The facts that decide whether a store may adopt other brokers by itself. This decision keeps the invariant <c>one-kafka</c>.</summary>
internal sealed record BrokerAdmission
{
    /// <summary>False for a new store, and for a store of a release that recorded no cluster id.</summary>
    public required bool HasClusterId { get; init; }

    /// <summary>Whether the brokers have a source topic with its stored id. Null if no topic has a stored id.</summary>
    public required bool? HasSameTopic { get; init; }

    /// <summary>Whether the record before some position is at its offset. Null if no position can be compared with its log.</summary>
    public required bool? HasSameRecord { get; init; }

    /// <summary>True if the store belongs to an embedded broker, whose records end with it.</summary>
    public required bool WasEmbedded { get; init; }

    public required bool AreOthersRunning { get; init; }

    /// <summary>True if a source topic has a record that is as old as the last record that the store has read from that topic.</summary>
    public required bool HasOldRecords { get; init; }

    public Admission Decide()
    {
        // A mirror can have the same offsets, so records are evidence only where no id contradicts them.
        var isUncontradicted = !HasClusterId && HasSameTopic is null && HasSameRecord != false;
        if (HasSameTopic == true || isUncontradicted) return Admission.SameLogs;
        if (AreOthersRunning) return Admission.OthersRun;
        return HasOldRecords && !WasEmbedded ? Admission.NeedsSwitch : Admission.NewLogs;
    }
}
