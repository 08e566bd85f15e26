using System.Reflection;
using System.Runtime.Loader;

namespace Analytics.Actors.Modules.Code.Assemblies;

/// <summary>The place from which a module's assembly and its libraries are loaded. Overwriting the original files does not affect loaded code.</summary>
internal sealed class AssemblyFiles : IDisposable
{
    private readonly AssemblyDependencyResolver resolver;

    /// <param name="warn">Receives the reason why the assembly has no location.</param>
    public AssemblyFiles(CSharpCode code, Action<string>? warn)
    {
        Original = Path.GetFullPath(code.File);
        var root = Path.TrimEndingDirectorySeparator(Path.GetFullPath(code.Folder ?? Path.GetDirectoryName(Original)!));
        // Deployed files never change. The built-in modules read no files, and must work without a folder for temporary files.
        var needsCopy = !code.IsDeployed && Path.GetFileName(Original) != SampleModule.AssemblyFile;
        Copy = needsCopy ? TryCopy(Original, root, code.Files.Values, warn) : null;
        CanBeMapped = code.IsDeployed || Copy is not null;
        Main = Copy?.PathOf(Original) ?? Original;
        try
        {
            resolver = new AssemblyDependencyResolver(Main);
            All = CodeFiles.Of(Main, Copy?.PathOf(root) ?? root);
            NativeLibraries = new NativeLibraries(CanBeMapped ? All : []);
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    public string Original { get; }

    /// <summary>The path from which the module's assembly is loaded.</summary>
    public string Main { get; }

    /// <summary>See <see cref="CodeFiles.Of"/>.</summary>
    public IReadOnlyList<string> All { get; }

    public FolderCopy? Copy { get; }

    /// <summary>False if the files can change, so that they must be read into memory.</summary>
    public bool CanBeMapped { get; }

    public NativeLibraries NativeLibraries { get; }

    /// <summary>The names of the assemblies in the folder.</summary>
    public IEnumerable<string> Names =>
        Directory.EnumerateFiles(Path.GetDirectoryName(Main)!, "*.dll").Select(file => Path.GetFileNameWithoutExtension(file));

    public string? FindAssembly(AssemblyName name) => resolver.ResolveAssemblyToPath(name);

    public string? FindAssembly(string name) => FindAssembly(new AssemblyName { Name = name });

    /// <summary>Returns the path of a native library from a package or beside the assembly, or null.</summary>
    public string? FindNative(string name)
    {
        if (Path.IsPathRooted(name)) return null;
        var extension = OperatingSystem.IsWindows() ? ".dll" : OperatingSystem.IsMacOS() ? ".dylib" : ".so";
        string[] names = name.Contains(extension, StringComparison.Ordinal) ? [name, $"lib{name}"] : [$"{name}{extension}", $"lib{name}{extension}"];
        return resolver.ResolveUnmanagedDllToPath(name) ?? names.Select(file => Path.Combine(Path.GetDirectoryName(Main)!, file)).FirstOrDefault(File.Exists);
    }

    public string OriginalOf(string file) => Path.Combine(Path.GetDirectoryName(Original)!, Path.GetRelativePath(Path.GetDirectoryName(Main)!, file));

    public void Dispose() => Copy?.Release();

    private static FolderCopy? TryCopy(string assembly, string root, IEnumerable<string> dataFiles, Action<string>? warn)
    {
        try
        {
            return FolderCopy.Acquire(assembly, root, dataFiles);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            warn?.Invoke($"Assembly.Location is empty, because the code cannot be copied to {Path.GetTempPath()} (TMPDIR): {failure.Message.TrimEnd('.')}");
            return null;
        }
    }
}
