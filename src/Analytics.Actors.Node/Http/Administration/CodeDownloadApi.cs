using Analytics.Actors.Modules.Code.Archives;
using Analytics.Actors.Node.Hosting;
using Analytics.Actors.Node.Hosting.Deployments;
using Analytics.Actors.Node.Http.Contract;
using Analytics.Actors.Storage;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace Analytics.Actors.Node.Http.Administration;

/// <summary>The routes that return deployed code. Code and models can be confidential, so they need the right that uploads them.</summary>
internal sealed class CodeDownloadApi(IAdminAccess node)
{
    private DeploymentService Deployments => node.Admin?.Deployments ?? throw RequestRefusedException.NodeIsStarting();

    public void Map(IEndpointRouteBuilder routes)
    {
        routes.Serve(ApiRoutes.Modules.Code, async request =>
        {
            var (version, modules) = await Deployments.ListCodeAsync(ConfigurationApi.VersionIn(request), request.HttpContext.RequestAborted);
            var code = modules.ConvertAll(one => new ListedCode(one.Module, one.Archive, version.Deployment.Restored.ContainsKey(one.Module)));
            return new CodeListing(version.Number, version.Text, code);
        });
        routes.ServeResult(ApiRoutes.Modules.Download, async request =>
        {
            var id = CodePreparation.HashIn($"{request.RouteValues["id"]}");
            var cancellation = request.HttpContext.RequestAborted;
            return await Deployments.Store.HasArchiveAsync(id, cancellation)
                ? Results.Stream(body => Deployments.Store.ReadArchiveAsync(id, body, cancellation), CodeArchive.ContentType)
                : JsonResponses.Error(StatusCodes.Status404NotFound, ArchiveQueries.Missing(id).Message);
        });
    }
}
