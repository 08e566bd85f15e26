using System.Globalization;
using Grpc.Core;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Analytics.Actors.Node.Http.Engine;

/// <summary>
/// Improves the error for a gRPC request whose message the library could not read. By default, the library does not name the size limit that was
/// exceeded, and it reports a malformed message as a server error.
/// </summary>
internal static class GrpcReadErrors
{
    private const string StatusHeader = "grpc-status", MessageHeader = "grpc-message";
    private static readonly object IsRead = new();

    /// <summary>Marks the message as read. The service reports any later error itself.</summary>
    public static void MarkRead(ServerCallContext context) => context.GetHttpContext().Items[IsRead] = true;

    public static async Task ExplainAsync(HttpContext context, RequestDelegate next, int bytesMax)
    {
        await next(context).ConfigureAwait(false);
        if (context.Items.ContainsKey(IsRead) || !context.Request.Path.StartsWithSegments("/analytics.AnalyticsEngine", StringComparison.Ordinal)) return;
        // A response without a message carries its status in the headers instead of the trailers.
        var headers = context.Response.HasStarted ? context.Features.Get<IHttpResponseTrailersFeature>()?.Trailers : context.Response.Headers;
        if (headers is null || headers.IsReadOnly) return;
        if (headers[StatusHeader] == Text(StatusCode.ResourceExhausted))
        {
            headers[MessageHeader] = $"The message exceeds maxRecordBytes ({bytesMax.ToString("#,0", CultureInfo.InvariantCulture)} bytes).";
        }
        else if (headers[StatusHeader] == Text(StatusCode.Unknown))
        {
            headers[StatusHeader] = Text(StatusCode.InvalidArgument);
            headers[MessageHeader] = "The message does not match its definition in analytics_engine.proto.";
        }
    }

    private static string Text(StatusCode code) => ((int)code).ToString(CultureInfo.InvariantCulture);
}
