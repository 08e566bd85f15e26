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
    // Keeps each load context alive. An unreferenced context loads no more assemblies, so a library that a module first needs in a call would not be found.
    private static readonly ConditionalWeakTable<IModule, LoadContext> Contexts = [];

    // Settings are handwritten, so unknown keys and missing required keys are errors.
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
    /// <param name="isHandler">True if the type must be an <see cref="IBatchHandler"/>.</param>
    /// <param name="unused">Receives the settings that the type does not declare. If null, such a setting is an error.</param>
    /// <exception cref="ModuleLoadException">The file is not an assembly, the type does not exist, or the type rejects the settings.</exception>
    public static IModule Create(
        string path, string typeName, string? settings, IReadOnlyDictionary<string, IReadOnlyDictionary<string, string>>? tables = null,
        bool isHandler = false, List<string>? unused = null) =>
        Load(path, assembly => [Construct(Find(assembly, path, typeName, isHandler), settings, tables, isHandler, unused)])[0];

    /// <summary>Creates another instance of a type that <see cref="Create"/> has loaded.</summary>
    /// <exception cref="ModuleLoadException">The constructor has failed.</exception>
    public static IModule CreateAgain(
        Type type, string? settings, IReadOnlyDictionary<string, IReadOnlyDictionary<string, string>> tables, bool isHandler, List<string>? unused)
    {
        try
        {
            var module = Construct(type, settings, tables, isHandler, unused);
            Contexts.Add(module, (LoadContext)ContextOf(module));
            return module;
        }
        catch (Exception problem) when (problem is not ModuleLoadException)
        {
            throw new ModuleLoadException(problem.GetBaseException().Message, problem);
        }
    }

    /// <summary>Creates modules from an assembly in its own load context. A failure becomes a one-line <see cref="ModuleLoadException"/>.</summary>
    public static IReadOnlyList<IModule> Load(string path, Func<Assembly, IReadOnlyList<IModule>> make)
    {
        LoadContext? context = null;
        try
        {
            context = new LoadContext(path);
            var modules = make(context.Load());
            foreach (var module in modules) Contexts.Add(module, context);
            return modules;
        }
        catch (Exception problem)
        {
            if (context is not null) _ = RetiredCode.UnloadAsync(context, []);
            if (problem is ModuleLoadException) throw;
            var cause = problem;
            while (cause is TargetInvocationException or TypeInitializationException && cause.InnerException is { } inner) cause = inner;
            // A constructor that validates its settings names the setting itself.
            if (cause is ArgumentException && cause.Message.StartsWith("settings.", StringComparison.Ordinal))
                throw ModuleLoadException.InSettings(cause.Message, cause);
            throw new ModuleLoadException($"{path}: cannot load modules from this assembly: {cause.Message}", cause);
        }
    }

    public static AssemblyLoadContext ContextOf(IModule module) => AssemblyLoadContext.GetLoadContext(HandlerModule.TypeOf(module).Assembly)!;

    /// <summary>Returns the public module types, sorted by name.</summary>
    public static IEnumerable<Type> ModulesOf(Assembly assembly) => TypesOf(assembly, typeof(IModule));

    private static IModule Construct(
        Type type, string? settings, IReadOnlyDictionary<string, IReadOnlyDictionary<string, string>>? tables, bool isHandler, List<string>? unused)
    {
        if (type.GetConstructors() is not [{ } constructor] || constructor.GetParameters().Length > 1)
            throw new ModuleLoadException($"{type} must have exactly one public constructor, with no parameters or with one parameter for its settings");
        object[] arguments = [];
        if (constructor.GetParameters() is [{ } parameter])
            arguments = [Read(parameter.ParameterType, settings ?? "{}", tables ?? new Dictionary<string, IReadOnlyDictionary<string, string>>(), unused)];
        else if (unused is not null) unused.AddRange(JsonNode.Parse(settings ?? "{}")!.AsObject().Select(setting => setting.Key));
        else if (settings is not (null or "{}"))
            throw ModuleLoadException.InSettings($"settings: {type} accepts no settings because its constructor has no parameter");
        var created = constructor.Invoke(arguments);
        return isHandler ? new HandlerModule((IBatchHandler)created) : (IModule)created;
    }

    private static IEnumerable<Type> TypesOf(Assembly assembly, Type contract) => assembly.GetExportedTypes()
        .Where(type => type is { IsAbstract: false, ContainsGenericParameters: false } && contract.IsAssignableFrom(type))
        .OrderBy(type => type.FullName, StringComparer.Ordinal);

    private static Type Find(Assembly assembly, string path, string typeName, bool isHandler)
    {
        var (contract, noun) = isHandler ? (typeof(IBatchHandler), "batch handler") : (typeof(IModule), "module");
        var candidates = TypesOf(assembly, contract).ToList();
        if (candidates.Find(candidate => candidate.FullName == typeName) is { } type) return type;
        if (assembly.GetType(typeName) is { } other)
        {
            throw new ModuleLoadException(
                $"{typeName} {(contract.IsAssignableFrom(other) ? "must be public and must not be abstract" : $"does not implement {contract.FullName}")}");
        }

        var names = candidates.ConvertAll(candidate => candidate.FullName!);
        throw new ModuleLoadException(
            $"{path} contains no type {typeName}{(names.Count == 0 ? $" and no other {noun}" : NearestName.Suggest(typeName, names))}");
    }

    private static object Read(Type type, string settings, IReadOnlyDictionary<string, IReadOnlyDictionary<string, string>> tables, List<string>? unused)
    {
        try
        {
            var given = JsonNode.Parse(settings)!.AsObject();
            var known = SettingsForm.GetTypeInfo(type).Properties.Select(property => property.Name).ToList();
            // A type without properties, such as a dictionary, accepts every key.
            var unknown = given.Select(field => field.Key).Where(name => known.Count > 0 && !known.Contains(name, StringComparer.OrdinalIgnoreCase)).ToList();
            if (unknown is [var first, ..] && unused is null)
                throw ModuleLoadException.InSettings($"settings.{first}: unknown setting{NearestName.Suggest(first, known)}");
            unused?.AddRange(unknown);
            foreach (var name in unknown) given.Remove(name);
            foreach (var (name, table) in tables.Where(table => known.Contains(table.Key) && !given.ContainsKey(table.Key)))
                given[name] = JsonSerializer.SerializeToNode(table);
            return given.Deserialize(type, SettingsForm)!;
        }
        catch (JsonException wrong)
        {
            throw ModuleLoadException.InSettings($"settings{wrong.Path?.TrimStart('$')}: {wrong.Message}", wrong);
        }
    }

    /// <summary>
    /// A collectible load context for one module assembly. Analytics.Actors.Core is shared with the host, so that both use the same IModule type.
    /// Other dependencies are resolved from the assembly's folder, so two modules can use different versions of a library.
    /// Files are read into memory instead of mapped, so that overwriting a file cannot break a running node.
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
