namespace Analytics.Actors.Core.Modules;

/// <summary>What one shard knows about each module and batch handler as a whole.</summary>
internal sealed class ModuleStandings
{
    private readonly Dictionary<string, bool> takesContext = new(StringComparer.Ordinal);

    /// <summary>The modules of which a call has ever succeeded in this shard. Checkpoints store them.</summary>
    public List<string> Worked { get; } = [];

    public SortedSet<string> Suspended { get; } = new(StringComparer.Ordinal);

    /// <summary>The modules whose results are late because of an outage, including their dependents.</summary>
    public SortedSet<string> Delayed { get; } = new(StringComparer.Ordinal);

    /// <summary>The modules that have ever set a timer in this shard. Checkpoints store them.</summary>
    public List<string> WithTimers { get; } = [];

    /// <summary>True unless an outcome has shown that the module takes no <see cref="CallContext"/>.</summary>
    public bool MaySetTimers(string module) => takesContext.GetValueOrDefault(module, true);

    public void Returned(string module, bool hasContext)
    {
        if (hasContext) takesContext[module] = true;
        else takesContext.TryAdd(module, WithTimers.Contains(module));
    }

    public void TimerSet(string module)
    {
        if (!WithTimers.Contains(module)) WithTimers.Add(module);
    }

    public void Succeeded(string module)
    {
        if (!Worked.Contains(module)) Worked.Add(module);
    }

    public bool IsSuspended(string module) => Suspended.Count > 0 && Suspended.Contains(module);
}
