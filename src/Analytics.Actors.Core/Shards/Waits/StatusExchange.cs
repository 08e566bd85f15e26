using Analytics.Actors.Core.Protocol;

namespace Analytics.Actors.Core.Shards.Waits;

/// <summary>Sends the requests of a shard's overdue batches, and responds to the requests of all shards, including its own.</summary>
internal sealed class StatusExchange(ShardId own, OutcomeStatuses statuses, ShardMessages messages)
{
    private const int ItemsPerMessage = 250;

    // The requests that arrive during a pause share one search. A repeated request replaces the earlier one.
    private readonly Dictionary<(int From, long Wait), OutcomeStatusRequest> requests = [];
    private readonly Dictionary<int, ShardMessage> filling = [];
    private readonly List<ShardMessage> outgoing = [];
    private long pausedUntilMs;

    public long? NextDueMs => requests.Count > 0 && statuses.IsReady ? pausedUntilMs : null;

    public void Ask(int shard, OutcomeStatusRequest request)
    {
        if (shard == own.Value) Receive(shard, request);
        else MessageTo(shard).StatusRequests.Add(request);
    }

    public void Receive(int from, OutcomeStatusRequest request) => requests[(from, request.Wait)] = request;

    /// <param name="receive">Takes the responses to this shard's own requests.</param>
    public void Respond(Action<int, OutcomeStatus, long> receive, long nowMs)
    {
        List<(int From, OutcomeStatusRequest Request)> taken = [.. requests.Select(pair => (pair.Key.From, pair.Value))];
        requests.Clear();
        pausedUntilMs = nowMs + statuses.PauseMs;
        foreach (var ((from, _), status) in taken.Zip(statuses.Find(taken, nowMs)))
        {
            if (from == own.Value) receive(from, status, nowMs);
            else MessageTo(from).Statuses.Add(status);
        }
    }

    public void TakeMessages(List<NodeEffect> effects)
    {
        foreach (var message in outgoing) effects.Add(new SendMessage(message));
        outgoing.Clear();
        filling.Clear();
    }

    public void ClockSetBack() => pausedUntilMs = 0;

    private ShardMessage MessageTo(int shard)
    {
        if (!filling.TryGetValue(shard, out var message) || message.StatusRequests.Count + message.Statuses.Count == ItemsPerMessage)
            outgoing.Add(filling[shard] = message = messages.NewMessage(shard));
        return message;
    }
}
