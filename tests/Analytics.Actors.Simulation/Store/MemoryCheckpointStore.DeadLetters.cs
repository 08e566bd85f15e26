using Analytics.Actors.Core;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Checkpoints;

namespace Analytics.Actors.Simulation;

// The writes of dead letters, and the queries for failed calls.
partial class MemoryCheckpointStore
{
    private IEnumerable<StoredDeadLetter> AllDeadLetters => shards.SelectMany(shard => shard.DeadLetters.Values);

    public ValueTask<IReadOnlyList<StoredDeadLetter>> FindDeadLettersAsync(
        IReadOnlyList<DeadLetterId> ids, bool withPayloads, CancellationToken cancellation) => Query(
        ids.Select(id => FindIncludingRemoved(id.Shard)?.DeadLetters.GetValueOrDefault(id.Number)).OfType<StoredDeadLetter>()
            .Select(stored => withPayloads ? Copied(stored) : WithoutPayload(stored)));

    public ValueTask<IReadOnlyList<StoredDeadLetter>> ListFailedCallsAsync(string module, DeadLetter? after, int limit, CancellationToken cancellation)
    {
        var order = Comparer<DeadLetter>.Create((one, other) =>
            (one.RecordTimestampMs, Utf8Order.Instance.Compare(one.Call!.Batch, other.Call!.Batch), one.Id).CompareTo((other.RecordTimestampMs, 0, other.Id)));
        return Query(AllDeadLetters.Where(new DeadLetterFilter(State: DeadLetterState.Open) { Module = module }.Matches)
            .Where(stored => after is null || order.Compare(stored.DeadLetter, after) > 0).OrderBy(stored => stored.DeadLetter, order).Take(limit)
            .Select(WithoutPayload));
    }

    public ValueTask<IReadOnlyList<CallGroupRow>> GroupFailedCallsAsync(DeadLetterFilter filter, bool byError, int limit, CancellationToken cancellation) =>
        Query(AllDeadLetters.Where(filter.Matches).Select(stored => WithoutPayload(stored).DeadLetter)
            .Where(one => one.Call is not null || one.Reason.Code == DeadLetter.HandlerFailed)
            .GroupBy(one => (one.Call?.Module ?? one.Source.Topic, one.Reason.Code, byError ? CallDetails.ErrorHashOf(one.Reason.Detail, one.Station) : 0))
            .Select(alike => new CallGroupRow(
                alike.MaxBy(one => (one.Id!.Value.Number, one.Id))!, alike.Sum(one => one.Call?.Count ?? 1),
                alike.Select(one => one.Station).Except([""]).Count(), alike.Min(one => one.Call?.FirstRecordMs ?? one.TimeMs),
                alike.Max(one => one.Call is null ? one.TimeMs : one.RecordTimestampMs)))
            .OrderBy(row => (-row.Calls, row.Example.Id!.Value.Number, row.Example.Id)).Take(limit));

    private static StoredDeadLetter WithoutPayload(StoredDeadLetter stored) => stored with { DeadLetter = stored.DeadLetter with { Bytes = default } };

    private ValueTask<IReadOnlyList<T>> Query<T>(IEnumerable<T> rows)
    {
        lock (gate) return ValueTask.FromResult<IReadOnlyList<T>>([.. rows]);
    }

    private void WriteDeadLetters(ShardCheckpoint checkpoint)
    {
        var own = shards[checkpoint.Shard.Value];
        var ends = checkpoint.DeadLettersAdded.Select(one => one.Call?.Module ?? "").Distinct().ToDictionary(module => module, EndOf);
        foreach (var forgotten in checkpoint.FailedCallsChanged.OfType<CallsForgotten>())
            Delete(AllDeadLetters.Where(stored => stored.DeadLetter.Call is not null && stored.DeadLetter.Station == forgotten.Station));
        foreach (var one in checkpoint.DeadLettersAdded)
        {
            own.DeadLetters.Add(one.Id!.Value.Number, Copied(new StoredDeadLetter(one, DeadLetterState.Open, "", 0)));
            own.Used[one.Id.Value.Number] = ends[one.Call?.Module ?? ""] += CallDetails.CostOf(one);
        }

        foreach (var change in checkpoint.DeadLettersChanged)
        {
            if (FindIncludingRemoved(change.FormerShard ?? checkpoint.Shard)?.DeadLetters.GetValueOrDefault(change.Number)?.DeadLetter is not { } one
                || (one.Call?.Count ?? 1) != change.CallCount) continue;
            Put(new(one.Call is null ? one : one with { Call = one.Call with { Output = change.Output } }, change.State, change.By, change.TimeMs));
        }

        foreach (var change in checkpoint.FailedCallsChanged) Apply(change);
        if (checkpoint.DeadLettersExpired is not { } expired) return;
        Delete(UpTo("", EndOf("") - expired.Kept).Take(expired.Most));
        var old = AllDeadLetters.Where(stored => stored.Id.Shard.Value % count == checkpoint.Shard.Value && stored.DeadLetter.TimeMs < expired.BeforeMs);
        if (expired.BeforeMs > long.MinValue)
        {
            Delete(old.Where(stored => stored.DeadLetter.Call is not null));
            Delete(old.Take(expired.Most));
        }

        foreach (var (module, end) in ends.Where(entry => entry.Key.Length > 0)) DropCalls([.. UpTo(module, end - expired.CallBytes)]);

        IEnumerable<StoredDeadLetter> UpTo(string module, long used) =>
            own.DeadLetters.Values.Where(stored => (stored.DeadLetter.Call?.Module ?? "") == module).TakeWhile(stored => own.Used[stored.Id.Number] <= used);
        long EndOf(string module) => UpTo(module, long.MaxValue).LastOrDefault() is { } last ? own.Used[last.Id.Number] : 0;
    }

    private void Apply(FailedCallChange change)
    {
        foreach (var stored in AllDeadLetters.Where(stored => stored.DeadLetter is { Call: not null, Station.Length: > 0 }).ToList())
        {
            var one = stored.DeadLetter;
            if (change is CallFailedAgain failed && failed.Id == one.Id && stored.State == DeadLetterState.Open)
                Put(stored with { DeadLetter = one with { Reason = new(DeadLetter.CallFailed, failed.Detail), Call = one.Call! with { Version = failed.Version } } });
            if (change is CallsSuperseded newer && (newer.Station, newer.Module, DeadLetterState.Open) == (one.Station, one.Call!.Module, stored.State)
                && one.Call.WindowMs >= newer.Window.StartMs && one.Call.WindowMs <= newer.NewestWindowMs
                && (stored.Id.Shard == newer.UpTo.Shard ? stored.Id.Number <= newer.UpTo.Number : one.TimeMs <= newer.UpToMs))
                Put(stored with { DeadLetter = one with { Call = one.Call with { Windows = [.. one.Call.Windows.Except([newer.Window.Id])] } } });
        }
    }

    private void DropCalls(List<StoredDeadLetter> beyond)
    {
        Delete(beyond);
        if (beyond.FindAll(stored => stored.State == DeadLetterState.Open).ConvertAll(stored => stored.DeadLetter) is not [.., var last] open) return;
        var counter = DeadLetter.Of(last.Source, last.Offset, 0, "", new Rejection(DeadLetter.CallsDropped, "dropped"), default, last.TimeMs) with
        {
            Id = last.Id,
            RecordTimestampMs = open.Max(one => one.RecordTimestampMs),
            Call = new CallDetails(last.Call!.Module, "", "", open.Min(one => one.Call!.FirstRecordMs)) { Count = open.Sum(one => one.Call!.Count) },
        };
        Put(new StoredDeadLetter(counter, DeadLetterState.Open, "", 0));
    }

    private void Put(StoredDeadLetter stored) => shards[stored.Id.Shard.Value].DeadLetters[stored.Id.Number] = stored;

    private void Delete(IEnumerable<StoredDeadLetter> rows)
    {
        foreach (var stored in rows.ToList()) shards[stored.Id.Shard.Value].DeadLetters.Remove(stored.Id.Number);
    }
}
