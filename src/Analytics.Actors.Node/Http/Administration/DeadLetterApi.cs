using System.Globalization;
using System.Text;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Node.Hosting;
using Analytics.Actors.Node.Hosting.Administration;
using Analytics.Actors.Node.Http.Contract;
using Analytics.Actors.Node.Http.Peers;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace Analytics.Actors.Node.Http.Administration;

/// <summary>The dead-letter routes for the whole cluster. Queries read the store. Commands are forwarded to the nodes that own the shards.</summary>
internal static class DeadLetterApi
{
    private const int MaxTextLength = 1_000;

    public static void Map(IEndpointRouteBuilder routes, IAdminAccess node, NodePeers peers)
    {
        routes.Serve(ApiRoutes.DeadLetters.List, request => ListAsync(node, request));
        routes.Serve(ApiRoutes.DeadLetters.Groups, request => GroupAsync(node, request));
        routes.Serve(ApiRoutes.DeadLetters.Show, request => ShowAsync(node, request));
        ServeCommand(ApiRoutes.DeadLetters.Replay, DeadLetterState.Replayed);
        ServeCommand(ApiRoutes.DeadLetters.Discard, DeadLetterState.Discarded);

        void ServeCommand(PostRoute<DeadLetterOrder, ReceiptView> route, DeadLetterState state) => routes.Serve(route, (request, order) =>
        {
            var forwarder = ClusterRoutes.IsForNode(request) ? null : new DeadLetterForwarder(peers, route, request.HttpContext.RequestAborted);
            return ExecuteAsync(node, forwarder, request, order, state);
        });
    }

    private static async Task<List<DeadLetterView>> ListAsync(IAdminAccess node, HttpRequest request)
    {
        var limit = JsonResponses.Limit(request);
        var filter = Filter(request);
        // A skipped call only repeats what the dead letter of its dependency says.
        filter = filter with { OmitsSkipped = filter is { Reason: null, Module: null }, SearchesLists = true };
        DeadLetterId? after = null;
        if (request.Query.TryGetValue("after", out var given)) after = Id(given.ToString(), "after");
        var deadLetters = await Service(node).ListAsync(filter, after, limit, request.HttpContext.RequestAborted);
        return [.. deadLetters.Select(View)];
    }

    private static async Task<List<CallGroupView>> GroupAsync(IAdminAccess node, HttpRequest request)
    {
        var groups = await Calls(node).GroupAsync(Filter(request), JsonResponses.Limit(request), request.HttpContext.RequestAborted);
        return [.. groups.Select(group => FailedCallViews.Of(group, node.Pipeline))];
    }

    private static async Task<DeadLetterDetailsView> ShowAsync(IAdminAccess node, HttpRequest request)
    {
        var id = Id($"{request.RouteValues["id"]}", "id");
        var service = Service(node);
        var stored = await service.FindAsync(id, request.HttpContext.RequestAborted)
            ?? throw new RequestRefusedException(StatusCodes.Status404NotFound, $"Dead letter {id} does not exist or has expired.");
        var deadLetter = stored.DeadLetter;
        var view = new DeadLetterDetailsView(View(stored))
        {
            RecordTimestamp = deadLetter.RecordTimestampMs, Crc32c = deadLetter.Checksum, Kept = deadLetter.Bytes.Length, Bytes = deadLetter.Bytes,
        };
        return deadLetter.Call is null
            ? view with { NotReplayable = service.CheckReplay(deadLetter) }
            : FailedCallViews.WithInput(view, await Calls(node).OpenAsync(stored, node.Pipeline, request.HttpContext.RequestAborted));
    }

    private static async Task<ReceiptView> ExecuteAsync(
        IAdminAccess node, DeadLetterForwarder? forwarder, HttpRequest request, DeadLetterOrder order, DeadLetterState state)
    {
        if (order.UnknownFields?.Keys.FirstOrDefault() is { } unknown)
        {
            var known = ApiJson.Options.GetTypeInfo(typeof(DeadLetterOrder)).Properties.Where(field => !field.IsExtensionData).Select(field => field.Name);
            throw CommandBody.Refused($"{unknown}: unknown field. Valid fields: {string.Join(", ", known)}");
        }

        var by = CommandBody.Author(request, order.By);
        var filter = Filter(order, DeadLetterState.Open);
        var hasFilter = filter != new DeadLetterFilter(State: DeadLetterState.Open);
        if (order.Ids is { Count: 0 or > 1_000 }) throw CommandBody.Refused("ids: must be a list of 1 to 1000 ids, such as [\"3-17\"]");
        if (order.Ids is not null && hasFilter) throw CommandBody.Refused("ids: cannot be combined with a filter");
        if (order is { Ids: null, All: false } && !hasFilter)
            throw CommandBody.Refused("Select dead letters with \"ids\", a filter (topic, reason, module, station, since, until), or \"all\": true.");
        if (order.Limit is < 1 or > ListLimit.Largest) throw CommandBody.Refused($"limit: must be a number from 1 to {ListLimit.Largest}");
        var ids = order.Ids?.Select(id => Id(id ?? "null", "ids")).ToList();
        // A module that was removed can still have dead letters.
        if (filter.Module is { } module && !node.Pipeline.Modules.ContainsKey(module)
            && await Calls(node).GroupAsync(new DeadLetterFilter { Module = module }, 1, CancellationToken.None) is [])
            throw CommandBody.Refused($"module: value \"{module}\": unknown module{NearestName.Suggest(module, [.. node.Pipeline.Modules.Keys])}");
        var command = new DeadLetterRequest(state, ids, filter, ids is null ? order.Limit : null, by) { WithHandler = order.WithHandler };
        // Records are processed even if the client disconnects. Calls can take hours, so the operator must be able to stop them.
        var records = order.CallsOnly ? DeadLetterReceipt.Empty
            : await Service(node).ExecuteAsync(command, forwarder is null ? null : forwarder.RecordsAsync, CancellationToken.None);
        command = command with { Limit = command.Limit - records.Done.Count };
        var calls = command.Limit == 0
            ? DeadLetterReceipt.Empty with { More = (await Calls(node).GroupAsync(filter, 1, CancellationToken.None)).Count > 0 }
            : await Calls(node).ExecuteAsync(command, forwarder is null ? null : forwarder.CallsAsync, request.HttpContext.RequestAborted);
        return new ReceiptView(
            Name(state), [.. records.Done.Concat(calls.Done).Select(id => $"{id}")],
            [.. records.Refused.Concat(calls.Refused).Select(refusal => new RefusalView(refusal.Id, refusal.Why))], records.More || calls.More,
            calls.Unlisted, calls.Warnings is [] ? null : calls.Warnings);
    }

    private static FailedCallService Calls(IAdminAccess node) => node.Admin?.FailedCalls ?? throw RequestRefusedException.NodeIsStarting();

    /// <exception cref="RequestRefusedException">The node is starting.</exception>
    internal static DeadLetterService Service(IAdminAccess node) =>
        node.Admin?.DeadLetters ?? throw RequestRefusedException.NodeIsStarting();

    private static DeadLetterFilter Filter(HttpRequest request)
    {
        var selection = new DeadLetterOrder("")
        {
            Topic = Given("topic"), Reason = Given("reason"), Station = Given("station"), Module = Given("module"), Since = Given("since"),
            Until = Given("until"),
        };
        return Filter(selection, Given("state") switch
        {
            null or "open" => DeadLetterState.Open,
            "replayed" => DeadLetterState.Replayed,
            "discarded" => DeadLetterState.Discarded,
            "all" => null,
            var other => throw CommandBody.Refused($"state: value \"{other}\": must be open, replayed, discarded or all"),
        });

        string? Given(string name) => request.Query[name];
    }

    private static DeadLetterFilter Filter(DeadLetterOrder given, DeadLetterState? state) => new(
        Named(given.Topic, "topic"), Named(given.Reason, "reason"), Named(given.Station, "station"), Time(given.Since, "since"), Time(given.Until, "until"),
        state) { Module = Named(given.Module, "module") };

    private static string? Named(string? text, string name)
    {
        if (text is null) return null;
        if (text.Length is 0 or > MaxTextLength) throw CommandBody.Refused($"{name}: must be 1 to {MaxTextLength} characters");
        // No dead letter contains an unpaired surrogate. Only a station id may contain control characters.
        var isText = Encoding.UTF8.GetString(Encoding.UTF8.GetBytes(text)) == text && (name == "station" || !text.Any(char.IsControl));
        return isText ? text : throw CommandBody.Refused($"{name}: contains invalid characters");
    }

    /// <summary>A time with a zone (else UTC), or a span before now, as ms since 1970 UTC.</summary>
    private static long? Time(string? text, string name)
    {
        if (text is null) return null;
        if (DurationText.TryParse(text, out var spanMs)) return DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() - spanMs;
        return DateTimeOffset.TryParse(text, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var time)
            ? time.ToUnixTimeMilliseconds()
            : throw CommandBody.Refused(
                $"{name}: value \"{text}\": must be a time such as 2025-11-04T10:00:00+08:00 (UTC if no offset is given), or an age such as 2h");
    }

    private static DeadLetterId Id(string text, string name) =>
        DeadLetterId.TryParse(text, out var id) ? id : throw CommandBody.Refused($"{name}: value \"{text}\": must be the id of a dead letter, such as 3-17");

    private static string Name(DeadLetterState state) => state.ToString().ToLowerInvariant();

    private static DeadLetterView View(StoredDeadLetter stored)
    {
        var deadLetter = stored.DeadLetter;
        var call = deadLetter.Call;
        return new DeadLetterView
        {
            Id = stored.Id.ToString(),
            State = Name(stored.State),
            Topic = deadLetter.Source.Topic,
            Partition = deadLetter.Source.Partition,
            Incarnation = deadLetter.Source.Incarnation,
            Offset = deadLetter.Offset,
            Index = deadLetter.Index,
            Station = deadLetter.Station.Length == 0 ? null : deadLetter.Station,
            Reason = deadLetter.Reason.Code,
            Detail = deadLetter.Reason.Detail,
            Holds = deadLetter.Form.ToString().ToLowerInvariant(),
            Length = deadLetter.Length,
            Timestamp = deadLetter.TimeMs,
            ReplayOf = deadLetter.ReplayOf?.ToString(),
            ChangedBy = stored.State == DeadLetterState.Open ? null : stored.ChangedBy,
            Changed = stored.State == DeadLetterState.Open ? null : stored.ChangedMs,
            Module = call?.Module,
            BatchId = call?.Batch is { Length: > 0 } batch ? batch : null,
            Version = call?.Version is { Length: > 0 } version ? version : null,
            Calls = call?.Count,
            Causes = call?.Causes.Select(id => $"{id}").ToList(),
        };
    }
}
