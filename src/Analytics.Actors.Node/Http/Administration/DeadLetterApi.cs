using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Checkpoints;
using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Hosting;
using Analytics.Actors.Node.Hosting.Administration;
using Analytics.Actors.Node.Http.Access;
using Analytics.Actors.Node.Http.Peers;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace Analytics.Actors.Node.Http.Administration;

/// <summary>The dead-letter routes for the whole cluster. Queries read the store. Commands are forwarded to the nodes that own the shards.</summary>
internal static class DeadLetterApi
{
    private const string Root = "/api/v1/dead-letters";
    private const int MaxTextLength = 1_000;

    public static void Map(IEndpointRouteBuilder routes, IAdminAccess node, NodePeers peers)
    {
        routes.MapGet(Root, async (HttpRequest request) => JsonResponses.Json(await ListAsync(node, request))).Needs(Right.Read);
        routes.MapGet($"{Root}/{{id}}", (string id, HttpRequest request) => ShowAsync(node, id, request)).Needs(Right.Read);
        routes.MapPost($"{Root}/replay",
            async (HttpRequest request) => JsonResponses.Json(await ExecuteAsync(node, peers, request, DeadLetterState.Replayed)))
            .Needs(Right.Admin);
        routes.MapPost($"{Root}/discard",
            async (HttpRequest request) => JsonResponses.Json(await ExecuteAsync(node, peers, request, DeadLetterState.Discarded)))
            .Needs(Right.Admin);
    }

    private static async Task<JsonNode> ListAsync(IAdminAccess node, HttpRequest request)
    {
        var limit = JsonResponses.Limit(request, 100);
        var filter = Filter(name => request.Query.TryGetValue(name, out var value) ? value.ToString() : null);
        DeadLetterId? after = null;
        if (request.Query.TryGetValue("after", out var given)) after = Id(given.ToString(), "after");
        var deadLetters = await Service(node).ListAsync(filter, after, limit, request.HttpContext.RequestAborted);
        return new JsonArray([.. deadLetters.Select(deadLetter => (JsonNode)View(deadLetter))]);
    }

    private static async Task<IResult> ShowAsync(IAdminAccess node, string text, HttpRequest request)
    {
        var id = Id(text, "id");
        var service = Service(node);
        if (await service.FindAsync(id, request.HttpContext.RequestAborted) is not { } deadLetter)
            return JsonResponses.Error(StatusCodes.Status404NotFound, $"Dead letter {id} does not exist or has expired.");
        var view = View(deadLetter);
        view["record_timestamp"] = deadLetter.DeadLetter.RecordTimestampMs;
        view["crc32c"] = deadLetter.DeadLetter.Checksum;
        view["kept"] = deadLetter.DeadLetter.Bytes.Length;
        view["bytes"] = Convert.ToBase64String(deadLetter.DeadLetter.Bytes.Span);
        view["not_replayable"] = service.CheckReplay(deadLetter.DeadLetter);
        return JsonResponses.Json(view);
    }

    private static async Task<JsonNode> ExecuteAsync(IAdminAccess node, NodePeers peers, HttpRequest request, DeadLetterState state)
    {
        var body = await CommandBody.ReadAsync(
            request, "The request body is invalid", body => body ?? throw new JsonException("Expected a JSON object."));
        string[] known = ["ids", "by", "limit", "all", "topic", "reason", "station", "since", "until"];
        if (body.Select(field => field.Key).FirstOrDefault(name => !known.Contains(name)) is { } unknown)
            throw CommandBody.Refused($"{unknown}: unknown field. Valid fields: {string.Join(", ", known)}");
        var by = Text(body, "by") ?? throw CommandBody.Refused("by: is required and must name the user who makes the request");
        if (by.Length == 0 || by.Length > Caller.Of(request.HttpContext).MaxByLength || by.Any(c => char.IsControl(c) || char.IsSurrogate(c)))
            throw CommandBody.Refused("by: must be 1 to 200 characters without control characters");
        var filter = Filter(name => name == "state" ? "open" : Text(body, name));
        IReadOnlyList<DeadLetterId>? ids = null;
        var limit = 1_000;
        if (body["ids"] is { } given)
        {
            if (given is not JsonArray { Count: > 0 and <= 1_000 } list) throw CommandBody.Refused("ids: must be a list of 1 to 1000 ids, such as [\"3-17\"]");
            if (filter != new DeadLetterFilter(State: DeadLetterState.Open)) throw CommandBody.Refused("ids: cannot be combined with a filter");
            ids = list.Select(id => Id(id is JsonValue value && value.TryGetValue(out string? text) ? text : id?.ToJsonString() ?? "null", "ids")).ToList();
        }
        else if (filter == new DeadLetterFilter(State: DeadLetterState.Open) && !(body["all"] is JsonValue all && all.TryGetValue(out bool isAll) && isAll))
        {
            throw CommandBody.Refused("Select dead letters with \"ids\", a filter (topic, reason, station, since, until), or \"all\": true.");
        }

        if (body["limit"] is { } most && !(most is JsonValue number && number.TryGetValue(out limit) && limit is >= 1 and <= JsonResponses.MaxItems))
            throw CommandBody.Refused($"limit: must be a number from 1 to {JsonResponses.MaxItems}");
        // A command that has started runs to completion, even if the client disconnects.
        by = Caller.Of(request.HttpContext).Sign(by);
        DeadLetterForward? forward = ClusterRoutes.IsForNode(request) ? null : (owner, command) => ForwardAsync(peers, request.Path, owner, command);
        var receipt = await Service(node).ExecuteAsync(new DeadLetterRequest(state, ids, filter, limit, by), forward, CancellationToken.None);
        return new JsonObject
        {
            ["state"] = Name(state),
            ["done"] = new JsonArray([.. receipt.Done.Select(id => (JsonNode)id.ToString())]),
            ["refused"] =
                new JsonArray([.. receipt.Refused.Select(refusal => (JsonNode)new JsonObject { ["letter"] = refusal.Id, ["why"] = refusal.Why })]),
            ["more"] = receipt.More,
        };
    }

    private static async Task<DeadLetterReceipt?> ForwardAsync(NodePeers peers, string path, string owner, DeadLetterRequest command)
    {
        var ids = command.Ids!.Select(id => (JsonNode)id.ToString()).ToArray();
        var body = new JsonObject { ["ids"] = new JsonArray(ids), ["by"] = command.By };
        if (await peers.SendAsync(owner, HttpMethod.Post, path, body, ClusterRoutes.CommandTimeout, CancellationToken.None) is not { } response) return null;
        if (response.Status != StatusCodes.Status200OK)
            return new DeadLetterReceipt([], [.. command.Ids!.Select(id => ($"{id}", $"Node {owner} returned an error: {response.Body["error"]}"))], false);
        return new DeadLetterReceipt(
            [.. (response.Body["done"] as JsonArray ?? []).Select(id => Id($"{id}", "done"))],
            [.. (response.Body["refused"] as JsonArray ?? []).Select(refusal => ($"{refusal?["letter"]}", $"{refusal?["why"]}"))], false);
    }

    /// <exception cref="RequestRefusedException">The node is starting.</exception>
    internal static DeadLetterService Service(IAdminAccess node) =>
        node.Admin?.DeadLetters ?? throw RequestRefusedException.NodeIsStarting();

    private static DeadLetterFilter Filter(Func<string, string?> given) => new(
        Named(given, "topic"), Named(given, "reason"), Named(given, "station"), Time(given, "since"), Time(given, "until"),
        given("state") switch
        {
            null or "open" => DeadLetterState.Open,
            "replayed" => DeadLetterState.Replayed,
            "discarded" => DeadLetterState.Discarded,
            "all" => null,
            var other => throw CommandBody.Refused($"state: value \"{other}\": must be open, replayed, discarded or all"),
        });

    private static string? Named(Func<string, string?> given, string name)
    {
        if (given(name) is not { } text) return null;
        if (text.Length is 0 or > MaxTextLength) throw CommandBody.Refused($"{name}: must be 1 to {MaxTextLength} characters");
        // No dead letter contains an unpaired surrogate. Only a station id may contain control characters.
        var isText = Encoding.UTF8.GetString(Encoding.UTF8.GetBytes(text)) == text && (name == "station" || !text.Any(char.IsControl));
        return isText ? text : throw CommandBody.Refused($"{name}: contains invalid characters");
    }

    /// <summary>A time with a zone (else UTC), or a span before now, as ms since 1970 UTC.</summary>
    private static long? Time(Func<string, string?> given, string name)
    {
        if (given(name) is not { } text) return null;
        if (DurationText.TryParse(text, out var spanMs)) return DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() - spanMs;
        return DateTimeOffset.TryParse(text, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var time)
            ? time.ToUnixTimeMilliseconds()
            : throw CommandBody.Refused(
                $"{name}: value \"{text}\": must be a time such as 2025-11-04T10:00:00+08:00 (UTC if no offset is given), or an age such as 2h");
    }

    private static string? Text(JsonObject body, string name) => body[name] switch
    {
        null => null,
        JsonValue value when value.TryGetValue(out string? text) => text,
        _ => throw CommandBody.Refused($"{name}: must be a string"),
    };

    private static DeadLetterId Id(string text, string name) =>
        DeadLetterId.TryParse(text, out var id) ? id : throw CommandBody.Refused($"{name}: value \"{text}\": must be the id of a dead letter, such as 3-17");

    private static string Name(DeadLetterState state) => state.ToString().ToLowerInvariant();

    private static JsonObject View(StoredDeadLetter stored)
    {
        var deadLetter = stored.DeadLetter;
        return new JsonObject
        {
            ["id"] = stored.Id.ToString(),
            ["state"] = Name(stored.State),
            ["topic"] = deadLetter.Source.Topic,
            ["partition"] = deadLetter.Source.Partition,
            ["incarnation"] = deadLetter.Source.Incarnation,
            ["offset"] = deadLetter.Offset,
            ["index"] = deadLetter.Index,
            ["station"] = deadLetter.Station.Length == 0 ? null : deadLetter.Station,
            ["reason"] = deadLetter.Reason.Code,
            ["detail"] = deadLetter.Reason.Detail,
            ["holds"] = deadLetter.Form.ToString().ToLowerInvariant(),
            ["length"] = deadLetter.Length,
            ["timestamp"] = deadLetter.TimeMs,
            ["replay_of"] = deadLetter.ReplayOf?.ToString(),
            ["changed_by"] = stored.State == DeadLetterState.Open ? null : stored.ChangedBy,
            ["changed"] = stored.State == DeadLetterState.Open ? null : stored.ChangedMs,
        };
    }
}
