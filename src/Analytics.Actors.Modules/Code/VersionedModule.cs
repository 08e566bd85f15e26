using Analytics.Actors.Core.Modules;
using Analytics.Actors.Modules.Workers;
using Analytics.Actors.Modules.Workers.Output;

namespace Analytics.Actors.Modules.Code;

/// <summary>Adds a version to every result of a C# module, and passes the output and the exceptions of its calls to its log.</summary>
internal sealed class VersionedModule(IModule module, string version, WorkerLog? log) : IVersionedModule
{
    // The input of a handler has the batch id in the place of the station.
    private readonly bool isHandler = module is IModuleAdapter && HandlerModule.IsHandlerName(module.Name);

    private readonly Type userType = ModuleInstances.TypeOf(module);

    public IModule Code => module;

    public string Name => module.Name;

    public string Version => version;

    public WorkerLog? Log => log;

    /// <summary>The keys of the settings that the module does not declare.</summary>
    public IReadOnlyList<string> UnusedSettings { get; init; } = [];

    public async ValueTask<ModuleResult> CallAsync(ModuleInput input, CancellationToken cancellation)
    {
        using var scope = ModuleScope.Enter(log, isHandler ? null : input.Station);
        using var reflection = ModuleScope.EnterReflection(userType);
        try
        {
            var result = await module.CallAsync(input, cancellation).ConfigureAwait(false);
            scope?.Returned(result);
            return result with { Version = version };
        }
        catch (Exception failure) when (!cancellation.IsCancellationRequested)
        {
            scope?.Raised(failure);
            throw;
        }
    }
}
