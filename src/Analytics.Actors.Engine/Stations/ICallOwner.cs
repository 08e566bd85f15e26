using Analytics.Actors.Core.Modules;

namespace Analytics.Actors.Engine.Stations;

/// <summary>An actor whose calls the <see cref="CallRegister"/> tracks: a station, or the queue of a batch handler.</summary>
internal interface ICallOwner
{
    /// <summary>The station id. Empty if the calls belong to no station.</summary>
    string Id { get; }

    /// <summary>Returns when the input of a pending call was captured, in ms; null if the call has no input yet.</summary>
    long? InputMsOf(Trigger trigger) => trigger.Captured?.NodeTimeMs;

    /// <param name="releases">False for a timed-out call whose code is still running.</param>
    void CallReturned(Trigger trigger, CallOutcome outcome, bool releases, long nowMs);

    /// <summary>Signals that the code of a timed-out call has returned.</summary>
    void CallReleased(string module, long nowMs);

    /// <summary>Starts a call whose turn has come. See <see cref="Trigger.IsQueuedAfterCrash"/>.</summary>
    void StartWaitingCall(long nowMs);

    /// <inheritdoc cref="ModuleCall.HasWorked"/>
    bool HasWorked(string module);

    /// <summary>Returns true if the previous call of the module has failed.</summary>
    bool HasFailed(string module) => false;

    /// <summary>Starts the next call of a module whose suspension has ended.</summary>
    void ModuleResumed(string module, long nowMs);

    /// <summary>Returns true if a pending call has its input, and no call that it must not overlap is running.</summary>
    /// <param name="mustBeNext">True if the call must also be the first in its queue.</param>
    bool MayProbe(Trigger trigger, bool mustBeNext);

    /// <summary>Returns the input for a probe, or null if it cannot be built.</summary>
    ModuleInput? TryBuildInput(Trigger trigger, long nowMs);

    /// <summary>Signals that a running call has failed, and that it is not yet known whether the failure counts.</summary>
    void SetAside(Trigger trigger, long nowMs)
    {
    }
}
