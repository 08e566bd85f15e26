using Analytics.Actors.Node.Http.Access;
using Analytics.Actors.Node.Http.Administration;
using Analytics.Actors.Node.Http.Contract;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace Analytics.Actors.Node.Http;

/// <summary>Binds the declared routes to their handlers. A handler reports a failure with a <see cref="RequestRefusedException"/>.</summary>
internal static class RouteMapping
{
    public static IEndpointConventionBuilder Serve<T>(this IEndpointRouteBuilder routes, ApiRoute<T> route, Func<HttpRequest, Task<T>> respond)
        where T : class => routes.ServeResult(route, async request => JsonResponses.Json(await respond(request).ConfigureAwait(false)));

    public static IEndpointConventionBuilder Serve<TBody, T>(
        this IEndpointRouteBuilder routes, PostRoute<TBody, T> route, Func<HttpRequest, TBody, Task<T>> respond)
        where TBody : ApiRequest
        where T : class => routes.Serve(route, async request =>
            await respond(request, await CommandBody.ReadAsync(request, route).ConfigureAwait(false)).ConfigureAwait(false));

    /// <summary>Responds with 403, before the body is read, if the function returns a reason.</summary>
    public static void Forbid(this IEndpointConventionBuilder route, Func<HttpContext, string?> findReason) => route.Add(endpoint =>
    {
        var handle = endpoint.RequestDelegate!;
        endpoint.RequestDelegate = context =>
            findReason(context) is { } reason ? throw new RequestRefusedException(StatusCodes.Status403Forbidden, reason) : handle(context);
    });

    /// <summary>Serves a route whose handler chooses the status or the content type.</summary>
    public static IEndpointConventionBuilder ServeResult(this IEndpointRouteBuilder routes, ApiRoute route, Func<HttpRequest, Task<IResult>> respond)
    {
        RequestDelegate handle = async context => await (await respond(context.Request).ConfigureAwait(false)).ExecuteAsync(context).ConfigureAwait(false);
        return routes.MapMethods(route.Path, [route.Method.Method], handle).WithMetadata(route, new RequiredRight(route.Right));
    }
}
