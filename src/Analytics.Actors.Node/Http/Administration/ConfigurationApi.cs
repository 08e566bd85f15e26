using System.Globalization;
using System.Text.Json.Nodes;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Hosting;
using Analytics.Actors.Node.Hosting.Administration;
using Analytics.Actors.Node.Hosting.Calls;
using Analytics.Actors.Node.Hosting.Reconfiguration;
using Analytics.Actors.Node.Http.Access;
using Analytics.Actors.Node.Http.Peers;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace Analytics.Actors.Node.Http.Administration;

/// <summary>The routes that show, plan and apply configuration versions. The configuration is cluster-wide, so any node can serve them.</summary>
internal static class ConfigurationApi
{
    private const int DeploymentsListed = 50;

    private const string BodyFormat =
        """The request body must be {"text": PIPELINE, "by": USER, "comment": TEXT, "expected": VERSION (default: the current version)}""";

    public static void Map(IEndpointRouteBuilder routes, IAdminAccess admin, IModuleAccess node, NodePeers peers)
    {
        routes.MapGet("/api/v1/config", (HttpRequest request) => Respond(() => ShowAsync(Service(admin), request))).Needs(Right.Read);
        routes.MapGet("/api/v1/deployments", async (CancellationToken cancellation) => JsonResponses.Json(new JsonArray(
            [.. (await Service(admin).ListAsync(cancellation)).Where(version => version.CodeChange is { Length: > 0 }).Take(DeploymentsListed).Select(Line)])))
            .Needs(Right.Read);
        routes.MapPost("/api/v1/config/plan", (HttpRequest request) => Respond(async () =>
        {
            var body = await ReadAsync(request);
            var planned = await Service(admin).PlanAsync(body.Text, request.HttpContext.RequestAborted);
            // Loading code executes it, so a read-only caller gets the plan without the code check.
            var mayLoad = Caller.Of(request.HttpContext).Right >= Right.Steer && request.Query["code"] != "false";
            return Plan(mayLoad ? await CheckCodeAsync(node, peers, body.Text, planned, prepares: false, request.HttpContext.RequestAborted) : planned);
        })).Needs(Right.Read);
        routes.MapPost("/api/v1/config/apply", (HttpRequest request) => Respond(async () =>
        {
            var body = await ReadAsync(request);
            var planned = await CheckCodeAsync(node, peers, body.Text, await Service(admin).PlanAsync(body.Text, request.HttpContext.RequestAborted),
                prepares: true, request.HttpContext.RequestAborted);
            if (planned.IsRefused) return Applied(new AppliedConfiguration(planned, null, null, []));
            // The check of deployed code does not hold for another deployment.
            var expected = body.Expected ?? (node.Options.Code.Deploy ? planned.Current : null);
            return Applied(
                await Service(admin)
                    .ApplyAsync(body.Text, expected, Caller.Of(request.HttpContext).Sign(body.By), body.Comment, request.HttpContext.RequestAborted));
        })).Needs(Right.Steer);
        routes.MapPost("/api/v1/config/code", (HttpRequest request) =>
            Respond(async () => await CodeAsync(node, (await ReadAsync(request)).Text, request.Query["prepare"] == "true"))).Needs(Right.Steer);
    }

    // Asks every shard node to check the pipeline's code. A version is rejected if any node cannot run it.
    private static async Task<PlannedConfiguration> CheckCodeAsync(
        IModuleAccess node, NodePeers peers, string text, PlannedConfiguration planned, bool prepares, CancellationToken cancellation)
    {
        if (planned.IsUnchanged && node.Pipeline.Deployment.Archives.Any())
            return planned with { Warnings = [.. planned.Warnings, "This command does not upload code. For changed code, run \"analytics modules deploy\"."] };
        if (planned.IsRefused || planned.IsUnchanged || !text.Contains("\"code\"", StringComparison.Ordinal)) return planned;
        var others = peers.Running.Where(other => other.Roles.Contains("shard")).Select(other => other.Node).ToList();
        var path = prepares ? "/api/v1/config/code?prepare=true" : "/api/v1/config/code";
        var responses = await Task.WhenAll(
            others.Select(other =>
                peers.SendAsync(other, HttpMethod.Post, path, new JsonObject { ["text"] = text }, NodePeers.LoadLimit, cancellation)))
            .ConfigureAwait(false);
        List<(string Node, JsonObject Body)> reports = [(node.Options.NodeId, await CodeAsync(node, text, prepares).ConfigureAwait(false))];
        reports.AddRange(
            responses.OfType<NodeResponse>().Where(response => response.Status == StatusCodes.Status200OK)
                .Select(response => (response.Node, response.Body.AsObject())));
        var refused = reports.SelectMany(report => CodeReports.Refusals(report.Node, report.Body)).ToList();
        var silent = others.Except(reports.Select(response => response.Node))
            .Select(other => $"Node {other} did not report whether it has the code of the modules.").ToList();
        return planned with { Plan = planned.Plan! with { Refused = refused }, Warnings = [.. planned.Warnings, .. silent] };
    }

    private static async Task<JsonObject> CodeAsync(IModuleAccess node, string text, bool prepares) =>
        CodeReports.ToJson(new CodeCheck(await node.CheckCodeAsync(text, prepares).ConfigureAwait(false), []));

    private static ConfigurationService Service(IAdminAccess node) =>
        node.Admin?.Configurations ?? throw RequestRefusedException.NodeIsStarting();

    public static async Task<IResult> Respond(Func<Task<JsonObject>> work)
    {
        try
        {
            return JsonResponses.Json(await work());
        }
        catch (StoreUnavailableException unavailable)
        {
            throw new RequestRefusedException(StatusCodes.Status503ServiceUnavailable, unavailable.Message);
        }
        catch (Exception refused) when (refused is ConfigurationRefusedException or StoreRefusedException)
        {
            throw new RequestRefusedException(StatusCodes.Status409Conflict, refused.Message);
        }
    }

    /// <summary>Returns the query parameter <c>version</c>, or null.</summary>
    public static long? VersionIn(HttpRequest request) => !request.Query.TryGetValue("version", out var given) ? null
        : long.TryParse(given.ToString(), NumberStyles.None, CultureInfo.InvariantCulture, out var wanted) && wanted > 0 ? wanted
        : throw CommandBody.Refused($"version: value \"{given}\": must be a positive integer");

    private static async Task<JsonObject> ShowAsync(ConfigurationService service, HttpRequest request)
    {
        var number = VersionIn(request);
        var (version, history) = await service.ShowAsync(number, request.HttpContext.RequestAborted);
        if (version is null)
            throw new RequestRefusedException(StatusCodes.Status404NotFound,
                $"Configuration version {number} was not found. The latest version is {history[0].Number}.");
        var shown = Line(version);
        shown["text"] = version.Text;
        shown["current"] = history[0].Number;
        shown["history"] = new JsonArray([.. history.Select(Line)]);
        shown["nodes"] = new JsonArray(
            [.. (await service.NodesAsync(request.HttpContext.RequestAborted)).Select(node =>
                (JsonNode)new JsonObject { ["node"] = node.Node, ["version"] = node.Version })]);
        return shown;
    }

    private static JsonObject Line(ConfigurationVersion version) => new()
    {
        ["version"] = version.Number,
        ["by"] = version.By,
        ["applied"] = version.AppliedMs,
        ["comment"] = version.Comment,
        ["code"] = version.CodeChange,
    };

    public static JsonObject Plan(PlannedConfiguration planned) => new()
    {
        ["current"] = planned.Current,
        ["refused"] = planned.IsRefused,
        ["unchanged"] = planned.IsUnchanged,
        ["problems"] = new JsonArray([.. planned.Problems.Select(problem => (JsonNode)problem.ToString()!)]),
        ["refusals"] = Changes(planned.Plan?.Refused),
        ["changes"] = Changes(planned.Plan?.Changes),
        ["routing"] = new JsonArray(
            [.. (planned.Plan?.Rerouted ?? []).Select(rule => (JsonNode)new JsonObject { ["rule"] = rule.Name, ["from"] = rule.Stored, ["to"] = rule.Given })]),
        ["warnings"] = new JsonArray([.. planned.Warnings.Select(warning => (JsonNode)warning)]),
    };

    private static JsonArray Changes(IReadOnlyList<PlannedChange>? changes) => new([.. (changes ?? []).Select(change => new JsonObject
    {
        ["what"] = change.What, ["change"] = change.Change, ["effect"] = change.Effect, ["destructive"] = change.IsDestructive,
    })]);

    public static JsonObject Applied(AppliedConfiguration applied)
    {
        var response = Plan(applied.Planned);
        response["applied"] = applied.Version is not null;
        response["version"] = applied.Version;
        response["conflict"] = applied.Conflict;
        response["from_offsets"] = new JsonArray([.. applied.Grants.Select(grant => (JsonNode)new JsonObject
        {
            ["topic"] = grant.Partition.Topic, ["partition"] = grant.Partition.Partition, ["incarnation"] = grant.Incarnation,
            ["from"] = grant.Rules[^1].FromOffset,
        })]);
        return response;
    }

    private static Task<(string Text, long? Expected, string By, string Comment)> ReadAsync(HttpRequest request) =>
        CommandBody.ReadAsync(request, BodyFormat, body =>
        body?["text"]?.GetValue<string>() is { } text
            ? (text, body["expected"]?.GetValue<long>(), CommandBody.Text(body, "by", "somebody"), CommandBody.Text(body, "comment", ""))
            : throw CommandBody.Refused(BodyFormat));
}
