using System.Reflection;
using System.Runtime.Loader;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Node.Modules;

namespace Analytics.Actors.Modules.Code.Assemblies;

/// <summary>
/// Decides which libraries in a module's folder are replaced with those of the node. Two copies of a library have incompatible types, so a library
/// must be shared if its types pass between the module and the node. Any other library stays the module's own.
/// </summary>
internal sealed class SharedLibraries(AssemblyFiles files)
{
    public const string Json = "System.Text.Json", Immutable = "System.Collections.Immutable", Extensions = "Microsoft.Extensions.";

    private const string Remedy = "Reference packages of the node's version";

    // These parts of the framework are also packages, and their types appear in the API of Core or of the framework's other parts.
    private static readonly string[] Boundary = [Json, Immutable, "System.Diagnostics.DiagnosticSource"];

    public static string Core { get; } = typeof(IModule).Assembly.GetName().Name!;

    public static Assembly? FindInNode(string name)
    {
        try
        {
            return AssemblyLoadContext.GetLoadContext(typeof(IModule).Assembly)!.LoadFromAssemblyName(new AssemblyName { Name = name });
        }
        catch (FileNotFoundException)
        {
            return null;
        }
    }

    /// <summary>Returns the names of the assemblies that must come from the node.</summary>
    /// <param name="required">The libraries whose types the node passes to the module or finds by reflection.</param>
    /// <exception cref="ModuleLoadException">The module needs a newer version of a required library.</exception>
    public HashSet<string> Select(IReadOnlyCollection<string> required, Action<string>? warn)
    {
        // The libraries of Microsoft.Extensions work only in one version together.
        var family = required.Any(IsExtension) ? files.Names.Where(IsExtension) : [];
        var shared = WithReferences([.. required, .. family, .. Boundary.Where(name => IsInBoth(name) && !IsNewer(name))]);
        shared.Add(Core);
        var newer = WithReferences([.. shared, .. Boundary]).Where(IsNewer).ToHashSet();
        if (newer.Count == 0) return shared;

        var brokenWithOwn = BrokenReferences.Find(files, new HashSet<string> { Core }, newer);
        var broken = BrokenReferences.Find(files, shared, newer);
        foreach (var library in Boundary.Intersect(newer))
        {
            if (broken.Count == 0 || shared.Contains(library)) continue;
            HashSet<string> candidate = [.. shared, .. WithReferences([library])];
            var remaining = BrokenReferences.Find(files, candidate, newer);
            if (FirstOnlyIn(broken, remaining) is not { } repaired) continue;
            if (FirstOnlyIn(remaining, broken) is { } lacking)
            {
                warn?.Invoke($"calls can fail with either copy of {Describe([library])}. With its own: {repaired}. With the node's: {lacking}. {Remedy}");
                continue;
            }

            shared = candidate;
            broken = remaining;
        }

        newer.IntersectWith(shared);
        if (FirstOnlyIn(broken, brokenWithOwn) is { } missing)
            throw new ModuleLoadException($"the code must use the node's copy of {Describe(newer)}, but needs a newer one. {missing}. {Remedy}");
        if (newer.Count > 0) warn?.Invoke($"the code runs with the node's copy of {Describe(newer)}. {Remedy}");
        return shared;
    }

    private static bool IsExtension(string name) => name.StartsWith(Extensions, StringComparison.Ordinal);

    private static string? FirstOnlyIn(Dictionary<(string Assembly, int), string> these, Dictionary<(string, int), string> others) =>
        these.Where(one => !others.ContainsKey(one.Key)).Select(one => $"{one.Key.Assembly}: {one.Value}").FirstOrDefault();

    private HashSet<string> WithReferences(IEnumerable<string> libraries)
    {
        HashSet<string> all = [];
        var pending = new Stack<string>(libraries);
        while (pending.TryPop(out var name))
        {
            // The libraries that Core uses are no part of its API.
            if (name == Core || !IsInBoth(name) || !all.Add(name)) continue;
            foreach (var reference in FindInNode(name)!.GetReferencedAssemblies()) pending.Push(reference.Name!);
        }

        return all;
    }

    private bool IsInBoth(string name) =>
        name != Path.GetFileNameWithoutExtension(files.Main) && files.FindAssembly(name) is not null && FindInNode(name) is not null;

    private bool IsNewer(string name) => OwnVersionOf(name) > FindInNode(name)!.GetName().Version;

    private Version? OwnVersionOf(string name) => AssemblyName.GetAssemblyName(files.FindAssembly(name)!).Version;

    private string Describe(IEnumerable<string> libraries) => string.Join(" and ",
        from name in libraries.Order(StringComparer.Ordinal)
        group name by $"{FindInNode(name)!.GetName().Version!.ToString(3)} in the node, {OwnVersionOf(name)!.ToString(3)} in the module" into alike
        let names = alike.Select(name => IsExtension(name) ? $"{Extensions}*" : name).Distinct()
        select $"{string.Join(", ", names)} ({alike.Key})");
}
