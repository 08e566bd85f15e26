using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Shards.Outages;

namespace Analytics.Actors.Core.Suspensions;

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

    /// <summary>Returns true if the host must run the call. Otherwise the supervisor has taken care of it.</summary>
    public bool Admit(ModuleCall call) => Of(call.Module.Name).Admit(call);

    /// <inheritdoc cref="SupervisedModule.Returned"/>
    public void Returned(ModuleCall call, in CallOutcome outcome, bool releases, long nowMs) => Of(call.Module.Name).Returned(call, outcome, releases, nowMs);

    /// <summary>Signals that the code of a timed-out call has returned.</summary>
    public void Released(ModuleCall call) => Of(call.Module.Name).Released(call);

    public void Handle(SupervisorEffect effect, long nowMs)
    {
        if (effect is ReportHeldCalls held) Of(held.Module.Name).Receive(held, nowMs);
        else if (effect is ReportEvidence { Evidence: var evidence } && evidence.Node != node) Of(evidence.Module).Receive(evidence, nowMs);
    }

    /// <summary>Forgets the calls of a shard that the node has given up.</summary>
    public void Abandon(ShardId shard, Epoch epoch, long nowMs)
    {
        foreach (var module in modules.Values) module.Abandon(call => call.Id.Shard == shard && call.Id.Epoch == epoch, nowMs);
    }

    /// <inheritdoc cref="SupervisedModule.CodeReplaced"/>
    public void CodeReplaced(string module, long nowMs) => Of(module).CodeReplaced(nowMs);

    /// <inheritdoc cref="SupervisedModule.Skip"/>
    public bool Skip(string module, long nowMs) => Of(module).Skip(nowMs);

    public CodeStatus StatusOf(string module) => modules.GetValueOrDefault(module)?.Status ?? default;

    public void TimePassed(long nowMs)
    {
        foreach (var module in modules.Values) module.Advance(nowMs);
    }

    /// <summary>Reports the failed calls that no event has reported yet.</summary>
    public void Stop()
    {
        foreach (var module in modules.Values) module.Account.Flush();
    }

    /// <param name="hasAllStations">True if the node runs all shards.</param>
    public IReadOnlyList<ModuleOutage> Outages(long nowMs, bool hasAllStations = false) =>
        [.. modules.Values.Select(module => module.Describe(hasAllStations, nowMs)).OfType<ModuleOutage>()];

    private SupervisedModule Of(string name)
    {
        if (!modules.TryGetValue(name, out var module)) modules.Add(name, module = new SupervisedModule(name, node, host));
        return module;
    }
}
