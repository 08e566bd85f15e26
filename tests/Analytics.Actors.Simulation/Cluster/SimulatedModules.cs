using System.Text;
using System.Text.Json;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Engine.Nodes;

namespace Analytics.Actors.Simulation;

/// <summary>
/// Simulates modules whose result echoes their input. A call can also throw, return no result, return after its timeout or hang. A call with a poison
/// input always kills the process.
/// </summary>
internal sealed class SimulatedModules(Cluster cluster)
{
    /// <summary>The value prefix of a record whose call kills the process.</summary>
    public const string Poison = "kill";

    /// <summary>Occurs when a call begins.</summary>
    public event Action<ModuleCall>? Called;

    private World World => cluster.World;

    public void Call(SimulatedProcess process, ModuleCall call)
    {
        var faults = cluster.Faults;
        var saw = InputText(call);
        cluster.Checkers.CallBegins(process, call);
        Called?.Invoke(call);
        var isHandler = call.Module.HandlerOf is not null;
        if (isHandler ? saw.Contains(HandlerWorkload.Poison, StringComparison.Ordinal)
            : call.Module.Name == Workload.First && saw.Contains($"\"{Poison}", StringComparison.Ordinal))
        {
            World.After(World.Between(1, 40), () => process.Post(() =>
            {
                World.Note($"{process.Name}: the call of {call.Module.Name} for {call.Input.Station}, attempt {call.Id.Attempt}, kills the process");
                // Each owner numbers the calls of a handler again, but a batch's revision stays the same.
                cluster.Checkers.Killed(call.Input.Station, isHandler ? call.Input.GetElement("revision").GetInt32() : call.Id.Trigger);
                process.Crash();
            }));
            return;
        }

        World.Log(() =>
            $"{process.Name} shard {call.Id.Shard}: {call.Module.Name} of {call.Input.Station} is called, trigger {call.Id.Trigger}, "
                + $"attempt {call.Id.Attempt}: {saw}");
        var result = cluster.Bug.Workload switch
        {
            WorkloadKind.Backlog => BacklogChecker.ResultOf(call),
            WorkloadKind.Control => ControlModules.ResultOf(call),
            _ => ResultOf(call),
        };
        // Failed attempts return a state and effects too, which the station must ignore.
        if (World.Chance(faults.CallHangs)) CompleteLate(process, call, World.Between(2_000, 25_000));
        else if (World.Chance(faults.CallLate)) CompleteLate(process, call, World.Between(1, 2_000));
        else if (World.Chance(faults.CallFails))
            Complete(process, call, new CallOutcome(CallOutcomeKind.Error, default, "simulated") { State = result.State, Effects = result.Effects });
        else if (World.Chance(faults.CallReturnsNothing))
            Complete(process, call, new CallOutcome(CallOutcomeKind.Nothing, default, "") { State = result.State, Effects = result.Effects });
        else Complete(process, call, result);
    }

    /// <summary>Returns the module's deterministic result for this input.</summary>
    public static CallOutcome ResultOf(ModuleCall call) =>
        call.Module.Name == LivenessWorkload.Level ? new(CallOutcomeKind.Result, """{"kw":1}"""u8.ToArray(), "") :
        call.Module.Name == SessionSimulator.Module ? new(CallOutcomeKind.Result, SessionSimulator.ResultOf(call.Input), "") :
        call.Module.Forecast is not null ? new(CallOutcomeKind.Result, ForecastWorkload.ResultOf(call.Input), "") :
        new(CallOutcomeKind.Result, JsonSerializer.SerializeToUtf8Bytes(new Dictionary<string, string> { [call.Module.Name + "_saw"] = InputText(call) }), "")
        {
            State = Workload.HasState(call.Module.Name) ? Workload.NextState(call.Input.State.Span, call.Input.TimeMs) : default,
            Version = Workload.ModuleVersionOf(InputText(call)),
        };

    private void Complete(SimulatedProcess process, ModuleCall call, CallOutcome outcome)
    {
        var takesMs = World.Chance(cluster.Faults.CallSlow) ? World.Between(100, 3_000) : World.Between(1, 40);
        if (call.Module.Name == LivenessWorkload.Bulk) takesMs += LivenessWorkload.BulkCallMs;
        if (takesMs > call.Module.CallTimeoutMs) cluster.Checkers.MarkOverdue(call);
        World.After(takesMs, () =>
        {
            cluster.Checkers.CallEnds(process, call);
            process.Handle(new CallReturned(call.Id, outcome, true));
        });
    }

    private void CompleteLate(SimulatedProcess process, ModuleCall call, long moreMs)
    {
        cluster.Checkers.MarkOverdue(call);
        World.After(World.Between(1, 1_000), () =>
        {
            process.Handle(new CallReturned(call.Id, new CallOutcome(CallOutcomeKind.Timeout, default, "simulated") { State = ResultOf(call).State }, false));
            World.After(moreMs, () =>
            {
                cluster.Checkers.CallEnds(process, call);
                process.Handle(new CallReleased(call.Id));
            });
        });
    }

    /// <summary>Returns the entries that a call for an event-time window received, in order.</summary>
    public static IReadOnlyList<string> EntriesOf(ModuleCall call) => [.. ((string[])["reading", "value"]).Where(call.Input.Names.Contains)
        .SelectMany(name => JsonSerializer.Deserialize<string[]>(call.Input.GetJson(name).Span)!)];

    /// <summary>Formats the whole input, except the fields that <see cref="MergeChecker"/> and <see cref="TariffChecker"/> check.</summary>
    public static string InputText(ModuleCall call) => string.Join(";", call.Input.Names.Except(MergeChecker.Fields).Except([TariffChecker.Field])
        .Order(StringComparer.Ordinal).Select(name => name + "=" + Encoding.UTF8.GetString(call.Input.GetJson(name).Span)));
}
