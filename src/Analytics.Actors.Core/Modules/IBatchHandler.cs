using System.Text.Json;

namespace Analytics.Actors.Core.Modules;

/// <summary>
/// A batch handler: turns the results of a module's batch into the value of its upload. Select it with <c>batch.handler</c> in the pipeline file.
/// </summary>
/// <remarks>Calls of different shards run concurrently, so implementations must be thread-safe. Calls are at-least-once, so side effects must be
/// idempotent. <see cref="BatchResults.BatchId"/> and <see cref="BatchResults.Revision"/> together identify a call of a module's handler.</remarks>
public interface IBatchHandler
{
    /// <summary>The name of the module whose batches this handler receives. It is ignored if the pipeline names the handler's type.</summary>
    string ModuleName { get; }

    /// <summary>Computes the upload's value for a batch that has ended, or for a later revision of it.</summary>
    /// <param name="batch">The outcomes of the batch.</param>
    /// <param name="cancellation">Cancelled when the call exceeds the module's <c>callTimeout</c> or the node stops.</param>
    /// <returns>One JSON object, or <see cref="ModuleResult.Nothing"/> to upload nothing. A handler has no private state.</returns>
    /// <remarks>An exception fails the attempt. The node retries the call as configured by the module's <c>retries</c> and <c>retryDelay</c>. If the
    /// last attempt fails too, the results become a dead letter.</remarks>
    ValueTask<ModuleResult> HandleAsync(BatchResults batch, CancellationToken cancellation);
}

/// <summary>The result of one station in a batch.</summary>
/// <param name="stationId">The station id.</param>
/// <param name="value">The object that the module returned, with the field <c>station_id</c>.</param>
public sealed class StationResult(string stationId, JsonElement value)
{
    /// <summary>The station id.</summary>
    public string StationId => stationId;

    /// <summary>The object that the module returned, with the field <c>station_id</c>.</summary>
    public JsonElement Value => value;
}

/// <summary>The input of an <see cref="IBatchHandler"/>: what the upload of a batch would contain without a handler.</summary>
public sealed class BatchResults
{
    /// <summary>The batch id, which is also the key of the upload.</summary>
    public required string BatchId { get; init; }

    /// <summary>The name of the module.</summary>
    public required string Module { get; init; }

    /// <summary>The results, in the order of the standard upload.</summary>
    public required IReadOnlyList<StationResult> Results { get; init; }

    /// <summary>The stations whose call ended in an error.</summary>
    public IReadOnlyList<string> Failed { get; init; } = [];

    /// <summary>The stations that have neither a result nor an error.</summary>
    public IReadOnlyList<string> Missing { get; init; } = [];

    /// <summary>The number of stations that the batch expected.</summary>
    public int ExpectedCount { get; init; }

    /// <summary>1 for the first call of a batch. Late outcomes cause further calls with higher revisions.</summary>
    public int Revision { get; init; } = 1;

    /// <summary>The module's version, as the standard upload reports it. Null if it is unknown.</summary>
    public string? Version { get; init; }
}
