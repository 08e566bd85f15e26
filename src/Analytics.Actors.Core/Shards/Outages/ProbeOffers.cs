using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Stations;

namespace Analytics.Actors.Core.Shards.Outages;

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
        return chosenOwner.TryBuildInput(chosen, nowMs) is { } input ? calls.CallOf(module, chosen, input, chosenOwner) : null;
    }
}
