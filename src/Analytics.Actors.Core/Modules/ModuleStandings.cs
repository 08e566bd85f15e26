namespace Analytics.Actors.Core.Modules;

/// <summary>What one shard knows about each module and batch handler as a whole.</summary>
internal sealed class ModuleStandings
{
    /// <summary>The modules of which a call has ever succeeded in this shard. Checkpoints store them.</summary>
    public List<string> Worked { get; } = [];

    public SortedSet<string> Suspended { get; } = new(StringComparer.Ordinal);

    /// <summary>The modules whose results are late because of an outage, including their dependents.</summary>
    public SortedSet<string> Delayed { get; } = new(StringComparer.Ordinal);

    public void Succeeded(string module)
    {
        if (!Worked.Contains(module)) Worked.Add(module);
    }

    public bool IsSuspended(string module) => Suspended.Count > 0 && Suspended.Contains(module);
}
