using System.Text.Json.Nodes;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Modules.Code.Archives;
using Analytics.Actors.Modules.Code.Assemblies;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Hosting;
using Analytics.Actors.Node.Hosting.Administration;
using Analytics.Actors.Node.Hosting.Deployments;
using Analytics.Actors.Node.Hosting.Diagnostics;
using Analytics.Actors.Node.Hosting.Rehearsals;
using Analytics.Actors.Node.Hosting.Rehearsals.Comparing;
using Analytics.Actors.Node.Http.Access;
using Analytics.Actors.Node.Http.Peers;
using Analytics.Actors.Storage;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Routing;

namespace Analytics.Actors.Node.Http.Administration;

/// <summary>The routes that upload, rehearse, deploy and roll back the code of modules, and the route that shows the state of a deployment.</summary>
internal sealed class DeploymentApi(NodeFacade node, NodePeers peers)
{
    private const string Root = "/api/v1/modules";

    private const string DeployFormat =
        """The request body must be {"text": PIPELINE, "archive": HASH, "by": USER, "comment": TEXT, "expected": VERSION (default: the current version)}""";

    private const string RollbackFormat =
        """The request body must be {"version": VERSION (default: before the last deployment), "by": USER, "comment": TEXT}""";

    private AdminServices Admin => node.Admin ?? throw RequestRefusedException.NodeIsStarting();

    public void Map(IEndpointRouteBuilder routes, ClusterRoutes cluster)
    {
        routes.MapGet($"{Root}/archives", (HttpRequest request) => RespondAsync(request, _ =>
            Task.FromResult(new JsonObject { ["bytes_max"] = CodeArchive.BytesMax, ["platform"] = Platforms.Current }))).Needs(Right.Deploy);
        routes.MapPost($"{Root}/archives", (HttpRequest request) => RespondAsync(request, UploadAsync)).Needs(Right.Deploy)
            .WithMetadata(new RequiredContent(CodeArchive.ContentType));
        routes.MapPost($"{Root}/rehearse", (HttpRequest request) => RespondAsync(request, _ => DeployAsync(request, isRehearsal: true))).Needs(Right.Deploy);
        routes.MapPost($"{Root}/deploy", (HttpRequest request) => RespondAsync(request, _ => DeployAsync(request, isRehearsal: false))).Needs(Right.Deploy);
        routes.MapGet($"{Root}/rollback", (HttpRequest request) => RespondAsync(request, PlanRollbackAsync)).Needs(Right.Deploy);
        routes.MapPost($"{Root}/rollback", (HttpRequest request) => RespondAsync(request, RollBackAsync)).Needs(Right.Deploy);
        MapForPeers(routes, CodePreparation.Route, request => new CodePreparation(node, peers, Admin.Deployments).RespondAsync(request));
        MapForPeers(routes, NodeRehearsals.Route, request => new NodeRehearsals(node, peers, Admin.Deployments).RespondAsync(request));
        cluster.Get(DeploymentView.Route, _ => Task.FromResult<JsonNode>(ApiJson.ToObject(DescribeNode())!), DescribeAsync);
    }

    // The cluster token has only write access, so that its holder cannot deploy.
    private static void MapForPeers(IEndpointRouteBuilder routes, string route, Func<HttpRequest, Task<JsonObject>> respond) =>
        routes.MapPost(route, (HttpRequest request) => ConfigurationApi.Respond(() =>
            Caller.Of(request.HttpContext) is { IsPeer: true } or { Right: Right.Deploy } ? respond(request)
            : throw new RequestRefusedException(StatusCodes.Status403Forbidden, Authorizer.Requires(Right.Deploy)))).Needs(Right.Steer);

    private Task<IResult> RespondAsync(HttpRequest request, Func<HttpRequest, Task<JsonObject>> work) => ConfigurationApi.Respond(async () =>
    {
        if (!node.Options.Code.Deploy) throw new RequestRefusedException(StatusCodes.Status403Forbidden, $"On {node.Options.NodeId}, {CodeCache.NotAllowed}.");
        return await work(request);
    });

    private async Task<JsonObject> UploadAsync(HttpRequest request)
    {
        request.HttpContext.Features.GetRequiredFeature<IHttpMaxRequestBodySizeFeature>().MaxRequestBodySize = CodeArchive.PackedBytesMax;
        try
        {
            var (hash, files, bytes) = await Admin.Deployments.ReceiveAsync(request.Body, request.HttpContext.RequestAborted);
            return new JsonObject { ["archive"] = hash, ["files"] = files, ["bytes"] = bytes };
        }
        catch (BadHttpRequestException large) when (large.StatusCode == StatusCodes.Status413PayloadTooLarge)
        {
            throw new RequestRefusedException(large.StatusCode, $"The code is larger than {CodeArchive.BytesMax >> 20} MB. Remove unused files.");
        }
        catch (Exception wrong) when (wrong is ArchiveRefusedException or PathTooLongException)
        {
            throw CommandBody.Refused(wrong.Message);
        }
        catch (Exception failure) when (failure is (IOException and not BadHttpRequestException) or UnauthorizedAccessException)
        {
            throw new RequestRefusedException(
                StatusCodes.Status507InsufficientStorage, $"{node.Options.NodeId} cannot write the code to {Path.GetTempPath()} (TMPDIR): {failure.Message}");
        }
    }

    private async Task<JsonObject> DeployAsync(HttpRequest request, bool isRehearsal)
    {
        var (text, archive, expected, author, accepted) = await CommandBody.ReadAsync(request, DeployFormat, body =>
            body?["text"]?.GetValue<string>() is { } pipeline && CodePreparation.HashIn(body["archive"]) is { } hash
                ? (pipeline, hash, body["expected"]?.GetValue<long>(), AuthorOf(request, body), AcceptedIn(body))
                : throw CommandBody.Refused(DeployFormat));
        var candidate = await Admin.Deployments.ForDeploymentAsync(text, archive, request.HttpContext.RequestAborted) with { Accepted = accepted };
        return await RunAsync(candidate, expected ?? candidate.Current.Number, author, isRehearsal, request.HttpContext.RequestAborted);
    }

    private static List<string> AcceptedIn(JsonObject body) => [.. (body["accepted"]?.AsArray() ?? []).Select(entry =>
        entry?.GetValue<string>() is { } id && id.All(c => c > ' ') ? id
            : throw CommandBody.Refused("accepted: must be a list of error ids from a rehearsal"))];

    private async Task<JsonObject> PlanRollbackAsync(HttpRequest request)
    {
        var candidate = await Admin.Deployments.ForRollbackAsync(ConfigurationApi.VersionIn(request), request.HttpContext.RequestAborted);
        return ConfigurationApi.Plan(await Admin.Configurations.PlanAsync(candidate.Text, request.HttpContext.RequestAborted));
    }

    private async Task<JsonObject> RollBackAsync(HttpRequest request)
    {
        var (version, expected, author) = await CommandBody.ReadAsync(request, RollbackFormat, body =>
            body is not null && body["version"]?.GetValue<long>() is var number && number is not <= 0
                ? (number, body["expected"]?.GetValue<long>(), AuthorOf(request, body))
                : throw CommandBody.Refused(RollbackFormat));
        var candidate = await Admin.Deployments.ForRollbackAsync(version, request.HttpContext.RequestAborted);
        return await RunAsync(candidate, expected ?? candidate.Current.Number, author, isRehearsal: false, request.HttpContext.RequestAborted);
    }

    private async Task<JsonObject> RunAsync(
        Candidate candidate, long expected, (string By, string Comment) author, bool isRehearsal, CancellationToken cancellation)
    {
        var planned = await Admin.Configurations.PlanAsync(candidate.Text, cancellation);
        var isCurrent = planned.Current == expected && candidate.Current.Number == expected;
        var isUnchanged = isCurrent && planned.IsUnchanged && candidate.Code.HasSameCode(candidate.Current.Deployment);
        var (applied, summary) = (new AppliedConfiguration(planned, null, isCurrent ? null : planned.Current, []), "");
        var prepared = new PreparedNodes([], [], [], []);
        RehearsalReport? report = null;
        if (isCurrent && !planned.IsRefused && !isUnchanged)
        {
            IReadOnlyList<PlannedChange> refused;
            if (isRehearsal) (refused, report) = await new NodeRehearsals(node, peers, Admin.Deployments).RunAsync(candidate, author.By, cancellation);
            else refused = (prepared = await new CodePreparation(node, peers, Admin.Deployments).RunAsync(candidate, author.By, cancellation)).Refused;
            if (refused.Count > 0) (applied, report) = (applied with { Planned = planned with { Plan = planned.Plan! with { Refused = refused } } }, null);
            else if (!isRehearsal)
                (applied, summary) = await Admin.Deployments.CommitAsync(candidate, prepared.Versions, author.By, author.Comment, cancellation);
        }

        // A deployment may follow a rehearsal.
        if (report is null) await RemoveUnusedAsync(candidate.Code.Archive);
        var response = ConfigurationApi.Applied(applied);
        if (isRehearsal) response["rehearsal"] = ApiJson.ToObject(report);
        response["unchanged"] = isUnchanged;
        response["summary"] = summary;
        response["deployed_version"] = (isRehearsal ? candidate.Current.Deployment : candidate.Code).Origin;
        response["changed"] = new JsonArray([.. prepared.Versions.Where(version => version.IsChanged).Select(version => version.Module).Distinct()
            .Select(name => (JsonNode)name)]);
        response["restores"] = candidate.Restores;
        response["loaded"] = new JsonArray([.. prepared.Loaded.Select(name => (JsonNode)name)]);
        response["restarts"] = ApiJson.ToArray(prepared.Restarts);
        response["absent"] = new JsonArray([.. prepared.Absent.Select(name => (JsonNode)name)]);
        return response;
    }

    private async Task RemoveUnusedAsync(string? archive)
    {
        try
        {
            await Admin.Deployments.Store.RemoveUnusedArchivesAsync(archive, CancellationToken.None);
        }
        catch (StoreUnavailableException)
        {
            // The caller must learn the outcome of the deployment. The next upload removes the archives.
        }
    }

    private static (string By, string Comment) AuthorOf(HttpRequest request, JsonObject body) =>
        (Caller.Of(request.HttpContext).Sign(CommandBody.Text(body, "by", "somebody")), CommandBody.Text(body, "comment", ""));

    private NodeDeploymentView DescribeNode()
    {
        var deployments = node.Admin?.Deployments;
        var outages = node.Calls?.Outages ?? [];
        var modules =
            from module in node.Pipeline.Callables
            let status = node.Calls?.StatusOf(module.Name) ?? default
            let outage = outages.FirstOrDefault(outage => outage.Module == module.Name && (outage.IsSuspended || status.Failures > 0))
            select new CodeCallsView(
                module.Name, status.Successes, status.Failures, outage is null ? null : SuspensionLog.Shorten(outage.LastError), status.RepeatedCalls,
                status.FailedCalls, deployments?.Rollback.IsInFirstBatch(module.Name) == true);
        return new NodeDeploymentView(
            node.Options.NodeId, node.ReadConditions().ConfigurationVersion, [.. modules], [.. deployments?.Rehearsals.Progress ?? []],
            deployments?.Rollback.IsComparing == true);
    }

    private async Task<JsonNode> DescribeAsync(ClusterResponses responses, HttpRequest request)
    {
        var (store, cancellation) = (Admin.Deployments.Store, request.HttpContext.RequestAborted);
        // A rollback ends a trial, so this order never shows a module as neither on trial nor rolled back.
        var trials = await store.ReadTrialsAsync(cancellation);
        var deployment = await store.ReadDeploymentAsync(cancellation);
        var view = ApiJson.ToObject(new DeploymentView(
            await store.ReadConfigurationNumberAsync(cancellation), deployment.Origin, deployment.Archive, [.. trials.Select(Describe)],
            [.. deployment.Notices.Select(notice => new RollbackView(notice.Module, notice.Text))], Nodes: []))!;
        // A node of a later release may report more fields.
        view["nodes"] = new JsonArray([.. responses.Received.Select(response => response.Body.DeepClone())]);
        return view;
    }

    private TrialView Describe(CodeTrial trial) => new(trial.Module, trial.Version, trial.PreviousVersion > 0, trial.HasWorked)
    {
        Dependents = [.. RehearsalScope.WithDependents(node.Pipeline, [trial.Module]).Skip(1).Select(module => module.Name)],
    };
}
