using System.Globalization;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Checkpoints;

namespace Analytics.Actors.Engine.Outputs;

/// <summary>One revision of a batch on its way to the outbox. If it is too large for one record, it becomes several revisions.</summary>
internal readonly record struct BatchUpload(string Topic, string BatchId, byte[] Value, BatchRevision Revision, UploadVersion Version, TraceParents Traces)
{
    /// <summary>The <see cref="RecordSize"/> of the undivided upload.</summary>
    public int RecordBytes => RecordSize.Of(Value.Length, BatchId, BatchId, Version.Module, Traces.Newest is not null);

    /// <summary>Returns null if the entry is neither the upload of a batch nor the payload of a handler.</summary>
    public static BatchUpload? Of(OutboxEntry entry)
    {
        var headers = entry.Headers.ToLookup(header => header.Key, header => header.Value);
        if (headers[Header.Revision].FirstOrDefault() is not { } number) return null;
        var revision = new BatchRevision(int.Parse(number, CultureInfo.InvariantCulture), headers[Header.Complete].Contains("true"));
        var traces = TraceParents.Of(headers[Header.TraceParent].LastOrDefault());
        return new BatchUpload(entry.Destination.Topic, headers[Header.Batch].First(), entry.Value, revision, UploadVersion.Of(headers), traces);
    }

    /// <summary>Returns the origin of the first record, and the number of the last revision.</summary>
    public (Origin? First, int Revision) Send(ShardOutputs outputs, long nowMs)
    {
        // Only the brokers know whether a compressed upload fits.
        var bytesMax = outputs.Settings.UploadBytesMax(Topic);
        var recordBytes = RecordBytes;
        var mayFit = recordBytes <= bytesMax && !outputs.RefusedSizes.Covers(Topic, recordBytes, nowMs);
        return mayFit ? (SendWhole(outputs, nowMs), Revision.Number) : SendParts(UploadDivider.Read(Value)!, bytesMax, outputs, nowMs);
    }

    public Origin? SendWhole(ShardOutputs outputs, long nowMs) => outputs.Upload(Topic, BatchId, Value, BatchId, Version, nowMs, Traces, Revision);

    /// <inheritdoc cref="Send"/>
    /// <param name="bytesMax">The record size up to which a single result is still sent.</param>
    public (Origin? First, int Revision) SendParts(UploadDivider divider, int bytesMax, ShardOutputs outputs, long nowMs)
    {
        var overhead = RecordBytes - Value.Length;
        foreach (var (station, result) in divider.FailOversized(bytesMax - overhead))
        {
            var reason = new Rejection(
                DeadLetter.UploadTooLarge,
                $"{DeadLetter.ResultOf(divider.Module)}for batch {BatchId} is {result.Length} bytes, and fits into no record of {Topic}. "
                + "Return a smaller result, or raise max.message.bytes of the topic, up to maxRecordBytes.");
            outputs.Reject(DeadLetter.Of(new SourcePartition(Topic, 0, 0), -1, 0, station, reason, result, nowMs));
        }

        // A batch without a result has no upload. A window may get a result later, however, and its failed stations are reported only once.
        var isWindow = outputs.Settings.Pipeline.Modules.GetValueOrDefault(divider.Module)?.Batch.Kind == BatchKind.Window;
        var isOnlyRevision = Revision is { Number: 1, IsComplete: true } && !isWindow;
        if (divider.ResultCount == 0 && isOnlyRevision) return (null, 0);
        var partBytes = outputs.RefusedSizes.PartBytesMax(Topic, outputs.Settings.UncompressedBytesMax(Topic), nowMs);
        var parts = divider.Divide(partBytes - overhead, Revision.Number);
        Origin? first = null;
        foreach (var (index, part) in parts.Index())
        {
            var revision = new BatchRevision(Revision.Number + index, Revision.IsComplete && index == parts.Count - 1);
            var origin = (this with { Value = part.Value, Revision = revision }).SendWhole(outputs, nowMs);
            first ??= origin;
            if (index > 0) outputs.Raise(new BatchRevised(outputs.Shard, divider.Module, BatchId, revision.Number, part.Results, part.Failed));
        }

        if (parts.Count > 1) outputs.Raise(new UploadDivided(outputs.Shard, divider.Module, BatchId, Topic, Value.Length, parts.Count));
        return (first, Revision.Number + parts.Count - 1);
    }
}
