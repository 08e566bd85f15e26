using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Node.Offline;
using Analytics.Actors.Node.Tracing;
using Analytics.Actors.Tool.Offline;

namespace Analytics.Actors.Tool.Reporting;

/// <summary>The station of each charger in a pipeline's lookup.</summary>
/// <param name="Origin">The lookup, for messages.</param>
/// <param name="SiteOf">Returns null for a charger without an entry.</param>
internal sealed record ChargerSites(string Origin, Func<string, string?> SiteOf)
{
    /// <summary>For a lookup whose entries come from a topic, the receiver of that topic's records. Null otherwise.</summary>
    public TopicLookup? Lookup { get; init; }
}

/// <summary>Applies the records of a lookup's topic as a node does, and returns the latest entry of each charger.</summary>
/// <remarks>The records have their own runner, because their timestamps must not move the clock of the chargers.</remarks>
internal sealed class TopicLookup(PipelineConfiguration pipeline, string topic) : IOfflineObserver
{
    private OfflineRunner? runner;

    public PipelineConfiguration Pipeline => pipeline;

    public string Topic => topic;

    public bool HasRecords => runner is not null;

    public void Add(RecordedLine line)
    {
        if (!line.IsRecord) return;
        runner ??= new OfflineRunner(pipeline, this, Math.Max(0, line.VirtualTimeMs), skipsIdleWork: true, divertsViewItems: true);
        runner.AdvanceTo(line.VirtualTimeMs);
        line.ApplyTo(runner);
    }

    public string? SiteOf(string charger) => runner?.EntriesOf(new ShardId(0), charger) is [var entry] ? entry.Station : null;

    CallOutcome? IOfflineObserver.OnCall(OfflineRunner runner, ModuleCall call) => PastCalls.Skipped;

    void IOfflineObserver.OnEvent(OfflineRunner runner, ShardEvent happened)
    {
    }
}
