using System.Reflection;
using System.Reflection.Metadata;
using System.Reflection.PortableExecutable;
using System.Runtime.CompilerServices;
using System.Runtime.Loader;
using System.Text.Json;
using System.Text.Json.Nodes;
using Analytics.Actors.Modules.Diagnostics;

namespace Analytics.Actors.Modules.Code.Assemblies;

/// <summary>Identifies the libraries of a module that come from no package: referenced projects and assemblies, and native files beside them.</summary>
internal static class OwnCode
{
    private static readonly ConditionalWeakTable<Assembly, SortedDictionary<string, string>> Known = [];

    /// <summary>Returns an id of the content of each library, by its file name.</summary>
    public static IReadOnlyDictionary<string, string> Of(Assembly assembly) => Known.GetValue(assembly, Read);

    private static SortedDictionary<string, string> Read(Assembly assembly)
    {
        var found = new SortedDictionary<string, string>(StringComparer.Ordinal);
        var loaded = (AssemblyLoadContext.GetLoadContext(assembly) as ModuleLoadContext)?.Files;
        var main = loaded?.Main ?? assembly.Location;
        // An application that is published as a single file has no location.
        if (!File.Exists(main) || Path.GetFileName(main) == SampleModule.AssemblyFile) return found;
        var folder = Path.GetDirectoryName(main)!;
        var all = loaded?.All ?? CodeFiles.Of(main, folder);
        var packaged = all.Where(file => file.EndsWith(".deps.json", StringComparison.Ordinal)).SelectMany(PackageFilesIn).ToHashSet();
        var files = all.Where(file => !packaged.Contains(Path.GetFileName(file))).ToDictionary(file => Path.GetRelativePath(folder, file));
        foreach (var (name, file) in files.Where(file => CodeFiles.IsNative(file.Key))) found[name] = CodeFiles.HashOf(file);

        var pending = new Stack<string>(assembly.GetReferencedAssemblies().Select(reference => reference.Name!));
        // A referenced project may be used only by reflection, and is then known only to the manifest.
        if (files.GetValueOrDefault($"{assembly.GetName().Name}.deps.json") is { } manifest)
            foreach (var project in FilesIn(manifest, type => type == "project")) pending.Push(Path.GetFileNameWithoutExtension(project));
        files.Remove(Path.GetFileName(main));
        while (pending.TryPop(out var name))
        {
            if (ProductLibraries.Contains(name) || !files.Remove($"{name}.dll", out var file)) continue;
            using var image = new PEReader(File.OpenRead(file));
            var metadata = image.GetMetadataReader();
            found[$"{name}.dll"] = $"{metadata.GetGuid(metadata.GetModuleDefinition().Mvid)}";
            foreach (var reference in metadata.AssemblyReferences) pending.Push(metadata.GetString(metadata.GetAssemblyReference(reference).Name));
        }

        return found;
    }

    private static IEnumerable<string> PackageFilesIn(string manifest) => FilesIn(manifest, type => type is "package" or "runtimepack");

    private static IEnumerable<string> FilesIn(string manifest, Predicate<string> isLibraryType)
    {
        var root = Parse(manifest);
        return from target in EntriesOf(root?["targets"])
               from library in EntriesOf(target.Value)
               where isLibraryType($"{root!["libraries"]?[library.Key]?["type"]}")
               from section in (string[])["runtime", "native", "runtimeTargets"]
               from file in EntriesOf(library.Value?[section])
               select Path.GetFileName(file.Key);
    }

    private static JsonObject? Parse(string manifest)
    {
        try
        {
            return JsonNode.Parse(File.ReadAllText(manifest)) as JsonObject;
        }
        catch (JsonException)
        {
            // The runtime has accepted the module's own manifest, so this one belongs to another assembly.
            return null;
        }
    }

    private static JsonObject EntriesOf(JsonNode? node) => node as JsonObject ?? [];
}
