using Analytics.Actors.Core;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Engine.Batches;

namespace Analytics.Actors.Engine.Shards.Waits;

/// <summary>Sends the requests of a shard's overdue batches, and responds to the requests of all shards, including its own.</summary>
/// <remarks>Invariant: a response that ends a batch at its deadline is sent only after the commit of the outcomes that were ready before it.
/// <see cref="BatchEndRule"/> shows the protocol.</remarks>
internal sealed class StatusExchange(ShardId own, OutcomeStatuses statuses, ShardMessages messages, long committedNumber)
{
    private const int ItemsPerMessage = 250;

    // The requests that arrive during a pause share one search. A repeated request replaces the earlier one.
    private readonly Dictionary<(int From, long Wait), OutcomeStatusRequest> requests = [];

    // The held responses, each with the number of the checkpoint that must commit first. A repeated request does not prolong that wait.
    private readonly Dictionary<(int To, long Wait), (OutcomeStatus Status, long Number)> held = [];
    private readonly Dictionary<int, ShardMessage> filling = [];
    private readonly List<ShardMessage> outgoing = [];
    private long pausedUntilMs;

    // An outdated shard does not update these numbers, but it no longer responds either.
    private (long Taken, long Committed) checkpoints = (committedNumber, committedNumber);

    public long? NextDueMs => requests.Count > 0 && statuses.IsReady ? pausedUntilMs : null;

    /// <summary>The highest checkpoint number that a response has waited for.</summary>
    public long AwaitedNumber { get; private set; }

    public void Ask(int shard, OutcomeStatusRequest request)
    {
        if (shard == own.Value) Receive(shard, request);
        else MessageTo(shard).StatusRequests.Add(request);
    }

    public void Receive(int from, OutcomeStatusRequest request) => requests[(from, request.Wait)] = request;

    /// <summary>Responds to the requests that have arrived. Returns the responses to this shard's own requests.</summary>
    public List<OutcomeStatus> Respond(long nowMs)
    {
        List<(int From, OutcomeStatusRequest Request)> taken = [.. requests.Select(pair => (pair.Key.From, pair.Value))];
        requests.Clear();
        pausedUntilMs = nowMs + statuses.PauseMs;
        List<OutcomeStatus> ownResponses = [];
        foreach (var ((from, request), status) in taken.Zip(statuses.Find(taken, nowMs)))
        {
            if (from == own.Value) ownResponses.Add(status);
            else SendOrHold(from, request, status);
        }

        return ownResponses;
    }

    public void CheckpointTaken(long number) => checkpoints.Taken = number;

    public void Committed(long number)
    {
        checkpoints.Committed = number;
        foreach (var (key, response) in held)
        {
            if (response.Number > number) continue;
            held.Remove(key);
            MessageTo(key.To).Statuses.Add(response.Status);
        }
    }

    public void TakeMessages(List<NodeEffect> effects)
    {
        foreach (var message in outgoing) effects.Add(new SendMessage(message));
        outgoing.Clear();
        filling.Clear();
    }

    public void ClockSetBack() => pausedUntilMs = 0;

    private void SendOrHold(int to, OutcomeStatusRequest request, OutcomeStatus status)
    {
        var neededNumber = statuses.HasQueuedOutcomes(request) ? checkpoints.Taken + 1 : checkpoints.Taken;
        var mayOvertakeOutcomes = neededNumber > checkpoints.Committed && statuses.MayEndAtDeadline(request, status);
        if (!mayOvertakeOutcomes)
        {
            MessageTo(to).Statuses.Add(status);
            return;
        }

        if (held.ContainsKey((to, request.Wait))) return;
        held.Add((to, request.Wait), (status, neededNumber));
        AwaitedNumber = Math.Max(AwaitedNumber, neededNumber);
    }

    private ShardMessage MessageTo(int shard)
    {
        var current = filling.GetValueOrDefault(shard);
        if (current is not null && current.StatusRequests.Count + current.Statuses.Count < ItemsPerMessage) return current;
        var message = messages.NewMessage(shard);
        filling[shard] = message;
        outgoing.Add(message);
        return message;
    }
}
