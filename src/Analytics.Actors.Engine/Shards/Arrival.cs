using System.Text;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Engine.Sources;
using Analytics.Actors.Engine.Stations;

namespace Analytics.Actors.Engine.Shards;

/// <summary>How a record reached a shard. The kind determines how the record is deduplicated and which position it advances.</summary>
internal enum ArrivalKind
{
    /// <summary>A source record that <see cref="RunBuilder"/> has already split by station, once for all shards of the node.</summary>
    RoutedRecord,

    /// <summary>
    /// A record of a topic that is keyed by station. Only this shard reads the partition, so the shard splits the record itself.
    /// </summary>
    KeyedRecord,

    /// <summary>Station events that another shard has forwarded in a message.</summary>
    ForwardedEvents,
}

/// <summary>
/// The record that a shard is about to apply, with its station events and the stations that they need. One instance is reused for all
/// records, to avoid an allocation per record.
/// </summary>
internal sealed class Arrival
{
    private RoutedEvents.RowRange own;

    public ArrivalKind Kind { get; private set; }

    public LogRecord Record { get; private set; }

    /// <summary>
    /// The routing result for all shards of a record that this shard splits itself. For an envelope, all events belong to this shard.
    /// </summary>
    public RoutedRecord Routed { get; } = new();

    /// <summary>The tables that hold the record's station events.</summary>
    public RoutedEvents Events { get; private set; }

    /// <summary>The incarnation of the source partition. Not used for <see cref="ArrivalKind.ForwardedEvents"/>.</summary>
    public int Incarnation { get; private set; }

    /// <summary>For <see cref="ArrivalKind.ForwardedEvents"/>: the sender's channel.</summary>
    public InboundChannel? Channel { get; private set; }

    /// <summary>For <see cref="ArrivalKind.ForwardedEvents"/>: why the message cannot be parsed, or null if it is valid.</summary>
    public string? Failure { get; private set; }

    /// <summary>True if the arrival contains a global record, which affects every station with a pending call.</summary>
    public bool IsGlobal { get; private set; }

    /// <summary>The newest configuration version that routed any of the arrival's records.</summary>
    public long Rules { get; private set; }

    /// <summary>The routed records for this shard's stations.</summary>
    public ReadOnlySpan<RoutedEvents.Record> Own => Events.Records.Of(own);

    /// <summary>The resident station of each station event, or null if the event needs no station.</summary>
    public RowList<Station?> Stations { get; } = new();

    public Arrival() => Events = Routed.Events;

    /// <summary>For <see cref="ArrivalKind.RoutedRecord"/>: the batches that the record opens in this shard, if any.</summary>
    public Manifest? Announced { get; private set; }

    /// <summary>
    /// For <see cref="ArrivalKind.RoutedRecord"/>: the shard that produced the record, if the record is an output of this pipeline.
    /// </summary>
    public Origin? WrittenBy { get; private set; }

    /// <summary>Loads a <see cref="ArrivalKind.RoutedRecord"/>.</summary>
    /// <param name="row">The row of the run that holds the record's events for this shard, or null if there are none.</param>
    public void ReadRun(RoutedRun run, long offset, int? row, Manifest? announced, Origin? writtenBy)
    {
        Reset(ArrivalKind.RoutedRecord, new LogRecord(run.Partition, offset, 0, default), run.Opening.Incarnation);
        Events = run.Events;
        Announced = announced;
        WrittenBy = writtenBy;
        Begin(row is { } at ? new RoutedEvents.RowRange(at, 1) : default);
    }

    /// <summary>Loads a buffered record that was split before it was buffered. The record keeps its kind.</summary>
    public void ReadAgain(WaitingRecord waiting)
    {
        Reset(waiting.Kind, waiting.Record, waiting.Incarnation);
        Announced = waiting.Announced;
        WrittenBy = waiting.WrittenBy;
        Channel = waiting.Channel;
        Failure = waiting.Failure;
        Read(waiting.Events);
    }

    /// <summary>Loads <see cref="ArrivalKind.ForwardedEvents"/>.</summary>
    /// <param name="envelope">The value of the record, if it has been parsed already.</param>
    public void ReadMessage(in LogRecord record, InboundChannel channel, EventsEnvelope? envelope)
    {
        Reset(ArrivalKind.ForwardedEvents, record, 0);
        Channel = channel;
        var failure = "";
        envelope ??= WireMessages.Read(EventsEnvelope.Parser, record.Value.Span, out failure);
        Failure = envelope is null ? failure : null;
        Read(envelope?.Records ?? []);
    }

    private void Read(IEnumerable<RecordEvents> messages)
    {
        Events = Routed.Events;
        Routed.Clear();
        foreach (var message in messages) EventMessages.Add(message, Events);
        Begin(Events.Records.Since(0));
    }

    /// <summary>Loads and splits a <see cref="ArrivalKind.KeyedRecord"/>.</summary>
    public void ReadSource(in LogRecord record, RecordRouting routing, int incarnation, ShardId shard)
    {
        Reset(ArrivalKind.KeyedRecord, record, incarnation);
        Events = Routed.Events;
        Routed.Clear();
        routing.Route(record, incarnation, Routed);
        var records = Routed.Events.Records;
        for (var index = 0; index < records.Count; index++)
        {
            if (records[index].Shard != shard.Value) continue;
            Begin(new RoutedEvents.RowRange(index, 1));
            return;
        }

        Begin(default);
    }

    /// <summary>Returns true if the event changes a station: it is not rejected, is not global, and has a station id.</summary>
    public static bool NeedsStation(in RoutedEvents.Record record, in RoutedEvents.Event routedEvent) =>
        !record.Global && routedEvent.Rejected is null && !routedEvent.Station.IsEmpty;

    // Returns the distinct ids of the stations that this shard's events change.
    private string[] StationIds()
    {
        var ids = new HashSet<string>(StringComparer.Ordinal);
        foreach (ref readonly var record in Own)
        {
            foreach (ref readonly var routedEvent in Events.Events.Of(record.Events))
            {
                if (NeedsStation(record, routedEvent)) ids.Add(Encoding.UTF8.GetString(routedEvent.Station.Span));
            }
        }

        return [.. ids];
    }

    /// <summary>Copies the record out of the reused buffers, so that it can wait for its stations to be loaded.</summary>
    public WaitingRecord ToWaiting(in MergeStep step, TopicLoad? load, RecordDigest? digest)
    {
        // A keyed record keeps its bytes and is split again later. The other kinds keep their events.
        var isKeyed = Kind == ArrivalKind.KeyedRecord;
        var record = Record with
        {
            Value = isKeyed ? Record.Value.ToArray() : default,
            Key = isKeyed && Record.Key is { } key ? key.ToArray() : default(ReadOnlyMemory<byte>?),
            Chunk = null,
        };
        List<RecordEvents> messages = [];
        if (!isKeyed) foreach (ref readonly var own in Own) messages.Add(EventMessages.Of(Events, own));
        return new WaitingRecord(Kind, record, messages, StationIds())
        {
            IsGlobal = IsGlobal, Incarnation = Incarnation, Failure = Failure, Announced = Announced, WrittenBy = WrittenBy,
            Channel = Channel, Step = step, Load = load, Digest = digest,
            Bytes = record.Value.Length + messages.Sum(message => (long)message.CalculateSize()),
        };
    }

    private void Reset(ArrivalKind kind, in LogRecord record, int incarnation)
    {
        Kind = kind;
        Record = record;
        Incarnation = incarnation;
        Announced = null;
        WrittenBy = null;
        Channel = null;
        Failure = null;
    }

    private void Begin(RoutedEvents.RowRange records)
    {
        own = records;
        IsGlobal = false;
        Rules = 0;
        foreach (ref readonly var record in Own)
        {
            IsGlobal |= record.Global;
            Rules = Math.Max(Rules, record.Rules);
        }
    }
}

/// <summary>
/// A copy of an <see cref="Arrival"/> that is buffered until its stations are loaded. Properties of the same name have the same meaning.
/// </summary>
/// <param name="Record">Holds the key and value only for a <see cref="ArrivalKind.KeyedRecord"/>. The other kinds use
/// <paramref name="Events"/>.</param>
internal sealed record WaitingRecord(ArrivalKind Kind, LogRecord Record, IReadOnlyList<RecordEvents> Events, IReadOnlyList<string> Stations)
{
    public required bool IsGlobal { get; init; }
    public required int Incarnation { get; init; }
    public required string? Failure { get; init; }
    public required Manifest? Announced { get; init; }
    public required Origin? WrittenBy { get; init; }
    public required InboundChannel? Channel { get; init; }
    public required MergeStep Step { get; init; }

    /// <summary>The load that the record counts towards. Null for forwarded events that are applied on arrival.</summary>
    public required TopicLoad? Load { get; init; }

    /// <summary>The digest of a source record, for the position after it. Null for forwarded events.</summary>
    public RecordDigest? Digest { get; init; }

    /// <summary>The size of the buffered data in bytes.</summary>
    public required long Bytes { get; init; }
}
