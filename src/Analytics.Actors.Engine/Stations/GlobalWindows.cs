using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Stations.Tables;

namespace Analytics.Actors.Engine.Stations;

/// <summary>The windows of the global topics. Each shard has its own copy, which all of its stations share.</summary>
internal sealed class GlobalWindows(WindowContexts contexts)
{
    private readonly Dictionary<string, TopicWindow> windows = new(StringComparer.Ordinal);
    private readonly Dictionary<string, byte[]> stored = new(StringComparer.Ordinal);
    private readonly HashSet<string> changed = new(StringComparer.Ordinal);

    public IReadOnlyDictionary<string, TopicWindow> All => windows;

    /// <summary>True if the next checkpoint must write a window.</summary>
    public bool IsDirty => changed.Count > 0 || Tables.IsDirty;

    public ShardTables Tables { get; } = new();

    public TopicWindow? Find(string topic) => windows.GetValueOrDefault(topic);

    public TopicWindow Of(TopicConfiguration topic)
    {
        if (!windows.TryGetValue(topic.Name, out var window)) windows.Add(topic.Name, window = TopicWindows.Create(contexts.Of(topic)));
        return window;
    }

    public void Restore(TopicConfiguration topic, byte[] state)
    {
        stored[topic.Name] = state;
        windows[topic.Name] = TopicWindows.Load(contexts.Of(topic), state);
    }

    /// <summary>
    /// Returns a new copy of the window as it was loaded at takeover, to rebuild the inputs of stored calls. Returns null if no window was loaded.
    /// </summary>
    public TopicWindow? Stored(string topic) =>
        stored.TryGetValue(topic, out var state) ? TopicWindows.Load(windows[topic].Context, state) : null;

    public void Touch(string topic) => changed.Add(topic);

    /// <summary>Replaces the topic's window with an empty one. Returns false if the window had no data.</summary>
    public bool Empty(TopicConfiguration topic)
    {
        if (Find(topic.Name) is not { IsEmpty: false }) return false;
        Replace(TopicWindows.Create(contexts.Of(topic)));
        return true;
    }

    /// <summary>Makes a window that was rebuilt the window of its topic.</summary>
    public void Replace(TopicWindow window)
    {
        var name = window.Topic.Name;
        if (Find(name) is { } old && !ReferenceEquals(old, window)) old.Retire();
        windows[name] = window;
        Touch(name);
    }

    /// <summary>Adds the windows that have changed since the last call to a checkpoint.</summary>
    public void TakeChanged(List<EntityState> entities)
    {
        foreach (var topic in changed) entities.Add(new EntityState(EntityKind.Global, topic, windows[topic].Save()));
        changed.Clear();
        Tables.TakeChanged(entities);
    }
}
