using System.Collections.Concurrent;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Transforms;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Routing;
using Confluent.SchemaRegistry;
using Google.Protobuf;

namespace Analytics.Actors.Kafka.Schemas;

/// <summary>A schema that must be looked up before a record can be decoded.</summary>
/// <param name="Subject">The registry subject: <c>TOPIC-value</c> or <c>TOPIC-key</c>.</param>
/// <param name="Log">The topic, or partition of the replay topic, whose verdicts apply; null for a key.</param>
/// <param name="Slot">See <see cref="ISchemaVerdictStore"/>.</param>
internal readonly record struct SchemaRequest(string Subject, SchemaId Id, string? Log, long Slot);

/// <summary>
/// Converts the Avro, Protobuf and JSON Schema values and keys of fetched records to plain JSON. A value that cannot be decoded keeps its bytes and
/// gets the reason for its dead letter. A key that cannot be decoded stays as it is.
/// </summary>
/// <param name="store">Makes all nodes agree on unknown schemas; null outside a cluster.</param>
internal sealed class SchemaDecoder(SchemaRegistry registry, ISchemaVerdictStore? store, Action<string> warn, TimeProvider time)
    : IDisposable
{
    /// <summary>
    /// The verdict "unknown" applies to the records whose timestamps fall into one slot of this length. Then the registry is asked again.
    /// </summary>
    public const long SlotMs = 30_000;

    // Damaged records can name any number of ids.
    private const int UnknownMax = 10_000;

    private readonly ConcurrentDictionary<(string Subject, SchemaId Id), KnownSchema> schemas = [];
    private readonly ConcurrentDictionary<(string Log, string Subject, SchemaId Id), SchemaVerdict> verdicts = [];
    private readonly ConcurrentDictionary<(string Subject, SchemaId Id), long> unknownSince = [];

    /// <summary>Decodes records up to the first one whose schema must be looked up with <see cref="LearnAsync"/>.</summary>
    /// <param name="settingsAt">The settings that apply to a record; null reads every record with the default settings.</param>
    /// <param name="missing">The lookup that the next record needs; null if all records were decoded.</param>
    public IReadOnlyList<LogRecord> Decode(
        IReadOnlyList<LogRecord> records, int incarnation, Func<long, ShardSettings>? settingsAt, out SchemaRequest? missing)
    {
        missing = null;
        List<LogRecord>? decoded = null;
        for (var index = 0; index < records.Count; index++)
        {
            var record = records[index];
            var settings = settingsAt?.Invoke(records[index].Offset);
            var isChanged = settings?.Skipped.Find(record, incarnation) is null && Decode(ref record, settings, ref missing);
            if (isChanged || missing is not null) decoded ??= [.. records.Take(index)];
            if (missing is not null) break;
            decoded?.Add(record);
        }

        return decoded ?? records;
    }

    /// <exception cref="SchemaUnavailableException">The registry does not provide the schema now.</exception>
    /// <exception cref="StoreUnavailableException">The verdict cannot be recorded.</exception>
    public async Task LearnAsync(SchemaRequest request)
    {
        var (subject, id, log, slot) = request;
        if (unknownSince.Count > UnknownMax) ForgetUnknown();
        var schema = schemas.GetValueOrDefault((subject, id)) ?? await registry.FindAsync(subject, id).ConfigureAwait(false);
        if (schema is not null) schemas[(subject, id)] = schema;
        else if (log is not null && !unknownSince.ContainsKey((subject, id)))
            warn($"{Unknown(subject, id).Detail} The records become dead letters.");
        if (schema is null) unknownSince[(subject, id)] = time.GetTimestamp();
        if (log is null) return;

        var verdict = store is null
            ? verdicts.GetValueOrDefault((log, subject, id), SchemaVerdict.None).With(slot, schema is not null)
            : await store.DecideSchemaAsync($"{log} {subject} {id}", slot, schema is not null, CancellationToken.None)
                .ConfigureAwait(false);
        verdicts[(log, subject, id)] = verdict;
        if (schema is null && !verdict.UnknownSlots.Contains(slot))
            throw new SchemaUnavailableException(
                $"Schema {id}, which earlier records of {subject} used, is missing from the schema registry. Restore it.");
    }

    /// <summary>The decoder for the registry that the options name; null if they name none.</summary>
    public static SchemaDecoder? For(KafkaClientOptions kafka, ISchemaVerdictStore? store, Action<string> warn, TimeProvider time) =>
        kafka.SchemaRegistry.Count == 0 ? null : new SchemaDecoder(new SchemaRegistry(kafka.SchemaRegistry, warn), store, warn, time);

    /// <summary>The bytes begin and end like a JSON object or array.</summary>
    public static bool LooksLikeJson(ReadOnlySpan<byte> bytes) =>
        bytes.Trim(" \t\r\n"u8) is [(byte)'{', .., (byte)'}'] or [(byte)'[', .., (byte)']'];

    public void Dispose() => registry.Dispose();

    private static Rejection Unknown(string subject, SchemaId id) => new(
        "unknown-schema",
        $"Schema {id} (subject {subject}) was not found in the schema registry, or access was denied. Register the schema and replay the dead letters.");

    private static RegistryUse UseOf(string topic, ShardSettings? settings) =>
        settings?.Pipeline.FindKafkaTopic(topic)?.Registry ?? RegistryUse.Both;

    // Returns true if the record has changed.
    private bool Decode(ref LogRecord record, ShardSettings? settings, ref SchemaRequest? missing)
    {
        try
        {
            if (record.Partition.Topic == settings?.ReplayTopic) return DecodeReplay(ref record, settings, ref missing);
            var topic = record.Partition.Topic;
            var isChanged = false;
            if (record.Encoded?.Failure is not null) return false;
            if (DecodeValue(record.Value, topic, topic, record.TimestampMs / SlotMs, settings, ref missing) is var (json, failure))
            {
                record = record with { Value = json, Encoded = new EncodedValue(record.ValueInLog, failure) };
                isChanged = true;
            }

            if (missing is not null || record.Key is not { } key || DecodeKey(key, topic, settings, ref missing) is not { } plain)
                return isChanged;
            record = record with { Key = plain };
            return true;
        }
        catch (Exception cause)
        {
            throw new RecordFailedException(new RecordAddress(record.Partition, record.Offset), cause);
        }
    }

    // Each replay has its own verdict, so that it succeeds as soon as the registry knows the schema.
    private bool DecodeReplay(ref LogRecord record, ShardSettings settings, ref SchemaRequest? missing)
    {
        if (WireMessages.Read(ReplayedRecord.Parser, record.Value.Span, out _) is not { From: { Item: false } from } replayed) return false;
        var log = $"{record.Partition.Topic}:{record.Partition.Partition}";
        // The dead letter of a derived declaration names the declaration, and may wrap the value together with its key and headers.
        var topic = settings.Pipeline.FindWindow(from.Topic)?.SourceName ?? from.Topic;
        var original = new LogRecord(record.Partition, record.Offset, replayed.TimestampMs, replayed.Value.Memory);
        original = RecordDocument.FromDeadLetter(original);
        var value = DecodeValue(original.Value, topic, log, record.Offset, settings, ref missing);
        var key = missing is null && original.Key is { } encoded ? DecodeKey(encoded, topic, settings, ref missing) : null;
        if (missing is not null || (value is null && key is null)) return false;
        var (json, failure) = value ?? (original.Value, null);
        replayed.Value = UnsafeByteOperations.UnsafeWrap(RecordDocument.ForDeadLetter(original with { Value = json, Key = key ?? original.Key }));
        record = record with { Value = replayed.ToByteArray(), Encoded = new EncodedValue(record.ValueInLog, failure) };
        return true;
    }

    // Null: the value is not in the registry's format, or its schema is missing.
    private (ReadOnlyMemory<byte> Value, Rejection? Failure)? DecodeValue(
        ReadOnlyMemory<byte> value, string topic, string log, long slot, ShardSettings? settings, ref SchemaRequest? missing)
    {
        if (!SchemaId.TryRead(value.Span, out var id, out var length) || !UseOf(topic, settings).HasFlag(RegistryUse.Value)) return null;
        var subject = $"{topic}-value";
        var verdict = verdicts.GetValueOrDefault((log, subject, id), SchemaVerdict.None);
        // JSON behind an unknown id is left to the topic's "unwrap".
        if (verdict.UnknownSlots.Contains(slot)) return IsJsonBehindNumber(value, id, length) ? null : (value, Unknown(subject, id));
        if (verdict.IsKnown && schemas.TryGetValue((subject, id), out var schema))
            return Convert(schema, id, value[length..], BytesMaxOf(topic, settings), out var failure) is { } json
                ? (json, null) : (value, failure);
        missing = new SchemaRequest(subject, id, log, slot);
        return null;
    }

    private ReadOnlyMemory<byte>? DecodeKey(ReadOnlyMemory<byte> key, string topic, ShardSettings? settings, ref SchemaRequest? missing)
    {
        if (!SchemaId.TryRead(key.Span, out var id, out var length) || !UseOf(topic, settings).HasFlag(RegistryUse.Key)) return null;
        if (settings?.Pipeline.FindKafkaTopic(topic) is { KeyFormat: not KeyFormat.Unstated }) return null;
        var subject = $"{topic}-key";
        if (schemas.TryGetValue((subject, id), out var schema))
            return Convert(schema, id, key[length..], BytesMaxOf(topic, settings), out _);
        if (!unknownSince.TryGetValue((subject, id), out var since) || time.GetElapsedTime(since).TotalMilliseconds >= SlotMs)
            missing = new SchemaRequest(subject, id, null, 0);
        return null;
    }

    private static bool IsJsonBehindNumber(ReadOnlyMemory<byte> value, SchemaId id, int length) =>
        id.Guid is null && LooksLikeJson(value.Span[length..]);

    // A transform refuses a larger value, so decoding it would only take memory.
    private static int BytesMaxOf(string topic, ShardSettings? settings) =>
        settings is null ? KafkaClientOptions.RecordBytesLimit
        : settings.Pipeline.Sources.TryGetValue(topic, out var source) && source.Readers.All(reader => reader.Transform is not null)
            ? Math.Min(settings.RecordBytesMax, Transform.ExpandedBytesMax) : settings.RecordBytesMax;

    private static ReadOnlyMemory<byte>? Convert(
        KnownSchema schema, SchemaId id, ReadOnlyMemory<byte> bytes, int bytesMax, out Rejection? failure)
    {
        failure = null;
        if (schema.Type == SchemaType.Json) return bytes;
        if (schema is { Avro: null, Protobuf: null })
        {
            failure = new Rejection("not-supported",
                $"The schema registry provides Protobuf schema {id} only as text. The node needs a registry that supports \"format=serialized\".");
            return null;
        }

        try
        {
            return schema.Avro is { } avro ? AvroJson.Of(avro, bytes, bytesMax) : ProtobufJson.Of(schema.Protobuf!, bytes, bytesMax);
        }
        catch (Exception cause) when (RecordFault.IsDeterministic(cause))
        {
            failure = new Rejection(schema.Avro is null ? "bad-protobuf" : "bad-avro", $"The value does not match {schema.Type} schema {id}: {cause.Message}");
            return null;
        }
    }

    private void ForgetUnknown()
    {
        unknownSince.Clear();
        foreach (var key in verdicts.Where(verdict => !verdict.Value.IsKnown).Select(verdict => verdict.Key))
            verdicts.TryRemove(key, out _);
    }
}
