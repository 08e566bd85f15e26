using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Windows;

namespace Analytics.Actors.Core.Batches;

/// <summary>
/// Serializes a row of a batch as a <see cref="BatchState"/>, without creating message objects. It writes back to front: see
/// <see cref="StateWriter"/>. Not thread-safe.
/// </summary>
internal sealed class BatchStateWriter
{
    private readonly StateWriter state = new();
    private readonly List<BatchMember> members = [];

    /// <summary>Appends a member to the next row.</summary>
    public void Add(BatchMember member) => members.Add(member);

    /// <summary>Returns a row with the batch's scalar fields and the members that were added since the last call.</summary>
    public byte[] Take(Batch batch)
    {
        // Results almost always share one version, so the row holds it once.
        var version = members.Find(static member => member.HasResult)?.Version ?? "";
        state.Text(BatchState.VersionFieldNumber, version);
        if (batch.PipelineVersion is { } number) state.OptionalNumber(BatchState.PipelineVersionFieldNumber, number);
        state.Number(BatchState.RecordMsFieldNumber, batch.RecordMs);
        state.Flag(BatchState.ReprocessedFieldNumber, batch.IsReprocessed);
        state.Number(BatchState.RevisionDueMsFieldNumber, batch.RevisionDueMs);
        state.Number(BatchState.ExpectedCountFieldNumber, batch.IsFinished ? batch.ExpectedCount : 0);
        state.Number(BatchState.RevisionFieldNumber, batch.Revision);
        state.Number(BatchState.RetainedUntilMsFieldNumber, batch.RetainedUntilMs);
        state.Number(BatchState.EndedMsFieldNumber, batch.EndedMs);
        if (batch.WindowStartMs is not null) WriteAnnounced();
        for (var index = members.Count - 1; index >= 0; index--)
            if (members[index].Reported > 0) WriteOutcome(members[index], version);
        state.Number(BatchState.DeadlineMsFieldNumber, batch.DeadlineMs);
        state.Number(BatchState.OpenedMsFieldNumber, batch.OpenedMs);
        for (var index = members.Count - 1; index >= 0; index--)
            if (members[index].Announced != 0) state.OptionalText(BatchState.ExpectedFieldNumber, members[index].Station);
        state.Flag(BatchState.ManifestSeenFieldNumber, batch.HasManifest);
        BatchStateMessage.Write(BatchState.BatchFieldNumber, batch.Opening with { RecordMs = 0 }, state);
        state.Text(BatchState.ModuleFieldNumber, batch.Key.Module);
        members.Clear();
        return state.Take();
    }

    private void WriteAnnounced()
    {
        var mark = state.Length;
        for (var index = members.Count - 1; index >= 0; index--)
            if (members[index].Announced != 0) state.Varint((ulong)members[index].Announced);
        if (state.Length > mark) state.Close(BatchState.AnnouncedFieldNumber, mark);
    }

    private void WriteOutcome(BatchMember member, string usualVersion)
    {
        var mark = state.Length;
        if (member is { HasResult: true, ForecastStartMs: { } startMs }) state.OptionalNumber(BatchOutcomeState.ForecastStartMsFieldNumber, startMs);
        if (member.HasResult && member.Version != usualVersion) state.OptionalText(BatchOutcomeState.VersionFieldNumber, member.Version);
        state.Flag(BatchOutcomeState.KeptFieldNumber, member.IsKept);
        state.Flag(BatchOutcomeState.UploadedFieldNumber, member.IsUploaded);
        state.Number(BatchOutcomeState.OutcomeCountFieldNumber, member.Reported == 1 ? 0 : member.Reported);
        state.Text(BatchOutcomeState.ReasonFieldNumber, member.Reason);
        state.Bytes(BatchOutcomeState.ResultFieldNumber, member.Result.Span);
        state.Number(BatchOutcomeState.OutcomeFieldNumber, (int)member.Outcome);
        state.Text(BatchOutcomeState.StationFieldNumber, member.Station);
        state.Close(BatchState.OutcomesFieldNumber, mark);
    }
}
