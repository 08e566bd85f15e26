using System.Reflection;
using System.Runtime.CompilerServices;
using System.Runtime.Loader;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;

namespace Analytics.Actors.Node.Modules;

/// <summary>Modules from an assembly outside this program, with the libraries that lie beside it.</summary>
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
    /// Makes the module of a type. Its constructor takes nothing, or one argument: the settings, as a class or record whose
    /// properties are the keys.
    /// </summary>
    /// <param name="settings">A JSON object; null: none are given.</param>
    /// <param name="tables">The pipeline's code tables: a setting that is declared under the name of one, and not given, gets it.</param>
    /// <exception cref="ModuleLoadException">The file is no assembly, has no such type, or that does not take the settings.</exception>
    public static IModule Make(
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
                    $"{typeName} {(isHidden ? "must be public, and no abstract class" : $"does not implement {typeof(IModule).FullName}")}");
            }

            var names = modules.Select(module => module.FullName!).ToList();
            throw new ModuleLoadException(
                $"{path} has no type {typeName}{(names.Count == 0 ? ", and no module at all" : NearestName.Suggest(typeName, names))}");
        }

        if (type.GetConstructors() is not [{ } constructor] || constructor.GetParameters().Length > 1)
            throw new ModuleLoadException($"{typeName} must have one public constructor, without parameters or with one: its settings");
        if (constructor.GetParameters() is not [{ } parameter])
            return settings is null or "{}"
                ? [(IModule)constructor.Invoke([])]
                : throw new ModuleLoadException($"settings: {typeName} takes none: its constructor has no parameter");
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
            throw new ModuleLoadException($"{path}: cannot be loaded as modules: {cause.Message}", cause);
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
                throw new ModuleLoadException($"settings.{unknown}: the module knows no such setting{NearestName.Suggest(unknown, known)}");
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
    /// What this process has already, the module gets from it: only then is its IModule ours. All else comes from beside its own
    /// file, so that two modules may need different versions of a library. It goes when no module of it is used any more. Files are read, not mapped:
    /// one that is copied over while the node runs would pull the ground from under it.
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
