namespace Analytics.Actors.Workshop.Bench.Live;

/// <summary>The processes that run the main job together: nodes, or instances of Kafka Streams. They are numbered from 0.</summary>
internal interface ILiveCluster : IAsyncDisposable
{
    IEnumerable<BenchProcess> Running { get; }

    /// <summary>Starts a process with the identity and the local state of the last one that had this number.</summary>
    Task StartAsync(int number, CancellationToken cancellation);

    /// <summary>Stops a process gracefully.</summary>
    Task StopAsync(int number);

    Task KillAsync(int number);

    /// <summary>Waits until the running processes share the work.</summary>
    Task AwaitBalanceAsync(CancellationToken cancellation);

    /// <summary>Returns the partition and the offset of the record that has this batch id.</summary>
    (int Partition, long Offset) RecordOf(string batchId);
}
