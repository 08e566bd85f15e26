using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Engine.Checkpoints;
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
        routes.MapGet($"{Root}/groups", async (HttpRequest request) => JsonResponses.Json(await GroupAsync(node, request))).Needs(Right.Read);
        routes.MapGet($"{Root}/{{id}}", (string id, HttpRequest request) => ShowAsync(node, id, request)).Needs(Right.Read);
        routes.MapPost($"{Root}/replay",
            async (HttpRequest request) => JsonResponses.Json(await ExecuteAsync(node, peers, request, DeadLetterState.Replayed)))
            .Needs(Right.Steer);
        routes.MapPost($"{Root}/discard",
            async (HttpRequest request) => JsonResponses.Json(await ExecuteAsync(node, peers, request, DeadLetterState.Discarded)))
            .Needs(Right.Steer);
    }

    private static async Task<JsonNode> ListAsync(IAdminAccess node, HttpRequest request)
    {
        var limit = JsonResponses.Limit(request, 100);
        var filter = Filter(request);
        // A skipped call only repeats what the dead letter of its dependency says.
        filter = filter with { OmitsSkipped = filter is { Reason: null, Module: null }, SearchesLists = true };
        DeadLetterId? after = null;
        if (request.Query.TryGetValue("after", out var given)) after = Id(given.ToString(), "after");
        var deadLetters = await Service(node).ListAsync(filter, after, limit, request.HttpContext.RequestAborted);
        return new JsonArray([.. deadLetters.Select(deadLetter => (JsonNode)View(deadLetter))]);
    }

    private static async Task<JsonNode> GroupAsync(IAdminAccess node, HttpRequest request)
    {
        var groups = await Calls(node).GroupAsync(Filter(request), JsonResponses.Limit(request, 100), request.HttpContext.RequestAborted);
        return ApiJson.ToArray(groups.Select(group => CallGroupView.Of(group, node.Pipeline)));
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
        if (deadLetter.DeadLetter.Call is null) view["not_replayable"] = service.CheckReplay(deadLetter.DeadLetter);
        else FailedCallView.AddTo(view, await Calls(node).OpenAsync(deadLetter, node.Pipeline, request.HttpContext.RequestAborted));
        return JsonResponses.Json(view);
    }

    private static async Task<JsonNode> ExecuteAsync(IAdminAccess node, NodePeers peers, HttpRequest request, DeadLetterState state)
    {
        var body = await CommandBody.ReadAsync(
            request, "The request body is invalid", body => body ?? throw new JsonException("Expected a JSON object."));
        string[] known = ["ids", "by", "limit", "all", "topic", "reason", "station", "since", "until", "module", "with_handler", "calls_only"];
        if (body.Select(field => field.Key).FirstOrDefault(name => !known.Contains(name)) is { } unknown)
            throw CommandBody.Refused($"{unknown}: unknown field. Valid fields: {string.Join(", ", known)}");
        var by = Text(body, "by") ?? throw CommandBody.Refused("by: is required and must name the user who makes the request");
        if (by.Length == 0 || by.Length > Caller.Of(request.HttpContext).MaxByLength || by.Any(c => char.IsControl(c) || char.IsSurrogate(c)))
            throw CommandBody.Refused("by: must be 1 to 200 characters without control characters");
        var filter = Filter(name => name == "state" ? "open" : Text(body, name));
        IReadOnlyList<DeadLetterId>? ids = null;
        var limit = 0;
        if (body["ids"] is { } given)
        {
            if (given is not JsonArray { Count: > 0 and <= 1_000 } list) throw CommandBody.Refused("ids: must be a list of 1 to 1000 ids, such as [\"3-17\"]");
            if (filter != new DeadLetterFilter(State: DeadLetterState.Open)) throw CommandBody.Refused("ids: cannot be combined with a filter");
            ids = list.Select(id => Id(id is JsonValue value && value.TryGetValue(out string? text) ? text : id?.ToJsonString() ?? "null", "ids")).ToList();
        }
        else if (filter == new DeadLetterFilter(State: DeadLetterState.Open) && !IsSet(body, "all"))
        {
            throw CommandBody.Refused("Select dead letters with \"ids\", a filter (topic, reason, module, station, since, until), or \"all\": true.");
        }

        if (body["limit"] is { } most && !(most is JsonValue number && number.TryGetValue(out limit) && limit is >= 1 and <= JsonResponses.MaxItems))
            throw CommandBody.Refused($"limit: must be a number from 1 to {JsonResponses.MaxItems}");
        // A module that was removed can still have dead letters.
        if (filter.Module is { } module && !node.Pipeline.Modules.ContainsKey(module)
            && await Calls(node).GroupAsync(new DeadLetterFilter { Module = module }, 1, CancellationToken.None) is [])
            throw CommandBody.Refused($"module: value \"{module}\": unknown module{NearestName.Suggest(module, [.. node.Pipeline.Modules.Keys])}");
        var command = new DeadLetterRequest(state, ids, filter, ids is null && limit > 0 ? limit : null, Caller.Of(request.HttpContext).Sign(by))
        {
            WithHandler = IsSet(body, "with_handler"),
        };
        var forwarder = ClusterRoutes.IsForNode(request) ? null : new DeadLetterForwarder(peers, request.Path, request.HttpContext.RequestAborted);
        // Records are processed even if the client disconnects. Calls can take hours, so the operator must be able to stop them.
        var records = IsSet(body, "calls_only") ? DeadLetterReceipt.Empty
            : await Service(node).ExecuteAsync(command, forwarder is null ? null : forwarder.RecordsAsync, CancellationToken.None);
        command = command with { Limit = command.Limit - records.Done.Count };
        var calls = command.Limit == 0
            ? DeadLetterReceipt.Empty with { More = (await Calls(node).GroupAsync(filter, 1, CancellationToken.None)).Count > 0 }
            : await Calls(node).ExecuteAsync(command, forwarder is null ? null : forwarder.CallsAsync, request.HttpContext.RequestAborted);
        return ApiJson.ToObject(new ReceiptView(
            Name(state), [.. records.Done.Concat(calls.Done).Select(id => $"{id}")],
            [.. records.Refused.Concat(calls.Refused).Select(refusal => new RefusalView(refusal.Id, refusal.Why))], records.More || calls.More,
            calls.Unlisted, calls.Warnings is [] ? null : calls.Warnings))!;
    }

    private static FailedCallService Calls(IAdminAccess node) => node.Admin?.FailedCalls ?? throw RequestRefusedException.NodeIsStarting();

    private static bool IsSet(JsonObject body, string name) => body[name]?.GetValueKind() == JsonValueKind.True;

    private static DeadLetterFilter Filter(HttpRequest request) => Filter(name => request.Query.TryGetValue(name, out var value) ? value.ToString() : null);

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
        }) { Module = Named(given, "module") };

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
        var view = new JsonObject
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
        if (deadLetter.Call is not { } call) return view;
        view["module"] = call.Module;
        view["batch_id"] = call.Batch.Length == 0 ? null : call.Batch;
        view["version"] = call.Version.Length == 0 ? null : call.Version;
        view["calls"] = call.Count;
        view["causes"] = ApiJson.ToArray(call.Causes.Select(id => $"{id}"));
        return view;
    }
}
