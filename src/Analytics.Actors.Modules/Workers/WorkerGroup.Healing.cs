using Analytics.Actors.Core.Modules;
using Analytics.Actors.Modules.Workers.Healing;

namespace Analytics.Actors.Modules.Workers;

/// <summary>Replaces the processes that raise errors because of their own state.</summary>
internal sealed partial class WorkerGroup
{
    // A retry does not wait for a process whose call has run this long.
    private static readonly TimeSpan PassLimit = TimeSpan.FromSeconds(2);

    private readonly Renewal renewal;
    private readonly HarmfulInputs harmful = new();

    /// <inheritdoc cref="IRenewable.Renew"/>
    public void Renew()
    {
        lock (gate)
        {
            // Without a process, or while one starts, the next calls get a new process anyway.
            if (slots.Count == 0 || slots.Exists(slot => !slot.IsReady || slot.TrialCalls is not null) || !renewal.TryBegin()) return;
            Begin(Renewal.TrialCalls);
            ScheduleCheck();
        }
    }

    private void Assess(WorkerSlot slot, WorkerCall call, bool isSuccess)
    {
        if (!isSuccess)
        {
            if (slot.DrainingSince is null) Blame(slot, call);
            return;
        }

        var isCandidate = slot is { TrialCalls: not null, DrainingSince: null };
        slot.TrialCalls = null;
        slot.Health.Succeeded();
        slot.FirstFailures.Succeeded(call);
        foreach (var other in slots)
        {
            if (other == slot || other.DrainingSince is not null) continue;
            if (isCandidate) harmful.Replaced(other.FirstFailures);
            // Either the candidate replaces the old processes, or they work again and it is not needed.
            if (isCandidate || other.TrialCalls is not null) Drain(other);
            if (other.Health.Errors == 0) continue;
            if (call.Group is null) other.Health.SucceededElsewhere(call.Call);
            else foreach (var succeeded in call.Group.Calls) other.Health.SucceededElsewhere(succeeded.Call);
        }

        if (!isCandidate) return;
        renewal.Succeeded();
        log.Renewed(slot.Worker.ProcessId);
    }

    private void Blame(WorkerSlot slot, WorkerCall call)
    {
        // In an outage, a process that was already failing must stay.
        var mayHaveBrokenProcess = slot.Health.Errors == 0 && harmful.Contains(call);
        if (mayHaveBrokenProcess)
        {
            log.Harmed(slot.Worker.ProcessId, Subject(call));
            Drain(slot);
            return;
        }

        slot.FirstFailures.Failed(call);
        if (call.Call.IsReplay) return;
        if (slot.TrialCalls is null) BlameEstablished(slot, call.Call);
        else BlameCandidate(slot, call.Call);
    }

    private void BlameCandidate(WorkerSlot slot, ModuleCall call)
    {
        if (slot.TrialCalls == Renewal.TrialCalls) renewal.OpeningFailed(call);
        slot.TrialCalls--;
        if (slot.TrialCalls == 0) Drain(slot);
    }

    private void BlameEstablished(WorkerSlot slot, ModuleCall call)
    {
        var isBroken = slot.Health.Failed(call);
        var canReplace = isBroken && HasWorkingProcess(TimeSpan.MaxValue) && slots.TrueForAll(other => other.IsReady);
        if (!canReplace || !renewal.TryBegin()) return;
        log.Broken(slot.Worker.ProcessId, slot.Health.Errors);
        harmful.Replaced(slot.FirstFailures);
        Drain(slot);
    }

    // Returns the process for the next call, or null if the call must wait.
    private WorkerSlot? SelectFor(ModuleCall? call)
    {
        WorkerSlot? best = null, candidate = null;
        foreach (var slot in slots)
        {
            if (slot.Calls.Count >= slot.MaxCalls) continue;
            if (slot.TrialCalls is not null)
            {
                candidate = slot;
                continue;
            }

            if (call is not null && slot.Health.ShouldPass(call) && HasWorkingProcess(PassLimit)) continue;
            if (best is null || (slot.Calls.Count, slot.Health.Errors).CompareTo((best.Calls.Count, best.Health.Errors)) < 0) best = slot;
        }

        if (candidate is null || best is null) return candidate ?? best;
        var next = call ?? groups?.Waiting.FirstOrDefault()?.Call;
        var isOpening = next is not null && candidate.TrialCalls == Renewal.TrialCalls;
        return isOpening && renewal.TryPassOver(next!) ? best : candidate;
    }

    private bool HasWorkingProcess(TimeSpan busyMax) =>
        slots.Exists(slot => IsOpen(slot) && slot.Health.Errors == 0 && (slot.Calls is [] || slot.Calls[0].Elapsed(time) < busyMax));
}
