using Analytics.Actors.Core.Pipeline;

namespace Analytics.Actors.Engine.Stations.Recovery;

/// <summary>
/// Limits how many calls a shard repeats at a time after a process crash. A crash counts against every call that has begun, even one that is
/// still queued in its pool. Without a limit, a second crash would leave thousands of calls that must run alone, one after the other.
/// </summary>
/// <param name="limitOf">Returns the limit for a module. Null means no limit.</param>
internal sealed class CrashedCalls(Func<ModuleConfiguration, int>? limitOf)
{
    private readonly List<ModuleRepeats> modules = [];

    /// <summary>Returns true if the module has reached its limit. <see cref="TakeNext"/> then returns the call later.</summary>
    public bool TryQueue(ModuleConfiguration module, Trigger trigger)
    {
        var repeats = Of(module);
        if (repeats.HasRoom) return false;
        repeats.Waiting.Enqueue(trigger);
        return true;
    }

    public void Began(ModuleConfiguration module, Trigger trigger) => Of(module).Running.Add(trigger.Id);

    public void Stopped(Trigger trigger)
    {
        foreach (var repeats in modules) repeats.Running.Remove(trigger.Id);
    }

    /// <summary>Removes the oldest queued call of a module that is below its limit; null if there is none.</summary>
    public Trigger? TakeNext()
    {
        foreach (var repeats in modules)
        {
            if (repeats.HasRoom && repeats.Waiting.TryDequeue(out var next)) return next;
        }

        return null;
    }

    private ModuleRepeats Of(ModuleConfiguration module)
    {
        var repeats = modules.Find(known => known.Module == module.Name);
        if (repeats is not null) return repeats;
        repeats = new ModuleRepeats(module.Name, Math.Max(1, limitOf?.Invoke(module) ?? int.MaxValue));
        modules.Add(repeats);
        return repeats;
    }

    private sealed record ModuleRepeats(string Module, int Limit)
    {
        public HashSet<long> Running { get; } = [];

        public Queue<Trigger> Waiting { get; } = new();

        public bool HasRoom => Running.Count < Limit;
    }
}
