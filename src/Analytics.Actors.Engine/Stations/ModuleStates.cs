using Analytics.Actors.Core.Times;
using Analytics.Actors.Core.Windows;

namespace Analytics.Actors.Engine.Stations;

/// <summary>The private states of one station's modules. Only a station that has had a state allocates this object.</summary>
/// <remarks>The states outlive the station's windows by <see cref="RetentionMs"/>. An outage that is longer than a topic's <c>ttl</c> therefore does
/// not reset a model, and a station that never returns is still deleted.</remarks>
internal sealed class ModuleStates
{
    /// <summary>How long a state is kept after its station has lost all data, or after the last change by a module that was removed.</summary>
    public const long RetentionMs = 30 * 24 * 3_600_000L;

    // A deleted state stays here, without JSON, until a checkpoint has deleted its row.
    private NamedItems<ModuleState> states;

    /// <summary>When all states are deleted, in ms; <see cref="DueTimes.Never"/> while the station has data.</summary>
    public long ExpiresMs { get; set; } = DueTimes.Never;

    /// <summary>True if the next checkpoint must write or delete a row.</summary>
    public bool IsDirty { get; private set; }

    public bool IsEmpty
    {
        get
        {
            foreach (var state in states.All)
                if (state.Json.Length > 0) return false;
            return true;
        }
    }

    /// <summary>The states that exist, for diagnostics.</summary>
    public IEnumerable<ModuleState> All => states.Values.Where(state => state.Json.Length > 0);

    /// <summary>Returns the module's state, or empty memory if it has none.</summary>
    public ReadOnlyMemory<byte> Of(string module) => states.TryGetValue(module, out var state) ? state.Json : default(ReadOnlyMemory<byte>);

    /// <summary>Applies the state that a successful call returned: one valid JSON object. An object without fields deletes the state.</summary>
    public static void Store(Station station, string module, ReadOnlySpan<byte> json, long nowMs)
    {
        if (HasFields(json)) (station.States ??= new ModuleStates()).Set(module, json, nowMs);
        else station.States?.Set(module, [], nowMs);
    }

    public static bool HasFields(ReadOnlySpan<byte> json)
    {
        var whitespace = " \t\r\n"u8;
        return !json.Trim(whitespace)[1..^1].Trim(whitespace).IsEmpty;
    }

    /// <summary>Starts the retention when the station has lost its data, cancels it when data returns, and deletes the states when it ends.</summary>
    public void ReviewRetention(Station station, long nowMs)
    {
        var isKept = IsEmpty || !station.Windows.IsEmpty || station.IsPaused || station.HasModuleTimers;
        var expiresMs = isKept ? DueTimes.Never : Math.Min(ExpiresMs, nowMs + RetentionMs);
        if (expiresMs <= nowMs)
        {
            Clear(nowMs);
            expiresMs = DueTimes.Never;
        }

        if (expiresMs != ExpiresMs) station.CoreIsDirty = true;
        ExpiresMs = expiresMs;
    }

    /// <summary>Replaces the module's state. Empty bytes delete it. Equal bytes cause no write.</summary>
    public void Set(string module, ReadOnlySpan<byte> json, long nowMs)
    {
        if (json.SequenceEqual(Of(module).Span)) return;
        // The bytes may be a slice of a larger buffer, which the station must not keep alive.
        states.Set(new ModuleState(module, json.ToArray(), nowMs, true));
        IsDirty = true;
    }

    public void Clear(long nowMs)
    {
        foreach (var state in states.All) Set(state.Name, [], nowMs);
    }

    public void Restore(ModuleState state) => states.Set(state);

    /// <summary>Returns the states that have changed since the last call, including deleted ones.</summary>
    public SmallList<ModuleState> TakeChanged()
    {
        SmallList<ModuleState> changed = default;
        foreach (var state in states.All)
            if (state.IsChanged) changed.Add(state);
        foreach (var state in changed)
        {
            if (state.Json.Length == 0) states.Remove(state.Name);
            else states.Set(state with { IsChanged = false });
        }

        IsDirty = false;
        return changed;
    }
}

/// <summary>The private state of one module for one station.</summary>
/// <param name="Name">The module's name.</param>
/// <param name="Json">One JSON object in UTF-8; empty if the state was deleted. Running calls share the array, so it never changes.</param>
/// <param name="IsChanged">True if no checkpoint has taken the state yet.</param>
internal readonly record struct ModuleState(string Name, byte[] Json, long ChangedMs, bool IsChanged = false) : INamed;
