using System.Runtime.InteropServices;
using Analytics.Actors.Core.Modules;

namespace Analytics.Actors.Engine.Suspensions;

/// <summary>Counts the attempts of one module and their durations by version, so that the errors of withdrawn code do not show under its successor.</summary>
internal sealed class VersionCalls
{
    private readonly Dictionary<(string? Version, CallOutcomeKind Kind), (long Count, long DurationUs)> totals = [];

    public void Add(in CallOutcome outcome)
    {
        ref var total = ref CollectionsMarshal.GetValueRefOrAddDefault(totals, (outcome.Version, outcome.Kind), out _);
        total = (total.Count + 1, total.DurationUs + outcome.DurationUs);
    }

    /// <param name="version">Null for code that is not loaded.</param>
    public (long Count, long DurationUs) Of(string? version, CallOutcomeKind kind) => totals.GetValueOrDefault((version, kind));
}
