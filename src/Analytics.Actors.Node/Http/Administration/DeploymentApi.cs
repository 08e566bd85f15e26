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
using Analytics.Actors.Node.Http.Contract;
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
    private AdminServices Admin => node.Admin ?? throw RequestRefusedException.NodeIsStarting();

    public void Map(IEndpointRouteBuilder routes, ClusterRoutes cluster)
    {
        RequireDeployments(routes.Serve(ApiRoutes.Modules.UploadLimit, _ => Task.FromResult(new UploadLimitView(CodeArchive.BytesMax, Platforms.Current))));
        RequireDeployments(routes.Serve(ApiRoutes.Modules.Upload, UploadAsync));
        RequireDeployments(routes.Serve(ApiRoutes.Modules.Rehearse, (request, order) => DeployAsync(request, order, isRehearsal: true)));
        RequireDeployments(routes.Serve(ApiRoutes.Modules.Deploy, (request, order) => DeployAsync(request, order, isRehearsal: false)));
        RequireDeployments(routes.Serve(ApiRoutes.Modules.PlanRollback, PlanRollbackAsync));
        RequireDeployments(routes.Serve(ApiRoutes.Modules.RollBack, RollBackAsync));
        RequirePeer(routes.Serve(ApiRoutes.Modules.Prepare, (request, order) =>
            new CodePreparation(node, peers, Admin.Deployments).RespondAsync(order, request.HttpContext.RequestAborted)));
        RequirePeer(routes.Serve(ApiRoutes.Modules.Compare, (request, order) =>
            new NodeRehearsals(node, peers, Admin.Deployments).RespondAsync(order, request.HttpContext.RequestAborted)));
        routes.ServeResult(ApiRoutes.Modules.Deployment, async request => JsonResponses.Json(ClusterRoutes.IsForNode(request)
            ? DescribeNode() : await DescribeAsync(await cluster.GatherAsync(request, DescribeNode()), request)));
    }

    // The cluster token has only write access, so that its holder cannot deploy.
    private static void RequirePeer(IEndpointConventionBuilder route) =>
        route.Forbid(context => Caller.Of(context) is { IsPeer: true } or { Right: Right.Deploy } ? null : Authorizer.Requires(Right.Deploy));

    private void RequireDeployments(IEndpointConventionBuilder route) =>
        route.Forbid(_ => node.Options.Code.Deploy ? null : $"On {node.Options.NodeId}, {CodeCache.NotAllowed}.");

    private async Task<ArchiveView> UploadAsync(HttpRequest request)
    {
        request.HttpContext.Features.GetRequiredFeature<IHttpMaxRequestBodySizeFeature>().MaxRequestBodySize = CodeArchive.PackedBytesMax;
        try
        {
            var (hash, files, bytes) = await Admin.Deployments.ReceiveAsync(request.Body, request.HttpContext.RequestAborted);
            return new ArchiveView(hash, files, bytes);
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

    private async Task<DeployedPlanView> DeployAsync(HttpRequest request, DeployOrder order, bool isRehearsal)
    {
        var cancellation = request.HttpContext.RequestAborted;
        var archive = CodePreparation.HashIn(order.Archive);
        var author = CommandBody.AuthorOf(request, order.By, order.Comment);
        var accepted = order.Accepted ?? [];
        if (accepted.Any(id => id is null || id.Any(c => c <= ' '))) throw CommandBody.Refused("accepted: must be a list of error ids from a rehearsal");
        var candidate = await Admin.Deployments.ForDeploymentAsync(order.Text, archive, cancellation) with { Accepted = accepted };
        return await RunAsync(candidate, order.Expected ?? candidate.Current.Number, author, isRehearsal, cancellation);
    }

    private async Task<PlanView> PlanRollbackAsync(HttpRequest request)
    {
        var candidate = await Admin.Deployments.ForRollbackAsync(ConfigurationApi.VersionIn(request), request.HttpContext.RequestAborted);
        return ConfigurationApi.Plan(await Admin.Configurations.PlanAsync(candidate.Text, request.HttpContext.RequestAborted));
    }

    private async Task<DeployedPlanView> RollBackAsync(HttpRequest request, RollbackOrder order)
    {
        if (order.Version <= 0) throw CommandBody.Refused($"version: value {order.Version}: must be a positive integer");
        var author = CommandBody.AuthorOf(request, order.By, order.Comment);
        var candidate = await Admin.Deployments.ForRollbackAsync(order.Version, request.HttpContext.RequestAborted);
        return await RunAsync(candidate, order.Expected ?? candidate.Current.Number, author, isRehearsal: false, request.HttpContext.RequestAborted);
    }

    private async Task<DeployedPlanView> RunAsync(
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
        return new DeployedPlanView(ConfigurationApi.Applied(applied))
        {
            Rehearsal = report,
            Unchanged = isUnchanged,
            Summary = summary,
            DeployedVersion = (isRehearsal ? candidate.Current.Deployment : candidate.Code).Origin,
            Changed = [.. prepared.Versions.Where(version => version.IsChanged).Select(version => version.Module).Distinct()],
            Restores = candidate.Restores,
            Loaded = prepared.Loaded,
            Restarts = prepared.Restarts,
            Absent = prepared.Absent,
        };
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

    private async Task<DeploymentView> DescribeAsync(ClusterResponses<NodeDeploymentView> responses, HttpRequest request)
    {
        var (store, cancellation) = (Admin.Deployments.Store, request.HttpContext.RequestAborted);
        // A rollback ends a trial, so this order never shows a module as neither on trial nor rolled back.
        var trials = await store.ReadTrialsAsync(cancellation);
        var deployment = await store.ReadDeploymentAsync(cancellation);
        return new DeploymentView(
            await store.ReadConfigurationNumberAsync(cancellation), deployment.Origin, deployment.Archive, [.. trials.Select(Describe)],
            [.. deployment.Notices.Select(notice => new RollbackView(notice.Module, notice.Text))],
            [.. responses.Received.Select(response => response.Body)]);
    }

    private TrialView Describe(CodeTrial trial) => new(
        trial.Module, trial.Version, trial.PreviousVersion > 0, trial.HasWorked,
        [.. RehearsalScope.WithDependents(node.Pipeline, [trial.Module]).Skip(1).Select(module => module.Name)]);
}
