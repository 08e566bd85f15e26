using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Core.Records.Json;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Outputs;

namespace Analytics.Actors.Engine.Batches;

/// <summary>
/// Handles the outputs that the brokers reject. A shard cannot foresee a rejection for size if the producer compresses, if the topic's limit has been
/// lowered, or if an ACL hides that limit.
/// </summary>
/// <remarks>Invariant: the revisions of a batch reach Kafka in order, and none says that the batch is complete after an earlier one was lost. The outbox can
/// only append. If a later revision behind a rejected upload must change, all entries behind that upload are withdrawn and queued again.</remarks>
internal sealed class RefusedOutputs(ShardOutputs outputs, BatchRegister batches, IBatchHandlers handlers)
{
    private const string OutputRefused = "output-refused";

    /// <summary>
    /// Replaces an entry that the broker rejected after it accepted all earlier entries of the destination, with its parts or with a dead letter. Later
    /// entries wait until that change has committed.
    /// </summary>
    public void Replace(TopicPartition destination, long sequence, string why, bool isTooLarge, long nowMs)
    {
        if (outputs.Outbox.Refused(destination, sequence) is not { } entry) return;
        // A dead letter that the dead letter topic rejects is still in the store.
        if (destination.Topic == outputs.Settings.DeadLetterTopic) return;
        if (BatchUpload.Of(entry) is not { } upload)
        {
            Reject(entry, OutputRefused, entry.Value, why, nowMs);
            return;
        }

        var laterRevisions = LaterRevisions(upload, destination);
        if (isTooLarge && DividerOf(upload) is { } divider && (divider.CanShrink || divider.ResultCount > 0))
        {
            Divide(upload, divider, laterRevisions.Count > 0 ? Withdraw(destination, sequence) : [], nowMs);
            return;
        }

        var later = laterRevisions.Exists(revision => revision.IsComplete) ? Withdraw(destination, sequence) : [];
        if (isTooLarge) Reject(entry, DeadLetter.PayloadRefused, Wrap(upload), why, nowMs);
        else Reject(entry, OutputRefused, entry.Value, why, nowMs);
        ContinueWithout(upload, later);
    }

    /// <summary>Sends the payload of the dead letter <see cref="DeadLetter.PayloadRefused"/> again, with its headers.</summary>
    public void Replay(DeadLetter deadLetter, long nowMs)
    {
        var stored = JsonElement.Parse(deadLetter.Bytes.Span, UploadJson.Options);
        var revision = new BatchRevision(stored.GetProperty("revision").GetInt32(), stored.GetProperty("complete").GetBoolean());
        var payload = JsonMarshal.GetRawUtf8Value(stored.GetProperty("payload")).ToArray();
        var version = UploadVersion.Read(deadLetter.Bytes);
        var upload = new BatchUpload(deadLetter.Source.Topic, stored.GetProperty("batch_id").GetString()!, payload, revision, version, default);
        if (outputs.FindExcess(upload.Topic, upload.RecordBytes) is not { } excess) upload.SendWhole(outputs, nowMs);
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

    private static bool IsLaterRevision(OutboxEntry entry, in BatchUpload upload)
    {
        if (!entry.Headers.Contains(new(Header.Batch, upload.BatchId)) || BatchUpload.Of(entry)?.Revision is not { } revision) return false;
        return revision.IsRecomputed == upload.Revision.IsRecomputed && revision.Number > upload.Revision.Number;
    }

    private List<BatchRevision> LaterRevisions(BatchUpload upload, TopicPartition destination) =>
    [
        .. from entry in outputs.Outbox.PendingFor(destination.Equals)
           where IsLaterRevision(entry, upload)
           select BatchUpload.Of(entry)!.Value.Revision,
    ];

    private List<OutboxEntry> Withdraw(TopicPartition destination, long refusedSequence)
    {
        var withdrawn = outputs.Outbox.Withdraw(destination);
        outputs.Raise(new OutputsWithdrawn(outputs.Shard, destination, refusedSequence, withdrawn[^1].Sequence));
        return withdrawn;
    }

    private void Reject(OutboxEntry entry, string code, byte[] bytes, string why, long nowMs)
    {
        var destination = entry.Destination;
        // The key of a single result is its station.
        var isSingleResult = BatchUpload.Of(entry) is null && WriterOf(destination.Topic) is not null;
        var station = isSingleResult ? Encoding.UTF8.GetString(entry.Key!) : "";
        var reason = new Rejection(code, $"{destination} rejected output record {Header.OriginOf(entry)}: {why}");
        outputs.Reject(DeadLetter.Of(new SourcePartition(destination.Topic, 0, destination.Partition), -1, 0, station, reason, bytes, nowMs));
    }

    private ModuleConfiguration? WriterOf(string topic) => outputs.Settings.Pipeline.Modules.Values.FirstOrDefault(module => module.OutputTopic == topic);

    // Returns null for the payload of a handler, even if it has the form of a standard upload.
    private UploadDivider? DividerOf(in BatchUpload upload) => WriterOf(upload.Topic)?.Handler is null ? UploadDivider.Read(upload.Value) : null;

    private void ContinueWithout(BatchUpload lost, List<OutboxEntry> later)
    {
        var incomplete = (lost.Revision with { IsComplete = false }).CompleteHeader;
        foreach (var entry in later) outputs.Requeue(IsLaterRevision(entry, lost) ? Header.With(entry, incomplete) : entry);
        if (WriterOf(lost.Topic) is { } module) handlers.RevisionLost(new BatchKey(module.Name, lost.BatchId), lost.Revision);
    }

    // The later uploads that would be rejected too are divided at once, so that the entries need not be withdrawn once for each.
    private void Divide(BatchUpload refused, UploadDivider divider, List<OutboxEntry> later, long nowMs)
    {
        var topic = refused.Topic;
        var bytesMax = outputs.Settings.UploadBytesMax(topic);
        outputs.RefusedSizes.Add(topic, refused.RecordBytes, outputs.Settings.UncompressedBytesMax(topic), nowMs);
        // The number that the last upload of each batch had, and the number of its last part. A replay has its own numbers.
        Dictionary<(string BatchId, bool IsRecomputed), (int Before, int After)> lastRevisions = [];
        // Only the brokers know whether a result fits, so a result fails only after they have rejected it alone.
        SendParts(refused, divider, divider.CanShrink ? bytesMax : 0);
        foreach (var entry in later)
        {
            if (BatchUpload.Of(entry) is { } upload && MustChange(upload) && DividerOf(upload) is { } own) SendParts(upload, own, bytesMax);
            else outputs.Requeue(entry);
        }

        foreach (var ((batchId, _), (before, after)) in lastRevisions)
        {
            var batch = batches.Finished.GetValueOrDefault(new BatchKey(divider.Module, batchId));
            if (batch?.Revision == before) batches.SetRevision(batch, after);
        }

        bool MustChange(in BatchUpload upload) =>
            lastRevisions.ContainsKey((upload.BatchId, upload.Revision.IsRecomputed)) || outputs.RefusedSizes.Covers(topic, upload.RecordBytes, nowMs);

        void SendParts(BatchUpload upload, UploadDivider parts, int resultBytesMax)
        {
            var key = (upload.BatchId, upload.Revision.IsRecomputed);
            var number = upload.Revision.Number;
            // The batch of a reprocessed record begins with 1 again.
            var continues = lastRevisions.TryGetValue(key, out var last) && last.Before + 1 == number;
            var renumbered = continues ? upload with { Revision = upload.Revision with { Number = last.After + 1 } } : upload;
            lastRevisions[key] = (number, renumbered.SendParts(parts, resultBytesMax, outputs, nowMs).Revision);
        }
    }
}
