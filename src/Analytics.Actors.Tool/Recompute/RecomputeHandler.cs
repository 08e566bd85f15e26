using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Engine.Handlers;
using Analytics.Actors.Modules.Code;
using Analytics.Actors.Modules.Workers;
using Analytics.Actors.Node.Offline;
using Analytics.Actors.Tool.Topics;
using Google.Protobuf;

namespace Analytics.Actors.Tool.Recompute;

/// <summary>Runs a module's batch handler on this machine, for the uploads that <c>recompute --with-handler</c> publishes.</summary>
internal sealed class RecomputeHandler(ModuleConfiguration handler, LocalModules modules) : IAsyncDisposable
{
    /// <summary>The number of batches for which the handler has failed, and the last error.</summary>
    public (int Count, string? LastError) Failed { get; private set; }

    /// <summary>The number of batches for which the handler has returned no payload.</summary>
    public int WithoutPayload { get; private set; }

    /// <exception cref="Node.Configuration.BadArgumentsException">The handler cannot be loaded.</exception>
    public static async Task<RecomputeHandler> LoadAsync(KafkaTarget target, RecomputeRequest request, TextWriter error, CancellationToken cancellation)
    {
        var name = request.Name;
        var pipeline = target.Pipeline.Modules.Keys.Where(other => other != name).Aggregate(target.Pipeline, OfflineModules.Without);
        var handler = pipeline.Modules[name].Handler!;
        var modules = LocalModules.Load(pipeline, target.Code, error, warn: ConversionLoss.Only(error.WriteLine));
        try
        {
            await Recomputation.RequireCodeAsync(handler.Name, modules.ByName.GetValueOrDefault(handler.Name), target.Code, cancellation).ConfigureAwait(false);
            Recomputation.CheckVersion(request, handler, modules, error);
            return new RecomputeHandler(handler, modules);
        }
        catch
        {
            await modules.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>Returns the final outcome for an upload. A failed call is retried as on a node.</summary>
    public async Task<CallOutcome> CallAsync(string batchId, byte[] upload, TimeProvider time, CancellationToken cancellation)
    {
        var state = new HandlerCallState
        {
            Module = handler.HandlerOf, OutputTopic = handler.OutputTopic, Batch = new OpenBatch { BatchId = batchId },
            Upload = UnsafeByteOperations.UnsafeWrap(upload), CreatedMs = time.GetUtcNow().ToUnixTimeMilliseconds(),
        };
        var call = new ModuleCall(default, handler, new HandlerCall("", state, 0).ToInput());
        var outcome = OfflineModules.Run(modules.ByName, call, cancellation);
        for (var attempt = 1; Retries.IsRetried(handler, attempt, outcome); attempt++)
        {
            await Task.Delay(TimeSpan.FromMilliseconds(handler.RetryDelayMs), time, cancellation).ConfigureAwait(false);
            outcome = OfflineModules.Run(modules.ByName, call, cancellation);
        }

        if (!outcome.IsSuccess) Failed = (Failed.Count + 1, outcome.Reason);
        if (outcome.Kind == CallOutcomeKind.Nothing) WithoutPayload++;
        return outcome;
    }

    public ValueTask DisposeAsync() => modules.DisposeAsync();
}
