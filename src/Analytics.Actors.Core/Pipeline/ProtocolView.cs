using Analytics.Actors.Core.Configuration;

namespace Analytics.Actors.Core.Pipeline;

/// <summary>What the engine knows about a declaration whose items the device protocol derives from frames.</summary>
internal abstract record ProtocolView
{
    /// <summary>The name in the stored routing rules.</summary>
    public abstract string Name { get; }

    /// <summary>
    /// True if the items also depend on the passage of time. The shard must then know how far it has read the source, and a forgotten
    /// device must remove its items from its station.
    /// </summary>
    public abstract bool HasTimers { get; }

    /// <summary>True if the samples of the view's grid have a phase: the start, the middle or the stop of a transaction.</summary>
    public abstract bool TracksTransactions { get; }

    /// <summary>True if the station adds its id to each item.</summary>
    public abstract bool NamesStation { get; }

    /// <summary>
    /// True if the newest item of each key is a present state of the device, which ends at a station that the device leaves.
    /// </summary>
    public abstract bool IsState { get; }

    /// <summary>True if the next station of a device receives that state.</summary>
    public abstract bool MovesWithDevice { get; }

    /// <summary>The values of <see cref="IDeviceProtocol.SettingKeys"/> for a comparison, or null for the defaults.</summary>
    public abstract object? Settings { get; }

    /// <summary>Adds the settings that the pipeline file cannot express.</summary>
    public abstract TopicConfiguration Complete(TopicConfiguration topic, ConfigurationObject section);

    /// <summary>Returns true if a replayed dead letter holds an item of this view, and not a frame.</summary>
    public abstract bool IsItem(ReadOnlySpan<byte> json);

    /// <summary>Returns the key of a state, and its time. Among items with the same time, the last one counts.</summary>
    public abstract (byte[] Key, long TimeMs) LocateState(ReadOnlySpan<byte> item);

    /// <summary>Returns the item that ends a state.</summary>
    public abstract ReadOnlySpan<byte> ClearState(ReadOnlySpan<byte> item);
}
