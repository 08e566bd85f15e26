using Analytics.Actors.Core.Times;

namespace Analytics.Actors.Core.Stations;

// The part of a station that holds the private states of its modules.
internal sealed partial class Station
{
    /// <summary>The private states of the station's modules; null if there are none and no deletion waits for a checkpoint.</summary>
    internal ModuleStates? States { get; set; }

    private bool HasModuleState => States is { IsEmpty: false };

    // Such a station exists only to keep its states, so timers and global topics must not call its modules.
    private bool HasOnlyModuleState => HasModuleState && !HasStationState && intervals.All.Count == 0;

    /// <summary>Returns the module's private state, or empty memory if it has none.</summary>
    internal ReadOnlyMemory<byte> StateOf(string module) => States?.Of(module) ?? default;

    /// <summary>Applies the state that a successful call returned: one valid JSON object. An object without fields deletes the state.</summary>
    internal void SetState(string module, ReadOnlySpan<byte> json, long nowMs)
    {
        if (json.Trim(" \t\r\n"u8)[1..^1].Trim(" \t\r\n"u8).IsEmpty) States?.Set(module, [], nowMs);
        else (States ??= new ModuleStates()).Set(module, json, nowMs);
    }

    // Starts the retention of the states when the station has lost its data, cancels it when data returns, and deletes the states when it ends.
    private void ReviewStates(long nowMs)
    {
        if (States is not { } states) return;
        var expiresMs = states.IsEmpty || HasData || IsPaused ? DueTimes.Never : Math.Min(states.ExpiresMs, nowMs + ModuleStates.RetentionMs);
        if (expiresMs <= nowMs)
        {
            states.Clear(nowMs);
            expiresMs = DueTimes.Never;
        }

        isDirty |= expiresMs != states.ExpiresMs;
        states.ExpiresMs = expiresMs;
    }
}
