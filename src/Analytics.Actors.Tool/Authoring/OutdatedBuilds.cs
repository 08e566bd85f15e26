using Analytics.Actors.Modules.Code.Assemblies;

namespace Analytics.Actors.Tool.Authoring;

/// <summary>Finds the changes of C# projects that a deployment would not run, because their build output is older.</summary>
internal static class OutdatedBuilds
{
    /// <summary>Returns the names of the changed source files and data files.</summary>
    /// <param name="files">The result of <see cref="DeployedFiles.Of"/>.</param>
    public static List<string> FindChanges(IReadOnlyDictionary<string, FileInfo> files)
    {
        var changes =
            from project in files.Values
            where project.Extension == ".csproj"
            join assembly in files.Values on Path.ChangeExtension(project.Name, ".dll") equals assembly.Name
            from file in files
            where IsChanged(file.Value, project.DirectoryName!, assembly)
            select file.Key;
        return [.. changes.Distinct().Order(StringComparer.Ordinal)];
    }

    private static bool IsChanged(FileInfo file, string projectFolder, FileInfo assembly)
    {
        var isInProject = file.FullName.StartsWith(projectFolder + Path.DirectorySeparatorChar, StringComparison.Ordinal);
        if (!isInProject) return false;
        if (file.Extension == ".cs") return file.LastWriteTimeUtc > assembly.LastWriteTimeUtc;
        var copy = new FileInfo(Path.Combine(assembly.DirectoryName!, Path.GetRelativePath(projectFolder, file.FullName)));
        return copy.Exists && file.LastWriteTimeUtc > copy.LastWriteTimeUtc && !CodeFiles.AreEqual(file.FullName, copy.FullName);
    }
}
