using System.Numerics;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Node.Hosting.Rehearsals.Comparing;

namespace Analytics.Actors.Node.Hosting.Rehearsals;

/// <summary>Calls two versions for the same stations, and finds the differences that are no chance.</summary>
/// <remarks>
/// Among a thousand stations, a flaky service or a random number always makes some results differ. A difference is therefore confirmed only if it recurs
/// in many repetitions for one station, or if it is <see cref="Findings.IsEvident"/>.
/// </remarks>
/// <param name="changed">The modules that are no mere dependents.</param>
internal sealed class Rehearsal(IRehearsedVersion current, IRehearsedVersion next, IReadOnlyCollection<string> changed, TimeProvider time)
{
    /// <summary>After this time, calls that still run are abandoned.</summary>
    public static readonly TimeSpan Limit = TimeSpan.FromMinutes(4);

    private const int ChunkMax = 256, ExamplesMax = 3, FailingExamplesMax = 50;

    private static readonly TimeSpan AddingTime = TimeSpan.FromMinutes(1), ChunkTime = TimeSpan.FromSeconds(2), SlowTime = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan YieldInterval = TimeSpan.FromMilliseconds(50);

    private readonly OrderedDictionary<string, ModuleComparison> modules = new(next.Modules.Select(name =>
        KeyValuePair.Create(name, new ModuleComparison(name, changed.Contains(name), current.Modules.Contains(name)) { Grouped = next.HasGroups })));

    private readonly Dictionary<Difference, Evidence> differences = [];
    private readonly Dictionary<string, List<StoredStation>> groupOf = [];
    private readonly long startedAt = time.GetTimestamp();
    private readonly HashSet<string> worked = [];
    private TimeSpan timedOut;

    /// <summary>True if a live call has already failed for each station, so that one call of each version suffices.</summary>
    public bool HasLiveFailures { get; init; }

    /// <summary>Returns true while live calls wait for a worker.</summary>
    public Func<bool> MustYield { get; init; } = () => false;

    /// <summary>Returns true if further calls cannot change the verdict.</summary>
    public Func<bool> IsDecided { get; init; } = () => false;

    /// <summary>The number of stations whose calls have ended.</summary>
    public int Stations { get; private set; }

    private bool IsLate => time.GetElapsedTime(startedAt) >= AddingTime || timedOut >= SlowTime;

    /// <param name="read">Reads a part of the stations.</param>
    public async Task<RehearsalReport> RunAsync(
        IReadOnlyList<string> stations, Func<IEnumerable<string>, CancellationToken, Task<List<StoredStation>>> read, CancellationToken cancellation)
    {
        using var limit = new CancellationTokenSource(Limit, time);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellation, limit.Token);
        List<string> warnings = [];
        try
        {
            await CompareAllAsync(stations, read, stop.Token).ConfigureAwait(false);
            if (!IsDecided()) await ConfirmAsync(stop.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            warnings.Add($"The calls did not end within {Limit.TotalMinutes:0} minutes. If a module needs that long, set \"rehearse\": false for it.");
        }

        foreach (var (difference, evidence) in differences)
        {
            var isConfirmed = evidence.ConfirmedBy is not null || CountsUnrepeated(difference, evidence);
            var hasNeverWorked = difference.Kind == Difference.Failure && !worked.Contains(difference.Module);
            if (hasNeverWorked && !isConfirmed)
                warnings.Add($"The new version of {difference.Module} has never succeeded, and the current version failed during the repetition. Try again.");
            var example = evidence.ConfirmedBy ?? evidence.Examples[0].Id;
            modules[difference.Module].Differences.Add(new(difference.Kind, difference.Field, evidence.Stations, example, isConfirmed));
        }

        return new RehearsalReport { Stations = Stations, Modules = [.. modules.Values], Warnings = warnings };
    }

    // A difference that there was no time to repeat counts, except the failure of a flaky module.
    private bool CountsUnrepeated(Difference difference, Evidence evidence)
    {
        var mayBeChance = difference.Kind == Difference.Failure && modules[difference.Module].IsFlaky;
        return !evidence.HasVanished && !mayBeChance;
    }

    private async Task CompareAllAsync(
        IReadOnlyList<string> stations, Func<IEnumerable<string>, CancellationToken, Task<List<StoredStation>>> read, CancellationToken cancellation)
    {
        var first = 0;
        var size = 1;
        while (first < stations.Count)
        {
            if (IsLate || IsDecided()) return;
            await YieldAsync(cancellation).ConfigureAwait(false);
            var chunkAt = time.GetTimestamp();
            var chunk = await read(stations.Skip(first).Take(size), cancellation).ConfigureAwait(false);
            await CompareAsync(chunk, cancellation).ConfigureAwait(false);
            first += size;
            size = Math.Clamp(NextChunkSize(size, time.GetElapsedTime(chunkAt)), 1, ChunkMax);
        }
    }

    // Large chunks fill vectorized groups and overlap the retry delays. Small chunks keep a slow model within the time.
    private int NextChunkSize(int size, TimeSpan took)
    {
        if (took >= ChunkTime) return size / 2;
        var isQuickGroup = next.HasGroups && took < ChunkTime / 4;
        return isQuickGroup ? 16 * size : 2 * size;
    }

    // The wait is limited, because the fix for a backlog must be deployable during that backlog.
    private async Task YieldAsync(CancellationToken cancellation)
    {
        for (var waited = TimeSpan.Zero; waited < ChunkTime && MustYield(); waited += YieldInterval)
            await Task.Delay(YieldInterval, time, cancellation).ConfigureAwait(false);
    }

    private async Task CompareAsync(List<StoredStation> chunk, CancellationToken cancellation)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        var tasks = chunk.ConvertAll(station => RunStationAsync(station, stop.Token));
        await foreach (var task in Task.WhenEach(tasks).ConfigureAwait(false))
        {
            if (task.IsCanceled) continue;
            var (station, pairs) = await task.ConfigureAwait(false);
            Stations++;
            if (next.HasGroups) groupOf[station.Id] = chunk;
            foreach (var pair in pairs.Values) Add(station, pair);
            // Each further station that hangs would cost another timeout.
            var isTooSlow = IsLate && pairs.Values.Any(pair => pair.IsSlow);
            if (IsDecided() || isTooSlow) await stop.CancelAsync().ConfigureAwait(false);
        }

        cancellation.ThrowIfCancellationRequested();
    }

    // A private state can hide a difference: the module may skip data that it has seen, or the new version may have corrupted the state.
    private async Task<(StoredStation Station, Dictionary<string, RunPair> Pairs)> RunStationAsync(StoredStation station, CancellationToken cancellation)
    {
        var pairs = await RunBothAsync(station, cancellation).ConfigureAwait(false);
        var hidden = station.States.Select(state => state.Name).Where(name => pairs.GetValueOrDefault(name)?.IsInconclusive == true).ToList();
        if (hidden.Count == 0) return (station, pairs);

        var fresh = station with { WithoutState = hidden };
        var again = await RunBothAsync(fresh, cancellation).ConfigureAwait(false);
        var showsMore = again[hidden[0]].Current!.HasResult;
        return showsMore ? (fresh, again) : (station, pairs);
    }

    // Both versions run at the same time, so a busy machine or a short outage affects both.
    private async Task<Dictionary<string, RunPair>> RunBothAsync(StoredStation station, CancellationToken cancellation)
    {
        var runs = await Task.WhenAll(new[] { current, next }.Select(one => one.RunAsync(station, RoundsOf(station), true, cancellation)))
            .ConfigureAwait(false);
        return PairsOf(runs[0], runs[1]);
    }

    private int RoundsOf(StoredStation station) => HasLiveFailures && station.WithoutState.Count == 0 ? 1 : 2;

    private void Add(StoredStation station, RunPair pair)
    {
        var module = modules[pair.Module];
        module.Add(station.Id, pair);
        if (pair.New.HasSucceeded) worked.Add(pair.Module);
        if (pair is { IsNewFailure: true, New.Failure: { Kind: CallOutcomeKind.Timeout, DurationMs: var ms } }) timedOut += TimeSpan.FromMilliseconds(ms);
        foreach (var difference in pair.FindDifferences().Where(found => found.Field.Length == 0 || module.Fields.ContainsKey(found.Field)))
        {
            if (!differences.ContainsKey(difference)) differences.Add(difference, new Evidence());
            var evidence = differences[difference];
            var examplesMax = difference.Kind == Difference.Failure ? FailingExamplesMax : ExamplesMax;
            if (evidence.Stations < examplesMax) evidence.Examples.Add(station);
            evidence.Stations++;
        }
    }

    private bool IsConfirmed(Difference difference) =>
        differences[difference].ConfirmedBy is not null || Findings.IsEvident(modules[difference.Module], difference.Kind, differences[difference].Stations);

    private async Task ConfirmAsync(CancellationToken cancellation)
    {
        var begunAt = time.GetTimestamp();
        var examples = differences.OrderByDescending(one => (one.Key.Kind == Difference.Failure, one.Value.Stations))
            .SelectMany(one => one.Value.Examples, (one, station) => (Difference: one.Key, Station: station))
            .GroupBy(example => example.Station, example => example.Difference);
        foreach (var example in examples.TakeWhile(_ => time.GetElapsedTime(begunAt) < SlowTime))
            await RepeatAsync(example.Key, [.. example.Where(difference => !IsConfirmed(difference))], cancellation).ConfigureAwait(false);
    }

    private async Task RepeatAsync(StoredStation station, List<Difference> unconfirmed, CancellationToken cancellation)
    {
        var begunAt = time.GetTimestamp();
        var open = unconfirmed.ToDictionary(difference => difference, difference => new Recurrence(modules[difference.Module].IsFlaky, HasLiveFailures));
        for (var repetition = 1u; open.Count > 0; repetition++)
        {
            var pairs = await RunInTurnAsync(station, repetition, cancellation).ConfigureAwait(false);
            var found = pairs.Values.SelectMany(pair => pair.FindDifferences()).ToHashSet();
            worked.UnionWith(pairs.Values.Where(pair => pair.New.HasSucceeded).Select(pair => pair.Module));
            var isSlow = time.GetElapsedTime(begunAt) >= SlowTime;
            foreach (var (difference, recurrence) in open)
            {
                var sighting = SightingOf(difference, found, pairs[difference.Module]);
                if (sighting != Sighting.Recurred) differences[difference].HasVanished = true;
                var verdict = recurrence.Add(sighting, isSlow);
                if (verdict == RecurrenceVerdict.Confirmed) differences[difference].ConfirmedBy = station.Id;
                if (verdict != RecurrenceVerdict.Open) open.Remove(difference);
            }
        }
    }

    private static Sighting SightingOf(Difference difference, HashSet<Difference> found, RunPair pair)
    {
        if (found.Contains(difference)) return Sighting.Recurred;
        return pair.CouldShow(difference) ? Sighting.Absent : Sighting.Inconclusive;
    }

    // A service with a rate limit rejects the second caller, so the order varies without a period.
    private async Task<Dictionary<string, RunPair>> RunInTurnAsync(StoredStation station, uint repetition, CancellationToken cancellation)
    {
        var isSwapped = BitOperations.PopCount(repetition) % 2 == 1;
        var first = await RunAgainAsync(isSwapped ? next : current, station, cancellation).ConfigureAwait(false);
        var second = await RunAgainAsync(isSwapped ? current : next, station, cancellation).ConfigureAwait(false);
        return isSwapped ? PairsOf(second, first) : PairsOf(first, second);
    }

    private async Task<Dictionary<string, ModuleRun>> RunAgainAsync(IRehearsedVersion version, StoredStation station, CancellationToken cancellation)
    {
        var group = groupOf.GetValueOrDefault(station.Id, []).Where(other => other.Id != station.Id).Prepend(station);
        return (await Task.WhenAll(group.Select(one => version.RunAsync(one, RoundsOf(station), false, cancellation))).ConfigureAwait(false))[0];
    }

    private static Dictionary<string, RunPair> PairsOf(Dictionary<string, ModuleRun> before, Dictionary<string, ModuleRun> after) =>
        after.ToDictionary(run => run.Key, run => new RunPair(run.Key, before.GetValueOrDefault(run.Key), run.Value));

    private sealed class Evidence
    {
        public int Stations { get; set; }
        public bool HasVanished { get; set; }
        public List<StoredStation> Examples { get; } = [];
        public string? ConfirmedBy { get; set; }
    }
}
