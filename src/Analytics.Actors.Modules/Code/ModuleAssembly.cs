using System.Reflection;
using System.Runtime.CompilerServices;
using System.Runtime.Loader;
using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Modules.Code.Assemblies;
using Analytics.Actors.Modules.Code.Plain;
using Analytics.Actors.Modules.Code.Services;
using Analytics.Actors.Modules.Workers;
using Analytics.Actors.Modules.Workers.Output;
using Analytics.Actors.Node.Modules;

namespace Analytics.Actors.Modules.Code;

/// <summary>Loads modules from an external assembly, together with the libraries in its folder.</summary>
internal static class ModuleAssembly
{
    // Keeps each load context alive. An unreferenced context loads no more assemblies, so a library that a module first needs in a call would not be found.
    private static readonly ConditionalWeakTable<IModule, AssemblyLoadContext> Contexts = [];

    /// <summary>Loads a module's type in its own load context, and creates an instance.</summary>
    /// <param name="unused">Receives the settings that the type does not declare. If null, such a setting is an error.</param>
    /// <exception cref="ModuleLoadException">The file is not an assembly, the type does not exist, or the type rejects the settings.</exception>
    public static IModule Create(CSharpCode code, ModuleServices services, List<string>? unused = null) =>
        Load(code, services, assembly => Construct(Find(assembly, code), code, services, unused));

    /// <summary>Creates another instance of a type that <see cref="Create"/> has loaded.</summary>
    /// <exception cref="ModuleLoadException">The constructor has failed.</exception>
    public static IModule CreateAgain(Type type, CSharpCode code, ModuleServices services, List<string>? unused)
    {
        try
        {
            (AssemblyLoadContext.GetLoadContext(type.Assembly) as ModuleLoadContext)?.Files.Copy?.Refresh(code.Files.Values);
            return Construct(type, code, services, unused);
        }
        catch (Exception problem) when (problem is not ModuleLoadException)
        {
            throw new ModuleLoadException($"{problem.Message}{ModuleErrors.CausesOf(problem)}", problem);
        }
    }

    /// <summary>Creates modules that take no services, in one load context.</summary>
    public static IReadOnlyList<IModule> LoadAll(string path, Func<Assembly, IReadOnlyList<IModule>> make) =>
        Load(new CSharpCode("", path, ""), null, _ => [], assembly => make(assembly).Select(KeepContext).ToList());

    /// <summary>Returns true if the constructor takes services that only the embedding application has. No code of the module runs.</summary>
    /// <exception cref="ModuleLoadException">The type cannot be loaded.</exception>
    public static bool NeedsApplication(CSharpCode code, ModuleServices services) => services.Application is not null && Load(code, services, assembly =>
    {
        var needsApplication = new ModuleConstructor(Find(assembly, code), code, services).NeedsApplication;
        AssemblyLoadContext.GetLoadContext(assembly)!.Unload();
        return needsApplication;
    });

    public static AssemblyLoadContext ContextOf(IModule module) => AssemblyLoadContext.GetLoadContext(ModuleInstances.TypeOf(module).Assembly)!;

    /// <summary>Returns the public module types, sorted by name.</summary>
    public static IEnumerable<Type> ModulesOf(Assembly assembly) => TypesOf(assembly).Where(type => type.IsAssignableTo(typeof(IModule)));

    private static T Load<T>(CSharpCode code, ModuleServices services, Func<Assembly, T> use) =>
        Load(code, services.Log, assembly => LibrariesOf(Find(assembly, code), code, services), use);

    // A failure becomes a one-line ModuleLoadException.
    private static T Load<T>(CSharpCode code, WorkerLog? log, Func<Assembly, List<string>> requiredBy, Func<Assembly, T> use)
    {
        ModuleLoadContext? context = null;
        Action<string>? warn = log is null ? null : log.Hint;
        try
        {
            using var files = new AssemblyFiles(code, warn);
            context = new ModuleLoadContext(files, [SharedLibraries.Core]);
            var assembly = context.LoadMain();
            var shared = new SharedLibraries(files).Select(requiredBy(assembly), warn);
            if (!shared.SetEquals([SharedLibraries.Core]))
            {
                context.Unload();
                context = new ModuleLoadContext(files, shared);
                assembly = context.LoadMain();
            }

            foreach (var library in ChangedOwnLibraries(assembly, shared))
                warn?.Invoke($"{library} differs from the copy that runs, which is the application's. To change that library, release the application");
            return use(assembly);
        }
        catch (Exception problem)
        {
            if (context is not null) _ = RetiredCode.UnloadAsync(context, []);
            if (problem is ModuleLoadException) throw;
            throw Explain(problem, code.File, context?.Files.NativeLibraries.FindStale() ?? []);
        }
    }

    private static List<string> ChangedOwnLibraries(Assembly assembly, HashSet<string> shared) =>
    [
        .. from library in OwnCode.Of(assembly)
           let name = Path.GetFileNameWithoutExtension(library.Key)
           where shared.Contains(name) && $"{SharedLibraries.FindInNode(name)!.ManifestModule.ModuleVersionId}" != library.Value
           select library.Key,
    ];

    private static ModuleLoadException Explain(Exception cause, string path, List<string> staleLibraries)
    {
        while (cause is TargetInvocationException or TypeInitializationException && cause.InnerException is { } inner) cause = inner;
        // A constructor that validates its settings names the setting itself.
        if (cause is ArgumentException && cause.Message.StartsWith("settings.", StringComparison.Ordinal))
            return ModuleLoadException.InSettings(cause.Message, cause);
        var advice = staleLibraries.Count == 0 ? ""
            : $" The node keeps another version of {string.Join(", ", staleLibraries)}. If that is the cause, disable the module and restart the nodes first";
        return new ModuleLoadException($"{path}: cannot load modules from this assembly: {cause.Message}{ModuleErrors.CausesOf(cause)}{advice}", cause);
    }

    private static List<string> LibrariesOf(Type type, CSharpCode code, ModuleServices services)
    {
        // The node serializes the types of a plain class, so it must recognize their attributes and collections.
        string[] ofBinding = IsPlain(type, code) ? [SharedLibraries.Json, SharedLibraries.Immutable] : [];
        return [.. ofBinding, .. ModuleConstructor.LibrariesOf(type, code, services.Application)];
    }

    private static IModule Construct(Type type, CSharpCode code, ModuleServices services, List<string>? unused)
    {
        using var output = ModuleScope.Enter(services.Log, station: null);
        using var reflection = ModuleScope.EnterReflection(type);
        var adapt = AdapterOf(type, code);
        var constructor = new ModuleConstructor(type, code, services);
        var create = constructor.Bind(unused);
        return KeepContext(constructor.NeedsScope ? ScopedModule.Create(services.Application!.Root, scope => adapt(create(scope))) : adapt(create(null)));
    }

    private static Func<object, IModule> AdapterOf(Type type, CSharpCode code)
    {
        if (IsPlain(type, code)) return PlainClass.AdapterOf(type, code.Name, code.IsHandler, code.IsVectorized);
        return instance => code.IsHandler ? new HandlerModule((IBatchHandler)instance) : (IModule)instance;
    }

    private static IModule KeepContext(IModule module)
    {
        Contexts.Add(module, ContextOf(module));
        return module;
    }

    private static IEnumerable<Type> TypesOf(Assembly assembly) => assembly.GetExportedTypes()
        .Where(type => type is { IsAbstract: false, ContainsGenericParameters: false }).OrderBy(type => type.FullName, StringComparer.Ordinal);

    private static bool IsPlain(Type type, CSharpCode code) => !type.IsAssignableTo(code.IsHandler ? typeof(IBatchHandler) : typeof(IModule));

    private static Type Find(Assembly assembly, CSharpCode code)
    {
        var types = TypesOf(assembly).ToList();
        if (types.Find(candidate => candidate.FullName == code.TypeName) is { } type) return type;
        if (assembly.GetType(code.TypeName) is not null)
            throw new ModuleLoadException($"{code.TypeName} must be public and must not be abstract, static or generic");
        var names = types.Where(IsCallable).Select(candidate => candidate.FullName!).ToList();
        var advice = names.Count > 0 ? NearestName.Suggest(code.TypeName, names) : $" and no other {(code.IsHandler ? "batch handler" : "module")}";
        throw new ModuleLoadException($"{code.File} contains no type {code.TypeName}{advice}");

        bool IsCallable(Type candidate) => !IsPlain(candidate, code) || PlainMethod.CandidatesIn(candidate).Count > 0;
    }
}
