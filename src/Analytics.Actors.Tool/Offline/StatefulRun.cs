using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Timestamps;
using Analytics.Actors.Node.Offline;

namespace Analytics.Actors.Tool.Offline;

/// <summary>
/// Runs past records for <c>export</c> and <c>evaluate</c>. Private state depends on every earlier call, so a run on part of a Kafka topic
/// starts again from the oldest records when a call shows that its module keeps state.
/// </summary>
/// <param name="stateful">The modules that are known to keep private state. The run adds those that it finds.</param>
internal sealed class StatefulRun(PastRecords past, HashSet<string> stateful, TextWriter error, CancellationToken cancellation)
{
    private readonly HashSet<string> incomplete = new(StringComparer.Ordinal);
    private readonly HashSet<string> withResult = new(StringComparer.Ordinal);
    private readonly Dictionary<string, long> firstCallMs = new(StringComparer.Ordinal);

    /// <summary>The modules that are known to keep no private state.</summary>
    public IReadOnlyCollection<string> Stateless { get; init; } = [];

    /// <summary>Returns false once the command has produced output that it cannot withdraw.</summary>
    public Func<bool> CanRepeat { get; init; } = () => true;

    /// <summary>Receives the counts of failed calls and dead letters. The default is standard error.</summary>
    public TextWriter? SummaryOutput { get; init; }

    /// <summary>The counts of the attempt that has completed.</summary>
    public OfflineSummary? Summary { get; private set; }

    /// <summary>Returns the note for a module whose results depend on all of its earlier calls.</summary>
    /// <param name="cause">Completes the sentence that begins with the module's name.</param>
    public static string StartNote(string module, string cause, long firstCallMs) =>
        $"Note: {module} {cause}. It started empty at {RecordTimestamp.Format(firstCallMs)}, with the oldest records in Kafka. "
        + "The live state may have started at another time.";

    /// <summary>
    /// Returns the note for a user's C# module that may keep state although no call has returned one. Returns null for other modules.
    /// </summary>
    /// <param name="known">The modules that are known to keep a state, or to keep none.</param>
    public static string? UnknownStateNote(ModuleConfiguration? module, IEnumerable<string> known) =>
        module is { Code.Language: ModuleLanguage.CSharp } && !known.Contains(module.Name)
            ? $"Note: {module.Name} returned no private state, so its results assume an empty state. If the module keeps state, return it with every call."
            : null;

    /// <param name="start">Discards the results of an earlier attempt, and returns a new observer.</param>
    /// <returns>The observer of the attempt that has completed.</returns>
    public async Task<T> RunAsync<T>(Func<T> start)
        where T : IOfflineObserver
    {
        T observer = default!;
        await PastCalls.WithStateAsync(stateful, async () =>
        {
            firstCallMs.Clear();
            var records = stateful.Count == 0 || past.ReopenAsync is null ? past : await past.ReopenAsync(stateful).ConfigureAwait(false);
            observer = start();
            Summary = OfflineRun.Run(
                records, past.ReopenAsync is null ? observer : new StateWatcher(this, observer), error, cancellation, SummaryOutput);
        }).ConfigureAwait(false);

        foreach (var (module, firstMs) in firstCallMs)
        {
            if (stateful.Contains(module))
                await error.WriteLineAsync(StartNote(module, "keeps private state", firstMs)).ConfigureAwait(false);
            if (incomplete.Contains(module))
            {
                await error.WriteLineAsync(
                    $"Warning: {module} keeps private state, which lacks the calls before {RecordTimestamp.Format(firstMs)}. "
                    + "Write to a file, so that the command can start again from the oldest records in Kafka.").ConfigureAwait(false);
            }
            else if (withResult.Contains(module) && UnknownStateNote(past.Pipeline.Modules.GetValueOrDefault(module), stateful.Concat(Stateless)) is { } note)
            {
                await error.WriteLineAsync(note).ConfigureAwait(false);
            }
        }

        return observer;
    }

    private void Observe(ModuleCall call, CallOutcome? outcome)
    {
        var module = call.Module.Name;
        firstCallMs.TryAdd(module, call.Input.TimeMs);
        if (outcome is { Kind: CallOutcomeKind.Result }) withResult.Add(module);
        if (outcome is not { State.IsEmpty: false } || stateful.Contains(module)) return;
        if (CanRepeat()) throw new StateFoundException(module);
        incomplete.Add(module);
    }

    private sealed class StateWatcher(StatefulRun run, IOfflineObserver inner) : IOfflineObserver
    {
        public CallOutcome? OnCall(OfflineRunner runner, ModuleCall call)
        {
            var outcome = inner.OnCall(runner, call);
            run.Observe(call, outcome);
            return outcome;
        }

        public void OnRecord(in LogRecord record) => inner.OnRecord(record);

        public void OnEvent(OfflineRunner runner, ShardEvent happened) => inner.OnEvent(runner, happened);
    }
}
