using System.Globalization;
using System.Runtime.InteropServices;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Engine.Checkpoints;

namespace Analytics.Actors.Engine.Batches;

/// <summary>
/// The stored form of one batch: a base row, and the delta rows that follow it. A delta row holds the changed members and all scalar fields, so a large
/// batch is not rewritten for each outcome.
/// </summary>
internal struct BatchRows
{
    private const char KeySeparator = EntityState.KeySeparator;

    // The overhead of one delta row in addition to its payload.
    private const int DeltaRowBytes = 200;

    // The stations for the next delta row.
    private List<string>? changed;

    // False if the next checkpoint rewrites the whole batch, because the batch is new or small, or has lost members.
    private bool acceptsDeltas;

    private int baseBytes, deltaCount, deltaBytes;

    /// <summary>Returns the key of a delta row: the batch's key, U+001F and the row number.</summary>
    public static string DeltaKey(BatchKey key, int row) => string.Create(CultureInfo.InvariantCulture, $"{key.ToEntityKey()}{KeySeparator}{row}");

    /// <summary>Returns the key of the batch that a row belongs to, and whether the row is a delta row.</summary>
    public static (string Batch, bool IsDelta) BatchOf(string key)
    {
        var last = key.LastIndexOf(KeySeparator);
        return last == key.IndexOf(KeySeparator, StringComparison.Ordinal) ? (key, false) : (key[..last], true);
    }

    /// <summary>Restores batches from their rows. The rows may be in any order.</summary>
    public static IEnumerable<Batch> Load(IEnumerable<EntityState> rows)
    {
        var byKind = rows.ToLookup(row => BatchOf(row.Key).IsDelta);
        var deltas = byKind[true].OrderBy(row => NumberOf(row.Key)).ToLookup(row => BatchOf(row.Key).Batch, row => row.State!);
        var deltasWithoutBase = deltas.Select(ofBatch => ofBatch.Key).Except(byKind[false].Select(row => row.Key));
        Invariant.Require(!deltasWithoutBase.Any());
        return byKind[false].Select(row => Load(row.State!, [.. deltas[row.Key]]));
    }

    public static Batch Load(byte[] baseRow, params IReadOnlyList<byte[]> deltaRows)
    {
        List<BatchState> states = [.. deltaRows.Prepend(baseRow).Select(row => BatchState.Parser.ParseFrom(row))];
        BatchMembers members = default;
        foreach (var state in states) LoadMembers(state, ref members);
        var last = states[^1];
        return new Batch(BatchStateMessage.FromMessage(states[0].Batch), states[0].Module, new SavedBatch
        {
            Phase = PhaseOf(last),
            Members = members,
            ExpectedCount = last.ExpectedCount > 0 ? last.ExpectedCount : members.Expected.Count,
            ResultBytes = states.SelectMany(state => state.Outcomes).Sum(outcome => (long)outcome.Result.Length),
            OpenedMs = last.OpenedMs,
            DeadlineMs = last.DeadlineMs,
            EndedMs = last.EndedMs,
            RetainedUntilMs = last.RetainedUntilMs,
            Revision = last.Revision,
            RevisionDueMs = last.RevisionDueMs,
            IsReprocessed = last.Reprocessed,
            HasLostResults = last.LostResults,
            RecordMs = last.RecordMs,
            SlowestMs = last.SlowestMs,
            PipelineVersion = last.HasPipelineVersion ? last.PipelineVersion : null,
            Rows = new BatchRows
            {
                acceptsDeltas = true, baseBytes = baseRow.Length, deltaCount = deltaRows.Count, deltaBytes = deltaRows.Sum(row => row.Length + DeltaRowBytes),
            },
        });
    }

    /// <summary>Records a change that a delta row cannot express.</summary>
    public void Reshaped() => acceptsDeltas = false;

    public void MemberChanged(ref BatchMember member)
    {
        if (!acceptsDeltas || member.IsChanged) return;
        member.IsChanged = true;
        changed ??= [];
        changed.Add(member.Station);
    }

    /// <summary>Adds the rows for a checkpoint: the whole batch or, for a large batch, a delta row with the changes since the last call.</summary>
    public void Save(Batch batch, List<EntityState> rows, int wholeBytesMax, BatchStateWriter writer)
    {
        var delta = TakeChanged(batch.Members);
        var isDeltaCheaper = baseBytes > wholeBytesMax && deltaBytes < baseBytes;
        if (acceptsDeltas && isDeltaCheaper)
        {
            var state = writer.Write(batch, delta);
            rows.Add(new EntityState(EntityKind.Batch, DeltaKey(batch.Key, deltaCount), state));
            deltaCount++;
            deltaBytes += state.Length + DeltaRowBytes;
        }
        else
        {
            DeleteDeltas(batch.Key, rows);
            var state = writer.Write(batch, batch.Members.All);
            rows.Add(new EntityState(EntityKind.Batch, batch.Key.ToEntityKey(), state));
            baseBytes = state.Length;
            acceptsDeltas = baseBytes > wholeBytesMax;
        }
    }

    /// <summary>Adds the deletions of the batch's rows to a checkpoint.</summary>
    public void Delete(BatchKey key, List<EntityState> rows)
    {
        if (baseBytes == 0) return;
        DeleteDeltas(key, rows);
        rows.Add(new EntityState(EntityKind.Batch, key.ToEntityKey(), null));
    }

    private static int NumberOf(string deltaKey) => int.Parse(deltaKey.AsSpan(deltaKey.LastIndexOf(KeySeparator) + 1), CultureInfo.InvariantCulture);

    private static BatchPhase PhaseOf(BatchState state) => state switch
    {
        { EndedMs: > 0 } => BatchPhase.Finished,
        { ManifestSeen: true } => BatchPhase.Open,
        _ => BatchPhase.Held,
    };

    // A row omits a count of 1.
    private static void LoadMembers(BatchState state, ref BatchMembers members)
    {
        foreach (var saved in state.Outcomes)
        {
            ref var member = ref members.Include(saved.Station);
            members.SetCounts(ref member, member.Announced, Math.Max(1, saved.OutcomeCount));
            var version = saved.HasVersion ? saved.Version : state.Version;
            member.Outcome = (Outcome)saved.Outcome;
            member.Result = saved.Result.Memory;
            member.IsUploaded = saved.Uploaded;
            member.IsKept = saved.Kept;
            member.Detail = member.Outcome == Outcome.Result ? version : saved.Reason;
            member.ForecastStartMs = saved.HasForecastStartMs ? saved.ForecastStartMs : null;
        }

        for (var index = 0; index < state.Expected.Count; index++)
        {
            ref var member = ref members.Expect(state.Expected[index]);
            var announced = index < state.Announced.Count ? state.Announced[index] : 1;
            members.SetCounts(ref member, announced, member.Reported);
        }
    }

    private ReadOnlySpan<BatchMember> TakeChanged(in BatchMembers members)
    {
        if (changed is null) return [];
        List<BatchMember> taken = new(changed.Count);
        foreach (var station in changed)
        {
            var index = members.IndexOf(station);
            if (index < 0) continue;
            members.All[index].IsChanged = false;
            taken.Add(members.All[index]);
        }

        changed = null;
        return CollectionsMarshal.AsSpan(taken);
    }

    private void DeleteDeltas(BatchKey key, List<EntityState> rows)
    {
        for (var row = 0; row < deltaCount; row++) rows.Add(new EntityState(EntityKind.Batch, DeltaKey(key, row), null));
        deltaCount = 0;
        deltaBytes = 0;
    }
}

/// <summary>The values with which a new owner resumes a batch. <see cref="Batch"/> describes them.</summary>
internal readonly struct SavedBatch
{
    public required BatchPhase Phase { get; init; }
    public required BatchMembers Members { get; init; }
    public required BatchRows Rows { get; init; }
    public required int ExpectedCount { get; init; }
    public required long ResultBytes { get; init; }
    public required long OpenedMs { get; init; }
    public required long DeadlineMs { get; init; }
    public required long EndedMs { get; init; }
    public required long RetainedUntilMs { get; init; }
    public required int Revision { get; init; }
    public required long RevisionDueMs { get; init; }
    public required bool IsReprocessed { get; init; }
    public required bool HasLostResults { get; init; }
    public required long RecordMs { get; init; }
    public required long SlowestMs { get; init; }
    public required long? PipelineVersion { get; init; }
}
