using Analytics.Actors.Core.Modules;
using Analytics.Actors.Modules.Code;
using Analytics.Actors.Modules.Code.Plain;

namespace Analytics.Actors.Node.Modules;

/// <summary>
/// Adapts an instance of a plain class, which has one public method <c>Call</c> or <c>CallAsync</c>, for <c>PipelineRun</c> or a service
/// registration. The caller still owns the instance.
/// </summary>
public static class PlainModule
{
    /// <summary>Adapts a module. It is vectorized if its first parameter is a dictionary by station id.</summary>
    /// <param name="name">The module's name in the pipeline.</param>
    /// <exception cref="ModuleLoadException">The signature is not valid. The message shows a valid one.</exception>
    public static IModule From(string name, object instance)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(name);
        ArgumentNullException.ThrowIfNull(instance);
        return PlainClass.AdapterOf(instance.GetType(), name, isHandler: false)(instance);
    }

    /// <summary>Adapts a batch handler. Pass the result wherever modules are expected.</summary>
    /// <param name="module">The name of the module whose batches the handler receives.</param>
    /// <exception cref="ModuleLoadException">The signature is not valid. The message shows a valid one.</exception>
    public static IModule FromHandler(string module, object instance)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(module);
        ArgumentNullException.ThrowIfNull(instance);
        return PlainClass.AdapterOf(instance.GetType(), HandlerModule.NameFor(module), isHandler: true)(instance);
    }
}
