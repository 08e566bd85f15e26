using Analytics.Actors.Charging.Ocpp;
using Analytics.Actors.Charging.Reliability;
using Analytics.Actors.Core.Protocol;

namespace Analytics.Actors.Charging.Chargers;

/// <summary>Records the ids that drivers present, and the rejections of those ids.</summary>
internal readonly struct ChargerAuthorizations(Charger charger, ChargerReliability views)
{
    private const int IdsPerTimeoutMax = 4;

    private ReliabilityState State => views.State;
    private OcppMessage Message => charger.Message;

    public void OnId()
    {
        var transaction = charger.Transactions.Find(Message.TransactionId, charger.TimeMs);
        // Some chargers repeat the id in every event of its transaction.
        if (transaction is not null && transaction.IdTagHash == ChargerTransactions.HashOf(Message.IdTag)) return;
        var gun = Message.Gun > 0 ? Charger.NameOf(Message.Gun.Value) : transaction?.Gun ?? Charger.NoGun;
        var id = new ChargerEvent
        {
            Kind = ChargerEventKind.Id, Gun = gun, IsUnaddressed = gun is Charger.NoGun, TimeMs = charger.TimeMs, Message = Message.IdHash,
        };
        if (views.Recorder.TryAdd(id)) LimitRepeats(id);
    }

    /// <summary>The backend has rejected an id, or the charger has refused a call, which may be a remote start.</summary>
    public void OnRefusal()
    {
        var isRejection = Message.RejectsId;
        if (ChargerIds.CallOf(State.Events, Message.IdHash, charger.TimeMs) is { } call)
        {
            if (isRejection) views.Recorder.Apply(call, call.TimeMs, () => call.IsRejected = true);
            else if (call.Kind == ChargerEventKind.Id) views.Recorder.Apply(call, call.TimeMs, () => call.IsRefused = true);
        }
        else if (isRejection && State.LastMs - charger.RecordMs <= ChargerIds.TimeoutMs)
        {
            views.Recorder.TryAdd(new ChargerEvent { Kind = ChargerEventKind.Rejection, TimeMs = charger.TimeMs, Message = Message.IdHash });
        }
    }

    // A card that lies on the reader is presented every few seconds. The first ids and the newest one show the attempt.
    // A status or a transaction between two ids can separate two attempts.
    private void LimitRepeats(ChargerEvent id)
    {
        var alike = ChargerIds.Near(State.Events, id.TimeMs).Where(known => known.Gun == id.Gun).ToList();
        alike.RemoveRange(0, alike.FindLastIndex(known => known.Kind is ChargerEventKind.Status or ChargerEventKind.Transaction) + 1);
        alike.RemoveAll(known => known.Kind != ChargerEventKind.Id);
        if (alike.Count <= IdsPerTimeoutMax || !alike.Contains(id)) return;
        views.Recorder.Remove(ReferenceEquals(alike[^1], id) ? alike[^2] : id, alike[0].TimeMs);
    }
}
