using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Handlers;

namespace Analytics.Actors.Simulation;

/// <summary>The committed rows of pending handler calls. Their keys are unique across shards, so resharding does not affect this copy.</summary>
internal sealed class StoredHandlerCalls
{
    private readonly Dictionary<string, HandlerCallState> calls = new(StringComparer.Ordinal);
    private readonly Dictionary<string, HandlerAttemptsState> attempts = new(StringComparer.Ordinal);

    public void Clear()
    {
        calls.Clear();
        attempts.Clear();
    }

    public void Apply(ShardCheckpoint checkpoint)
    {
        foreach (var row in checkpoint.Entities.Where(row => row.Kind == EntityKind.HandlerCall))
        {
            var (key, isAttempts) = HandlerRows.CallOf(row.Key);
            if (row.State is null) _ = isAttempts ? attempts.Remove(key) : calls.Remove(key);
            else if (isAttempts) attempts[key] = HandlerAttemptsState.Parser.ParseFrom(row.State);
            else calls[key] = HandlerCallState.Parser.ParseFrom(row.State);
        }
    }

    /// <summary>Returns the stored number of failed attempts of a call; null if the store does not hold this attempt.</summary>
    public int? FailuresOf(ModuleCall call) => attempts
        .Where(row => row.Value.Attempts >= call.Id.Attempt && calls.GetValueOrDefault(row.Key) is { } state && Matches(state, call))
        .Min(row => (int?)row.Value.Failures);

    public bool Contains(ModuleCall call) => calls.Values.Any(state => Matches(state, call));

    private static bool Matches(HandlerCallState state, ModuleCall call) =>
        state.Module == call.Module.HandlerOf && state.Batch.BatchId == call.Input.Station && state.Revision == call.Input.GetElement("revision").GetInt32();
}
