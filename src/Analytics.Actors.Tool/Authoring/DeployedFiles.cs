using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Modules.Code;
using Analytics.Actors.Modules.Code.Archives;
using Analytics.Actors.Modules.Code.Assemblies;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Modules;

namespace Analytics.Actors.Tool.Authoring;

/// <summary>
/// Selects the files that <c>modules deploy</c> uploads. It takes the whole folder of each module, because code can import and read files by
/// computed names.
/// </summary>
internal sealed class DeployedFiles
{
    private static readonly EnumerationOptions Everything = new() { AttributesToSkip = 0, IgnoreInaccessible = false };

    private static readonly string[] ToolFiles =
    [
        "__pycache__", ".mypy_cache", ".pytest_cache", ".ruff_cache", ".ipynb_checkpoints", ".git", ".gitattributes", ".gitignore", ".gitkeep", ".github",
        ".hg", ".svn", ".idea", ".vs", ".vscode", ".DS_Store",
    ];

    private readonly Dictionary<string, FileInfo> files = new(StringComparer.Ordinal);
    private readonly Action<string>? omit;
    private readonly string[] platforms;

    private DeployedFiles(Action<string>? omit, string? platform)
    {
        this.omit = omit;
        // A node that joins later gets the same archive, and may have the other architecture.
        platforms = ["linux-x64", "linux-arm64", platform ?? Platforms.Current];
    }

    /// <summary>Returns the files by their paths in the archive.</summary>
    /// <param name="omit">Receives the hidden files and folders that the code might read.</param>
    /// <param name="platform">The platform of a running node, if it is known.</param>
    /// <exception cref="BadArgumentsException">A file is missing or cannot be uploaded.</exception>
    public static IReadOnlyDictionary<string, FileInfo> Of(
        PipelineConfiguration pipeline, CodeOptions options, Action<string>? omit = null, string? platform = null)
    {
        var selected = new DeployedFiles(omit, platform);
        HashSet<string> folders = [];
        // A disabled module may be enabled later by "config apply".
        var modules = pipeline.Modules.Values.SelectMany(module => new[] { module, module.Handler }).Where(module => module?.Code is not null);
        foreach (var module in modules.Select(module => module!))
        {
            try
            {
                var (folder, file) = CodeFinder.FindFile(module.Code!, options);
                // Every node has the shipped modules.
                if (!options.Folders.Contains(folder)) continue;
                if (folders.Add(folder)) selected.AddFolder(folder, new DirectoryInfo(folder));
                if (module.Code!.Language == ModuleLanguage.CSharp) selected.AddBuildOutput(folder, file);
                foreach (var needed in CodeFinder.FindDataFiles(module, file, options).Values.Prepend(file)) selected.Require(folder, needed);
            }
            catch (ModuleLoadException wrong)
            {
                if (module.Enabled) throw new BadArgumentsException($"Cannot deploy module {module.Name}: {wrong.Message}.");
            }
        }

        return selected.files;
    }

    private static bool IsHidden(FileSystemInfo entry) => entry.Name.StartsWith('.');

    private static bool BelongsToTool(FileSystemInfo entry) => ToolFiles.Contains(entry.Name)
        || File.Exists(Path.Combine(entry.FullName, "pyvenv.cfg")) || Directory.Exists(Path.Combine(entry.FullName, "conda-meta"));

    // A test project's output alone can exceed the limit of an archive.
    private static bool IsBuildOutput(DirectoryInfo folder) => folder.Name is "bin" or "obj" && folder.Parent!.EnumerateFiles("*.csproj").Any();

    private static string NameOf(string root, string path) => Path.GetRelativePath(root, path).Replace(Path.DirectorySeparatorChar, '/');

    private bool IsForOtherPlatform(DirectoryInfo folder) => Platforms.IsForeign(folder, platforms) && folder.Parent!.Parent!.EnumerateFiles("*.dll").Any();

    private void AddBuildOutput(string root, string assembly)
    {
        var output = Directory.GetParent(assembly)!;
        for (var folder = output; NameOf(root, folder.FullName) != "."; folder = folder.Parent!)
            if (IsHidden(folder) || BelongsToTool(folder)) return;
        if (!files.ContainsKey(NameOf(root, assembly))) AddFolder(root, output);
    }

    private void AddFolder(string root, DirectoryInfo folder)
    {
        foreach (var entry in folder.EnumerateFileSystemInfos("*", Everything).Where(entry => !BelongsToTool(entry)))
        {
            if (IsHidden(entry)) omit?.Invoke(NameOf(root, entry.FullName));
            else if (entry.LinkTarget is not null)
                throw new BadArgumentsException($"Cannot deploy {entry.FullName}, because it is a link. Replace it with a copy, or move it out of the folder.");
            else if (entry is FileInfo file) Add(NameOf(root, file.FullName), file);
            else if (entry is DirectoryInfo inner && !IsBuildOutput(inner) && !IsForOtherPlatform(inner)) AddFolder(root, inner);
        }
    }

    private void Add(string name, FileInfo file)
    {
        if (!files.TryAdd(name, file) && files[name].FullName != file.FullName)
            throw new BadArgumentsException($"Cannot deploy both {files[name].FullName} and {file.FullName}, because the nodes get one folder. Rename one.");
        if (files.Count > CodeArchive.FilesMax) throw CodeArchive.TooManyFiles();
    }

    private void Require(string root, string path)
    {
        if (files.ContainsKey(NameOf(root, path))) return;
        throw new ModuleLoadException(
            $"{path} is not uploaded, because it is hidden, in a virtual environment, in a build folder or outside {root}. Move the file");
    }
}
