using Analytics.Actors.Workshop.Bench.History;

namespace Analytics.Actors.Workshop.Bench.ScaleOut;

/// <summary>Measures one case once, with new topics, a new store and new node processes.</summary>
/// <param name="Records">The number of measured records.</param>
/// <param name="Bytes">The size of their keys and values.</param>
/// <param name="Nodes">What each node used for them.</param>
internal sealed record ScaleOutRun(long Records, long Bytes, IReadOnlyList<ProcessUsage> Nodes)
{
    private const int DefaultRecords = 3_000_000, DefaultStations = 10_000, WarmUpRecordsMax = 300_000;

    // The runtime optimizes a method in several steps, each of which needs further calls. One burst would leave the last step to the
    // measurement.
    private const int WarmUpRounds = 8;

    public double BusiestSeconds => Nodes.Max(node => node.Seconds);

    /// <summary>The bytes that all nodes received from the brokers per byte in the topics, or null if they could not be counted.</summary>
    public double? FetchedRatio =>
        Nodes.All(node => node.BrokerBytes is not null) ? Nodes.Sum(node => node.BrokerBytes) / (double)Bytes : null;

    public static int RecordsOf(BenchOptions options) => options.Records ?? DefaultRecords;

    public static int WarmUpRecordsOf(BenchOptions options) => options.WarmUp ? Math.Min(RecordsOf(options), WarmUpRecordsMax) : 0;

    public static async Task<ScaleOutRun> MeasureAsync(
        ScaleOutCase measured, BenchOptions options, IBenchProgress progress, CancellationToken cancellation)
    {
        await using var broker = await BenchBroker.StartAsync(options, progress, cancellation).ConfigureAwait(false);
        await using var database = await BenchDatabase.CreateAsync(options.PostgreSqlUrl, cancellation).ConfigureAwait(false);
        var workload = new ScaleOutWorkload(options.Stations ?? DefaultStations);
        var feed = await ScaleOutFeed.CreateAsync(broker, workload, measured.IsKeyed, cancellation).ConfigureAwait(false);
        var ports = broker.Ports();
        await using var cluster = new BenchCluster(measured.Nodes, new NodeLaunch(options.NodeBuild, measured.Processors));
        await cluster.FormAsync(broker, workload.Pipeline(measured.IsKeyed), new() { ["store"] = database.StoreSettings }, cancellation).ConfigureAwait(false);
        for (var round = 1; round <= WarmUpRounds; round++)
            await ProcessAsync(WarmUpRecordsOf(options) * round / WarmUpRounds).ConfigureAwait(false);

        var records = feed.Log.Records;
        var bytes = feed.Bytes;
        // The embedded broker has no transactions.
        using var gate = measured.IsCatchUp || broker.IsEmbedded ? null : new BacklogGate(broker.Kafka, $"{broker.GroupPrefix}-gate");
        if (measured.IsCatchUp) await cluster.StopAsync(cancellation).ConfigureAwait(false);
        if (measured.IsCatchUp || gate is not null)
            await feed.ProduceRoundAsync(records + RecordsOf(options), gate, cancellation).ConfigureAwait(false);

        var before = await UsageAsync().ConfigureAwait(false);
        gate?.Open();
        await (measured.IsCatchUp ? CatchUpAsync() : ProcessAsync(records + RecordsOf(options))).ConfigureAwait(false);
        var after = await UsageAsync().ConfigureAwait(false);
        await cluster.CheckAsync(feed.Log, cancellation).ConfigureAwait(false);
        return new ScaleOutRun(feed.Log.Records - records, feed.Bytes - bytes, [.. after.Zip(before, (end, start) => end.Since(start))]);

        Task<ProcessUsage[]> UsageAsync() =>
            Task.WhenAll(cluster.Processes.Select(process => ProcessUsage.OfAsync(process, ports, cancellation)));

        async Task ProcessAsync(long until)
        {
            do
            {
                if (feed.Log.Records < until) await feed.ProduceRoundAsync(until, null, cancellation).ConfigureAwait(false);
                await cluster.AwaitAppliedAsync(feed.Log.Records, cancellation).ConfigureAwait(false);
            }
            while (feed.Log.Records < until);

            await cluster.AwaitUploadsAsync(feed.Calls, cancellation).ConfigureAwait(false);
        }

        // Shards move while the nodes join, so the nodes' upload counters cannot show the end.
        async Task CatchUpAsync()
        {
            await cluster.RestartAsync(cancellation).ConfigureAwait(false);
            await cluster.AwaitAppliedAsync(feed.Log.Records - records, cancellation).ConfigureAwait(false);
            await cluster.AwaitIdleAsync(cancellation).ConfigureAwait(false);
        }
    }
}
