using Analytics.Actors.Engine.Stations.Timers;

namespace Analytics.Actors.Engine.Stations;

/// <summary>What the shard records about a resident station. The station embeds it, so that the shard needs no table and no second cache miss.</summary>
internal struct StationEntry
{
    /// <summary>True if the shard's station count includes the station.</summary>
    public bool IsCounted { get; set; }

    /// <summary>True if the station is in the list that the shard's next checkpoint saves.</summary>
    public bool IsListed { get; set; }

    /// <summary>True if the store has the station's own row.</summary>
    public bool WasSaved { get; set; }

    /// <summary>True if the station was loaded from stored rows, so it has probably had calls before.</summary>
    public bool WasLoaded { get; set; }

    /// <summary>The station's index in the table of resident stations.</summary>
    public int TableIndex { get; set; }

    /// <summary>The number of the checkpoint that holds the station's last change.</summary>
    public long SavedIn { get; set; }

    /// <summary>The persisted time at which the station must be loaded for a timer, in ms; null if never.</summary>
    public long? SavedWakeMs { get; set; }

    /// <summary>The station's entry in the shard's timer queue.</summary>
    public StationTimer? WakeTimer { get; set; }

    /// <summary>When a record, timer or call last used the station, in ms.</summary>
    public long LastUsedMs { get; set; }

    /// <summary>When the station was last moved to the end of the LRU list, in ms.</summary>
    public long PlacedMs { get; set; }

    /// <summary>The links of the LRU list of resident stations.</summary>
    public Station? UsedBefore { get; set; }
    public Station? UsedAfter { get; set; }
}
