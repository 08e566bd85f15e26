using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Node.Hosting.Administration;
using Analytics.Actors.Node.Http.Peers;
using Microsoft.AspNetCore.Http;

namespace Analytics.Actors.Node.Http.Administration;

/// <summary>Sends a part of a request to replay or discard dead letters to the node that must execute it.</summary>
/// <param name="aborted">Signals that the client has disconnected.</param>
internal sealed class DeadLetterForwarder(NodePeers peers, string path, CancellationToken aborted)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1);

    public async Task<DeadLetterReceipt?> RecordsAsync(string owner, DeadLetterRequest request) =>
        ReceiptOf(await peers.SendAsync(owner, HttpMethod.Post, path, BodyOf(request), ClusterRoutes.CommandTimeout, CancellationToken.None), request);

    public async Task<DeadLetterReceipt?> CallsAsync(string owner, DeadLetterRequest request)
    {
        var body = BodyOf(request);
        body["calls_only"] = true;
        body["with_handler"] = request.WithHandler;
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(aborted);
        var response = peers.SendAsync(owner, HttpMethod.Post, path, body, Timeout.InfiniteTimeSpan, stop.Token);
        // A replay has no time limit, and a machine that has lost power closes no connection.
        while (await Task.WhenAny(response, Task.Delay(PollInterval, CancellationToken.None)) != response)
        {
            if (peers.Rows.Any(row => row.Entry.Node == owner && !row.IsGone)) continue;
            await stop.CancelAsync();
            return null;
        }

        return ReceiptOf(await response, request);
    }

    private static JsonObject BodyOf(DeadLetterRequest request)
    {
        if (request.Ids is { } ids) return new JsonObject { ["by"] = request.By, ["ids"] = ApiJson.ToArray(ids.Select(id => $"{id}")) };
        var filter = request.Filter;
        return new JsonObject
        {
            ["by"] = request.By, ["all"] = true, ["limit"] = request.Limit, ["topic"] = filter.Topic, ["reason"] = filter.Reason, ["module"] = filter.Module,
            ["station"] = filter.Station, ["since"] = Time(filter.SinceMs), ["until"] = Time(filter.UntilMs),
        };

        static string? Time(long? ms) => ms is { } given ? DateTimeOffset.FromUnixTimeMilliseconds(Math.Max(0, given)).ToString("O") : null;
    }

    private static DeadLetterReceipt? ReceiptOf(NodeResponse? response, DeadLetterRequest request)
    {
        if (response is null) return null;
        if (response.Status != StatusCodes.Status200OK)
        {
            var why = $"Node {response.Node} returned an error: {response.Body["error"]}";
            return new DeadLetterReceipt([], [.. request.Ids?.Select(id => ($"{id}", why)) ?? [(DeadLetter.CallFailed, why)]], false);
        }

        var view = ApiJson.Read<ReceiptView>(response.Body);
        return new DeadLetterReceipt(CallDetails.ParseIds(view.Done), [.. view.Refused.Select(refusal => (refusal.Letter, refusal.Why))], view.More)
        {
            Unlisted = view.Unlisted, Warnings = view.Warnings ?? [],
        };
    }
}

/// <summary>The response to a replay or a discard. See <see cref="DeadLetterReceipt"/>.</summary>
internal sealed record ReceiptView(
    string State, IReadOnlyList<string> Done, IReadOnlyList<RefusalView> Refused, bool More,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)] int Unlisted,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)] IReadOnlyList<string>? Warnings);

internal sealed record RefusalView(string Letter, string Why);
