using Analytics.Actors.Core;
using Analytics.Actors.Engine.Shards.Outages;

namespace Analytics.Actors.Engine.Suspensions;

/// <summary>
/// Stands between the shard executors of a process and its module pool, and tells an outage of a module from a bad station or record. There is one per
/// process, because a single shard may have too few stations to show the difference. The host serializes all calls and supplies a monotonic clock.
/// </summary>
/// <param name="node">Identifies this process's evidence among that of the other nodes.</param>
internal sealed class ModuleSupervisor(string node, ISupervisorHost host)
{
    private readonly Dictionary<string, SupervisedModule> modules = new(StringComparer.Ordinal);

    /// <summary>True if an admitted call is queued or running.</summary>
    public bool HasCalls => modules.Values.Any(module => module.HasCalls);

    public SupervisedModule this[string name]
    {
        get
        {
            if (modules.TryGetValue(name, out var known)) return known;
            var module = new SupervisedModule(name, node, host);
            modules.Add(name, module);
            return module;
        }
    }

    public void Handle(SupervisorEffect effect, long nowMs) => this[effect.ModuleName].Receive(effect, nowMs);

    /// <summary>Forgets the calls of a shard that the node has given up.</summary>
    public void Abandon(ShardId shard, Epoch epoch, long nowMs)
    {
        foreach (var module in modules.Values) module.Abandon(call => call.Id.Shard == shard && call.Id.Epoch == epoch, nowMs);
    }

    public void TimePassed(long nowMs)
    {
        foreach (var module in modules.Values) module.Advance(nowMs);
    }

    /// <param name="hasAllStations">True if the node runs all shards.</param>
    public IReadOnlyList<ModuleOutage> Outages(long nowMs, bool hasAllStations = false) =>
        [.. modules.Values.Select(module => module.Describe(hasAllStations, nowMs)).OfType<ModuleOutage>()];
}
