using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Engine.Stations;

namespace Analytics.Actors.Engine.Shards.Outages;

/// <summary>Selects the pending call that a shard offers as a probe.</summary>
internal static class ProbeOffers
{
    public static ModuleCall? Find(CallRegister calls, ModuleConfiguration module, ProbeKind kind, long nowMs)
    {
        (ICallOwner Owner, Trigger Trigger)? best = null;
        (bool, bool, bool, long) bestRank = default;
        foreach (var (owner, trigger) in calls.Pending)
        {
            if (trigger.Module != module.Name || !owner.MayProbe(trigger, mustBeNext: kind == ProbeKind.Oldest)) continue;
            // A probe is not recorded as an attempt, so a call that may crash the process is the last choice.
            var (isSafe, hasWorked) = (!AttemptPolicy.MustRunAlone(module, trigger), owner.HasWorked(module.Name));
            var rank = kind == ProbeKind.Oldest ? (isSafe, hasWorked, true, -trigger.Id) : (isSafe, hasWorked, !trigger.WasOffered, trigger.Id);
            if (best is null || rank.CompareTo(bestRank) > 0) (best, bestRank) = ((owner, trigger), rank);
        }

        if (best is not var (chosenOwner, chosen)) return null;
        chosen.WasOffered = true;
        if (chosenOwner.TryBuildInput(chosen, nowMs) is not { } input) return null;
        // An input is newer than the earlier inputs of its station, even if a producer's clock says otherwise.
        var earlier = calls.Pending.Where(call => call.Owner == chosenOwner && call.Trigger.Module == module.Name && call.Trigger.Id <= chosen.Id);
        var offer = calls.CallOf(module, chosen, input, chosenOwner);
        // Only the next call has its final private state, and a coalescing module can still replace its input. Other results must match no trigger.
        var keepsResult = kind == ProbeKind.Oldest && (module.HandlerOf is not null || module.Coalesce == CoalescePolicy.Every);
        var id = keepsResult ? offer.Id : offer.Id with { Trigger = 0 };
        return offer with { Id = id, RecordMs = earlier.Max(call => call.Trigger.KnownRecordMs) ?? input.TimeMs };
    }
}
