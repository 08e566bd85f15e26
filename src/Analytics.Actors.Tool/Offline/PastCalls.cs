using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Node.Offline;

namespace Analytics.Actors.Tool.Offline;

/// <summary>
/// Decides which calls of an offline run must execute module code to reproduce the calls of a time range, and executes them. All other
/// calls get no result, so the lead-in usually costs no module calls.
/// </summary>
/// <param name="stateful">The modules that are known to keep private state.</param>
/// <param name="station">The only station of interest, or null.</param>
internal sealed class PastCalls(
    PipelineConfiguration pipeline, IReadOnlyDictionary<string, IModule> modules, IReadOnlySet<string> stateful, string? station,
    CancellationToken cancellation)
{
    public static readonly CallOutcome Skipped = new(CallOutcomeKind.Nothing, default, "the call is outside the requested range");

    private readonly HashSet<string> calledEarly = KafkaLeadIn.CalledInLeadIn(pipeline, stateful);

    // The calls of all stations can affect the station of interest if they send items, or produce the input of a sender.
    private readonly HashSet<string> senders = [.. OfflineModules.WithDependencies(
        pipeline, pipeline.Topics.Keys.SelectMany(pipeline.SendersOf).Select(module => module.Name))];

    /// <summary>The time of the first call of interest, in Unix milliseconds.</summary>
    public long FromMs { get; init; } = long.MinValue;

    /// <summary>The time from which no call executes, in Unix milliseconds.</summary>
    public long UntilMs { get; init; } = long.MaxValue;

    /// <summary>Repeats a run until it knows all modules that keep private state. For C# code, only a call shows whether it does.</summary>
    public static async Task WithStateAsync(HashSet<string> stateful, Func<Task> runAsync)
    {
        while (true)
        {
            try
            {
                await runAsync().ConfigureAwait(false);
                return;
            }
            catch (StateFoundException found)
            {
                stateful.Add(found.Module);
            }
        }
    }

    /// <summary>Returns true if the module's earlier calls affect later inputs.</summary>
    public bool IsCalledInLeadIn(string module) => calledEarly.Contains(module);

    /// <summary>Returns true if the call belongs to the range or can affect a call in it.</summary>
    public bool IsNeeded(ModuleCall call)
    {
        var isShared = call.Module.HandlerOf is not null || senders.Contains(call.Module.Name)
            || pipeline.Topics.GetValueOrDefault(call.Module.OutputTopic) is { Scope: TopicScope.Global };
        return (isShared || call.Input.Station == (station ?? call.Input.Station)) && call.Input.TimeMs < UntilMs
            && (call.Input.TimeMs >= FromMs || calledEarly.Contains(call.Module.HandlerOf ?? call.Module.Name));
    }

    /// <summary>Executes the call if it is needed. Call this method inside <see cref="WithStateAsync"/>.</summary>
    /// <param name="groups">If null, a vectorized module is called with this station alone.</param>
    public CallOutcome Run(ModuleCall call, OfflineGroups? groups = null)
    {
        if (!IsNeeded(call)) return Skipped;
        var outcome = groups?.Run(modules, call, cancellation, IsNeeded) ?? OfflineModules.Run(modules, call, cancellation);
        return outcome.State.IsEmpty || FromMs == long.MinValue || stateful.Contains(call.Module.Name) ? outcome
            : throw new StateFoundException(call.Module.Name);
    }
}
