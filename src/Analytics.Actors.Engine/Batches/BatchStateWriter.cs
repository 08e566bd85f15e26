using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Windows;

namespace Analytics.Actors.Engine.Batches;

/// <summary>
/// Serializes a row of a batch as a <see cref="BatchState"/>, without creating message objects. It writes back to front: see
/// <see cref="StateWriter"/>. Not thread-safe.
/// </summary>
internal sealed class BatchStateWriter
{
    private readonly StateWriter state = new();

    /// <summary>Returns a row with the batch's scalar fields and these members.</summary>
    public byte[] Write(Batch batch, ReadOnlySpan<BatchMember> members)
    {
        // Results almost always share one version, so the row holds it once.
        var version = VersionOf(members);
        state.Flag(BatchState.LostResultsFieldNumber, batch.HasLostResults);
        state.Number(BatchState.SlowestMsFieldNumber, batch.SlowestMs);
        state.Text(BatchState.VersionFieldNumber, version);
        if (batch.PipelineVersion is { } number) state.OptionalNumber(BatchState.PipelineVersionFieldNumber, number);
        state.Number(BatchState.RecordMsFieldNumber, batch.RecordMs);
        state.Flag(BatchState.ReprocessedFieldNumber, batch.IsReprocessed);
        state.Number(BatchState.RevisionDueMsFieldNumber, batch.RevisionDueMs);
        state.Number(BatchState.ExpectedCountFieldNumber, batch.IsFinished ? batch.ExpectedCount : 0);
        state.Number(BatchState.RevisionFieldNumber, batch.Revision);
        state.Number(BatchState.RetainedUntilMsFieldNumber, batch.RetainedUntilMs);
        state.Number(BatchState.EndedMsFieldNumber, batch.EndedMs);
        if (batch.IsWindow) WriteAnnounced(members);
        for (var index = members.Length - 1; index >= 0; index--)
            if (members[index].Reported > 0) WriteOutcome(members[index], version);
        state.Number(BatchState.DeadlineMsFieldNumber, batch.DeadlineMs);
        state.Number(BatchState.OpenedMsFieldNumber, batch.OpenedMs);
        for (var index = members.Length - 1; index >= 0; index--)
            if (members[index].Announced != 0) state.OptionalText(BatchState.ExpectedFieldNumber, members[index].Station);
        state.Flag(BatchState.ManifestSeenFieldNumber, !batch.IsHeld);
        BatchStateMessage.Write(BatchState.BatchFieldNumber, batch.Opening with { RecordMs = 0 }, state);
        state.Text(BatchState.ModuleFieldNumber, batch.Key.Module);
        return state.Take();
    }

    private static string VersionOf(ReadOnlySpan<BatchMember> members)
    {
        foreach (ref readonly var member in members)
            if (member.HasResult) return member.Detail;
        return "";
    }

    private void WriteAnnounced(ReadOnlySpan<BatchMember> members)
    {
        var mark = state.Length;
        for (var index = members.Length - 1; index >= 0; index--)
            if (members[index].Announced != 0) state.Varint((ulong)members[index].Announced);
        if (state.Length > mark) state.Close(BatchState.AnnouncedFieldNumber, mark);
    }

    private void WriteOutcome(in BatchMember member, string usualVersion)
    {
        var mark = state.Length;
        if (member is { HasResult: true, ForecastStartMs: { } startMs }) state.OptionalNumber(BatchOutcomeState.ForecastStartMsFieldNumber, startMs);
        if (member.HasResult && member.Detail != usualVersion) state.OptionalText(BatchOutcomeState.VersionFieldNumber, member.Detail);
        state.Flag(BatchOutcomeState.KeptFieldNumber, member.IsKept);
        state.Flag(BatchOutcomeState.UploadedFieldNumber, member.IsUploaded);
        state.Number(BatchOutcomeState.OutcomeCountFieldNumber, member.Reported == 1 ? 0 : member.Reported);
        if (member.Outcome != Outcome.Result) state.Text(BatchOutcomeState.ReasonFieldNumber, member.Detail);
        state.Bytes(BatchOutcomeState.ResultFieldNumber, member.Result.Span);
        state.Number(BatchOutcomeState.OutcomeFieldNumber, (int)member.Outcome);
        state.Text(BatchOutcomeState.StationFieldNumber, member.Station);
        state.Close(BatchState.OutcomesFieldNumber, mark);
    }
}
