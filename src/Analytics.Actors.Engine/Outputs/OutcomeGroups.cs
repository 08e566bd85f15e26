using System.Buffers;
using System.Runtime.InteropServices;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Windows;

namespace Analytics.Actors.Engine.Outputs;

/// <summary>The fields of a <see cref="BatchOutcome"/> that the stations of a batch usually have in common.</summary>
/// <param name="Version">The version of the module; empty unless the outcome is a result.</param>
internal readonly record struct CommonOutcome(
    string Module, PendingBatch Batch, Outcome Outcome, string Reason, int Attempt, string Version, long? ForecastStartMs, long SlowestMs = 0);

/// <summary>
/// Collects a shard's outcomes for the batches of other shards until its next checkpoint. Consecutive outcomes of a batch with the same common fields form
/// a group, which becomes one <see cref="BatchOutcome"/>.
/// </summary>
/// <remarks>
/// Invariant: the groups of a channel are sent in the order of their last outcomes. A batch therefore receives its outcomes in order, and batches that
/// wait for all stations complete in the same order as with one message per outcome.
/// </remarks>
internal sealed class OutcomeGroups(long pipelineVersion, int envelopeBytesMax)
{
    // Upper bounds for the tags, lengths and numbers of an outcome and of a group.
    private const int OutcomeOverhead = 24, GroupOverhead = 100;

    // A burst must not keep its buffers forever.
    private const int KeptOutcomes = 16_384, KeptBytes = 1024 * 1024;

    private readonly List<Group> groups = [];
    private readonly List<Member> members = [];
    private readonly Dictionary<(string Module, string BatchId), int> newestOfBatch = [];
    private readonly StateWriter writer = new();
    private ArrayBufferWriter<byte> results = new();
    private int lastUsed;

    public bool IsEmpty => groups.Count == 0;

    public bool Contains(string module, string batchId) => newestOfBatch.ContainsKey((module, batchId));

    /// <summary>Appends an outcome to the newest group of its batch. Returns false if that group does not fit.</summary>
    public bool TryJoin(in CommonOutcome common, in StationOutcome own)
    {
        if (IsEmpty) return false;
        var all = CollectionsMarshal.AsSpan(groups);
        if (all[lastUsed].Common != common)
        {
            if (!newestOfBatch.TryGetValue((common.Module, common.Batch.BatchId), out var newest) || all[newest].Common != common) return false;
            lastUsed = newest;
        }

        if (all[lastUsed].Bytes + SizeOf(own) > envelopeBytesMax) return false;
        Append(ref all[lastUsed], own);
        return true;
    }

    /// <summary>Starts a group with its first outcome.</summary>
    /// <param name="destination">The channel and the shard of the batch.</param>
    public void Begin(TopicPartition destination, in CommonOutcome common, in StationOutcome own)
    {
        var batch = common.Batch;
        var texts = common.Module.Length + common.Reason.Length + common.Version.Length + batch.BatchId.Length + batch.Source.Topic.Length;
        newestOfBatch[(common.Module, batch.BatchId)] = lastUsed = groups.Count;
        groups.Add(new Group(destination, common) { Last = -1, Bytes = GroupOverhead + texts + (batch.TraceParent?.Length ?? 0) });
        Append(ref CollectionsMarshal.AsSpan(groups)[^1], own);
    }

    /// <summary>Removes all groups, and passes them on as serialized <see cref="BatchEnvelope"/>s.</summary>
    public void Take(Action<TopicPartition, byte[]> send)
    {
        var order = new int[groups.Count];
        for (var index = 0; index < order.Length; index++) order[index] = index;
        Array.Sort(order, Compare);
        var all = CollectionsMarshal.AsSpan(groups);
        for (int from = 0, end; from < order.Length; from = end)
        {
            var (destination, bytes) = (all[order[from]].Destination, all[order[from]].Bytes);
            for (end = from + 1; end < order.Length && all[order[end]].Destination == destination; end++)
                if ((bytes += all[order[end]].Bytes) > envelopeBytesMax) break;
            for (var index = end - 1; index >= from; index--) Write(all[order[index]]);
            send(destination, writer.Take());
        }

        groups.Clear();
        members.Clear();
        newestOfBatch.Clear();
        results.ResetWrittenCount();
        if (results.Capacity > KeptBytes) results = new ArrayBufferWriter<byte>();
        if (members.Capacity <= KeptOutcomes) return;
        groups.TrimExcess();
        members.TrimExcess();
        newestOfBatch.TrimExcess();
    }

    private static int SizeOf(in StationOutcome own) => OutcomeOverhead + own.Station.Length + own.Result.Length;

    private int Compare(int left, int right)
    {
        var all = CollectionsMarshal.AsSpan(groups);
        return all[left].Destination.CompareTo(all[right].Destination) is not 0 and var order ? order : all[left].Last - all[right].Last;
    }

    private void Append(ref Group group, in StationOutcome own)
    {
        members.Add(new Member(own.Station, results.WrittenCount, own.Result.Length, own.TookMs, group.Last));
        results.Write(own.Result.Span);
        group.Last = members.Count - 1;
        group.Bytes += SizeOf(own);
    }

    // Writes back to front: see StateWriter.
    private void Write(in Group group)
    {
        var start = writer.Length;
        writer.Number(BatchOutcome.SlowestMsFieldNumber, group.Common.SlowestMs);
        var othersStart = writer.Length;
        var member = members[group.Last];
        for (; member.Previous >= 0; member = members[member.Previous])
        {
            writer.Raw(ResultOf(member));
            writer.Varint((uint)member.ResultLength);
            writer.Varint((uint)writer.Raw(member.Station));
            writer.Varint((ulong)member.TookMs);
        }

        if (writer.Length > othersStart) writer.Close(BatchOutcome.OthersFieldNumber, othersStart);
        var (module, batch, outcome, reason, attempt, version, forecastStartMs, _) = group.Common;
        if (forecastStartMs is { } firstPeriodMs) writer.OptionalNumber(BatchOutcome.ForecastStartMsFieldNumber, firstPeriodMs);
        writer.Text(BatchOutcome.VersionFieldNumber, version);
        if (outcome != Outcome.Nothing) writer.OptionalNumber(BatchOutcome.PipelineVersionFieldNumber, pipelineVersion);
        writer.Number(BatchOutcome.RecordMsFieldNumber, Math.Max(0, batch.RecordMs));
        writer.Flag(BatchOutcome.ReprocessedFieldNumber, batch.IsReprocessed);
        writer.Text(BatchOutcome.TraceParentFieldNumber, batch.TraceParent ?? "");
        writer.Flag(BatchOutcome.KeptFieldNumber, true);
        writer.Number(BatchOutcome.TookMsFieldNumber, member.TookMs);
        if (batch.WindowStartMs is { } windowStartMs) writer.OptionalNumber(BatchOutcome.WindowStartMsFieldNumber, windowStartMs);
        writer.Number(BatchOutcome.AttemptFieldNumber, attempt);
        writer.Number(BatchOutcome.OffsetFieldNumber, batch.Offset);
        writer.Number(BatchOutcome.PartitionFieldNumber, batch.Source.Partition);
        writer.Number(BatchOutcome.IncarnationFieldNumber, batch.Source.Incarnation);
        writer.Text(BatchOutcome.TopicFieldNumber, batch.Source.Topic);
        writer.Text(BatchOutcome.ReasonFieldNumber, reason);
        writer.Bytes(BatchOutcome.ResultFieldNumber, ResultOf(member));
        writer.Number(BatchOutcome.OutcomeFieldNumber, (int)outcome);
        writer.Text(BatchOutcome.StationFieldNumber, member.Station);
        writer.Text(BatchOutcome.BatchIdFieldNumber, batch.BatchId);
        writer.Text(BatchOutcome.ModuleFieldNumber, module);
        writer.Close(BatchEnvelope.OutcomesFieldNumber, start);
    }

    private ReadOnlySpan<byte> ResultOf(in Member member) => results.WrittenSpan.Slice(member.ResultStart, member.ResultLength);

    /// <param name="Previous">The index of the group's previous outcome, or -1.</param>
    private readonly record struct Member(string Station, int ResultStart, int ResultLength, long TookMs, int Previous);

    private struct Group(TopicPartition destination, in CommonOutcome common)
    {
        public readonly TopicPartition Destination = destination;
        public readonly CommonOutcome Common = common;

        // The index of the newest outcome, and the estimated size of the message.
        public int Last, Bytes;
    }
}
