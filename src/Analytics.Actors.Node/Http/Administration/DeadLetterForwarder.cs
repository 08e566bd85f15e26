using Analytics.Actors.Core.Records;
using Analytics.Actors.Node.Hosting.Administration;
using Analytics.Actors.Node.Http.Contract;
using Analytics.Actors.Node.Http.Peers;

namespace Analytics.Actors.Node.Http.Administration;

/// <summary>Sends a part of a request to replay or discard dead letters to the node that must execute it.</summary>
/// <param name="aborted">Signals that the client has disconnected.</param>
internal sealed class DeadLetterForwarder(NodePeers peers, PostRoute<DeadLetterOrder, ReceiptView> route, CancellationToken aborted)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1);

    public async Task<DeadLetterReceipt?> RecordsAsync(string owner, DeadLetterRequest request) =>
        ReceiptOf(await peers.PostAsync(owner, route, BodyOf(request), ClusterRoutes.CommandTimeout, CancellationToken.None), request);

    public async Task<DeadLetterReceipt?> CallsAsync(string owner, DeadLetterRequest request)
    {
        var body = BodyOf(request) with { CallsOnly = true, WithHandler = request.WithHandler };
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(aborted);
        var response = peers.PostAsync(owner, route, body, Timeout.InfiniteTimeSpan, stop.Token);
        // A replay has no time limit, and a machine that has lost power closes no connection.
        while (await Task.WhenAny(response, Task.Delay(PollInterval, CancellationToken.None)) != response)
        {
            if (peers.Rows.Any(row => row.Entry.Node == owner && !row.IsGone)) continue;
            await stop.CancelAsync();
            return null;
        }

        return ReceiptOf(await response, request);
    }

    private static DeadLetterOrder BodyOf(DeadLetterRequest request)
    {
        if (request.Ids is { } ids) return new DeadLetterOrder(request.By, [.. ids.Select(id => $"{id}")]);
        var filter = request.Filter;
        return new DeadLetterOrder(request.By)
        {
            All = true, Limit = request.Limit, Topic = filter.Topic, Reason = filter.Reason, Module = filter.Module, Station = filter.Station,
            Since = Time(filter.SinceMs), Until = Time(filter.UntilMs),
        };

        static string? Time(long? ms) => ms is { } given ? DateTimeOffset.FromUnixTimeMilliseconds(Math.Max(0, given)).ToString("O") : null;
    }

    private static DeadLetterReceipt? ReceiptOf(NodeResponse<ReceiptView>? response, DeadLetterRequest request)
    {
        if (response is null) return null;
        if (response.Body is not { } view)
        {
            var why = $"Node {response.Node} returned an error: {response.Error}";
            return new DeadLetterReceipt([], [.. request.Ids?.Select(id => ($"{id}", why)) ?? [(DeadLetter.CallFailed, why)]], false);
        }

        return new DeadLetterReceipt(CallDetails.ParseIds(view.Done), [.. view.Refused.Select(refusal => (refusal.Letter, refusal.Why))], view.More)
        {
            Unlisted = view.Unlisted, Warnings = view.Warnings ?? [],
        };
    }
}
