using Analytics.Actors.Core.Modules;

namespace Analytics.Actors.Engine.Suspensions;

/// <summary>The calls that have finally failed since a module's last success. They show that a module is failing although it is not suspended.</summary>
internal sealed record FailureStreak(long SinceMs)
{
    private readonly HashSet<string> stations = new(StringComparer.Ordinal);
    private string? firstWitness;

    public long Count { get; private set; }
    public bool IsOutage { get; private set; }

    /// <summary>Returns true if the workers may be at fault. A fleet can be too small for any other evidence than a station that fails twice.</summary>
    /// <param name="hasRecentSuccess">True if the call may be the late retry of a bad station.</param>
    public bool Add(ModuleCall call, bool isDuringOutage, bool hasRecentSuccess)
    {
        Count++;
        var station = call.Input.Station;
        if (!IsOutage && !hasRecentSuccess) stations.Add(station);
        if (isDuringOutage || stations.Count >= OutageEvidence.StationsNeeded) IsOutage = true;
        if (call.HasWorked) firstWitness ??= station;
        var hasFailedTwice = !call.HasWorked && firstWitness == station;
        return IsOutage || hasFailedTwice;
    }
}
