using System.Buffers.Binary;
using System.Diagnostics;
using System.Security.Cryptography;
using System.Text.Unicode;
using Analytics.Actors.Core;
using Analytics.Actors.Engine.Sources;
using Analytics.Actors.Modules.Diagnostics;
using Analytics.Actors.Node.Metrics;

namespace Analytics.Actors.Node.Hosting.Consuming;

/// <summary>
/// Continues the traces of incoming records and starts new traces for a sample of the others. Every node reads every record but reports only those
/// that affect its own shards. The sampling decision and the trace id are derived from the record, so all nodes start the same traces.
/// </summary>
/// <param name="group">The consumer group.</param>
/// <param name="ratio">The fraction of untraced records for which a trace is started, from 0 to 1.</param>
internal sealed class RecordTraces(string group, double ratio, Func<ShardId, bool> isHere)
{
    private const int NameBytesMax = 512;

    /// <summary>Creates spans for the records of a run that affect this node's shards.</summary>
    public void Trace(RoutedRun run)
    {
        if (Activities.IsEnabled) run.Trace(isHere, ContinueIn(run.Partition));
    }

    // A separate method, because the closure would otherwise be allocated for every run, even without tracing.
    private Func<long, long, string?, string?> ContinueIn(TopicPartition partition) =>
        (offset, timestampMs, own) => Continue(partition, offset, timestampMs, own);

    private string? Continue(TopicPartition partition, long offset, long timestampMs, string? own)
    {
        if (Activities.Read(own) is { } context) return Traces.Received(partition, offset, group, context) ?? own;
        return ratio > 0 && Begin(partition, offset, timestampMs) is { } begun ? Traces.Received(partition, offset, group, begun) : null;
    }

    private ActivityContext? Begin(TopicPartition partition, long offset, long timestampMs)
    {
        Span<byte> name = stackalloc byte[NameBytesMax];
        Span<byte> hash = stackalloc byte[SHA256.HashSizeInBytes];
        if (!Utf8.TryWrite(name, $"{partition.Topic}:{partition.Partition}:{offset}:{timestampMs}", out var length)) return null;
        SHA256.HashData(name[..length], hash);
        return BinaryPrimitives.ReadUInt64LittleEndian(hash) > ratio * ulong.MaxValue ? null
            : new ActivityContext(ActivityTraceId.CreateFromBytes(hash[16..]), default, ActivityTraceFlags.Recorded, null, isRemote: true);
    }
}
