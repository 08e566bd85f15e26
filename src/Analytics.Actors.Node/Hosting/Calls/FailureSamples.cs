using Analytics.Actors.Core.Modules;
using Analytics.Actors.Node.Hosting.Rehearsals.Comparing;

namespace Analytics.Actors.Node.Hosting.Calls;

/// <summary>A live call that has failed after its retries, or a failed probe.</summary>
/// <param name="ErrorId">See <see cref="ErrorGroup.IdOf"/>.</param>
internal sealed record FailureSample(ModuleCall Call, string ErrorId);

/// <summary>Keeps a few failed calls of each kind for the automatic rollback, so that stations that always fail cannot crowd out a new error.</summary>
internal sealed class FailureSamples
{
    private const int StationsPerKind = 8, KindsPerGroup = 8;

    private readonly Lock gate = new();
    private readonly Dictionary<(string Module, bool HasWorked), List<FailureSample>> groups = [];

    public void Add(FailureSample sample)
    {
        var (call, error) = sample;
        lock (gate)
        {
            if (!groups.TryGetValue((call.Module.Name, call.HasWorked), out var group)) groups.Add((call.Module.Name, call.HasWorked), group = []);
            group.RemoveAll(known => known.ErrorId == error && known.Call.Input.Station == call.Input.Station);
            if (group.Count < StationsPerKind * KindsPerGroup && group.Count(known => known.ErrorId == error) < StationsPerKind) group.Add(sample);
        }
    }

    /// <summary>Removes and returns the samples. Those of stations whose previous call has succeeded come first.</summary>
    public List<FailureSample> Take()
    {
        lock (gate)
        {
            List<FailureSample> all = [.. groups.OrderByDescending(group => group.Key.HasWorked).SelectMany(group => group.Value)];
            groups.Clear();
            return all;
        }
    }
}
