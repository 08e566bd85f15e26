using System.Text;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Node.Hosting;
using Analytics.Actors.Node.Http.Engine.Protocol;
using Analytics.Actors.Node.Http.Monitoring;
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using Grpc.Core;
using Microsoft.AspNetCore.Http;

namespace Analytics.Actors.Node.Http.Engine;

/// <summary>Implements the gRPC service in <c>analytics_engine.proto</c>. The caller's deadline and cancellation propagate to the module.</summary>
internal sealed class EngineService(INodeInfo node, NodeHealth nodeHealth, ModuleInvoker invoker) : AnalyticsEngine.AnalyticsEngineBase
{
    // The concurrency limit of one batch. The remaining slots stay available to other callers.
    private int BatchCalls => Math.Max(1, invoker.CallsInFlight / 2);

    public override async Task<HealthCheckResponse> HealthCheck(HealthCheckRequest request, ServerCallContext context)
    {
        GrpcReadErrors.MarkRead(context);
        var health = await nodeHealth.DescribeAsync().ConfigureAwait(false);
        return new HealthCheckResponse
        {
            Status = health.Status,
            Node = node.Options.NodeId,
            Version = NodeApi.Version,
            Stations = health.StationCount,
            Problems = { health.Problems },
        };
    }

    public override async Task<AnalyzeResponse> Analyze(AnalyzeRequest request, ServerCallContext context)
    {
        GrpcReadErrors.MarkRead(context);
        try
        {
            return await RespondAsync(request, 0, TraceOf(context), context.CancellationToken).ConfigureAwait(false);
        }
        catch (RequestRefusedException refused)
        {
            throw new RpcException(new Status(CodeOf(refused.Status), refused.Message));
        }
    }

    public override async Task BatchAnalyze(BatchAnalyzeRequest request, IServerStreamWriter<AnalyzeResponse> responseStream, ServerCallContext context)
    {
        GrpcReadErrors.MarkRead(context);
        using var writing = new SemaphoreSlim(1, 1);
        var limits = new ParallelOptions { MaxDegreeOfParallelism = BatchCalls, CancellationToken = context.CancellationToken };
        await Parallel.ForEachAsync(request.Requests.Index(), limits, async (one, cancellation) =>
        {
            AnalyzeResponse response;
            try
            {
                response = await RespondAsync(one.Item, one.Index, TraceOf(context), cancellation).ConfigureAwait(false);
            }
            catch (RequestRefusedException refused)
            {
                response = new AnalyzeResponse
                {
                    Module = one.Item.Module,
                    Station = one.Item.Station,
                    Index = one.Index,
                    Outcome = Outcome.Error,
                    Reason = refused.Message,
                };
            }

            await writing.WaitAsync(cancellation).ConfigureAwait(false);
            try
            {
                await responseStream.WriteAsync(response, cancellation).ConfigureAwait(false);
            }
            finally
            {
                writing.Release();
            }
        }).ConfigureAwait(false);
    }

    private async Task<AnalyzeResponse> RespondAsync(AnalyzeRequest request, int index, string? traceParent, CancellationToken cancellation)
    {
        var (outcome, took) = await invoker.CallAsync(request.Module, request.Station, DataOf(request), traceParent, cancellation).ConfigureAwait(false);
        var response = new AnalyzeResponse
        {
            Module = request.Module,
            Station = request.Station,
            Index = index,
            Outcome = Of(outcome.Kind),
            Reason = outcome.Reason,
            Milliseconds = Math.Round(took.TotalMilliseconds, 3),
        };
        if (outcome.Kind != CallOutcomeKind.Result) return response;
        var json = Encoding.UTF8.GetString(outcome.Json.Span);
        if (request.AsJson) response.ResultJson = json;
        else response.Result = Struct.Parser.ParseJson(json);
        return response;
    }

    private static string? TraceOf(ServerCallContext context) =>
        TraceText.Join(context.RequestHeaders.GetValue(Header.TraceParent), context.RequestHeaders.GetValue(Header.TraceState));

    private static byte[]? DataOf(AnalyzeRequest request)
    {
        try
        {
            var json = request.InputCase switch
            {
                AnalyzeRequest.InputOneofCase.Data => JsonFormatter.Default.Format(request.Data),
                AnalyzeRequest.InputOneofCase.DataJson => request.DataJson,
                _ => null,
            };
            return json is null ? null : Encoding.UTF8.GetBytes(json);
        }
        catch (Exception wrong) when (wrong is ArgumentException or InvalidOperationException)
        {
            throw new RequestRefusedException(StatusCodes.Status400BadRequest, $"data: {wrong.Message}");
        }
    }

    private static Outcome Of(CallOutcomeKind kind) => kind switch
    {
        CallOutcomeKind.Result => Outcome.Result,
        CallOutcomeKind.Nothing => Outcome.Nothing,
        CallOutcomeKind.Timeout => Outcome.Timeout,
        _ => Outcome.Error,
    };

    private static StatusCode CodeOf(int status) => status switch
    {
        StatusCodes.Status400BadRequest => StatusCode.InvalidArgument,
        StatusCodes.Status404NotFound => StatusCode.NotFound,
        StatusCodes.Status429TooManyRequests => StatusCode.ResourceExhausted,
        _ => StatusCode.Unavailable,
    };
}
