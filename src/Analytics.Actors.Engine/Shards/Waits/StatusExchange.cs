using Analytics.Actors.Core;
using Analytics.Actors.Core.Protocol;

namespace Analytics.Actors.Engine.Shards.Waits;

/// <summary>Sends the requests of a shard's overdue batches, and responds to the requests of all shards, including its own.</summary>
/// <remarks>Invariant: a response that ends a batch at its deadline is sent only after the commit of the outcomes that were ready before it.</remarks>
internal sealed class StatusExchange(ShardId own, OutcomeStatuses statuses, ShardMessages messages)
{
    private const int ItemsPerMessage = 250;

    // The requests that arrive during a pause share one search. A repeated request replaces the earlier one.
    private readonly Dictionary<(int From, long Wait), OutcomeStatusRequest> requests = [];

    // The held responses, each with the number of the checkpoint that must commit first. A repeated request does not prolong that wait.
    private readonly Dictionary<(int To, long Wait), (OutcomeStatus Status, long Number)> held = [];
    private readonly Dictionary<int, ShardMessage> filling = [];
    private readonly List<ShardMessage> outgoing = [];
    private long pausedUntilMs;

    public long? NextDueMs => requests.Count > 0 && statuses.IsReady ? pausedUntilMs : null;

    /// <summary>The highest checkpoint number that a response has waited for.</summary>
    public long AwaitedNumber { get; private set; }

    public void Ask(int shard, OutcomeStatusRequest request)
    {
        if (shard == own.Value) Receive(shard, request);
        else MessageTo(shard).StatusRequests.Add(request);
    }

    public void Receive(int from, OutcomeStatusRequest request) => requests[(from, request.Wait)] = request;

    /// <param name="receive">Takes the responses to this shard's own requests.</param>
    public void Respond(Action<int, OutcomeStatus, long> receive, long takenNumber, long committedNumber, long nowMs)
    {
        List<(int From, OutcomeStatusRequest Request)> taken = [.. requests.Select(pair => (pair.Key.From, pair.Value))];
        requests.Clear();
        pausedUntilMs = nowMs + statuses.PauseMs;
        foreach (var ((from, request), status) in taken.Zip(statuses.Find(taken, nowMs)))
        {
            var number = takenNumber + (statuses.HasQueuedOutcomes(request) ? 1 : 0);
            if (from == own.Value) receive(from, status, nowMs);
            else if (number <= committedNumber || !statuses.MayEndAtDeadline(request, status)) MessageTo(from).Statuses.Add(status);
            else if (held.TryAdd((from, request.Wait), (status, number))) AwaitedNumber = Math.Max(AwaitedNumber, number);
        }
    }

    public void Committed(long number)
    {
        foreach (var (key, response) in held)
            if (response.Number <= number && held.Remove(key)) MessageTo(key.To).Statuses.Add(response.Status);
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
