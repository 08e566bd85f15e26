using Analytics.Actors.Core.Checkpoints;
using Analytics.Actors.Core.Outputs;
using Analytics.Actors.Core.Protocol;
using Google.Protobuf;

namespace Analytics.Actors.Core.Batches;

/// <summary>
/// Writes and reads the base row and the delta rows of a batch. A delta row holds the changed members and all scalar fields, so a large
/// batch is not rewritten for each outcome.
/// </summary>
internal static class BatchStateMessage
{
    private const char KeySeparator = '\u001f';

    /// <summary>Returns the key of a delta row: the batch's key, U+001F and the row number.</summary>
    public static string TailKey(BatchKey key, int row) =>
        string.Create(System.Globalization.CultureInfo.InvariantCulture, $"{key.ToEntityKey()}{KeySeparator}{row}");

    /// <summary>Returns the key of the batch that a row belongs to, and whether the row is a delta row.</summary>
    public static (string Batch, bool IsDelta) BatchOf(string key)
    {
        var last = key.LastIndexOf(KeySeparator);
        return last == key.IndexOf(KeySeparator, StringComparison.Ordinal) ? (key, false) : (key[..last], true);
    }

    /// <summary>Returns a row with the batch's scalar fields and the given members.</summary>
    public static byte[] Save(Batch batch, IReadOnlyCollection<BatchMember> members)
    {
        var state = new BatchState
        {
            Module = batch.Key.Module,
            Batch = ToMessage(batch.Opening with { RecordMs = 0 }),
            ManifestSeen = batch.HasManifest,
            OpenedMs = batch.OpenedMs,
            DeadlineMs = batch.DeadlineMs,
            EndedMs = batch.EndedMs,
            RetainedUntilMs = batch.RetainedUntilMs,
            Revision = batch.Revision,
            ExpectedCount = batch.IsFinished ? batch.ExpectedCount : 0,
            RevisionDueMs = batch.RevisionDueMs,
            Reprocessed = batch.IsReprocessed,
            RecordMs = batch.RecordMs,
            // Results almost always share one version, so the row holds it once.
            Version = members.FirstOrDefault(member => member.HasResult)?.Version ?? "",
        };
        if (batch.PipelineVersion is { } number) state.PipelineVersion = number;
        foreach (var member in members)
        {
            if (member.Reported > 0) state.Outcomes.Add(OutcomeOf(member, state.Version));
            if (member.Announced == 0) continue;
            state.Expected.Add(member.Station);
            if (batch.WindowStartMs is not null) state.Announced.Add(member.Announced);
        }

        return state.ToByteArray();
    }

    /// <summary>Restores batches from their rows. The rows may be in any order.</summary>
    public static IEnumerable<Batch> Load(IEnumerable<EntityState> rows)
    {
        var batches = new Dictionary<string, Batch>(StringComparer.Ordinal);
        List<(string Key, int Row, byte[] State)> tails = [];
        foreach (var row in rows)
        {
            var (batch, isDelta) = BatchOf(row.Key);
            if (!isDelta) batches.Add(batch, Load(row.State!));
            else tails.Add(
                (batch, int.Parse(row.Key.AsSpan(batch.Length + 1), System.Globalization.CultureInfo.InvariantCulture), row.State!));
        }

        foreach (var (key, _, state) in tails.OrderBy(tail => tail.Row))
            batches[key].Restore(BatchState.Parser.ParseFrom(state), state.Length, true);
        return batches.Values;
    }

    public static Batch Load(byte[] bytes)
    {
        var state = BatchState.Parser.ParseFrom(bytes);
        var loaded = new Batch(FromMessage(state.Batch), state.Module);
        loaded.Restore(state, bytes.Length, false);
        return loaded;
    }

    public static OpenBatch ToMessage(in PendingBatch pending)
    {
        var message = new OpenBatch
        {
            BatchId = pending.BatchId,
            Topic = pending.Source.Topic,
            Incarnation = pending.Source.Incarnation,
            Partition = pending.Source.Partition,
            Offset = pending.Offset,
            Home = pending.IsHome,
            TraceParent = pending.TraceParent ?? "",
            Reprocessed = pending.IsReprocessed,
            RecordMs = Math.Max(0, pending.RecordMs),
        };
        if (pending.WindowStartMs is { } start) message.WindowStartMs = start;
        return message;
    }

    public static PendingBatch FromMessage(OpenBatch message) => new(
        message.BatchId, new SourcePartition(message.Topic, message.Incarnation, message.Partition), message.Offset,
        message.HasWindowStartMs ? message.WindowStartMs : null, message.Home)
    {
        TraceParent = message.TraceParent.Length > 0 ? message.TraceParent : null,
        IsReprocessed = message.Reprocessed,
        RecordMs = message.RecordMs,
    };

    private static BatchOutcomeState OutcomeOf(BatchMember member, string usualVersion)
    {
        var saved = new BatchOutcomeState
        {
            Station = member.Station,
            Outcome = (int)member.Outcome,
            Result = member.Result,
            Reason = member.Reason,
            OutcomeCount = member.Reported == 1 ? 0 : member.Reported,
            Uploaded = member.IsUploaded,
            Kept = member.IsKept,
        };
        if (member.HasResult && member.Version != usualVersion) saved.Version = member.Version;
        if (member is { HasResult: true, ForecastStartMs: { } startMs }) saved.ForecastStartMs = startMs;
        return saved;
    }
}
