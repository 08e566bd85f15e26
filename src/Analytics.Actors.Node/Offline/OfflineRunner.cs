using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Windows.Devices;
using Analytics.Actors.Core.Windows.Grids;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Kafka;

namespace Analytics.Actors.Node.Offline;

/// <summary>
/// Runs records through the production reader and node core on virtual time, without a broker or a database. All offline commands and the
/// test kits use this class, so they see the module inputs that a node builds. The same records always produce the same calls and events.
/// </summary>
internal sealed class OfflineRunner : VirtualTimeNode
{
    /// <summary>The virtual time that passes after the last record, so that retries, deadlines and other pending timers fire.</summary>
    public const long SettleMs = 60_000;

    private readonly PipelineConfiguration pipeline;
    private readonly IOfflineObserver observer;

    /// <inheritdoc cref="VirtualTimeNode(PipelineConfiguration, long, int, bool, bool, long)"/>
    public OfflineRunner(
        PipelineConfiguration pipeline, IOfflineObserver observer, long startMs, int shards = 1, bool skipsIdleWork = false,
        bool divertsViewItems = false, long realTimeMs = 0)
        : base(pipeline, startMs, shards, skipsIdleWork, divertsViewItems, realTimeMs)
    {
        this.pipeline = pipeline;
        this.observer = observer;
        Groups = new OfflineGroups(() => ReadyCalls);
    }

    /// <summary>Runs calls for the observer, with the ready calls of a module at once. Dispose it if it was used.</summary>
    public OfflineGroups Groups { get; }

    /// <summary>Applies a record of a source topic at the current virtual time.</summary>
    public void Record(in LogRecord given, IReadOnlyList<RecordHeader>? headers = null, EncodedValue? encoded = null)
    {
        var record = ToRecord(given, headers, encoded);
        observer.OnRecord(record);
        Apply(record);
    }

    /// <inheritdoc cref="VirtualTimeNode.ReadAhead"/>
    public void ReadAhead(in LogRecord record, IReadOnlyList<RecordHeader> headers, EncodedValue? encoded) => ReadAhead(ToRecord(record, headers, encoded));

    /// <summary>Returns the id of the batch that waits for a running call, or null if its result is a single result.</summary>
    public string? BatchOf(CallId call) => Find(call.Shard)?.Calls.BatchOf(call);

    /// <summary>Returns the forecast series as the station's window has it now, or null if the window has no data.</summary>
    public MeasuredSeries? Measured(ShardId shard, string station, ForecastConfiguration forecast) =>
        Find(shard)?.FindResident(station)?.FindWindow(forecast.Topic) is { HasInput: true } window
            ? window.FindMeasured(forecast.Of)
            : null;

    /// <summary>Returns the entries that a device has now in the lookups that read a topic.</summary>
    public IReadOnlyList<DeviceEntry> EntriesOf(ShardId shard, string device) =>
        Find(shard)?.FindResident(device)?.DeviceEntries ?? [];

    /// <summary>
    /// Returns the station whose <see cref="Measured"/> series the event may have changed, or null if it changes no window.
    /// </summary>
    public static string? ChangedStation(ShardEvent happened) => happened switch
    {
        EventApplied applied => applied.Station,
        OutputStored stored => stored.Station,
        TimerFired { Kind: "period" } fired => fired.Entity,
        _ => null,
    };

    protected override void OnEvent(ShardEvent happened) => observer.OnEvent(this, happened);

    protected override CallOutcome? OnCall(ModuleCall call) => observer.OnCall(this, call);

    private LogRecord ToRecord(in LogRecord plain, IReadOnlyList<RecordHeader>? headers, EncodedValue? encoded)
    {
        var record = RecordHeader.Mark(plain, headers) with { Encoded = encoded };
        var needsHeaders = pipeline.Sources.GetValueOrDefault(record.Partition.Topic) is { NeedsHeaders: true };
        return needsHeaders ? record with { Headers = RecordHeader.AsPairs(headers ?? []) } : record;
    }
}
