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

    // If both versions fail at random, a failure of only the new one recurs with a probability of at most 1 in 4.
    private const int Recurrences = 10, InconclusiveMax = 5;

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
            for (var (first, size) = (0, 1); first < stations.Count && !IsLate && !IsDecided();)
            {
                await YieldAsync(stop.Token).ConfigureAwait(false);
                var chunkAt = time.GetTimestamp();
                await CompareAsync(await read(stations.Skip(first).Take(size), stop.Token).ConfigureAwait(false), stop.Token).ConfigureAwait(false);
                first += size;
                // Large chunks fill vectorized groups and overlap the retry delays. Small chunks keep a slow model within the time.
                var took = time.GetElapsedTime(chunkAt);
                size = Math.Clamp(took >= ChunkTime ? size / 2 : next.HasGroups && took < ChunkTime / 4 ? 16 * size : 2 * size, 1, ChunkMax);
            }

            if (!IsDecided()) await ConfirmAsync(stop.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            warnings.Add($"The calls did not end within {Limit.TotalMinutes:0} minutes. If a module needs that long, set \"rehearse\": false for it.");
        }

        foreach (var (difference, evidence) in differences)
        {
            // A difference that there was no time to repeat counts, except the failure of a flaky module.
            var isConfirmed = evidence.ConfirmedBy is not null
                || (!evidence.HasVanished && (difference.Kind != Difference.Failure || modules[difference.Module].Repaired == 0));
            if (!isConfirmed && difference.Kind == Difference.Failure && !worked.Contains(difference.Module))
                warnings.Add($"The new version of {difference.Module} has never succeeded, and the current version failed during the repetition. Try again.");
            modules[difference.Module].Differences.Add(
                new(difference.Kind, difference.Field, evidence.Stations, evidence.ConfirmedBy ?? evidence.Examples[0].Id, isConfirmed));
        }

        return new RehearsalReport { Stations = Stations, Modules = [.. modules.Values], Warnings = warnings };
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
        var tasks = chunk.ConvertAll(async station =>
        {
            var pairs = await RunBothAsync(station, stop.Token).ConfigureAwait(false);
            // A private state can hide a difference: the module may skip data that it has seen, or the new version may have corrupted the state.
            var hidden = station.States.Select(state => state.Name).Where(name => pairs.GetValueOrDefault(name)?.IsInconclusive == true).ToList();
            var fresh = station with { WithoutState = hidden };
            return hidden.Count > 0 && await RunBothAsync(fresh, stop.Token).ConfigureAwait(false) is var again && again[hidden[0]].Current!.HasResult
                ? (fresh, again) : (station, pairs);
        });
        await foreach (var task in Task.WhenEach(tasks).ConfigureAwait(false))
        {
            if (task.IsCanceled) continue;
            var (station, pairs) = await task.ConfigureAwait(false);
            Stations++;
            if (next.HasGroups) groupOf[station.Id] = chunk;
            foreach (var pair in pairs.Values) Add(station, pair);
            // Each further station that hangs would cost another timeout.
            if (IsDecided() || (IsLate && pairs.Values.Any(pair => pair.New.IsSlow || pair.Current?.IsSlow == true)))
                await stop.CancelAsync().ConfigureAwait(false);
        }

        cancellation.ThrowIfCancellationRequested();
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
            if (!differences.TryGetValue(difference, out var evidence)) differences.Add(difference, evidence = new Evidence());
            if (evidence.Stations++ < (difference.Kind == Difference.Failure ? FailingExamplesMax : ExamplesMax)) evidence.Examples.Add(station);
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

    private async Task RepeatAsync(StoredStation station, List<Difference> open, CancellationToken cancellation)
    {
        var begunAt = time.GetTimestamp();
        var recurred = open.ToDictionary(difference => difference, _ => 0);
        for (var repetition = 1u; open.Count > 0; repetition++)
        {
            // A service with a rate limit rejects the second caller, so the order varies without a period.
            var isSwapped = BitOperations.PopCount(repetition) % 2 == 1;
            var first = await RunAgainAsync(isSwapped ? next : current, station, cancellation).ConfigureAwait(false);
            var second = await RunAgainAsync(isSwapped ? current : next, station, cancellation).ConfigureAwait(false);
            var pairs = isSwapped ? PairsOf(second, first) : PairsOf(first, second);
            var found = pairs.Values.SelectMany(pair => pair.FindDifferences()).ToHashSet();
            worked.UnionWith(pairs.Values.Where(pair => pair.New.HasSucceeded).Select(pair => pair.Module));
            var isSlow = time.GetElapsedTime(begunAt) >= SlowTime;
            open.RemoveAll(difference =>
            {
                differences[difference].HasVanished |= !found.Contains(difference);
                if (!found.Contains(difference))
                    return isSlow || pairs[difference.Module].CouldShow(difference) || repetition - recurred[difference] > InconclusiveMax;
                // Slow calls allow only a few repetitions. They suffice if nothing suggests that the module is flaky.
                var isSteady = ++recurred[difference] == repetition && modules[difference.Module].Repaired == 0;
                if (recurred[difference] < (!isSlow || !isSteady ? Recurrences : HasLiveFailures ? 1 : 2)) return false;
                differences[difference].ConfirmedBy = station.Id;
                return true;
            });
        }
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
