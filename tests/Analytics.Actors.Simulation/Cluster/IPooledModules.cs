using Analytics.Actors.Core.Modules;
using Analytics.Actors.Engine.Nodes;

namespace Analytics.Actors.Simulation;

/// <summary>The modules that a <see cref="SimulatedPool"/> runs.</summary>
internal interface IPooledModules
{
    /// <summary>The numbers of workers per module that a process may have.</summary>
    int[] PoolSizes { get; }

    /// <summary>The number of stations that share the duration of a call, as those of a vectorized call do.</summary>
    int GroupSize => 1;

    /// <summary>Returns the outcome of a call that starts now. For a timeout, it also returns when the code stops, or null if it never does.</summary>
    (CallOutcome Outcome, long? StopsAfterMs) OutcomeOf(SimulatedProcess process, ModuleCall call);

    /// <summary>Returns the duration of a call that does not time out.</summary>
    long DurationOf(ModuleCall call, in CallOutcome outcome);

    void Observe(SimulatedProcess process, ModuleCall call, CallOutcome outcome)
    {
    }

    void Observe(SimulatedProcess process, NodeMessage message)
    {
    }

    void Renew(SimulatedProcess process, string module)
    {
    }
}
