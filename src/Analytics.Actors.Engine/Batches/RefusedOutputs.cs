using System.Runtime.InteropServices;
using System.Text.Json;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Core.Records.Json;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Routing;

namespace Analytics.Actors.Engine.Batches;

/// <summary>
/// Handles the outputs that the brokers reject. A shard cannot foresee a rejection for size if the producer compresses, if the topic's limit has been
/// lowered, or if an ACL hides that limit.
/// </summary>
internal sealed class RefusedOutputs(ShardOutputs outputs, BatchRegister batches)
{
    /// <summary>
    /// Replaces an entry that the broker rejected after it accepted all earlier entries of the destination, with its parts or with a dead letter. Later
    /// entries wait until that change has committed.
    /// </summary>
    public void Replace(TopicPartition destination, long sequence, string why, bool isTooLarge, long nowMs)
    {
        if (outputs.Outbox.Refused(destination, sequence) is not { } entry) return;
        // A dead letter that the dead letter topic rejects is still in the store.
        if (destination.Topic == outputs.Settings.DeadLetterTopic) return;
        var (code, bytes) = ("output-refused", entry.Value);
        if (isTooLarge && BatchUpload.Of(entry) is { } upload)
        {
            var hasHandler = outputs.Settings.Pipeline.Modules.Values.Any(module => module.OutputTopic == upload.Topic && module.Handler is not null);
            if (!hasHandler && TryDivide(upload, destination, nowMs)) return;
            (code, bytes) = (DeadLetter.PayloadRefused, Wrap(upload));
        }

        var reason = new Rejection(code, $"{destination} rejected output record {Header.OriginOf(entry)}: {why}");
        outputs.Reject(DeadLetter.Of(new SourcePartition(destination.Topic, 0, destination.Partition), -1, 0, "", reason, bytes, nowMs));
    }

    /// <summary>Sends the payload of the dead letter <see cref="DeadLetter.PayloadRefused"/> again, with its headers.</summary>
    public void Replay(DeadLetter deadLetter, long nowMs)
    {
        var stored = JsonElement.Parse(deadLetter.Bytes.Span, UploadJson.Options);
        var revision = new BatchRevision(stored.GetProperty("revision").GetInt32(), stored.GetProperty("complete").GetBoolean());
        var payload = JsonMarshal.GetRawUtf8Value(stored.GetProperty("payload")).ToArray();
        var version = UploadVersion.Read(deadLetter.Bytes);
        var upload = new BatchUpload(deadLetter.Source.Topic, stored.GetProperty("batch_id").GetString()!, payload, revision, version, default);
        if (outputs.FindExcess(upload.Topic, upload.BatchId, payload.Length, upload.BatchId) is not { } excess) upload.SendWhole(outputs, nowMs);
        else outputs.Reject(deadLetter with { Reason = new(DeadLetter.PayloadRefused, $"The payload {excess}."), TimeMs = nowMs, ReplayOf = deadLetter.Id });
    }

    private static byte[] Wrap(in BatchUpload upload)
    {
        using var json = new PooledBuffer();
        json.Add("{\"batch_id\":"u8).AddString(upload.BatchId).Add(",\"revision\":"u8).AddNumber(upload.Revision.Number)
            .Add(upload.Revision.IsComplete ? ",\"complete\":true"u8 : ",\"complete\":false"u8).Add(",\"version\":"u8).AddString(upload.Version.Module ?? "");
        if (upload.Version.Pipeline is { } pipeline) json.Add(",\"pipeline_version\":"u8).AddNumber(pipeline);
        return json.Add(",\"payload\":"u8).Add(upload.Value).Add("}"u8).ToArray();
    }

    private bool TryDivide(BatchUpload upload, TopicPartition destination, long nowMs)
    {
        if (UploadDivider.Read(upload.Value) is not { } divider || divider is { CanShrink: false, ResultCount: 0 }) return false;
        // Only the brokers know whether a result fits, so a result fails only after they have rejected it alone.
        var bytesMax = divider.CanShrink ? outputs.Settings.UploadBytesMax(upload.Topic) : 0;
        var batch = upload.Revision.IsRecomputed ? null : batches.Finished.GetValueOrDefault(new BatchKey(divider.Module, upload.BatchId));
        if (LaterUploadOf(upload, destination) is { } later)
        {
            // The parts must follow the later revisions. In a window, they would then replace the newer results of their stations.
            if (outputs.Settings.Pipeline.Modules.GetValueOrDefault(divider.Module)?.Batch.Kind != BatchKind.Record) return false;
            upload = upload with { Revision = later.Revision with { Number = later.Revision.Number + 1 } };
            if (UploadDivider.Read(later.Value) is { } newer) divider.Follow(newer);
        }

        var (_, revision) = upload.SendParts(divider, PartBytesOf(upload), bytesMax, outputs, nowMs);
        if (batch is not null) batches.SetRevision(batch, revision);
        return true;
    }

    // Returns the last live upload of the same batch that still waits in the outbox.
    private BatchUpload? LaterUploadOf(in BatchUpload upload, TopicPartition destination)
    {
        if (upload.Revision.IsRecomputed) return null;
        var header = KeyValuePair.Create(Header.Batch, upload.BatchId);
        var ofBatch = outputs.Outbox.PendingFor(destination.Equals).Where(entry => entry.Headers.Contains(header));
        return ofBatch.Select(BatchUpload.Of).LastOrDefault(other => other is { Revision.IsRecomputed: false });
    }

    // If the known limit does not explain the rejection, each further rejection halves the size, down to a single result.
    private int PartBytesOf(in BatchUpload upload)
    {
        var size = upload.Value.Length;
        var knownMax = outputs.Settings.UncompressedBytesMax(upload.Topic);
        if (size > knownMax) return knownMax;
        if (size > ShardSettings.BrokerDefaultBytes) return ShardSettings.BrokerDefaultBytes;
        return size / 2;
    }
}
