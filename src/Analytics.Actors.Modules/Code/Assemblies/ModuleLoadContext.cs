using System.Reflection;
using System.Runtime.InteropServices;
using System.Runtime.Loader;
using Analytics.Actors.Modules.Workers.Output;

namespace Analytics.Actors.Modules.Code.Assemblies;

/// <summary>
/// A collectible load context for one module. Its libraries come from the assembly's folder, so two modules can use different versions of a library.
/// </summary>
internal sealed class ModuleLoadContext : AssemblyLoadContext
{
    private readonly HashSet<string> shared;

    /// <param name="shared">The assemblies that come from the node, whatever version the module asks for.</param>
    public ModuleLoadContext(AssemblyFiles files, IEnumerable<string> shared)
        : base(Path.GetFileNameWithoutExtension(files.Main), isCollectible: true)
    {
        this.shared = [.. shared];
        Files = files;
        if (files.Copy?.Share() is { } copy) Unloading += _ => copy.Release();
    }

    public AssemblyFiles Files { get; }

    /// <summary>Loads the module's assembly. A field with the result would keep the context from unloading.</summary>
    public Assembly LoadMain() => Read(Files.Main);

    protected override Assembly? Load(AssemblyName name)
    {
        if (shared.Contains(name.Name!)) return SharedLibraries.FindInNode(name.Name!);
        return Files.FindAssembly(name) is { } found ? Read(found) : null;
    }

    protected override nint LoadUnmanagedDll(string name)
    {
        if (Files.FindNative(name) is not { } found) return 0;
        if (Files.CanBeMapped && NativeLibrary.TryLoad(found, out var library)) return library;
        // The folder for temporary files may be mounted with noexec. For any other cause, this attempt fails too, with the system's message.
        var original = Files.OriginalOf(found);
        library = LoadUnmanagedDllFromPath(original);
        ModuleScope.Current?.Hint(
            $"{original} cannot be loaded from a copy in {Path.GetTempPath()} (TMPDIR). Stop the node before you replace that library");
        return library;
    }

    private Assembly Read(string file)
    {
        if (Files.CanBeMapped) return LoadFromAssemblyPath(file);
        using var code = new MemoryStream(File.ReadAllBytes(file));
        var symbols = Path.ChangeExtension(file, ".pdb");
        if (!File.Exists(symbols)) return LoadFromStream(code);
        using var lines = new MemoryStream(File.ReadAllBytes(symbols));
        return LoadFromStream(code, lines);
    }
}
