using System.Text;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records.Binary;

namespace Analytics.Actors.Charging.Chargers;

/// <summary>
/// The recent transactions of one charger. It links a transaction's id to its gun and to its start, whichever of the messages arrives
/// first. In OCPP 1.6, only the result of <c>StartTransaction</c> has the id, and <c>StopTransaction</c> has no connector.
/// </summary>
internal readonly struct ChargerTransactions(TrackedState state)
{
    private const int TransactionsMax = 1_000, EarlyResultsMax = 200, MessageIdsMax = 8;
    private const long OpenMaxMs = 30 * 24 * 3_600_000L;

    /// <summary>True if a running transaction will get no id, because its start was answered with an error.</summary>
    public bool HasRefusedStart => state.Transactions.Any(known => known is { IsRefused: true, Id: "", HasStopMs: false });

    /// <summary>Finds a transaction by its id. If an id was reused, the time selects the transaction.</summary>
    /// <param name="gun">The gun if it is known.</param>
    public TransactionState? Find(ReadOnlySpan<char> id, long timeMs, string? gun = null)
    {
        TransactionState? found = null;
        for (var index = state.Transactions.Count - 1; index >= 0 && id.Length > 0; index--)
        {
            var candidate = state.Transactions[index];
            var hasId = id.SequenceEqual(candidate.Id) || id.SequenceEqual(candidate.FormerId);
            var isOnGun = gun is null || gun == candidate.Gun;
            if (!hasId || !isOnGun) continue;
            if (!candidate.StartsAfter(timeMs) && !candidate.StopsBefore(timeMs)) return candidate;
            found ??= candidate;
        }

        return found;
    }

    /// <summary>Returns the last transaction that began on a gun until the given time.</summary>
    public TransactionState? LatestOn(string gun, long timeMs)
    {
        TransactionState? latest = null;
        for (var index = 0; index < state.Transactions.Count; index++)
        {
            var known = state.Transactions[index];
            if (known.Gun != gun || BeginOf(known) > timeMs) continue;
            if (latest is null || BeginOf(known) >= BeginOf(latest)) latest = known;
        }

        return latest;
    }

    /// <summary>Returns the transaction that has not stopped on a gun at the given time, or null.</summary>
    public TransactionState? RunningOn(string gun, long timeMs) =>
        LatestOn(gun, timeMs) is { } latest && !latest.StopsBefore(timeMs) ? latest : null;

    /// <summary>
    /// True if an id names a later transaction at this time, because its own transaction was over before the gun's next start.
    /// </summary>
    public bool IsReused(TransactionState named, long timeMs)
    {
        var mayBeOver = named.HasStopMs ? timeMs > named.StopMs : !named.HasStartMs;
        if (!mayBeOver || StartBefore(named.Gun, timeMs) is not { } later) return false;
        return later.StartMs > BeginOf(named) && !later.StopsBefore(timeMs);
    }

    /// <summary>Notes a CALLERROR, which may answer a start that has no id.</summary>
    public void Refuse(string messageId)
    {
        if (state.Transactions.LastOrDefault(known => known.Id.Length == 0 && known.MessageIds.Contains(messageId)) is { } started)
            state.Edit(started).IsRefused = true;
    }

    /// <summary>Adds a transaction that is known only by its id and gun so far.</summary>
    public TransactionState Add(string id, string gun, long timeMs)
    {
        if (state.Transactions.Count == TransactionsMax) Forget(0);
        state.Transactions.Add(new TransactionState { Id = id, Gun = gun, SeenMs = timeMs });
        return state.Transactions[^1];
    }

    /// <summary>Records a <c>StartTransaction</c> call. A repeat, also with a new message id, finds the same transaction.</summary>
    public TransactionState Start(string gun, long timeMs, string messageId)
    {
        var started = state.Transactions.LastOrDefault(known => known.Gun == gun && known.StartsAt(timeMs)) ?? Add("", gun, timeMs);
        state.Edit(started).StartMs = timeMs;
        var isNewMessage = messageId.Length > 0 && !started.MessageIds.Contains(messageId);
        if (isNewMessage && started.MessageIds.Count < MessageIdsMax) started.MessageIds.Add(messageId);
        return started;
    }

    /// <summary>Returns the transaction id from a result that arrived before its call, or null.</summary>
    public string? TakeEarlyResult(string messageId)
    {
        var result = state.EarlyResults.LastOrDefault(early => early.MessageIds[0] == messageId);
        if (result is not null) state.EarlyResults.Remove(result);
        return result?.Id;
    }

    /// <summary>
    /// Returns the start that a result belongs to. Returns null for a repeat, and for a result that is kept until its call arrives.
    /// </summary>
    public TransactionState? MatchResult(string messageId, string id)
    {
        // Chargers reuse message ids after a reboot. A repeated result also counts as a change, so that held messages are tried again.
        var calls = state.Transactions.Edit().Where(known => known.MessageIds.Contains(messageId)).ToList();
        if (calls.Exists(call => call.Id == id || call.FormerId == id)) return null;
        if (state.EarlyResults.Any(early => early.Id == id && early.MessageIds[0] == messageId)) return null;
        var started = calls.FindLast(call => call.Id.Length == 0)
            ?? calls.FindLast(call => (call.MessageIds.Count > 1 || call.HasEarlyId) && !call.HasStopMs);
        if (started is not null) return started;
        if (state.EarlyResults.Count == EarlyResultsMax) state.EarlyResults.RemoveAt(0);
        state.EarlyResults.Add(new TransactionState { Id = id, MessageIds = { messageId } });
        return null;
    }

    /// <summary>Gives a start its id, and merges what other messages of that id have already contributed.</summary>
    /// <param name="isEarly">True if the id is from a result that arrived before its call.</param>
    public void Identify(TransactionState started, string id, bool isEarly = false)
    {
        // A charger that has repeated its start may use the id of either result.
        if (started.Id != id && started.MessageIds.Count > 1) started.FormerId = started.Id;
        started.HasEarlyId = isEarly;
        var withoutStart = state.Transactions.Where(known => known.Id == id && !known.HasStartMs);
        if (withoutStart.LastOrDefault(known => known.Gun == started.Gun && known.SeenMs >= started.StartMs) is { } partial)
        {
            state.Transactions.Remove(partial);
            started.MergeFrom(partial);
        }

        state.Edit(started).Id = id;
    }

    /// <summary>Returns the last start on a gun before the given time.</summary>
    public TransactionState? StartBefore(string gun, long timeMs)
    {
        TransactionState? latest = null;
        for (var index = 0; index < state.Transactions.Count; index++)
        {
            var known = state.Transactions[index];
            if (!known.StartsBefore(timeMs) || known.Gun != gun) continue;
            if (latest is null || known.StartMs >= latest.StartMs) latest = known;
        }

        return latest;
    }

    /// <summary>
    /// Returns the entry that has the start of a transaction. Without results, a start has no id until its transaction has stopped.
    /// </summary>
    public TransactionState? StartOf(TransactionState transaction, long beforeMs)
    {
        if (transaction.HasStartMs) return transaction;
        return StartBefore(transaction.Gun, beforeMs) is { Id: "", HasStopMs: false } start ? start : null;
    }

    /// <summary>Drops the transactions that no message within the allowed lateness can refer to.</summary>
    public void Trim(long latenessMs)
    {
        for (var index = state.Transactions.Count - 1; index >= 0; index--)
        {
            var known = state.Transactions[index];
            var keptMs = known is { HasStopMs: true, IsReported: true } ? latenessMs : latenessMs + OpenMaxMs;
            if (state.NewestHourMs - (known.HasStopMs ? known.StopMs : known.SeenMs) > keptMs) Forget(index);
        }
    }

    // A repeat of a forgotten transaction must not report its session again.
    private void Forget(int index)
    {
        if (state.Transactions[index] is { IsReported: true } reported)
            state.ForgottenUntilMs = Math.Max(state.ForgottenUntilMs, reported.StopMs);
        state.Transactions.RemoveAt(index);
    }

    public static long BeginOf(TransactionState known) => known.HasStartMs ? known.StartMs : known.SeenMs;

    /// <summary>Returns 0 only for an empty id or tag.</summary>
    public static uint HashOf(string text)
    {
        Span<byte> bytes = stackalloc byte[3 * text.Length];
        return text.Length == 0 ? 0 : Checksum.Of(bytes[..Encoding.UTF8.GetBytes(text, bytes)]) | 1;
    }
}
