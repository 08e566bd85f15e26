using System.Globalization;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Node.Hosting.Reconfiguration;
using Analytics.Actors.Node.Http.Contract;
using Analytics.Actors.Node.LogEvents;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Analytics.Actors.Node.Http;

/// <summary>The exception that rejects a request with an HTTP status. The message says what is expected.</summary>
internal sealed class RequestRefusedException(int status, string message) : Exception(message)
{
    public int Status => status;

    public static RequestRefusedException NodeIsStarting() =>
        new(StatusCodes.Status503ServiceUnavailable, "The node is starting. Try again shortly.");
}

/// <summary>Writes JSON responses. Errors have the form <c>{"error": text}</c>.</summary>
internal static class JsonResponses
{
    private const string ContentType = "application/json; charset=utf-8";

    /// <summary>Returns a response with a record or a list of the API.</summary>
    public static IResult Json(object body, int status = StatusCodes.Status200OK) => Results.Json(body, ApiJson.Options, ContentType, status);

    /// <summary>Returns a response with JSON that is already serialized.</summary>
    public static IResult Text(string json, int status = StatusCodes.Status200OK) => Results.Text(json, ContentType, statusCode: status);

    public static IResult Error(int status, string message) => Json(new ErrorView(message), status);

    /// <summary>Returns the number of items that a request asks for, within the limit that its route declares.</summary>
    public static int Limit(HttpRequest request)
    {
        var (defaultLimit, most) = request.HttpContext.GetEndpoint()?.Metadata.GetMetadata<ApiRoute>()?.Limit ?? new ListLimit(ListLimit.Largest);
        if (!request.Query.TryGetValue("limit", out var given)) return defaultLimit;
        return int.TryParse(given.ToString(), NumberStyles.None, CultureInfo.InvariantCulture, out var limit) && limit >= 1 && limit <= most
            ? limit
            : throw new RequestRefusedException(
                StatusCodes.Status400BadRequest, $"limit: value \"{given}\": must be a number from 1 to {most}");
    }

    /// <summary>Maps an exception to the status and message of its response.</summary>
    public static (int Status, string Why) Explain(Exception failure) => failure switch
    {
        RequestRefusedException refused => (refused.Status, refused.Message),
        BadHttpRequestException { StatusCode: StatusCodes.Status413PayloadTooLarge } large =>
            (large.StatusCode, $"The request is too large. The limit is {NodeServer.RequestBytesMax >> 20} MB, which includes a pipeline with its tables."),
        BadHttpRequestException wrong => (wrong.StatusCode, wrong.Message),
        StoreUnavailableException unavailable =>
            (StatusCodes.Status503ServiceUnavailable, $"The database is unavailable: {unavailable.Message}"),
        ConfigurationRefusedException or StoreRefusedException => (StatusCodes.Status409Conflict, failure.Message),
        OperationCanceledException or ObjectDisposedException => (StatusCodes.Status503ServiceUnavailable, "The node has stopped."),
        _ => (StatusCodes.Status500InternalServerError, "The request failed with an internal error. See the node's log for the cause."),
    };

    /// <summary>Adds middleware that returns all errors, including unknown routes, as JSON.</summary>
    public static void UseJsonErrors(WebApplication application)
    {
        var logger = application.Services.GetRequiredService<ILoggerFactory>().CreateLogger("Analytics.Actors.Http");
        application.Use(async (context, next) =>
        {
            context.Response.Headers.XContentTypeOptions = "nosniff";
            context.Response.Headers.CacheControl = "no-store";
            try
            {
                await next(context).ConfigureAwait(false);
            }
            catch (OperationCanceledException) when (context.RequestAborted.IsCancellationRequested)
            {
                return;
            }
            catch (Exception failure) when (!context.Response.HasStarted)
            {
                var (status, why) = Explain(failure);
                if (status == StatusCodes.Status500InternalServerError)
                    logger.RequestFailed(failure, context.Request.Method, context.Request.Path);
                await Error(status, why).ExecuteAsync(context).ConfigureAwait(false);
                return;
            }

            if (context.Response.HasStarted || context.Response.ContentType is not null) return;
            if (context.Response.StatusCode == StatusCodes.Status404NotFound)
                await Error(StatusCodes.Status404NotFound, $"Route {context.Request.Path} was not found. GET /api/v1 lists all routes.")
                    .ExecuteAsync(context).ConfigureAwait(false);
            else if (context.Response.StatusCode == StatusCodes.Status405MethodNotAllowed)
                await Error(StatusCodes.Status405MethodNotAllowed,
                    $"This route does not allow {context.Request.Method}. GET /api/v1 lists all routes.")
                    .ExecuteAsync(context).ConfigureAwait(false);
        });
        // Routing comes after the error middleware, so that routing errors are handled too.
        application.UseRouting();
    }
}
