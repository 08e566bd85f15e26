using Analytics.Actors.Core.Modules;

namespace Analytics.Actors.Node.Embedding;

/// <summary>
/// Asks the stations of the cluster, and reads the uploads of its modules. <c>AddAnalytics</c> registers one thread-safe instance. All methods wait until
/// the embedded node has started.
/// </summary>
public interface IAnalyticsClient
{
    /// <summary>
    /// Returns the current state of a station on any node. The state includes the effects of every upload that was written before the call. During a
    /// failover or an outage of the database, the call waits until it is canceled.
    /// </summary>
    /// <returns>Null if the station does not exist.</returns>
    /// <exception cref="StationUnavailableException">The question was refused. The message gives the reason and the remedy.</exception>
    Task<StationSnapshot?> GetStationAsync(string stationId, CancellationToken cancellation = default);

    /// <summary>Returns the input that a module would get from the station's current windows. It waits as <see cref="GetStationAsync"/> does.</summary>
    /// <typeparam name="T">A type that binds like the input of a plain module, or <see cref="ModuleInput"/>.</typeparam>
    /// <returns>Null if the station does not exist.</returns>
    /// <exception cref="ArgumentException">The pipeline lacks the module, or event-time windows trigger the module.</exception>
    /// <exception cref="InvalidOperationException">The input does not fit <typeparamref name="T"/>. The message names the property.</exception>
    /// <exception cref="StationUnavailableException">The question was refused.</exception>
    Task<T?> GetInputAsync<T>(string stationId, string module, CancellationToken cancellation = default)
        where T : class;

    /// <summary>
    /// Reads the uploads of a module from Kafka, without the repeats that this reader has seen. An upload is done when the caller asks for the next one.
    /// A later reader of the group starts after the uploads that are done. The sequence never ends by itself.
    /// </summary>
    /// <remarks>Batches use all partitions, so a station's results can arrive out of order. With <c>"batch": "none"</c>, they keep their order.</remarks>
    /// <typeparam name="T">The type of one station's result. It binds like the input of a plain module, and can be a <c>JsonElement</c>.</typeparam>
    /// <param name="group">The Kafka consumer group. A new group starts at the earliest upload, and the readers of a group share the partitions.</param>
    /// <exception cref="ArgumentException">The pipeline lacks the module, or the node uses the group.</exception>
    /// <exception cref="UploadFormatException">An upload does not fit <typeparamref name="T"/>. The group stays at that upload.</exception>
    /// <exception cref="InvalidOperationException">
    /// <typeparamref name="T"/> is not supported, Kafka refuses the reader, or the brokers belong to another Kafka cluster.
    /// </exception>
    IAsyncEnumerable<Upload<T>> ReadUploadsAsync<T>(string module, string group, CancellationToken cancellation = default);

    /// <summary>Reads the payloads of a module's batch handler, with the rules and the exceptions of <see cref="ReadUploadsAsync"/>.</summary>
    /// <typeparam name="T">The type of the whole payload.</typeparam>
    IAsyncEnumerable<Payload<T>> ReadPayloadsAsync<T>(string module, string group, CancellationToken cancellation = default);
}
