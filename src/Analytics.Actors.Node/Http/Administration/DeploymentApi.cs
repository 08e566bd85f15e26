using System.Text.Json.Nodes;
using Analytics.Actors.Core.Checkpoints;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Hosting;
using Analytics.Actors.Node.Hosting.Administration;
using Analytics.Actors.Node.Hosting.Deployments;
using Analytics.Actors.Node.Hosting.Diagnostics;
using Analytics.Actors.Node.Http.Access;
using Analytics.Actors.Node.Http.Peers;
using Analytics.Actors.Node.Modules.Archives;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Routing;

namespace Analytics.Actors.Node.Http.Administration;

/// <summary>The routes that upload, deploy and roll back the code of modules, and the route that shows the state of a deployment.</summary>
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
        routes.MapPost($"{Root}/archives", (HttpRequest request) => RespondAsync(request, UploadAsync)).Needs(Right.Deploy)
            .WithMetadata(new RequiredContent(CodeArchive.ContentType));
        routes.MapPost($"{Root}/deploy", (HttpRequest request) => RespondAsync(request, DeployAsync)).Needs(Right.Deploy);
        routes.MapPost($"{Root}/rollback", (HttpRequest request) => RespondAsync(request, RollBackAsync)).Needs(Right.Deploy);
        routes.MapPost(CodePreparation.Route, (HttpRequest request) => ConfigurationApi.Respond(() =>
            // The cluster token has only write access, so that its holder cannot deploy.
            Caller.Of(request.HttpContext) is { IsPeer: true } or { Right: Right.Deploy }
                ? new CodePreparation(node, peers, Admin.Deployments).RespondAsync(request)
                : throw new RequestRefusedException(StatusCodes.Status403Forbidden, Authorizer.Requires(Right.Deploy)))).Needs(Right.Admin);
        cluster.Get("/api/v1/deployment", _ => Task.FromResult<JsonNode>(DescribeNode()), DescribeAsync);
    }

    private Task<IResult> RespondAsync(HttpRequest request, Func<HttpRequest, Task<JsonObject>> work) => ConfigurationApi.Respond(async () =>
    {
        if (!node.Options.Code.Deploy) throw new RequestRefusedException(StatusCodes.Status403Forbidden, $"On {node.Options.NodeId}, {CodeCache.NotAllowed}.");
        await Admin.Deployments.RequireUpgradeAsync(request.HttpContext.RequestAborted);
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

    private async Task<JsonObject> DeployAsync(HttpRequest request)
    {
        var (text, archive, expected, author) = await CommandBody.ReadAsync(request, DeployFormat, body =>
            body?["text"]?.GetValue<string>() is { } pipeline && CodePreparation.HashIn(body["archive"]) is { } hash
                ? (pipeline, hash, body["expected"]?.GetValue<long>(), AuthorOf(request, body))
                : throw CommandBody.Refused(DeployFormat));
        var candidate = await Admin.Deployments.ForDeploymentAsync(text, archive, request.HttpContext.RequestAborted);
        return await RunAsync(candidate, expected ?? candidate.Current.Number, author, request.HttpContext.RequestAborted);
    }

    private async Task<JsonObject> RollBackAsync(HttpRequest request)
    {
        var (version, author) = await CommandBody.ReadAsync(request, RollbackFormat, body =>
            body is not null && body["version"]?.GetValue<long>() is var number && number is not <= 0
                ? (number, AuthorOf(request, body))
                : throw CommandBody.Refused(RollbackFormat));
        var candidate = await Admin.Deployments.ForRollbackAsync(version, request.HttpContext.RequestAborted);
        return await RunAsync(candidate, candidate.Current.Number, author, request.HttpContext.RequestAborted);
    }

    private async Task<JsonObject> RunAsync(Candidate candidate, long expected, (string By, string Comment) author, CancellationToken cancellation)
    {
        var planned = await Admin.Configurations.PlanAsync(candidate.Text, cancellation);
        var isCurrent = planned.Current == expected && candidate.Current.Number == expected;
        var isUnchanged = isCurrent && planned.IsUnchanged && candidate.Code.HasSameCode(candidate.Current.Deployment);
        var (applied, summary) = (new AppliedConfiguration(planned, null, isCurrent ? null : planned.Current, []), "");
        var prepared = new PreparedNodes([], [], [], []);
        if (isCurrent && !planned.IsRefused && !isUnchanged)
        {
            prepared = await new CodePreparation(node, peers, Admin.Deployments).RunAsync(candidate, author.By, cancellation);
            if (prepared.Refused.Count > 0) applied = applied with { Planned = planned with { Plan = planned.Plan! with { Refused = prepared.Refused } } };
            else (applied, summary) = await Admin.Deployments.CommitAsync(candidate, prepared.Versions, author.By, author.Comment, cancellation);
        }

        await RemoveUnusedAsync(candidate.Code.Archive);
        var response = ConfigurationApi.Applied(applied);
        response["unchanged"] = isUnchanged;
        response["summary"] = summary;
        response["deployed_version"] = candidate.Code.Origin;
        response["changed"] = new JsonArray([.. prepared.Versions.Where(version => version.IsChanged).Select(version => version.Module).Distinct()
            .Select(name => (JsonNode)name)]);
        response["restores"] = candidate.Restores;
        response["loaded"] = new JsonArray([.. prepared.Loaded.Select(name => (JsonNode)name)]);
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

    private JsonObject DescribeNode()
    {
        var outages = node.Calls?.Outages ?? [];
        var modules =
            from module in node.Pipeline.Callables
            let status = node.Calls?.StatusOf(module.Name) ?? default
            let outage = outages.FirstOrDefault(outage => outage.Module == module.Name && (outage.IsSuspended || status.Failures > 0))
            select new JsonObject
            {
                ["module"] = module.Name,
                ["successes"] = status.Successes,
                ["failures"] = status.Failures,
                ["last_error"] = outage is null ? null : SuspensionLog.Shorten(outage.LastError),
                ["repeated_calls"] = status.RepeatedCalls,
                ["failed_calls"] = status.FailedCalls,
            };
        return new JsonObject
        {
            ["node"] = node.Options.NodeId,
            ["version"] = node.ReadConditions().ConfigurationVersion,
            ["modules"] = new JsonArray([.. modules]),
        };
    }

    private async Task<JsonNode> DescribeAsync(ClusterResponses responses, HttpRequest request)
    {
        var (store, cancellation) = (Admin.Deployments.Store, request.HttpContext.RequestAborted);
        // A rollback ends a trial, so this order never shows a module as neither on trial nor rolled back.
        var trials = await store.ReadTrialsAsync(cancellation);
        var deployment = await store.ReadDeploymentAsync(cancellation);
        return new JsonObject
        {
            ["version"] = await store.ReadConfigurationNumberAsync(cancellation),
            ["deployed_version"] = deployment.Origin,
            ["archive"] = deployment.Archive,
            ["trials"] = new JsonArray([.. trials.Select(trial => new JsonObject
            {
                ["module"] = trial.Module, ["version"] = trial.Version, ["has_previous"] = trial.PreviousVersion > 0, ["has_worked"] = trial.HasWorked,
            })]),
            ["rolled_back"] = new JsonArray([.. deployment.Notices.Select(notice => new JsonObject { ["module"] = notice.Module, ["text"] = notice.Text })]),
            ["nodes"] = new JsonArray([.. responses.Received.Select(response => response.Body.DeepClone())]),
        };
    }
}
