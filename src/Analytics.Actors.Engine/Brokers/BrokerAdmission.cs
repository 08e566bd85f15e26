namespace Analytics.Actors.Engine.Brokers;

/// <summary>What a starting node does about brokers that its store does not recognize.</summary>
internal enum Admission
{
    /// <summary>The brokers have the logs that the positions refer to. The store records their id.</summary>
    SameLogs,

    /// <summary>The brokers have nothing that the store has applied. The store records their id, and all sources restart at their first records.</summary>
    NewLogs,

    /// <summary>The node waits, because other nodes use the store's brokers or may be about to.</summary>
    OthersRun,

    /// <summary>The node waits for an operator to switch the store, because the brokers may have copies of applied records.</summary>
    NeedsSwitch,

    /// <summary>The node waits, because only a node that reads the sources may restart them.</summary>
    NeedsReader,
}

/// <summary>The facts that decide whether a store may adopt other brokers by itself. This decision keeps the invariant <c>one-kafka</c>.</summary>
internal sealed record BrokerAdmission
{
    /// <summary>False for a new store, and for a store of a release that recorded no cluster id.</summary>
    public required bool HasClusterId { get; init; }

    /// <summary>True if the brokers report the store's cluster id. Operators choose that id, so a mirror can have it too.</summary>
    public bool HasSameClusterId { get; init; }

    /// <summary>Whether the brokers have a source topic with its stored id. Null if no topic has a stored id.</summary>
    public required bool? HasSameTopic { get; init; }

    /// <summary>True if some position contradicts its log, and no position has its record there.</summary>
    public required bool HasOtherRecords { get; init; }

    /// <summary>True if another node runs, or starts and has not found the same brokers.</summary>
    public required bool AreOthersRunning { get; init; }

    /// <summary>True if a source topic has a record that is as old as the last record that the store has read from that topic.</summary>
    public required bool HasOldRecords { get; init; }

    /// <summary>False for a node without shards, and for the temporary node of a resharding.</summary>
    public required bool IsReader { get; init; }

    // A mirror can have the same offsets, so records are evidence only where no id contradicts them.
    public bool HasSameLogs => HasSameTopic ?? (HasSameClusterId || (!HasClusterId && !HasOtherRecords));

    public Admission Decide()
    {
        if (HasSameLogs) return Admission.SameLogs;
        if (AreOthersRunning) return Admission.OthersRun;
        if (HasOldRecords) return Admission.NeedsSwitch;
        return IsReader ? Admission.NewLogs : Admission.NeedsReader;
    }
}
