using Analytics.Actors.Modules.Code.Archives;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Hosting;
using Analytics.Actors.Node.Hosting.Deployments;
using Analytics.Actors.Node.Http.Access;
using Analytics.Actors.Storage;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace Analytics.Actors.Node.Http.Administration;

/// <summary>The pipeline of a version, and the places of its code.</summary>
internal sealed record CodeListing(long Version, string Text, IReadOnlyList<ListedCode> Modules);

/// <param name="Archive">Null if the code is in the folders of the nodes.</param>
/// <param name="Restored">True if an automatic rollback has selected the archive.</param>
internal sealed record ListedCode(string Module, string? Archive, bool Restored);

/// <summary>The routes that return deployed code. Code and models can be confidential, so they need the right that uploads them.</summary>
internal sealed class CodeDownloadApi(IAdminAccess node)
{
    public const string Listing = "/api/v1/modules/code", Archives = "/api/v1/modules/archives";

    private DeploymentService Deployments => node.Admin?.Deployments ?? throw RequestRefusedException.NodeIsStarting();

    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapGet(Listing, (HttpRequest request) => ConfigurationApi.Respond(async () =>
        {
            var (version, modules) = await Deployments.ListCodeAsync(ConfigurationApi.VersionIn(request), request.HttpContext.RequestAborted);
            var code = modules.ConvertAll(one => new ListedCode(one.Module, one.Archive, version.Deployment.Restored.ContainsKey(one.Module)));
            return ApiJson.ToObject(new CodeListing(version.Number, version.Text, code))!;
        })).Needs(Right.Deploy);
        routes.MapGet($"{Archives}/{{id}}", async (string id, CancellationToken cancellation) =>
            await Deployments.Store.HasArchiveAsync(CodePreparation.HashIn(id)!, cancellation)
                ? Results.Stream(body => Deployments.Store.ReadArchiveAsync(id, body, cancellation), CodeArchive.ContentType)
                : JsonResponses.Error(StatusCodes.Status404NotFound, ArchiveQueries.Missing(id).Message)).Needs(Right.Deploy);
    }
}
