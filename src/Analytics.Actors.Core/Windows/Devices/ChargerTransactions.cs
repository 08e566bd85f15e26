using System.Text;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Core.Records.Ocpp;

namespace Analytics.Actors.Core.Windows.Devices;

/// <summary>
/// The recent transactions of one charger. It links a transaction's id to its gun and to its start, whichever of the messages arrives first.
/// In OCPP 1.6, only the result of <c>StartTransaction</c> has the id, and <c>StopTransaction</c> has no connector.
/// </summary>
internal readonly struct ChargerTransactions(ChargerState state)
{
    private const int TransactionsMax = 1_000, EarlyResultsMax = 200, MessageIdsMax = 8;
    private const long OpenMaxMs = 30 * 24 * 3_600_000L;

    /// <summary>Finds a transaction by its id. If an id was reused, the time selects the transaction.</summary>
    public TransactionState? Find(string id, long timeMs)
    {
        TransactionState? found = null;
        for (var index = state.Transactions.Count - 1; index >= 0 && id.Length > 0; index--)
        {
            var candidate = state.Transactions[index];
            if (candidate.Id != id) continue;
            if (!(candidate.HasStartMs && timeMs < candidate.StartMs) && !(candidate.HasStopMs && timeMs > candidate.StopMs)) return candidate;
            found ??= candidate;
        }

        return found;
    }

    /// <summary>Adds a transaction that is known only by its id and gun so far.</summary>
    public TransactionState Add(string id, string gun, long timeMs)
    {
        if (state.Transactions.Count == TransactionsMax) state.Transactions.RemoveAt(0);
        state.Transactions.Add(new TransactionState { Id = id, Gun = gun, SeenMs = timeMs });
        return state.Transactions[^1];
    }

    /// <summary>Records a <c>StartTransaction</c> call. A repeat, also with a new message id, finds the same transaction.</summary>
    public TransactionState Start(string gun, long timeMs, string messageId)
    {
        var started = state.Transactions.LastOrDefault(known => known.Gun == gun && known.HasStartMs && known.StartMs == timeMs) ?? Add("", gun, timeMs);
        started.StartMs = timeMs;
        if (messageId.Length > 0 && !started.MessageIds.Contains(messageId) && started.MessageIds.Count < MessageIdsMax) started.MessageIds.Add(messageId);
        return started;
    }

    /// <summary>Returns the transaction id from a result that arrived before its call, or null.</summary>
    public string? TakeEarlyResult(string messageId)
    {
        var result = state.EarlyResults.LastOrDefault(early => early.MessageIds[0] == messageId);
        if (result is not null) state.EarlyResults.Remove(result);
        return result?.Id;
    }

    /// <summary>Returns the start that a result belongs to. Returns null for a repeat, and for a result that is kept until its call arrives.</summary>
    public TransactionState? MatchResult(string messageId, string id)
    {
        // Chargers reuse message ids after a reboot.
        var calls = state.Transactions.Where(known => known.MessageIds.Contains(messageId)).ToList();
        if (calls.Exists(call => call.Id == id) || state.EarlyResults.Any(early => early.Id == id && early.MessageIds[0] == messageId)) return null;
        if ((calls.FindLast(call => call.Id.Length == 0) ?? calls.FindLast(call => call.MessageIds.Count > 1 && !call.HasStopMs)) is { } started) return started;
        if (state.EarlyResults.Count == EarlyResultsMax) state.EarlyResults.RemoveAt(0);
        state.EarlyResults.Add(new TransactionState { Id = id, MessageIds = { messageId } });
        return null;
    }

    /// <summary>Gives a start its id, and merges what other messages of that id have already contributed.</summary>
    public void Identify(TransactionState started, string id)
    {
        if (state.Transactions.LastOrDefault(known => known.Id == id && !known.HasStartMs && known.Gun == started.Gun) is { } partial)
        {
            state.Transactions.Remove(partial);
            started.MergeFrom(partial);
        }

        started.Id = id;
    }

    /// <summary>Guesses the start of a <c>StopTransaction</c> whose id no message has linked to a start.</summary>
    /// <param name="gun">The gun if it is known.</param>
    public TransactionState? Guess(OcppMessage stop, long timeMs, string? gun)
    {
        var tag = HashOf(stop.IdTag);
        return state.Transactions.Where(known => known.HasStartMs && known.StartMs <= timeMs && (gun ?? known.Gun) == known.Gun)
            .GroupBy(known => known.Gun).Select(ofGun => ofGun.MaxBy(known => known.StartMs)!)
            .Where(latest => latest.HasStopMs ? latest.StopMs == timeMs && latest.StopKwh == stop.MeterKwh : latest.Id.Length == 0 || stop.TransactionId.Length == 0)
            // A repeat comes first, then the same card, then the register that has grown least.
            .OrderBy(latest => !latest.HasStopMs).ThenBy(latest => tag == 0 || latest.IdTagHash != tag)
            .ThenBy(latest => stop.MeterKwh >= latest.StartKwh ? stop.MeterKwh - latest.StartKwh : double.MaxValue).ThenBy(latest => latest.StartMs)
            .FirstOrDefault();
    }

    /// <summary>True if the gun's latest transaction has not stopped.</summary>
    public bool IsCharging(string gun) =>
        state.Transactions.Where(known => known.Gun == gun).MaxBy(known => known.HasStartMs ? known.StartMs : known.SeenMs) is { HasStopMs: false };

    /// <summary>Drops the transactions that no message within the allowed lateness can refer to.</summary>
    public void Trim(long latenessMs)
    {
        for (var index = state.Transactions.Count - 1; index >= 0; index--)
        {
            var known = state.Transactions[index];
            if (state.NewestHourMs - (known.HasStopMs ? known.StopMs : known.SeenMs + OpenMaxMs) > latenessMs) state.Transactions.RemoveAt(index);
        }
    }

    public static uint HashOf(string idTag) => idTag.Length == 0 ? 0 : Checksum.Of(Encoding.UTF8.GetBytes(idTag)) | 1;
}
