using System.Reflection;
using System.Runtime.CompilerServices;
using System.Runtime.Loader;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Core.Modules;

namespace Analytics.Actors.Node.Modules;

/// <summary>Loads modules from an external assembly, together with the libraries in its folder.</summary>
internal static class ModuleAssembly
{
    // A context that nobody holds loads nothing more, though its code still runs: a library that a module first needs in a call would not be found.
    private static readonly ConditionalWeakTable<IModule, LoadContext> Contexts = [];

    // Settings are written by people: what the module does not know is a mistake, and what it needs must be there.
    private static readonly JsonSerializerOptions SettingsForm = new(JsonSerializerDefaults.Web)
    {
        NumberHandling = JsonNumberHandling.Strict,
        UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow,
        RespectNullableAnnotations = true,
        RespectRequiredConstructorParameters = true,
        Converters = { new JsonStringEnumConverter(JsonNamingPolicy.CamelCase) },
        TypeInfoResolver = new DefaultJsonTypeInfoResolver(),
    };

    /// <summary>
    /// Creates a module from a type. The type's constructor takes either no argument or its settings, as a class or record whose properties are the
    /// keys.
    /// </summary>
    /// <param name="settings">A JSON object, or null if there are no settings.</param>
    /// <param name="tables">The pipeline's code tables. A declared setting that has the name of a table and no value receives that table.</param>
    /// <exception cref="ModuleLoadException">The file is not an assembly, the type does not exist, or the type rejects the settings.</exception>
    public static IModule Create(
        string path, string typeName, string? settings, IReadOnlyDictionary<string, IReadOnlyDictionary<string, string>>? tables = null) =>
        Load(path, assembly =>
    {
        var modules = ModulesOf(assembly).ToList();
        var type = modules.Find(candidate => candidate.FullName == typeName);
        if (type is null)
        {
            if (assembly.GetType(typeName) is { } other)
            {
                var isHidden = typeof(IModule).IsAssignableFrom(other);
                throw new ModuleLoadException(
                    $"{typeName} {(isHidden ? "must be public and must not be abstract" : $"does not implement {typeof(IModule).FullName}")}");
            }

            var names = modules.Select(module => module.FullName!).ToList();
            throw new ModuleLoadException(
                $"{path} contains no type {typeName}{(names.Count == 0 ? " and no other module" : NearestName.Suggest(typeName, names))}");
        }

        if (type.GetConstructors() is not [{ } constructor] || constructor.GetParameters().Length > 1)
            throw new ModuleLoadException($"{typeName} must have exactly one public constructor, with no parameters or with one parameter for its settings");
        if (constructor.GetParameters() is not [{ } parameter])
            return settings is null or "{}"
                ? [(IModule)constructor.Invoke([])]
                : throw new ModuleLoadException($"settings: {typeName} accepts no settings because its constructor has no parameter");
        return [(IModule)constructor.Invoke(
            [Read(parameter.ParameterType, settings ?? "{}", tables ?? new Dictionary<string, IReadOnlyDictionary<string, string>>())])];
    })[0];

    /// <summary>Makes modules of an assembly in a context of its own, and says what is wrong in one line where that fails.</summary>
    public static IReadOnlyList<IModule> Load(string path, Func<Assembly, IReadOnlyList<IModule>> make)
    {
        try
        {
            var context = new LoadContext(path);
            var modules = make(context.Load());
            foreach (var module in modules) Contexts.Add(module, context);
            return modules;
        }
        catch (Exception problem) when (problem is not ModuleLoadException)
        {
            var cause = problem is TargetInvocationException { InnerException: { } inner } ? inner : problem;
            throw new ModuleLoadException($"{path}: cannot load modules from this assembly: {cause.Message}", cause);
        }
    }

    /// <summary>The public types that are modules, in order of their names.</summary>
    public static IEnumerable<Type> ModulesOf(Assembly assembly) => assembly.GetExportedTypes()
        .Where(type => type is { IsAbstract: false, ContainsGenericParameters: false } && typeof(IModule).IsAssignableFrom(type))
        .OrderBy(type => type.FullName, StringComparer.Ordinal);

    private static object Read(Type type, string settings, IReadOnlyDictionary<string, IReadOnlyDictionary<string, string>> tables)
    {
        try
        {
            var given = JsonNode.Parse(settings)!.AsObject();
            var known = SettingsForm.GetTypeInfo(type).Properties.Select(property => property.Name).ToList();
            var unknown = given.Select(member => member.Key).FirstOrDefault(name => !known.Contains(name, StringComparer.OrdinalIgnoreCase));
            if (unknown is not null && known.Count > 0)
                throw new ModuleLoadException($"settings.{unknown}: unknown setting{NearestName.Suggest(unknown, known)}");
            foreach (var (name, table) in tables.Where(table => known.Contains(table.Key) && !given.ContainsKey(table.Key)))
                given[name] = JsonSerializer.SerializeToNode(table);
            return given.Deserialize(type, SettingsForm)!;
        }
        catch (JsonException wrong)
        {
            throw new ModuleLoadException($"settings{wrong.Path?.TrimStart('$')}: {wrong.Message}", wrong);
        }
    }

    /// <summary>
    /// A collectible load context for one module assembly. Analytics.Actors.Core is shared with the host, so that both use the same IModule type.
    /// Other dependencies are resolved from the assembly's folder, so two modules can use different versions of a library. The context is unloaded
    /// when none of its modules is in use. Files are read into memory instead of mapped, so that overwriting a file cannot break a running node.
    /// </summary>
    private sealed class LoadContext(string path) : AssemblyLoadContext(Path.GetFileNameWithoutExtension(path), isCollectible: true)
    {
        private readonly AssemblyDependencyResolver resolver = new(path);

        public Assembly Load() => Read(path);

        protected override Assembly? Load(AssemblyName name) =>
            name.Name == typeof(IModule).Assembly.GetName().Name || resolver.ResolveAssemblyToPath(name) is not { } found ? null : Read(found);

        protected override nint LoadUnmanagedDll(string name) =>
            resolver.ResolveUnmanagedDllToPath(name) is { } found ? LoadUnmanagedDllFromPath(found) : 0;

        private Assembly Read(string file)
        {
            using var code = new MemoryStream(File.ReadAllBytes(file));
            var symbols = Path.ChangeExtension(file, ".pdb");
            if (!File.Exists(symbols)) return LoadFromStream(code);
            using var lines = new MemoryStream(File.ReadAllBytes(symbols));
            return LoadFromStream(code, lines);
        }
    }
}
