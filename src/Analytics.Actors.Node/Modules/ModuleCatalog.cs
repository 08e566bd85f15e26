using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;

namespace Analytics.Actors.Node.Modules;

/// <summary>
/// The modules that run in this process, by name. A user's own module is an <see cref="IModule"/>: add it with
/// <see cref="Add"/>; it runs once the pipeline declares a module of its name. Modules whose <c>code</c> the pipeline names need
/// no entry here: <see cref="ModuleLoader"/> finds them.
/// </summary>
public sealed class ModuleCatalog
{
    private readonly Dictionary<string, IModule> modules = new(StringComparer.Ordinal);
    private readonly HashSet<string> builtIn = new(StringComparer.Ordinal);

    /// <summary>A catalog of the built-in modules.</summary>
    /// <param name="codeTables">The pipeline's code tables; where one is absent, the modules assume what codes mean.</param>
    public static ModuleCatalog WithBuiltIns(IReadOnlyDictionary<string, IReadOnlyDictionary<string, string>>? codeTables = null)
    {
        var catalog = new ModuleCatalog();
        IModule[] own =
        [
            new SampleModule("load_prediction", "LoadPrediction", codeTables),
            new SampleModule("evaluation_model", "EvaluationModel", codeTables),
            new SampleModule("station_guidance", "StationGuidance", codeTables),
        ];
        foreach (var module in own)
        {
            catalog.modules.Add(module.Name, module);
            catalog.builtIn.Add(module.Name);
        }

        return catalog;
    }

    /// <summary>The enabled modules of a pipeline that name no code and are none of the built-in ones: they answer nothing.</summary>
    internal static IReadOnlyList<string> WithoutCode(PipelineConfiguration pipeline)
    {
        var builtIns = WithBuiltIns();
        return [.. pipeline.Modules.Values.Where(module => module is { Enabled: true, Code: null } && builtIns.Find(module.Name) is null)
            .Select(module => module.Name)];
    }

    /// <summary>All names, sorted.</summary>
    public IReadOnlyList<string> Names => [.. modules.Keys.Order(StringComparer.Ordinal)];

    /// <summary>Null where there is no module of that name.</summary>
    public IModule? Find(string name) => modules.GetValueOrDefault(name);

    /// <summary>
    /// Adds a module. It takes the place of a built-in one of its name; two added ones of one name are a mistake that
    /// would depend on order, and are refused with <see cref="ArgumentException"/>.
    /// </summary>
    public ModuleCatalog Add(IModule module)
    {
        ArgumentNullException.ThrowIfNull(module);
        if (string.IsNullOrWhiteSpace(module.Name))
            throw new ArgumentException($"{module.GetType().FullName} has no name; a module's name is the one under which the pipeline declares it",
                nameof(module));
        if (modules.ContainsKey(module.Name) && !builtIn.Remove(module.Name))
            throw new ArgumentException($"two modules are named \"{module.Name}\": {modules[module.Name].GetType().FullName} and {module.GetType().FullName}",
                nameof(module));
        modules[module.Name] = module;
        return this;
    }

    /// <summary>
    /// Makes one instance of every public module type with a parameterless constructor in an assembly, in order of their
    /// type names. The assembly may bring its own dependencies beside it; it shares this process's Analytics.Actors.Core.
    /// </summary>
    /// <exception cref="ModuleLoadException">The file is no assembly, holds no such type, or a constructor failed.</exception>
    public static IReadOnlyList<IModule> LoadFrom(string assemblyPath)
    {
        var path = Path.GetFullPath(assemblyPath);
        return ModuleAssembly.Load(path, assembly =>
        {
            var types = ModuleAssembly.ModulesOf(assembly).Where(type => type.GetConstructor(Type.EmptyTypes) is not null).ToList();
            if (types.Count == 0)
                throw new ModuleLoadException($"{path}: holds no public type that implements {typeof(IModule).FullName} and has a parameterless constructor");
            return [.. types.Select(type => (IModule)Activator.CreateInstance(type)!)];
        });
    }
}

/// <summary>A file of modules cannot be used; the message names it and the reason.</summary>
public sealed class ModuleLoadException(string message, Exception? inner = null) : Exception(message, inner);
