using Analytics.Actors.Tool.Demo.Verification;


namespace Analytics.Actors.Tool.Demo;

/// <summary>The cluster that the demo monitors and checks: one in-process node, or several node processes.</summary>
/// <remarks>If no node is left, the queries throw an <see cref="InvalidOperationException"/> with the reason instead of returning empty counts.</remarks>
internal interface IDemoCluster : IAsyncDisposable
{
    /// <summary>The number of running nodes.</summary>
    int Nodes { get; }

    /// <summary>The exit messages of the nodes that have exited or were killed. The other nodes continue.</summary>
    IReadOnlyList<string> Ended => [];

    /// <summary>The number of consecutive idle polls, 100 ms apart, after which the cluster counts as drained.</summary>
    int IdlePolls { get; }

    /// <summary>Whether no node is left.</summary>
    bool HasFailed { get; }

    /// <summary>Starts the nodes and waits until all shards run.</summary>
    Task StartAsync(CancellationToken cancellation);

    /// <summary>The cluster's addresses, for display. They are known after the start.</summary>
    string Addresses { get; }

    /// <summary>Describes the pending work. Returns an empty string if there is none.</summary>
    Task<string> PendingWorkAsync();

    /// <summary>Returns the number of station events that all shards together have applied from these topics.</summary>
    Task<long> AppliedEventsAsync(IReadOnlySet<string> sources);

    /// <summary>Returns the checksums of the applied station events, per shard and source partition.</summary>
    Task<IReadOnlyList<AppliedChecksum>> ChecksumsAsync();

    /// <summary>Returns the nodes' counters. For a node that does not respond, its last values are used.</summary>
    Task<DemoActivity> ReadAsync();

    /// <summary>Stops the nodes gracefully and returns their unfinished work.</summary>
    Task<IReadOnlyList<string>> StopAsync();
}

/// <summary>The counters of all demo nodes, summed since the start.</summary>
internal sealed record DemoActivity
{
    public static readonly DemoActivity Empty = new();

    public int Stations { get; init; }
    public IReadOnlyDictionary<string, long> FetchedByTopic { get; init; } = new Dictionary<string, long>();
    public IReadOnlyDictionary<string, long> LagByTopic { get; init; } = new Dictionary<string, long>();
    public IReadOnlyDictionary<string, long> OpenBatchesByModule { get; init; } = new Dictionary<string, long>();
    public IReadOnlyDictionary<string, long> UploadsByTopic { get; init; } = new Dictionary<string, long>();

    /// <summary>The number of attempts by module and outcome.</summary>
    public IReadOnlyDictionary<(string Module, string Outcome), long> Calls { get; init; } = new Dictionary<(string, string), long>();
    public long BatchesWhole { get; init; }
    public long BatchesCompleted { get; init; }
    public long BatchesTimedOut { get; init; }
    public long Missing { get; init; }

    public static DemoActivity Sum(IEnumerable<DemoActivity> nodes)
    {
        var all = nodes.ToList();
        return new DemoActivity
        {
            Stations = all.Sum(node => node.Stations),
            FetchedByTopic = Sum(all.Select(node => node.FetchedByTopic)),
            LagByTopic = Sum(all.Select(node => node.LagByTopic)),
            OpenBatchesByModule = Sum(all.Select(node => node.OpenBatchesByModule)),
            UploadsByTopic = Sum(all.Select(node => node.UploadsByTopic)),
            Calls = Sum(all.Select(node => node.Calls)),
            BatchesWhole = all.Sum(node => node.BatchesWhole),
            BatchesCompleted = all.Sum(node => node.BatchesCompleted),
            BatchesTimedOut = all.Sum(node => node.BatchesTimedOut),
            Missing = all.Sum(node => node.Missing),
        };
    }

    private static Dictionary<T, long> Sum<T>(IEnumerable<IReadOnlyDictionary<T, long>> counts) where T : notnull =>
        counts.SelectMany(one => one).GroupBy(pair => pair.Key).ToDictionary(group => group.Key, group => group.Sum(pair => pair.Value));
}
