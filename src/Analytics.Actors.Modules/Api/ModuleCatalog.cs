using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Modules.Code;
using Analytics.Actors.Modules.Workers;

namespace Analytics.Actors.Node.Modules;

/// <summary>
/// A registry of in-process modules by name. To run your own module, implement <see cref="IModule"/>, register it with <see cref="Add"/>, and declare
/// a module of the same name in the pipeline. A module whose <c>code</c> is set in the pipeline needs no entry, because the node loads it from that
/// location.
/// </summary>
public sealed class ModuleCatalog
{
    private readonly Dictionary<string, IModule> modules = new(StringComparer.Ordinal);
    private readonly HashSet<string> builtIn = new(StringComparer.Ordinal);

    /// <summary>Creates a catalog that contains the built-in modules.</summary>
    /// <param name="codeTables">The pipeline's code tables. If a table is absent, the modules assume default meanings for its codes.</param>
    public static ModuleCatalog WithBuiltIns(IReadOnlyDictionary<string, IReadOnlyDictionary<string, string>>? codeTables = null)
    {
        var catalog = new ModuleCatalog();
        IModule[] own =
        [
            new SampleModule("load_prediction", "LoadPrediction", codeTables),
            new SampleModule("evaluation_model", "EvaluationModel", codeTables),
            new SampleModule("station_guidance", "StationGuidance", codeTables),
            new SampleModule("reliability", "Reliability", codeTables),
        ];
        foreach (var module in own)
        {
            catalog.modules.Add(module.Name, module);
            catalog.builtIn.Add(module.Name);
        }

        return catalog;
    }

    /// <summary>Returns the enabled modules of a pipeline that have no code and are not built in. Their calls return no result.</summary>
    internal static IReadOnlyList<string> WithoutCode(PipelineConfiguration pipeline)
    {
        var builtIns = WithBuiltIns();
        return [.. pipeline.Modules.Values.Where(module => module is { Enabled: true, Code: null } && builtIns.Find(module.Name) is null)
            .Select(module => module.Name)];
    }

    /// <summary>Gets the names of all modules in ordinal order.</summary>
    public IReadOnlyList<string> Names => [.. modules.Keys.Order(StringComparer.Ordinal)];

    /// <summary>Returns the module with the given name, or null if there is none.</summary>
    public IModule? Find(string name) => modules.GetValueOrDefault(name);

    /// <summary>
    /// Adds a module and returns this catalog. The module replaces a built-in module of the same name. Adding two modules with the same name throws
    /// <see cref="ArgumentException"/>, because the result would depend on their order. A module without a name is rejected in the same way.
    /// </summary>
    public ModuleCatalog Add(IModule module)
    {
        ArgumentNullException.ThrowIfNull(module);
        if (string.IsNullOrWhiteSpace(module.Name))
            throw new ArgumentException($"{module.GetType().FullName} has no name. Set Name to the name under which the pipeline declares the module.",
                nameof(module));
        if (modules.ContainsKey(module.Name) && !builtIn.Remove(module.Name))
            throw new ArgumentException(
                $"Two modules are named \"{module.Name}\": {ModuleInstances.TypeOf(modules[module.Name])} and {ModuleInstances.TypeOf(module)}.",
                nameof(module));
        modules[module.Name] = module;
        return this;
    }

    /// <summary>
    /// Loads an assembly and creates one instance of every public module type that has a parameterless constructor, ordered by type name. The
    /// assembly can bring its own dependencies in its folder. It shares Analytics.Actors.Core with the current process.
    /// </summary>
    /// <exception cref="ModuleLoadException">The file is not an assembly, it contains no such type, or a constructor threw an exception.</exception>
    public static IReadOnlyList<IModule> LoadFrom(string assemblyPath)
    {
        var path = Path.GetFullPath(assemblyPath);
        return ModuleAssembly.LoadAll(path, assembly =>
        {
            var types = ModuleAssembly.ModulesOf(assembly).Where(type => type.GetConstructor(Type.EmptyTypes) is not null).ToList();
            if (types.Count == 0)
                throw new ModuleLoadException($"{path}: has no public type that implements {typeof(IModule).FullName} and has a parameterless constructor");
            return [.. types.Select(type => (IModule)Activator.CreateInstance(type)!)];
        });
    }
}
