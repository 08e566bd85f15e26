using System.Globalization;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Stations;
using Google.Protobuf;

namespace Analytics.Actors.Engine.Handlers;

/// <summary>
/// Collects the rows of pending handler calls for the next checkpoint. A call's results are written once. Its attempts have a small row of
/// their own, so that a retry does not write the results again.
/// </summary>
internal sealed class HandlerRows(bool hasStore)
{
    private static readonly string AttemptsSuffix = $"{EntityState.KeySeparator}attempts";

    private readonly HashSet<HandlerCall> changed = [];
    private readonly List<EntityState> deleted = [];
    private readonly List<HandlerCall> committing = [];

    /// <summary>True if a new call waits for the next checkpoint.</summary>
    public bool IsUrgent { get; private set; }

    public bool IsDirty => changed.Count > 0 || deleted.Count > 0;

    /// <summary>
    /// Returns the key of a new call. The shard is part of the key, because resharding merges the rows of several shards.
    /// </summary>
    public static string KeyOf(ShardId shard, long sequence) => string.Create(CultureInfo.InvariantCulture, $"{shard.Value}.{sequence}");

    /// <summary>Returns the key of the call that a row belongs to, and whether the row holds the call's attempts.</summary>
    public static (string Call, bool IsAttempts) CallOf(string key) =>
        key.EndsWith(AttemptsSuffix, StringComparison.Ordinal) ? (key[..^AttemptsSuffix.Length], true) : (key, false);

    /// <summary>Reads rows in any order, and returns the calls in the order in which they were queued.</summary>
    public List<HandlerCall> Load(IEnumerable<EntityState> rows, CallRegister register)
    {
        var states = rows.ToDictionary(row => row.Key, row => row.State!, StringComparer.Ordinal);
        List<HandlerCall> calls = [];
        foreach (var (key, state) in states.Where(row => !CallOf(row.Key).IsAttempts)
            .Select(row => (row.Key, State: HandlerCallState.Parser.ParseFrom(row.Value)))
            .OrderBy(row => row.State.Sequence).ThenBy(row => row.Key, StringComparer.Ordinal))
        {
            // Calls that resharding has merged may have the same sequence, so each owner numbers the calls again.
            var call = new HandlerCall(key, state, register.NextTrigger()) { HasRow = true, IsCommitted = true };
            calls.Add(call);
            if (!states.TryGetValue(key + AttemptsSuffix, out var bytes)) continue;
            var attempts = HandlerAttemptsState.Parser.ParseFrom(bytes);
            if (AttemptPolicy.Restore(register, call.Trigger, attempts.Attempts, attempts.Failures, attempts.Crashes)) Change(call);
            call.HasAttemptsRow = true;
        }

        return calls;
    }

    public void Change(HandlerCall call)
    {
        IsUrgent |= !call.HasRow;
        changed.Add(call);
    }

    public void Delete(HandlerCall call)
    {
        changed.Remove(call);
        if (call.HasRow) deleted.Add(new EntityState(EntityKind.HandlerCall, call.Key, null));
        if (call.HasAttemptsRow) deleted.Add(new EntityState(EntityKind.HandlerCall, call.Key + AttemptsSuffix, null));
    }

    public void TakeChanged(List<EntityState> entities)
    {
        IsUrgent = false;
        if (!IsDirty) return;
        entities.AddRange(deleted);
        foreach (var call in changed)
        {
            if (!call.HasRow) committing.Add(call);
            var needsRow = !call.HasRow || call.IsChanged;
            if (needsRow && hasStore) entities.Add(new EntityState(EntityKind.HandlerCall, call.Key, call.State.ToByteArray()));
            call.IsChanged = false;
            call.HasRow = true;
            call.HasAttemptsRow |= call.Trigger.Attempts > 0;
            if (!call.HasAttemptsRow) continue;
            var attempts = new HandlerAttemptsState
            {
                Attempts = call.Trigger.Attempts, Failures = call.Trigger.Failures, Crashes = call.Trigger.Crashes,
            };
            entities.Add(new EntityState(EntityKind.HandlerCall, call.Key + AttemptsSuffix, attempts.ToByteArray()));
        }

        deleted.Clear();
        changed.Clear();
    }

    /// <summary>Signals that the checkpoint which took the rows has committed.</summary>
    public void Committed()
    {
        foreach (var call in committing) call.IsCommitted = true;
        committing.Clear();
    }
}
