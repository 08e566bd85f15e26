using System.Diagnostics;
using System.Text.Json;
using System.Text.Json.Nodes;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Modules.Code;
using Analytics.Actors.Modules.Diagnostics;
using Analytics.Actors.Modules.Workers;
using Analytics.Actors.Node.Hosting;
using Analytics.Actors.Node.Http.Stations;
using Microsoft.AspNetCore.Http;

namespace Analytics.Actors.Node.Http.Engine;

/// <summary>
/// Calls a module on demand, outside the pipeline. The input is either the caller's data or the current windows of a station anywhere in the cluster.
/// The call produces only its response.
/// </summary>
/// <param name="callsMax">The maximum number of concurrent calls. Further calls are queued, and rejected when the queue is full.</param>
internal sealed class ModuleInvoker(IModuleAccess node, StationFinder stations, int callsMax) : IDisposable
{
    private const int WaitingPerSlot = 16;

    private readonly SemaphoreSlim slots = new(callsMax, callsMax);
    private int waiting;

    public int CallsInFlight => callsMax;

    /// <param name="data">A JSON object in UTF-8, or null to use the station's windows.</param>
    /// <param name="traceParent">The caller's unmodified trace context, or null if there is none.</param>
    /// <exception cref="RequestRefusedException">The module or station does not exist, the data is not an object, or too many calls are
    /// running.</exception>
    public async Task<(CallOutcome Outcome, TimeSpan Took)> CallAsync(
        string module, string station, byte[]? data, string? traceParent, CancellationToken cancellation)
    {
        var configured = NodeApi.ModuleOf(node, module, StatusCodes.Status404NotFound);
        if (!node.Modules.All.TryGetValue(module, out var code) || code is MissingModule)
            throw new RequestRefusedException(StatusCodes.Status503ServiceUnavailable, $"Module {module} has no code on {node.Options.NodeId}.");
        await AcquireSlotAsync(cancellation).ConfigureAwait(false);
        Task<ModuleResult>? call = null;
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        try
        {
            var input = data is { } given ? ParseInput(station, given) : await stations.InputAsync(station, configured, cancellation).ConfigureAwait(false);
            limit.CancelAfter(TimeSpan.FromMilliseconds(configured.CallTimeoutMs));
            var begun = Stopwatch.GetTimestamp();
            input = ReceivedInput.AsTriggered(input, configured, node.Pipeline);
            var moduleCall = new ModuleCall(default, configured, input) { TraceParents = traceParent is null ? [] : [traceParent] };
            using var activity = code is PythonModule ? null : Activities.BeginCall(moduleCall);
            // Module code may block, so it runs on a dedicated thread. The node needs the thread pool to stay in its cluster.
            call = code is PythonModule python
                ? python.CallAsync(moduleCall, limit.Token).AsTask()
                : Task.Factory.StartNew(
                    () =>
                    {
                        Activity.Current = activity ?? Activity.Current;
                        return code.CallAsync(input, limit.Token).AsTask();
                    }, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default).Unwrap();
            CallOutcome outcome;
            try
            {
                outcome = ModuleErrors.Outcome(await call.WaitAsync(limit.Token).ConfigureAwait(false));
            }
            catch (OperationCanceledException) when (limit.IsCancellationRequested)
            {
                cancellation.ThrowIfCancellationRequested();
                outcome = new CallOutcome(CallOutcomeKind.Timeout, default, $"timed out after {configured.CallTimeoutMs} ms");
            }
            catch (Exception failure)
            {
                outcome = ModuleErrors.Outcome(failure);
            }

            if (activity is not null) Activities.EndCall(activity, outcome);
            return (outcome, Stopwatch.GetElapsedTime(begun));
        }
        finally
        {
            // Code that ignores its timeout keeps its slot until it returns.
            if (call is null or { IsCompleted: true }) slots.Release();
            else _ = call.ContinueWith(_ => slots.Release(), CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
        }
    }

    public void Dispose() => slots.Dispose();

    private async Task AcquireSlotAsync(CancellationToken cancellation)
    {
        if (slots.Wait(0, CancellationToken.None)) return;
        try
        {
            if (Interlocked.Increment(ref waiting) > callsMax * WaitingPerSlot)
                throw new RequestRefusedException(StatusCodes.Status429TooManyRequests,
                    $"Too many calls: {callsMax} are running (grpc.callsAtOnce) and {callsMax * WaitingPerSlot} are queued. Try again later.");
            await slots.WaitAsync(cancellation).ConfigureAwait(false);
        }
        finally
        {
            Interlocked.Decrement(ref waiting);
        }
    }

    private ModuleInput ParseInput(string station, byte[] data)
    {
        try
        {
            if (JsonNode.Parse(data, documentOptions: new() { MaxDepth = ReceivedInput.DepthMax }) is JsonObject fields)
                return ReceivedInput.Of(fields, node.Pipeline, station);
        }
        catch (Exception wrong) when (wrong is JsonException or ArgumentException)
        {
            throw new RequestRefusedException(StatusCodes.Status400BadRequest, $"data: {wrong.Message}");
        }

        throw new RequestRefusedException(StatusCodes.Status400BadRequest, "data: must be a JSON object with the fields of a module input");
    }
}
