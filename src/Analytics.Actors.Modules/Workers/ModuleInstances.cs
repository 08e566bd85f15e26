using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;

namespace Analytics.Actors.Modules.Workers;

/// <summary>Stands for a module whose code cannot be loaded. Every call fails.</summary>
internal interface IUnloadableModule : IModule;

/// <summary>A module whose calls can run in different instances.</summary>
internal interface IInstanceSource
{
    /// <summary>Keeps the instances from being disposed until <see cref="Exit"/>. Returns false if the module has been retired.</summary>
    bool TryEnter();

    void Exit();

    /// <summary>Returns the instance for a call. This may run a constructor.</summary>
    IModule Take(ScheduledCall call);

    /// <summary>Returns true if ordinary calls get this instance. A success of any other instance is <see cref="CallOutcome.IsInconclusive"/>.</summary>
    bool IsShared(IModule instance);

    void Returned(IModule instance, ScheduledCall call, bool isSuccess);
}

/// <summary>Adapts a user's class to <see cref="IModule"/>.</summary>
internal interface IModuleAdapter : IModule
{
    Type UserType { get; }

    /// <summary>The object to dispose when the code is replaced. Null if each call has its own.</summary>
    object? Instance { get; }

    /// <summary>Null if the class reads the raw input.</summary>
    ITypedInput? Input => null;

    /// <summary>Whether the calls return a private state. Null if the signature does not show it.</summary>
    bool? KeepsState => null;
}

/// <summary>The input type of a plain class.</summary>
internal interface ITypedInput
{
    /// <summary>Returns why a pipeline with these fields cannot supply the type, or null.</summary>
    string? Mismatch(InputSchema schema);

    /// <summary>Announces the fields of the next calls. They must have no <see cref="Mismatch"/>.</summary>
    void Expect(InputSchema schema);
}

internal static class ModuleInstances
{
    /// <summary>Returns the type that a user wrote, for versions and messages.</summary>
    public static Type TypeOf(IModule module) => (module as IModuleAdapter)?.UserType ?? module.GetType();

    /// <inheritdoc cref="IModuleAdapter.Instance"/>
    public static object? InstanceOf(IModule module) => module is IModuleAdapter adapter ? adapter.Instance : module;

    public static ValueTask DisposeAsync(IModule module)
    {
        if (InstanceOf(module) is IAsyncDisposable instance) return instance.DisposeAsync();
        (InstanceOf(module) as IDisposable)?.Dispose();
        return default;
    }

    public static ITypedInput? InputOf(IModule? module) => AdapterOf(module)?.Input;

    public static IModuleAdapter? AdapterOf(IModule? module) => ((module as IVersionedModule)?.Code ?? module) as IModuleAdapter;

    public static WorkerLog? LogOf(IModule? module) => (module as WorkerModule)?.Log ?? (module as IVersionedModule)?.Log;

    /// <summary>Returns true if both are the same instance, apart from the wrapper that adds the version.</summary>
    public static bool AreSame(IModule? one, IModule? other) =>
        ReferenceEquals(one, other) || ReferenceEquals((one as IVersionedModule)?.Code ?? one, (other as IVersionedModule)?.Code ?? other);
}
